import Catalog
import Health
import IORuntime
import PeerTransport
import Placement
import Primitives
import Synchronization
import Wire

/// The one-way messages that edges receive. Any of them may be lost, so none carries state.
package enum EdgeMessageKind: UInt16, Sendable {
    /// Another edge's counts of requests and bytes by client, for the rate limits.
    case clientUsage = 0x0301
    /// A leader's `ResumeJobsMessage`.
    case resumeJobs = 0x0304
    /// A guess at a link's password that another edge has counted.
    case passwordGuess = 0x0305
    /// A `CacheReportMessage` about one of the sender's cache nodes.
    case cacheReport = 0x0306
    /// A leader's `WorkAssignment`.
    case assignWork = 0x0307
}

extension ClusterClient {
    /// The other nodes with the edge role.
    package var otherEdges: [NodeID] {
        self.nodes.lazy.filter { $0.roles.contains(.edge) }.map(\.id).filter { $0 != self.node }
    }

    /// The edges that neither this node nor the health checks know to be down.
    package var runningEdges: [NodeID] {
        let down = Set(HealthMonitor(self).summary?.down ?? [])
        return self.nodes.filter { $0.roles.contains(.edge) }.map(\.id)
            .filter { $0 == self.node || self.isLive($0) && !down.contains($0) }
    }

    /// Sends a message to all other edges. It may be lost.
    package func broadcastToEdges(_ message: [UInt8], kind: EdgeMessageKind) {
        for edge in self.otherEdges { self.sendToEdge(edge, message, kind: kind) }
    }

    /// Sends a message to one edge. It may be lost.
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
        var pauses = Backoff(from: Self.firstPortCheck, upTo: self.settings.refreshPeriod)
        while true {
            let pause = pauses.next()
            do { try await self.loop.sleep(for: pause) } catch { return }
            let isStarting = pause < self.settings.refreshPeriod
            guard let own = self.state.withLock({ $0.index.records[self.node] }),
                own.roles.contains(.edge), !own.isRemoved
            else { continue }
            let deadline = self.environment.now + self.settings.callTimeout
            do throws(ClusterError) {
                if own.edgePorts != ports {
                    _ = try await self.submitIdempotent(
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

/// The cache nodes, as an edge knows them from its cached records and from recent reports.
extension ClusterClient {
    /// Returns a cache node's site, or `nil` if the node is unknown or was removed.
    package func cacheSite(of node: NodeID) -> CacheSite? {
        self.state.withLock { $0.index.cacheNodes.first { $0.id == node }?.cacheSite }
    }

    /// Whether there is a cache node, up or not.
    package var hasCacheNodes: Bool { self.state.withLock { !$0.index.cacheNodes.isEmpty } }

    /// Returns whether a cache node has recently reported that it is ready.
    package func isCacheNodeUp(_ node: NodeID) -> Bool {
        guard let last = self.state.withLock({ $0.cacheReports[node] }) else { return false }
        return last.report.isReady && self.environment.now - last.received < CacheReport.lifetime
    }

    /// All edges and cache nodes except removed ones, in the order of their IDs.
    package var caches: [CacheOverview] {
        let (reports, edges) = (self.state.withLock { $0.cacheReports }, Set(self.runningEdges))
        return self.nodes.filter { !$0.isRemoved && !$0.roles.isDisjoint(with: [.edge, .cache]) }
            .map { record in
                CacheOverview(
                    record,
                    isUp: record.isPeer ? edges.contains(record.id) : self.isCacheNodeUp(record.id),
                    report: reports[record.id]?.report ?? CacheReport())
            }
    }

    /// Keeps this edge's own report current for health checks, until the task is cancelled.
    package func publish(reports current: () -> CacheReport) async {
        var last = CacheReport()
        while true {
            do { try await self.loop.sleep(for: CacheReport.period) } catch { return }
            let report = current()
            if report != last { self.record(CacheReportMessage(node: self.node, report: report)) }
            last = report
        }
    }

    /// Records a report, and passes it on to the other edges. A node that reports too often doesn't
    /// cause more messages than `minReportInterval` allows.
    package func share(_ report: CacheReport, of node: NodeID) {
        let last = self.state.withLock { $0.cacheReports[node] }
        if let last, self.environment.now - last.received < Self.minReportInterval { return }
        let message = CacheReportMessage(node: node, report: report)
        self.record(message)
        self.broadcastToEdges(message.encoded, kind: .cacheReport)
    }

    private static let minReportInterval: Duration = .milliseconds(100)

    /// Records a report, unless its node is unknown.
    package func record(_ message: CacheReportMessage) {
        let now = self.environment.now
        self.state.withLock { state in
            guard state.index.records[message.node] != nil else { return }
            state.cacheReports[message.node] = (message.report, now)
        }
    }
}
