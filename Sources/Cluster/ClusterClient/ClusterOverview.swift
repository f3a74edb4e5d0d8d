import Catalog
import ChunkProtocol
import Placement
import Primitives

/// How a cluster is, as one of its nodes finds it: for the users who look after it.
package struct ClusterOverview: Sendable {
    package struct Node: Sendable {
        package let id: NodeID
        package let zone: String
        package let address: String
        package let roles: NodeRoles
        package let isDraining: Bool
        package let isReachable: Bool
        /// Of its chunks; nil if it has none, or doesn't answer.
        package let store: StoreStatus?
    }

    /// Without those that were removed.
    package let nodes: [Node]
    /// How many copies of each chunk there are when nothing is missing; nil while this node doesn't know.
    package let copies: Int?
    /// How many nodes the cluster may lose at any moment; nil while this node doesn't know.
    package let toleratedLosses: Int?
    package let repairs: RepairCount
    /// The log time since which a chunk lacks copies; nil: none does.
    package let lackingSince: Timestamp?
    /// Copies that stores have made since the cluster began.
    package let copiesMade: UInt64
    /// Groups that could not say what they lack.
    package let silentGroups: Int

    /// Without which nodes nothing that was acknowledged is lost: fewer than hold its metadata and, in the worst case,
    /// its chunks.
    package static func toleratedLosses(_ table: GroupTable, _ layout: Layout) -> Int {
        let voters = table.groups.map(\.voters.count).min() ?? 0
        return max(0, min((voters - 1) / 2, layout.fewestCopies - 1))
    }
}

extension ClusterOverview {
    /// Asks all stores and groups at once. Those that don't answer by the deadline are reported as silent.
    package static func read(
        from cluster: ClusterClient, by deadline: Instant
    ) async -> ClusterOverview {
        let records = cluster.nodes.filter { !$0.isRemoved }.sorted { $0.id < $1.id }
        async let stores = Self.stores(of: records, in: cluster, by: deadline)
        let reports = await Self.repairs(in: cluster, by: deadline)
        let statuses = await stores
        var repairs = RepairCount()
        for report in reports { repairs += report.ledger.count }
        return ClusterOverview(
            nodes: records.map { record in
                let isStore = record.roles.contains(.store)
                return ClusterOverview.Node(
                    id: record.id, zone: record.descriptor.zone, address: record.address,
                    roles: record.roles, isDraining: record.descriptor.state == .draining,
                    isReachable: isStore
                        ? statuses[record.id] != nil
                        : record.id == cluster.node || cluster.isLive(record.id),
                    store: statuses[record.id])
            },
            copies: cluster.layout?.fewestCopies, toleratedLosses: cluster.toleratedLosses,
            repairs: repairs, lackingSince: reports.compactMap(\.lackingSince).min(),
            copiesMade: reports.reduce(0) { $0 &+ $1.ledger.copiesMade },
            silentGroups: cluster.dataGroups.count - reports.count)
    }

    private static func stores(
        of records: [NodeRecord], in cluster: ClusterClient, by deadline: Instant
    ) async -> [NodeID: StoreStatus] {
        await withTaskGroup(of: (NodeID, StoreStatus?).self) { group in
            for record in records where record.roles.contains(.store) {
                group.addTask {
                    let status = await cluster.storeStatus(of: record.id, by: deadline)
                    return (record.id, status)
                }
            }
            var statuses: [NodeID: StoreStatus] = [:]
            for await (node, status) in group { statuses[node] = status }
            return statuses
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
