import Catalog
import ChunkProtocol
import Placement
import Primitives

/// The cluster's health as one node sees it, for administrators.
package struct ClusterOverview: Sendable {
    package struct Node: Sendable {
        package let id: NodeID
        package let zone: String
        package let address: String
        package let roles: NodeRoles
        package let isDraining: Bool
        package let isReachable: Bool
        /// The store's status, or `nil` if the node is not a store or did not answer.
        package let store: StoreStatus?
    }

    /// All nodes except cache nodes and removed ones.
    package let nodes: [Node]
    /// The minimum number of copies of an acknowledged write, or `nil` if it is not known yet.
    package let copies: Int?
    /// The number of node failures that the cluster tolerates, or `nil` if it is not known yet.
    package let toleratedLosses: Int?
    package let repairs: RepairCount
    /// The log time at which the oldest under-replicated chunk lost a copy, if there is one.
    package let underReplicatedSince: Timestamp?
    /// The copies created by repair since the cluster was initialized.
    package let copiesMade: UInt64
    /// The number of groups that did not report their repairs.
    package let silentGroups: Int

    /// Returns how many nodes can fail without losing acknowledged metadata or chunks.
    package static func toleratedLosses(_ table: GroupTable, _ layout: Layout) -> Int {
        let voters = table.groups.map(\.voters.count).min() ?? 0
        return max(0, min((voters - 1) / 2, layout.minCopies - 1))
    }
}

extension ClusterOverview {
    /// Queries all nodes and groups concurrently. Those that miss the deadline are reported as
    /// unreachable or silent.
    package static func read(
        from cluster: ClusterClient, by deadline: Instant
    ) async -> ClusterOverview {
        let records = cluster.nodes.filter(\.isPeer).sorted { $0.id < $1.id }
        async let probes = Self.probe(records, in: cluster, by: deadline)
        let reports = await Self.repairs(in: cluster, by: deadline)
        let answers = await probes
        var repairs = RepairCount()
        for report in reports { repairs += report.ledger.count }
        return ClusterOverview(
            nodes: records.map { record in
                ClusterOverview.Node(
                    id: record.id, zone: record.descriptor.zone, address: record.address,
                    roles: record.roles, isDraining: record.descriptor.state == .draining,
                    isReachable: answers[record.id]?.isReachable ?? false,
                    store: answers[record.id]?.store)
            },
            copies: cluster.layout?.minCopies, toleratedLosses: cluster.toleratedLosses,
            repairs: repairs,
            underReplicatedSince: reports.compactMap(\.underReplicatedSince).min(),
            copiesMade: reports.reduce(0) { $0 &+ $1.ledger.copiesMade },
            silentGroups: cluster.dataGroups.count - reports.count)
    }

    private struct Probe: Sendable {
        let node: NodeID
        let isReachable: Bool
        let store: StoreStatus?
    }

    private static func probe(
        _ records: [NodeRecord], in cluster: ClusterClient, by deadline: Instant
    ) async -> [NodeID: Probe] {
        await withTaskGroup(of: Probe.self) { group in
            for record in records {
                group.addTask {
                    guard record.roles.contains(.store) else {
                        let responds = await cluster.responds(record.id, by: deadline)
                        return Probe(node: record.id, isReachable: responds, store: nil)
                    }
                    let status = await cluster.storeStatus(of: record.id, by: deadline)
                    return Probe(node: record.id, isReachable: status != nil, store: status)
                }
            }
            var probes: [NodeID: Probe] = [:]
            for await probe in group { probes[probe.node] = probe }
            return probes
        }
    }

    private static func repairs(
        in cluster: ClusterClient, by deadline: Instant
    ) async -> [RepairReport] {
        await withTaskGroup(of: RepairReport?.self) { group in
            for data in cluster.dataGroups {
                group.addTask {
                    do throws(ClusterError) {
                        return try await cluster.query(
                            RepairLedgerQuery(), in: data, freshness: .linearizable,
                            deadline: deadline
                        ).found
                    } catch { return nil }
                }
            }
            var reports: [RepairReport] = []
            for await report in group { if let report { reports.append(report) } }
            return reports
        }
    }
}
