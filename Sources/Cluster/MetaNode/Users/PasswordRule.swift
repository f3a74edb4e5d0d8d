import Catalog
import ClusterClient
import IORuntime
import Primitives

/// Enforces the setting that turns passwords off in favor of single sign-on.
enum PasswordRule {
    private static let configTimeout: Duration = .milliseconds(300)

    /// Returns whether a user may set or use a password. While the configuration's group is down,
    /// this node's replica of it counts, so that a sign-in still depends only on the user's group.
    ///
    /// - Throws: `CallFailure` if that group is down and belongs to another set.
    static func allowsPassword(of user: User, on meta: MetaNode) async throws -> Bool {
        guard !user.mayUsePassword(whenAllowed: false) else { return true }
        let config: ClusterConfig? = await TenantContext.system.run {
            guard let group = meta.cluster.group(owning: AccountPolicy.slot) else { return nil }
            let local = await meta.query(ConfigQuery(), of: group, .local)
            let timeout = local == nil ? meta.cluster.settings.attemptTimeout : Self.configTimeout
            do { return try await meta.cluster.config(deadline: meta.loop.now + timeout) } catch {
                return local
            }
        }
        guard let config else { throw CallFailure("cannot read whether passwords are allowed") }
        return user.mayUsePassword(whenAllowed: config.allowsPasswords)
    }
}
