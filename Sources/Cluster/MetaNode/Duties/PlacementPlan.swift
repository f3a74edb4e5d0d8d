import Catalog
import OrderedStorage
import Placement
import Primitives

/// The commands that a group's leader proposes to move chunks to where the layout wants them. It is
/// a pure function of one view of the state. Each command is checked again when it is applied.
package struct PlacementPlan: Sendable {
    /// A walk over all chunks of the group. Every new layout needs one.
    package struct Walk: Equatable, Sendable {
        /// The applied index of the state at the beginning of the walk.
        package let begun: LogIndex
        /// The last chunk that the walk has passed.
        package var after: ChunkKey?
    }

    /// The commands to propose together, in this order.
    package private(set) var operations: [AnyCommand] = []
    /// The walk once the commands are applied. Nil when none is needed.
    package private(set) var walk: Walk?
    package let ledger: RepairLedger
    /// The log time since which the oldest missing copy has been owed.
    package let lackingSince: Timestamp?

    private let layout: Layout
    private let applied: AppliedPosition
    private let limit: Int
    private var chunks: [PlacedChunk] = []
    private var uncounted: Set<NodeID> = []

    /// Reads the chunks that wait, and continues the walk by a step. Blocking.
    ///
    /// - Parameters:
    ///   - walk: the walk of the last plan, if its commands were applied.
    ///   - clock: the leader's clock. Log time does not advance in a group without writes.
    package init(
        of view: CatalogView, by layout: Layout, after walk: Walk?, at clock: Timestamp,
        _ settings: PlacementSettings
    ) throws(StoreError) {
        self.ledger = try view.repairLedger()
        self.lackingSince = try view.lackingSince()
        self.layout = layout
        self.applied = try view.applied() ?? .start
        self.limit = settings.chunksPerCommand
        guard self.ledger.layout == layout.version else {
            // If the group follows a newer layout, this process will get that layout too.
            if self.ledger.layout < layout.version {
                self.operations = [AnyCommand(FollowLayout(layout: layout.version))]
            }
            return
        }
        let due = max(clock, self.applied.time) + settings.grace * -1
        for key in try view.oldest(in: .unplaced, through: due, limit: self.limit) {
            if let row = try view.chunk(key.name, in: key.slot) { self.look(at: row, key) }
        }
        let isWalked = try self.goOn(walk, over: view, rows: settings.rowsPerLook)
        if !self.chunks.isEmpty {
            self.operations.append(
                AnyCommand(
                    PlaceChunks(
                        layout: layout.version, uncounted: self.uncounted.sorted(),
                        chunks: self.chunks)))
        }
        if let isWalked {
            self.operations.append(
                AnyCommand(FollowLayout(layout: layout.version, walkedFrom: isWalked)))
        }
    }

    /// Whether some chunks were not compared with the layout yet.
    package var isCounting: Bool {
        self.ledger.layout != self.layout.version || self.ledger.walkWantedFrom != nil
    }

    /// Whether the next step can follow at once.
    package var isBusy: Bool { !self.operations.isEmpty || self.walk != nil }

    /// Reads the next rows of the walk. When the walk ends here, returns the index at which it
    /// began.
    private mutating func goOn(
        _ before: Walk?, over view: CatalogView, rows: Int
    ) throws(StoreError) -> LogIndex? {
        guard let wanted = self.ledger.walkWantedFrom else { return nil }
        var walk = Walk(begun: self.applied.index)
        if let before, before.begun >= wanted { walk = before }
        let page = try view.chunkRows(after: walk.after, limit: rows)
        for (key, row) in page.rows {
            // One command takes no more chunks. The next plan begins with this one.
            guard self.chunks.count < self.limit else {
                self.walk = walk
                return nil
            }
            self.look(at: row, key)
            walk.after = key
        }
        guard let next = page.next else { return walk.begun }
        walk.after = next
        self.walk = walk
        return nil
    }

    /// Adds the chunk if its homes or copies have to change.
    private mutating func look(at row: ChunkRow, _ key: ChunkKey) {
        guard row.isLiving else { return }
        let uncounted = row.nodes.filter {
            !(self.layout.descriptor(of: $0)?.state.isCounted ?? false)
        }
        let homes = self.layout.homes(of: key.name)
        let placed = row.placed(
            at: homes, without: uncounted, index: self.applied.index, time: self.applied.time)
        guard placed != row else { return }
        self.uncounted.formUnion(uncounted)
        self.chunks.append(PlacedChunk(key: key, homes: homes))
    }
}
