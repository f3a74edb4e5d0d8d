import Catalog
import IORuntime
import PeerTransport
import Primitives

/// The one-way messages that edges receive. Any of them may be lost, so none carries state.
package enum EdgeMessageKind: UInt16, Sendable {
    /// Another edge's counts of requests and bytes by client, for the rate limits.
    case clientUsage = 0x0301
    /// A leader's `ResumeJobsMessage`.
    case resumeJobs = 0x0304
    /// A guess at a link's password that another edge has counted.
    case passwordGuess = 0x0305
}

extension ClusterClient {
    /// The other nodes with the edge role.
    package var otherEdges: [NodeID] {
        self.nodes.lazy.filter { $0.roles.contains(.edge) }.map(\.id).filter { $0 != self.node }
    }

    /// Sends a message to all other edges. Delivery is not guaranteed.
    package func broadcastToEdges(_ message: [UInt8], kind: EdgeMessageKind) {
        for edge in self.otherEdges { self.sendToEdge(edge, message, kind: kind) }
    }

    /// Sends a message to one edge. Delivery is not guaranteed.
    package func sendToEdge(_ edge: NodeID, _ message: [UInt8], kind: EdgeMessageKind) {
        self.peers.send(edge, kind: kind.rawValue, message)
    }

    /// How soon after its start an edge first checks its record.
    private static let firstPortCheck: Duration = .milliseconds(50)

    /// Keeps this edge's ports in its node record, until the task is cancelled.
    ///
    /// It keeps checking the cached record, because a command of the node's previous process may
    /// arrive late. A restart on the same ports writes nothing.
    package func publish(_ ports: EdgePorts) async {
        var pause = Self.firstPortCheck
        while true {
            do { try await self.loop.sleep(for: pause) } catch { return }
            let isStarting = pause < self.settings.refreshPeriod
            pause = min(pause * 2, self.settings.refreshPeriod)
            let edges = self.nodes.filter { $0.roles.contains(.edge) && !$0.isRemoved }
            guard let own = edges.first(where: { $0.id == self.node }) else { continue }
            let deadline = self.environment.now + self.settings.callTimeout
            do throws(ClusterError) {
                if own.edgePorts != ports {
                    _ = try await self.submitWithoutSession(
                        SetEdgePorts(ports, of: self.node), deadline: deadline)
                }
                // Edges often start together, and the web app reads their ports only as it loads.
                if isStarting { try await self.refreshTables(.leaderLocal, by: deadline) }
            } catch {
                // The next check tries again.
            }
        }
    }
}
