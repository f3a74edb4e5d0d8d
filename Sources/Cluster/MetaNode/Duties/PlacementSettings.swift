import Primitives
import Telemetry

/// The configuration of chunk placement and layout changes.
package struct PlacementSettings: Sendable, Equatable {
    /// The delay before the leader acts on a missing copy. It lets a home restart, or finish a slow
    /// write.
    package var grace: Duration = .seconds(10)
    /// The time between checks when there is little to do. It varies by 25%.
    package var period: Duration = .seconds(5)
    /// The time between checks while copies are pending, which keeps the progress current.
    package var repairPause: Duration = .seconds(1)
    /// The pause between commands while there is a backlog. It bounds the load.
    package var busyPause: Duration = .milliseconds(100)
    /// The number of rows scanned per step.
    package var rowsPerStep = 8_192
    /// The maximum number of chunks per command. At most `CatalogLimits.chunksPerSweep`.
    package var chunksPerCommand = 512
    /// The number of a group's chunks that may have both copies and fragments, which takes space.
    package var maxConversions = 1_024
    /// The time after which an encoding is abandoned, so that a full store doesn't stop all others.
    package var conversionTimeout: Duration = .seconds(3_600)
    /// How long a store may be unreachable before its chunks are reassigned. Much longer than a
    /// reboot, because all of them must then be copied.
    package var storeTimeout: Duration = .seconds(600)
    /// The silence after which a store is absent: two of its clock requests. With an election, it
    /// must fit into the deadline of a write that waits for a second zone.
    package var absenceTimeout: Duration = .milliseconds(4_500)
    /// A spare takes the vote of a running node only if it was seen within this time.
    package var livenessTimeout: Duration = .seconds(10)
    /// How long a store's reported disk size is cached, unless it grows.
    package var diskSizeLifetime: Duration = .seconds(60)
    /// Whether a node replaces a silent one with its address; see `ReplacementPlan`. Without a list
    /// of peers, a shared address may be an accident of DHCP.
    package var replacesNodes = false

    package init() {}
}

/// The repair metrics of all groups that a node leads.
package struct RepairGauges: Sendable {
    package let copiesPending: Gauge
    package let bytesPending: Gauge
    package let chunksWithOneCopy: Gauge
    package let chunksWithoutCopy: Gauge
    package let layoutsSet: Counter

    package init(_ registry: MetricsRegistry) {
        self.copiesPending = registry.gauge(
            "holdfast_repair_copies_pending",
            help: "Copies that stores must create or verify, in the groups that this node leads.")
        self.bytesPending = registry.gauge(
            "holdfast_repair_pending_bytes", help: "Total size of the pending copies.")
        self.chunksWithOneCopy = registry.gauge(
            "holdfast_repair_chunks_with_one_copy",
            help: "Under-replicated chunks with only one copy, or no spare fragment.")
        self.chunksWithoutCopy = registry.gauge(
            "holdfast_repair_chunks_without_copy",
            help: "Chunks without a verified copy. Must return to 0 once the stores have checked.")
        self.layoutsSet = registry.counter(
            "holdfast_layout_changes_total", help: "Layout changes made as the leader of group 0.")
    }
}
