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
    /// Returns the cluster directory, from `--dir` or `HOLDFAST_DIR`.
    func clusterDirectory() throws(CommandError) -> String {
        let sources = SettingSources(options: self, variables: ProgramEnvironment.variables)
        do throws(SettingsError) { return try sources.require("dir").value } catch {
            throw .settings(error)
        }
    }
}
