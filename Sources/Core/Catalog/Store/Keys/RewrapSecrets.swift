import OrderedStorage
import Primitives
import Wire

/// Replaces secrets with copies wrapped by the current master key.
@Wire public struct RewrapSecrets: Command {
    public static let rules = CommandRules(
        tag: 193, scope: .anyGroup, proposer: .leader, isIdempotent: true)

    @Label("_") @Limit(CatalogLimits.secretsPerCommand) public let secrets: [RewrappedSecret]

    @Wire public enum Outcome: CommandOutcome {
        /// `count` secrets were replaced. The others had changed since they were read.
        @Tag(195) case secretsRewrapped(count: UInt32)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var keys = try entry.view.masterKeys()
        var count: UInt32 = 0
        for secret in self.secrets {
            guard let wrapping = keys.wrapping,
                WrappedSecret.masterKey(of: secret.new) == wrapping,
                try entry.secrets.replace(secret)
            else { continue }
            keys.count(secret.old, isAdded: false)
            keys.count(secret.new, isAdded: true)
            count += 1
        }
        if count > 0 { entry.secrets.setMasterKeys(keys) }
        return .secretsRewrapped(count: count)
    }
}
