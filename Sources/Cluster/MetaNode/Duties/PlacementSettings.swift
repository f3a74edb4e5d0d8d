import Primitives
import Telemetry

/// How the copies of chunks follow the layout, and how the layout follows the nodes.
package struct PlacementSettings: Sendable, Equatable {
    /// How long the leader waits before it acts on a chunk that is missing at a home. By then a
    /// home that restarted is back, and a slow one has received the chunk.
    package var grace: Duration = .seconds(10)
    /// The time between two checks of a group's chunks when little waits. It varies by a quarter.
    package var period: Duration = .seconds(5)
    /// The pause while copies are owed, so that the reported figures are recent.
    package var repairPause: Duration = .seconds(1)
    /// The pause while more waits than fits into one command. It bounds the cost of placing.
    package var busyPause: Duration = .milliseconds(100)
    /// How many rows of the walk over all chunks one check reads.
    package var rowsPerLook = 8_192
    /// The most chunks in one command. At most `CatalogLimits.chunksPerSweep`.
    package var chunksPerCommand = 512
    /// How long a store may be silent before the leader of group 0 gives its chunks to others. Much
    /// longer than a restart of a machine takes, because all chunks of the store are copied then.
    package var storeTimeout: Duration = .seconds(600)
    /// A store gets chunks only if it was heard within this time.
    package var newsLifetime: Duration = .seconds(10)
    /// How long the size that a store has reported for its disk is used.
    package var diskSizeLifetime: Duration = .seconds(600)
    /// The longest time that a change of the layout waits until the last change is complete.
    package var changeTimeout: Duration = .seconds(3_600)

    package init() {}
}

/// The missing copies in all groups that a node leads.
package struct RepairGauges: Sendable {
    package let copiesOwed: Gauge
    package let bytesOwed: Gauge
    package let chunksWithOneCopy: Gauge
    package let chunksWithoutCopy: Gauge
    /// Layouts that this node set as group 0's leader.
    package let layoutsSet: Counter

    package init(_ registry: MetricsRegistry) {
        self.copiesOwed = registry.gauge(
            "holdfast_repair_copies_owed",
            help: "Copies that stores are to make, in the groups that this node leads.")
        self.bytesOwed = registry.gauge(
            "holdfast_repair_bytes_owed", help: "Sealed bytes of those copies.")
        self.chunksWithOneCopy = registry.gauge(
            "holdfast_repair_chunks_with_one_copy",
            help: "Chunks that lack copies and have a single one.")
        self.chunksWithoutCopy = registry.gauge(
            "holdfast_repair_chunks_without_copy",
            help: "Chunks of which no copy is known to be sound: must be 0 once stores have looked."
        )
        self.layoutsSet = registry.counter(
            "holdfast_layouts_set_total", help: "Layouts set by this node as group 0's leader.")
    }
}
