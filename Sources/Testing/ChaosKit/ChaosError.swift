import IORuntime
import Primitives

/// An error in managing a `ProcessCluster`, or in a step of a scenario.
package enum ChaosError: Error, Equatable, Sendable, CustomStringConvertible {
    case noFreePorts(tries: Int)
    /// A node exited unexpectedly. `log` is the end of its log.
    case exited(NodeID, ChildProcess.ExitStatus, log: String)
    /// A node didn't exit in time.
    case didNotExit(NodeID)
    /// Nodes weren't ready in time. `log` is the end of the first one's log.
    case notReady([NodeID], log: String)
    case alreadyRunning(NodeID)
    case notRunning(NodeID)
    /// A step of a scenario didn't have the result that this text describes.
    case expected(String)

    package var description: String {
        switch self {
        case .noFreePorts(let tries): "found no free port range in \(tries) attempts"
        case .exited(let node, let status, let log):
            "node \(node) exited unexpectedly (\(status)); its log ends with:\n\(log)"
        case .didNotExit(let node): "node \(node) did not exit"
        case .notReady(let nodes, let log):
            "nodes \(nodes.map(\.description).joined(separator: ", ")) are not ready; the "
                + "first one's log ends with:\n\(log)"
        case .alreadyRunning(let node): "node \(node) is already running"
        case .notRunning(let node): "node \(node) is not running"
        case .expected(let result): "expected \(result)"
        }
    }
}
