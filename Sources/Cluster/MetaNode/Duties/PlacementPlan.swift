import Catalog
import OrderedStorage
import Placement
import Primitives

/// The commands that move a group's chunks to their homes in the layout. A pure function of one
/// snapshot; each command is validated again when it is applied.
package struct PlacementPlan: Sendable {
    /// A scan of all the group's chunks, which every new layout requires.
    package struct Scan: Equatable, Sendable {
        /// The applied index when the scan began.
        package let begun: LogIndex
        /// The last chunk scanned.
        package var after: ChunkKey?
    }

    /// The commands to propose together, in order.
    package private(set) var operations: [AnyCommand] = []
    /// The scan to continue once the commands are applied, if any.
    package private(set) var scan: Scan?
    package let ledger: RepairLedger
    /// The log time at which the oldest under-replicated chunk lost a copy.
    package let underReplicatedSince: Timestamp?

    private let layout: Layout
    private let applied: AppliedPosition
    private let limit: Int
    private var chunks: [PlacedChunk] = []
    private var uncounted: Set<NodeID> = []

    /// Examines the unplaced chunks and advances the scan by one step. Blocking.
    ///
    /// - Parameters:
    ///   - scan: The previous plan's scan, if its commands were applied.
    ///   - clock: The leader's clock, since log time stands still in a group without writes.
    package init(
        of view: CatalogView, by layout: Layout, after scan: Scan?, at clock: Timestamp,
        _ settings: PlacementSettings
    ) throws(StoreError) {
        self.ledger = try view.repairLedger()
        self.underReplicatedSince = try view.underReplicatedSince()
        self.layout = layout
        self.applied = try view.applied() ?? .start
        self.limit = settings.chunksPerCommand
        guard self.ledger.layout == layout.version else {
            // If the group follows a newer layout, wait until this process has it too.
            if self.ledger.layout < layout.version {
                self.operations = [AnyCommand(FollowLayout(layout: layout.version))]
            }
            return
        }
        let now = max(clock, self.applied.time)
        var due = try view.oldest(
            in: .unplaced, through: now + settings.grace * -1, limit: self.limit)
        // What was queued while the clock was ahead must not wait for that date.
        due += try view.oldest(
            in: .unplaced, from: now + .seconds(1), through: Timestamp(milliseconds: .max),
            limit: self.limit - due.count)
        for key in due {
            if let row = try view.chunk(key.name, in: key.slot) { self.examine(at: row, key) }
        }
        let scanStart = try self.resume(scan, over: view, rows: settings.rowsPerStep)
        if !self.chunks.isEmpty {
            self.operations.append(
                AnyCommand(
                    PlaceChunks(
                        layout: layout.version, uncounted: self.uncounted.sorted(),
                        chunks: self.chunks)))
        }
        if let scanStart {
            self.operations.append(
                AnyCommand(FollowLayout(layout: layout.version, scannedFrom: scanStart)))
        }
    }

    /// Whether some chunks have not been compared with the layout yet.
    package var isCounting: Bool {
        self.ledger.layout != self.layout.version || self.ledger.scanNeededFrom != nil
    }

    /// Whether the next step should follow soon.
    package var isBusy: Bool { !self.operations.isEmpty || self.scan != nil }

    /// Scans the next rows. Returns the scan's starting index if this completes it.
    private mutating func resume(
        _ before: Scan?, over view: CatalogView, rows: Int
    ) throws(StoreError) -> LogIndex? {
        guard let wanted = self.ledger.scanNeededFrom else { return nil }
        var scan = Scan(begun: self.applied.index)
        if let before, before.begun >= wanted { scan = before }
        let page = try view.chunkRows(after: scan.after, limit: rows)
        for (key, row) in page {
            // The command is full. The next plan starts with this chunk.
            guard self.chunks.count < self.limit else {
                self.scan = scan
                return nil
            }
            self.examine(at: row, key)
            scan.after = key
        }
        guard let next = page.next else { return scan.begun }
        scan.after = next
        self.scan = scan
        return nil
    }

    /// Adds a chunk to the command if its homes or copies must change.
    private mutating func examine(at row: ChunkRow, _ key: ChunkKey) {
        guard row.isLive else { return }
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
