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

    /// A scan for the chunks to encode or decode.
    package struct ConversionScan: Equatable, Sendable {
        var after: ChunkKey?
        /// The number of steps so far.
        var steps = 0

        package init() {}
    }

    /// The commands to propose together, in order.
    package private(set) var operations: [AnyCommand] = []
    /// The scan to continue once the commands are applied, if any.
    package private(set) var scan: Scan?
    /// Likewise. It stays as it was while conversions must wait.
    package private(set) var conversionScan: ConversionScan?
    package let ledger: RepairLedger
    /// Whether copies are pending, but each of their chunks is known to have three others.
    package let onlyMoves: Bool

    private let layout: Layout
    private let applied: AppliedPosition
    private let limit: Int
    private let now: Timestamp
    /// The start times of the encodings that may continue, or `nil` if the stores don't allow any.
    private let encodingTimes: Range<Timestamp>?
    private var chunks: [PlacedChunk] = []
    private var uncounted: Set<NodeID> = []

    /// Examines the unplaced chunks and advances the scan by one step. Blocking.
    ///
    /// - Parameters:
    ///   - scan: The previous plan's scan, if its commands were applied.
    ///   - clock: The leader's clock, since log time stands still in a group without writes.
    package init(
        of view: CatalogView, by layout: Layout, after scan: Scan?, at clock: Timestamp,
        _ settings: PlacementSettings, converting conversionScan: ConversionScan? = nil
    ) throws(StoreError) {
        self.conversionScan = conversionScan
        self.ledger = try view.repairLedger()
        self.onlyMoves = try view.areMoves(self.ledger.count.copiesPending)
        self.layout = layout
        self.applied = try view.applied() ?? .start
        self.limit = settings.chunksPerCommand
        let now = max(clock, self.applied.time)
        let overdue = now + settings.conversionTimeout * -1
        self.now = now
        self.encodingTimes =
            layout.coding?.policy.code.obstacle(on: layout.nodes) == nil
            ? overdue..<now + .seconds(1) : nil
        guard self.ledger.layout == layout.version else {
            // If the group follows a newer layout, wait until this process has it too.
            if self.ledger.layout < layout.version {
                self.operations = [AnyCommand(FollowLayout(layout: layout.version))]
            }
            return
        }
        var due: [ChunkKey] = []
        for (queue, time) in [
            (ChunkQueue.unplaced, now + settings.grace * -1), (.converting, overdue),
        ]
        where queue == .unplaced || self.ledger.count.chunksConverting > 0 {
            due += try view.oldest(in: queue, through: time, limit: self.limit - due.count)
            // What was queued while the clock was ahead must not wait for that date.
            due += try view.oldest(
                in: queue, from: now + .seconds(1), through: Timestamp(milliseconds: .max),
                limit: self.limit - due.count)
        }
        for key in due {
            if let row = try view.chunk(key.name, in: key.slot) { self.examine(at: row, key) }
        }
        let scanStart = try self.resume(scan, over: view, rows: settings.rowsPerStep)
        try self.startConversions(in: view, settings)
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
        // A scan that began before the ledger asked for one may have passed chunks that need
        // another look, so it starts over.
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

    /// Advances the conversion scan, unless any repair is waiting.
    private mutating func startConversions(
        in view: CatalogView, _ settings: PlacementSettings
    ) throws(StoreError) {
        let count = self.ledger.count
        if self.layout.coding == nil, count.chunksCoded == 0 { self.conversionScan = nil }
        let free = settings.maxConversions - Int(clamping: count.chunksConverting)
        guard var scan = self.conversionScan, !self.isCounting, count.copiesPending == 0, free > 0
        else { return }
        let limit = min(self.limit, self.chunks.count + free)
        let page = try view.chunkRows(after: scan.after, limit: settings.rowsPerStep)
        for (key, row) in page {
            guard self.chunks.count < limit else { return self.conversionScan = scan }
            // A chunk under repair is left to its queue, and so keeps its grace period.
            if row.repair?.isUnplaced != true { self.examine(at: row, key, mayConvert: true) }
            scan.after = key
        }
        (scan.after, scan.steps) = (page.next, scan.steps + 1)
        self.conversionScan = page.next == nil ? nil : scan
    }

    /// Returns the form that a chunk should have, or `nil` if it waits for its turn to be decoded.
    private func form(of row: ChunkRow, _ name: ChunkName, mayConvert: Bool) -> ChunkForm? {
        if let policy = self.layout.coding?.policy, row.coding?.code ?? policy.code == policy.code {
            let isWanted =
                row.coding != nil
                || mayConvert && row.references > 0
                    && policy.selects(name, sealedBytes: row.sealedLength, at: self.now)
            let mayEncode = self.encodingTimes?.contains(row.coding?.since ?? self.now) ?? false
            guard row.verifiedCoding != nil || isWanted && mayEncode else { return .copies }
            return .fragments(policy.code, homes: self.layout.fragmentHomes(of: name))
        }
        guard let coding = row.verifiedCoding else { return .copies }
        // The layout has no homes for these fragments, so decoding is their only repair.
        let isSound = coding.code.fragments.allSatisfy { id in
            row[id].holders.contains { self.layout.descriptor(of: $0)?.state == .active }
        }
        guard isSound else { return .urgentCopies }
        return mayConvert || row.records.contains { $0.repair != nil } ? .copies : nil
    }

    /// Adds a chunk to the command if its form, homes or copies must change.
    private mutating func examine(at row: ChunkRow, _ key: ChunkKey, mayConvert: Bool = false) {
        guard row.isLive, let form = self.form(of: row, key.name, mayConvert: mayConvert) else {
            return
        }
        let uncounted = (row.nodes + self.layout.fragmentHomes(of: key.name)).filter {
            !(self.layout.descriptor(of: $0)?.state.isCounted ?? false)
        }
        let chunk = PlacedChunk(key: key, homes: self.layout.homes(of: key.name), form: form)
        let placed = row.placed(
            as: chunk, without: uncounted, index: self.applied.index, time: self.applied.time)
        guard placed != row else { return }
        self.uncounted.formUnion(uncounted)
        self.chunks.append(chunk)
    }
}

extension CatalogView {
    /// The ledger doesn't tell moves from repairs, so this reads the rows, unless they are many.
    fileprivate func areMoves(_ copiesPending: UInt64) throws(StoreError) -> Bool {
        let (limit, end) = (1_000, Timestamp(milliseconds: .max))
        guard (1...UInt64(limit)).contains(copiesPending) else { return false }
        var moves = 0
        for key in try self.oldest(in: .underReplicated, through: end, limit: limit) {
            guard let row = try self.chunk(key.name, in: key.slot), row.fragments.isEmpty,
                row.margin >= 2
            else { return false }
            moves += row[nil].pendingCopies.count
        }
        return moves == copiesPending
    }
}
