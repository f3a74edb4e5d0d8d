import IORuntime
import Node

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
