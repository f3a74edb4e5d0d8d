import Primitives
import Telemetry

/// How a store comes to hold what its groups say.
package struct JanitorSettings: Sendable, Equatable {
    /// Between two rounds of asking the groups what to delete. Spread by a quarter either way.
    package var pullPeriod: Duration = .seconds(5)
    /// The same, where the last round found nothing: deletions that waited for hours can wait for
    /// seconds, and most rounds of most stores find nothing.
    package var quietPullPeriod: Duration { self.pullPeriod * 3 }
    /// Chunks deleted under one sync; at most `CatalogLimits.chunksPerSweep`.
    package var chunksPerDeletion = 512
    /// The age, by the store's clock, from which a chunk without a row is no upload under way. Must
    /// exceed the time in which an upload has to be committed.
    package var orphanGrace: Duration = .seconds(6 * 3_600)
    /// Chunks asked about at once on a walk over the store; at most `CatalogLimits.chunksPerSweep`.
    package var chunksPerStep = 256
    /// Between two steps: with `chunksPerStep` it bounds the rate of the walk.
    package var stepPause: Duration = .seconds(1)
    /// Between the end of a walk and the beginning of the next. Spread by a quarter either way.
    package var walkPeriod: Duration = .seconds(600)
    /// Copies that are asked for, and then confirmed, together.
    package var copiesPerPage = 64
    /// Copies that are made at once: each may take twice a chunk's memory.
    package var copiesAtOnce = 4
    /// What making copies takes of the disk and of the network at most, so that clients hardly notice.
    package var copyBytesPerSecond = 64 << 20
    /// How long copies are made before the groups are asked again what is to be deleted.
    package var copyRound: Duration = .seconds(5)
    /// After so long the chunks with the fewest copies are looked for again, before it goes on with others.
    package var copyLap: Duration = .seconds(60)
    /// In every such period each chunk is read to its end once, so that two readings are never more than
    /// fourteen days apart while the node runs.
    package var scrubPeriod: Duration = .seconds(7 * 86_400)
    /// How long after a start a store looks whether it has what it is counted on for.
    package var firstStocktaking: Duration = .seconds(60)
    /// Between two such looks later on. Spread by a quarter either way.
    package var stocktakingPeriod: Duration = .seconds(86_400)
    /// Rows of a group that are looked at together then; at most `CatalogLimits.chunksPerSweep`.
    package var rowsPerStocktakingStep = 1_024
    /// Between two such steps: with their rows it bounds what the groups' leaders have to do.
    package var stocktakingPause: Duration = .milliseconds(100)
    /// With less free space than this the node tells the groups that its disk is full.
    package var lowSpaceBytes: UInt64 = 2 << 30
    /// One call to a group.
    package var callTimeout: Duration = .seconds(10)

    package init() {}
}

package struct JanitorCounters: Sendable {
    package let deleted: Counter
    package let condemned: Counter
    /// Copies that were owed and were found here, sound.
    package let copiesProven: Counter
    /// Copies that were fetched from other nodes, stored, and read back.
    package let copiesMade: Counter
    package let bytesCopied: Counter
    package let walks: Counter
    package let scrubbed: Counter
    package let rotten: Counter
    /// Of all chunks that the groups counted on this store for.
    package let lost: Counter
    package let stocktakings: Counter
    package let faults: Counter
    /// What the last whole walk found.
    package let surplus: Gauge

    package init(_ registry: MetricsRegistry) {
        self.deleted = registry.counter(
            "holdfast_janitor_chunks_deleted_total",
            help: "Chunks deleted because their group had authorised it.")
        self.condemned = registry.counter(
            "holdfast_janitor_chunks_condemned_total",
            help: "Copies of this store that no row named, told to its groups.")
        self.copiesProven = registry.counter(
            "holdfast_repair_copies_proven_total",
            help: "Copies that this store was asked for and had, read to their end.")
        self.copiesMade = registry.counter(
            "holdfast_repair_copies_made_total",
            help: "Copies that this store fetched from others, stored, and read back.")
        self.bytesCopied = registry.counter(
            "holdfast_repair_bytes_copied_total", help: "Sealed bytes of those copies.")
        self.walks = registry.counter(
            "holdfast_janitor_walks_total", help: "Walks over all chunks of this store.")
        self.scrubbed = registry.counter(
            "holdfast_scrub_chunks_total",
            help: "Chunks read to their end because their time had come.")
        self.rotten = registry.counter(
            "holdfast_scrub_bad_chunks_total",
            help: "Of those, such as were not what had been written; they are made anew.")
        self.lost = registry.counter(
            "holdfast_janitor_lost_chunks_total",
            help: "Chunks that this store was counted on for and did not have; they are made anew.")
        self.stocktakings = registry.counter(
            "holdfast_janitor_stocktakings_total",
            help: "Whole looks at the chunks that this store is counted on for.")
        self.faults = registry.counter(
            "holdfast_janitor_faults_total",
            help: "Rounds and steps that failed, to be tried again.")
        self.surplus = registry.gauge(
            "holdfast_janitor_surplus_chunks",
            help: "Chunks whose row does not name this store, as of the last whole walk.")
    }
}
