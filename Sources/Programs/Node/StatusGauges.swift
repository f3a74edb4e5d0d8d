import Health
import Telemetry

/// The gauges that are derived from reports at each scrape. They aren't in the node's registry,
/// where the series of a removed peer or replica would remain.
struct StatusGauges {
    private let registry = MetricsRegistry()

    var exposition: String { self.registry.exposition }

    func add(_ report: NodeReport) {
        for link in report.links {
            self.set(
                "holdfast_peer_link_state", ["peer": "\(link.node)"],
                to: link.state == .up ? 1 : link.state == .lossy ? 2 : 3,
                "The link to another node. 1: up; 2: lossy; 3: down.")
        }
        for replica in report.groups {
            let group: KeyValuePairs = ["group": "\(replica.group)"]
            self.set(
                "holdfast_group_has_leader", group, to: replica.leader == nil ? 0 : 1,
                "Whether this replica knows a leader.")
            self.set(
                "holdfast_group_is_leader", group, to: replica.leader == report.node ? 1 : 0,
                "Whether this replica is the leader.")
            self.set(
                "holdfast_group_apply_lag_entries", group,
                to: replica.commit - min(replica.commit, replica.applied),
                "Committed entries that this replica has yet to apply.")
        }
        guard let store = report.store else { return }
        for disk in store.disks { self.add(disk) }
        self.set(
            "holdfast_store_capacity_bytes", to: store.capacityBytes,
            "The size of the store's disks.")
        self.set(
            "holdfast_store_usable_bytes", to: store.usableBytes,
            "The free space that chunks may use, which excludes the reserve.")
        self.set("holdfast_store_used_bytes", to: store.usedBytes, "The size of the stored chunks.")
        self.set("holdfast_store_chunks", to: store.chunks, "The number of stored chunks.")
    }

    private func add(_ disk: NodeReport.ChunkDisk) {
        let path: KeyValuePairs = ["path": disk.path]
        self.set(
            "holdfast_chunk_disk_online", path,
            to: disk.state == .online || disk.state == .draining ? 1 : 0,
            "Whether a disk is in use.")
        self.set(
            "holdfast_chunk_disk_capacity_bytes", path, to: disk.capacityBytes, "A disk's size.")
        self.set(
            "holdfast_chunk_disk_usable_bytes", path, to: disk.usableBytes,
            "A disk's free space, without the reserve.")
    }

    private func add(_ capacity: UsableCapacity) {
        self.set(
            "holdfast_cluster_used_bytes", to: capacity.usedBytes,
            "The size of one copy of all chunks.")
        self.set(
            "holdfast_cluster_free_bytes", to: capacity.freeBytes,
            "How much more fits, before replication.")
        guard let growth = capacity.growthBytesPerDay else { return }
        self.registry.gauge(
            "holdfast_cluster_daily_growth_bytes", help: "The mean growth per day in the last week."
        ).set(growth)
    }

    private func add(_ operation: LongOperation) {
        self.set(
            "holdfast_cluster_operation_state", ["operation": operation.name],
            to: operation.isStalled ? 3 : operation.reason == nil ? 1 : 2,
            "A long operation, such as a repair or a backup. 1: running; 2: waiting; 3: stalled.")
    }

    /// - Parameter status: `nil` before the first check, and on a node that follows the monitors.
    func add(_ status: ClusterStatus?, problems: [HealthProblem]) {
        for check in HealthCheck.allCases {
            let fails = problems.contains { $0.check == check }
            self.set(
                "holdfast_health_check", ["check": check.rawValue], to: fails ? 1 : 0,
                "Whether a health check of the cluster fails, as this node sees it.")
        }
        if let capacity = status?.capacity { self.add(capacity) }
        guard let nodes = status?.nodes, !nodes.isEmpty else { return }
        // While a group is uncounted, the sums would be too low, so they are left out.
        if let status, status.uncountedGroups.isEmpty {
            let counts = status.repairs
            self.set("holdfast_coding_chunks", to: counts.chunksCoded, "Erasure-coded chunks.")
            self.set(
                "holdfast_coding_converting_chunks", to: counts.chunksConverting,
                "Chunks on their way to fragments, or back.")
            self.set(
                "holdfast_coding_saved_bytes", to: counts.bytesSaved,
                "The disk space saved, compared with three copies.")
        }
        for operation in status?.operations ?? [] { self.add(operation) }
        let down = nodes.count { $0.state == .down }
        for (state, count) in [("up", nodes.count - down), ("down", down)] {
            self.set(
                "holdfast_cluster_nodes", ["state": state], to: UInt64(count),
                "The cluster's nodes except cache nodes, as this node sees them.")
        }
    }

    func set(
        _ name: String, _ labels: KeyValuePairs<String, String> = [:], to value: UInt64,
        _ help: String
    ) {
        self.registry.gauge(name, labels, help: help).set(Int64(clamping: value))
    }
}
