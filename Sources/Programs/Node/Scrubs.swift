import Catalog
import ChunkProtocol
import ClusterClient
import Formats
import IORuntime
import PeerTransport
import Primitives
import StoreNode
import Wire

/// Starts and follows the scrubs of a cluster's stores, and sets their rates, for an operator.
package struct Scrubs: Sendable {
    /// One store's answer.
    package struct Report: Sendable, CustomStringConvertible {
        package let node: NodeID
        /// The status, or `nil` if the store doesn't respond.
        package let status: ScrubStatus?

        /// The running scrub, or else the last one.
        package var pass: ScrubStatus.Pass? { self.status?.current ?? self.status?.last }

        package var description: String {
            guard let status else { return "node \(self.node): not responding" }
            let current = status.current.map {
                "scrubbing, \($0.percent) % of \($0.totalChunks) chunks, \($0.badChunks) bad"
            }
            let last = status.last.map {
                "last scrub finished \(ISOTime.text($0.finished ?? $0.started)), "
                    + "\($0.checkedChunks) chunks, \($0.badChunks) bad"
                    + ($0.skippedDisks == 0 ? "" : ", offline disks skipped: \($0.skippedDisks)")
            }
            return "node \(self.node): "
                + [current, last ?? "no scrub has finished"].compactMap { $0 }.joined(
                    separator: "; ")
        }
    }

    private static let callTimeout: Duration = .seconds(5)
    /// How long a store may be silent before `run` stops waiting for it. It covers a restart.
    private static let silenceTimeout: Duration = .seconds(60)

    private let cluster: ClusterOperator
    package let stores: [NodeID]

    /// - Parameter node: The only store to scrub, or `nil` for all.
    /// - Throws: `OperatorError` if `node` isn't a store, or the cluster doesn't respond.
    package init(of cluster: ClusterOperator, node: NodeID?) async throws {
        let nodes = try await cluster.nodes()
        if let node, try !ClusterOperator.find(node, in: nodes).roles.contains(.store) {
            throw OperatorError.refused("node \(node) stores no chunks")
        }
        self.cluster = cluster
        self.stores =
            node.map { [$0] }
            ?? nodes.filter { $0.roles.contains(.store) && !$0.isRemoved }.map(\.id)
    }

    /// Returns every store's status.
    ///
    /// - Parameter starting: The stores that first start a scrub, unless they were already asked
    ///   to.
    package func reports(starting: (NodeID) -> Bool = { _ in false }) async -> [Report] {
        let requests = self.stores.map { ($0, starting($0)) }
        return await requests.concurrentMap { node, starts in
            Report(node: node, status: await self.call(node, starts: starts))
        }.sorted { $0.node < $1.node }
    }

    /// Scrubs the stores, and waits until each has finished or has stopped responding.
    ///
    /// - Parameter progress: Called with all reports after each poll.
    /// - Returns: The final reports. Those with a status have a scrub that this call has seen run.
    package func run(progress: ([Report]) -> Void) async -> [Report] {
        let environment = self.cluster.environment
        // A scrub is identified by its start time. `started` has that of each store's requested
        // scrub, and the store has finished once its last scrub has that time. A scrub that the
        // store began by itself doesn't count.
        var started: [NodeID: Timestamp] = [:]
        var heard: [NodeID: Instant] = [:]
        var finished: [NodeID: Report] = [:]
        while true {
            let reports = await self.reports { started[$0] == nil }.map { finished[$0.node] ?? $0 }
            for report in reports {
                guard let status = report.status else { continue }
                heard[report.node] = environment.now
                if let last = status.last, last.started == started[report.node] {
                    finished[report.node] = report
                } else {
                    // A store that crashed may have lost the request, and is then asked again.
                    started[report.node] = status.current.flatMap {
                        $0.isRequested ? $0.started : nil
                    }
                }
            }
            // A store that has never answered isn't in `heard`, so nothing waits for it.
            let isWaiting = heard.contains {
                finished[$0.key] == nil && environment.now - $0.value < Self.silenceTimeout
            }
            guard isWaiting else { return reports }
            progress(reports)
            do { try await environment.loops[0].sleep(for: ClusterOperator.pollInterval) } catch {
                return reports
            }
        }
    }

    /// Changes a store's rate limits and returns them, or `nil` if it doesn't respond.
    package func throttle(_ node: NodeID, _ change: MaintenanceRates) async -> MaintenanceRates? {
        await self.call(node, PeerRequest(kind: StoreCallKind.throttle, head: change.encoded))
    }

    private func call(_ node: NodeID, starts: Bool) async -> ScrubStatus? {
        await self.call(node, PeerRequest(kind: StoreCallKind.scrub, head: starts ? [1] : []))
    }

    private func call<Answer: WireMessage>(_ node: NodeID, _ request: PeerRequest) async -> Answer?
    {
        do {
            let response = try await self.cluster.cluster.peers.call(
                node, request, deadline: self.cluster.environment.now + Self.callTimeout)
            return try Answer(decoding: response.head)
        } catch { return nil }
    }
}
