import ClusterClient
import IORuntime
import Node

/// An error that prevented a workload from running.
enum BenchError: Error, CustomStringConvertible {
    case cannotJoin(OperatorError)
    case cluster(ClusterError)
    case refused(String)

    var description: String {
        switch self {
        case .cannotJoin(let error): "\(error)"
        case .cluster(let error): "cluster request failed: \(error)"
        case .refused(let reason): "cannot run the workload: \(reason)"
        }
    }
}

extension ClusterOperator {
    /// Joins a cluster as an operator that can submit commands to buckets.
    ///
    /// - Parameter identityDirectory: The identity directory of any node. Only `node.conf` is read.
    static func joined(
        identityDirectory: String, authorityDirectory: String, in environment: RealEnvironment
    ) async throws(BenchError) -> ClusterClient {
        let cluster: ClusterClient
        do throws(OperatorError) {
            let identity = try await environment.blocking(.disk) {
                () throws(OperatorError) -> OperatorIdentity in
                try OperatorIdentity(
                    identityDirectory: identityDirectory, authorityDirectory: authorityDirectory,
                    now: environment.wallClock, environment.files)
            }
            cluster = try ClusterOperator(identity, in: environment).cluster
        } catch { throw .cannotJoin(error) }
        do throws(ClusterError) { try await cluster.start() } catch { throw .cluster(error) }
        return cluster
    }
}
