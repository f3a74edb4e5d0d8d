import IORuntime
import Node
import Settings

extension ClusterOperator {
    /// Connects to the cluster whose authority is in `directory`, and runs `body` as its operator.
    ///
    /// - Throws: `CommandError.failed` with the message of any `OperatorError`.
    static func run(
        clusterDirectory directory: String, in environment: RealEnvironment,
        _ body: (ClusterOperator, OperatorIdentity) async throws(OperatorError) -> Void
    ) async throws(CommandError) {
        let (files, now) = (environment.files, environment.wallClock)
        do throws(OperatorError) {
            let identity = try await environment.blocking(.disk) { () throws(OperatorError) in
                try OperatorIdentity(clusterDirectory: directory, now: now, files)
            }
            try await body(try ClusterOperator(identity, in: environment), identity)
        } catch { throw .failed("\(error)") }
    }
}

extension ParsedOptions {
    /// Where the Debian package and the container image keep the identity.
    private static let packagedDirectories = [
        "/etc/holdfast/identity", "/var/lib/holdfast/identity", "/etc/holdfast",
    ]

    /// Returns the cluster directory or identity directory that `--dir` means. Without it, that is
    /// the one of this machine's server.
    func clusterDirectory() throws(CommandError) -> String {
        let sources = SettingSources(options: self, variables: ProgramEnvironment.variables)
        let given = ["dir", "identity", "data"].lazy.compactMap { sources.find($0)?.value }.first
        let candidates = given.map { [$0 + "/identity"] } ?? Self.packagedDirectories
        guard
            let found = candidates.first(where: { ProgramEnvironment.realPath($0) != nil }) ?? given
        else {
            throw .usage(
                "missing option '--dir' (or HOLDFAST_DIR): expected the data directory of "
                    + "`holdfast server`, or a directory created by `holdfast init`")
        }
        return found
    }

    /// Returns the admin ports in `--admin`, or else those of the nodes in `clusterDirectory()`.
    func adminAddresses(in environment: RealEnvironment) async throws(CommandError)
        -> [SocketAddress]
    {
        let files = environment.files
        return try await environment.blocking(.disk) { () throws(CommandError) in
            if !(self.declares("dir") && self.isGiven("dir")) || self.isGiven("admin") {
                do throws(SettingsError) {
                    return try ClientSettings.adminAddresses(
                        self, variables: ProgramEnvironment.variables, files: files)
                } catch {
                    guard case .missing = error else { throw .settings(error) }
                }
            }
            let directory = try self.clusterDirectory()
            do throws(OperatorError) {
                return try OperatorIdentity.adminAddresses(in: directory, files)
            } catch { throw .failed("\(error)") }
        }
    }
}
