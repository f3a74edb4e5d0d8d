import Catalog
import ClusterClient
import Health
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// Moves slots from a data group to others, one move at a time. It runs on the old group's leader.
///
/// **The problem.** A slot's rows must get from one Raft group to another while clients keep
/// changing them. No command spans two groups, copying can take minutes, and this leader can fail
/// at any point while its commands are still in the network. So it copies while the old group
/// serves requests, and stops them only for the last few changes: the *gap*, in which no group owns
/// the slots. Each attempt gets two new epochs from group 0. The old group owns the slots in the
/// first (`move.attempt`), and the new group adopts them in the second (`move.adoption`).
///
/// **Invariants.** `SlotMove` has the full argument.
///
/// - A slot never has two owners. The old group releases it before the new one adopts it, and takes
///   it back only after the new one is *fenced*, here meaning that it refuses earlier epochs.
/// - The new group adopts only after it has every write that the old one applied.
/// - The slots are released only after a `Witness` has confirmed that the scan missed no row.
/// - The old rows are dropped only after the adoption.
/// - An attempt may stop anywhere. The record of changed rows is only in this leader's memory, so
///   the next attempt copies everything again, unless the slots were adopted.
///
/// **Example.** Slots 100–199 move from group 1 to group 2, in an attempt with the epochs 7 and 8.
///
/// 1. Group 2 erases what earlier attempts have imported, and group 1 retains the slots in epoch 7.
/// 2. The rows are copied. Anna renames a file whose row was already sent, so the changes follow.
/// 3. Group 1 releases the slots, the last changes are sent, and group 2 adopts them in epoch 8.
/// 4. Group 0 records the new owner, and group 1 drops its rows.
///
/// Suppose that the leader dies in step 3, with its `AdoptSlots` delayed. Its successor finds the
/// slots not adopted, and begins an attempt with the epochs 9 and 10. It fences group 2 first,
/// which therefore refuses the late command. Had group 1 taken the slots back first, that command
/// could still succeed, and both groups would accept writes.
struct SlotMover: LeaderDuty {
    static let name = "slot moves"
    /// Attempts that keep failing sooner than this make no progress, whatever they copy.
    private static let minAttempt = Duration.seconds(60)
    /// How often a copy that has nothing to send looks for its witness's verdict.
    private static let witnessPause = Duration.milliseconds(20)
    private let lead: LeaderContext
    /// Whether an attempt, perhaps the former leader's, may have left slots without an owner.
    private var isInDoubt = true
    /// Why and when the last attempt failed, until one succeeds.
    private var failure: (reason: String, time: Instant)?

    init(_ lead: LeaderContext) { self.lead = lead }

    private var settings: SlotMoveSettings { self.lead.settings.slotMoves }
    private var cluster: ClusterClient { self.lead.cluster }

    private enum MoveError: Error, CustomStringConvertible {
        case over
        case noSuchMove
        case refused(any Sendable)
        /// Concurrent writes exceeded what `SlotWatch` records, or what may be sent while no group
        /// owns the slots.
        case overrun

        var description: String {
            switch self {
            case .over: "this node is no longer the leader"
            case .noSuchMove: "the move no longer exists"
            case .refused(let result): "a command was refused: \(result)"
            case .overrun: "rows changed faster than they could be copied"
            }
        }
    }

    func defaultPause() -> Duration { self.settings.period }

    mutating func step() async throws(StoreError) -> Duration? {
        // Without a replica of group 0, this node has only a cached table. If that lacks the move,
        // released slots would stay without an owner until the cache is refreshed.
        if self.isInDoubt, !self.lead.meta.followsSystemGroup {
            await self.lead.meta.refreshTables()
        }
        self.isInDoubt = false
        guard let move = await self.nextMove() else {
            self.failure = nil
            self.lead.reports.noteMove(nil, from: self.lead.group)
            return nil
        }
        var report = NodeActivity.Move(group: self.lead.group.rawValue)
        report.failure = self.failure?.reason
        self.lead.reports.noteMove(report, from: self.lead.group)
        self.isInDoubt = true
        do {
            try await self.perform(move)
            self.failure = nil
        } catch MoveError.over, MoveError.noSuchMove {
            // The local group table may predate the end of the move.
        } catch {
            self.lead.reports.slotMoves.attemptsFailed.add()
            self.failure = (NodeReport.text("\(error)"), self.lead.now)
            self.lead.logger.warning(
                "slot move failed; will retry",
                ["group": "\(self.lead.group)", "move": "\(move.id)", "reason": "\(error)"])
            // Retry soon, because the next attempt takes back any released slots.
            return self.settings.retryPause
        }
        return nil
    }

    /// Returns the group's oldest move. The table may be stale, but every step is validated when it
    /// is applied.
    private func nextMove() async -> SlotMove? {
        guard let table = await self.lead.groupTable else { return nil }
        return table.moves.first { $0.from == self.lead.group }
    }

    private func perform(_ move: SlotMove) async throws {
        var move = move
        if move.stage == .moving {
            // After an adoption the new group may have accepted writes, so the move can only go
            // forward.
            if try await !self.hasAdopted(move) {
                move = try await self.begin(move)
                try await self.attempt(move)
            }
            move = try await self.advance(move, .assign)
        }
        try await self.dropRows(move)
        _ = try await self.advance(move, .end)
        self.lead.reports.slotMoves.moves.add()
        self.lead.logger.info(
            "slots moved",
            [
                "move": "\(move.id)", "first": "\(move.slots.first)",
                "last": "\(move.slots.last)", "from": "\(move.from)", "to": "\(move.to)",
            ])
    }

    /// Reports progress to the health checks, unless the last attempt has failed only recently.
    private func noteBatch() {
        if let failure = self.failure, self.lead.now - failure.time < Self.minAttempt { return }
        self.lead.reports.noteBatch(from: self.lead.group)
    }

    // MARK: Group 0

    private func begin(_ move: SlotMove) async throws -> SlotMove {
        let begun = try await self.advance(move, .begin(after: move.attempt))
        self.lead.logger.info(
            "moving slots",
            [
                "move": "\(move.id)", "first": "\(move.slots.first)",
                "last": "\(move.slots.last)", "from": "\(move.from)", "to": "\(move.to)",
                "epoch": "\(begun.attempt)",
            ])
        return begun
    }

    private func advance(_ move: SlotMove, _ step: AdvanceSlotMove.Step) async throws -> SlotMove {
        let result = try await self.propose(AdvanceSlotMove(id: move.id, step: step), in: .system)
        if result == .noSuchSlotMove { throw MoveError.noSuchMove }
        guard case .slotMoves(let moves) = result, let advanced = moves.first else {
            throw MoveError.refused(result)
        }
        return advanced
    }

    // MARK: An attempt

    private func attempt(_ move: SlotMove) async throws {
        // Fence the target first, so that it adopts no rows of an earlier attempt. Its first answer
        // suffices for that. Erasing can take many more commands, and slots that an earlier attempt
        // released shouldn't stay unavailable for so long.
        var isClear = try await self.clear(move)
        // `release` succeeds only if this group owns the slots in this attempt's epoch, which
        // `retain` ensures. It also reclaims slots that an earlier attempt released, and makes the
        // group refuse that attempt's delayed release.
        try await self.retain(move)
        while !isClear { isClear = try await self.clear(move) }
        guard let state = self.lead.state else { throw MoveError.over }
        // The watch records the keys that commands write. It begins before the first read, so that
        // no write falls between the two.
        let handle = state.watch.begin(move.slots)
        defer { state.watch.end(handle) }
        var batch: UInt64 = 0
        var copy = try await self.catchUp(move, state, handle, &batch)
        // Release the slots only if the target has free space. A full group refuses even an empty
        // batch.
        try await self.importBatch(
            [], of: move, &batch, isAfterRelease: false, timeout: self.settings.timeout)
        // The gap begins. The rows can no longer change, so an empty batch now means that all were
        // sent. The new group numbers its versions above `floor`, so that they keep increasing.
        let floor = try await self.release(move)
        let given = self.lead.now
        var gapBytes = 0
        while true {
            let rows = try await self.read(&copy, state, handle)
            if rows.isEmpty || PlantedBug.loseRowsInSlotMove.isPlanted { break }
            guard gapBytes < self.settings.gapBytes else { throw MoveError.overrun }
            gapBytes += Self.sizeBytes(of: rows)
            try await self.importBatch(
                rows, of: move, &batch, isAfterRelease: true,
                timeout: self.settings.gapTimeout)
        }
        try await self.adopt(move, above: floor)
        self.lead.logger.info(
            "slots handed over",
            [
                "move": "\(move.id)", "batches": "\(batch)",
                "gap": "\(self.lead.now - given)",
            ])
    }

    /// Copies the rows until a witness has confirmed the scan, and few changes are left.
    private func catchUp(
        _ move: SlotMove, _ state: GroupState, _ handle: SlotWatch.Handle, _ batch: inout UInt64
    ) async throws -> SlotCopy {
        let witness = try await Witness.open(
            RowInterval.rows(of: move.slots), of: self.lead.group, on: self.lead.meta)
        guard witness.state.feed === state.feed else { throw MoveError.over }
        self.lead.spawn { await witness.run() }
        defer { witness.cancel() }
        var copy = SlotCopy(of: move.slots, in: witness.view)
        var (roundsBehind, pagesRead) = (0, witness.pagesRead)
        while true {
            let rows = try await self.read(&copy, state, handle)
            if !rows.isEmpty { try await self.copy(rows, of: move, &batch) }
            guard copy.hasScannedAll else { continue }
            guard try await witness.confirms(copy.digest) else {
                if pagesRead < witness.pagesRead { self.noteBatch() }
                pagesRead = witness.pagesRead
                if rows.isEmpty { _ = await self.lead.isLeading(after: Self.witnessPause) }
                continue
            }
            // No group owns the slots while the last rows are sent, so there must be few. A busy
            // slot may never get there, so the rounds are limited, and `gapBytes` bounds the gap.
            roundsBehind += 1
            let areFew = rows.count <= self.settings.fewRows
            if areFew || roundsBehind >= self.settings.maxRoundsBehind { return copy }
        }
    }

    /// Reads the next batch.
    ///
    /// It collects the written keys before it takes the snapshot, so that the snapshot contains
    /// them. In the other order, a write between the two would be sent with its old value, and
    /// never again.
    private func read(
        _ copy: inout SlotCopy, _ state: GroupState, _ handle: SlotWatch.Handle
    ) async throws -> [ImportedRow] {
        guard await self.lead.isLeading else { throw MoveError.over }
        guard let written = state.watch.take(handle) else { throw MoveError.overrun }
        let before = copy
        let limit = self.settings.pieceBytes
        let (after, rows) = try await self.lead.blocking {
            () throws(StoreError) -> (SlotCopy, [ImportedRow]) in
            var copy = before
            let rows = try copy.nextBatch(
                over: state.store.snapshot(), written: written, limitBytes: limit)
            return (copy, rows)
        }
        copy = after
        guard !copy.isOverrun else { throw MoveError.overrun }
        return rows
    }

    /// Sends a batch, then sleeps to keep the rate limit.
    private func copy(
        _ rows: [ImportedRow], of move: SlotMove, _ batch: inout UInt64
    ) async throws {
        let began = self.lead.now
        try await self.importBatch(
            rows, of: move, &batch, isAfterRelease: false, timeout: self.settings.timeout)
        let share = Duration.nanoseconds(
            Int64(Self.sizeBytes(of: rows)) * 1_000_000_000 / Int64(self.settings.bytesPerSecond))
        let rest = share - (self.lead.now - began)
        guard rest > .zero else { return }
        guard await self.lead.isLeading(after: rest) else { throw MoveError.over }
    }

    private static func sizeBytes(of rows: [ImportedRow]) -> Int {
        rows.reduce(0) { $0 + $1.sizeBytes }
    }

    // MARK: The new group

    private func hasAdopted(_ move: SlotMove) async throws -> Bool {
        // One command adopts all slots of a move.
        let answer = try await self.cluster.query(
            SlotQuery(of: move.slots.first), in: move.to, freshness: .linearizable,
            deadline: self.lead.now + self.settings.timeout)
        if case .owned = answer.found { return true }
        return false
    }

    private func clear(_ move: SlotMove) async throws -> Bool {
        let result = try await self.propose(
            ClearImport(slots: move.slots, epoch: move.adoption), in: move.to)
        guard case .rowsErased(let isDone) = result else { throw MoveError.refused(result) }
        self.noteBatch()
        return isDone
    }

    /// Sends a batch. Batches are numbered, and the attempt fails unless the target has imported
    /// exactly those sent so far.
    private func importBatch(
        _ rows: [ImportedRow], of move: SlotMove, _ batch: inout UInt64, isAfterRelease: Bool,
        timeout: Duration
    ) async throws {
        let command = ImportRows(
            slots: move.slots, epoch: move.adoption, batch: batch,
            isAfterRelease: isAfterRelease, rows: rows)
        let result = try await self.propose(command, in: move.to, timeout: timeout)
        guard result == .rowsImported(batches: batch + 1) else {
            throw MoveError.refused(result)
        }
        batch += 1
        self.noteBatch()
        self.lead.reports.slotMoves.rows.add(UInt64(rows.count))
    }

    /// Ends the gap. It passes on the old group's state that protects the rows: its clock, so that
    /// they keep their ages, its backup hold, its retired stores, its build of the global index,
    /// and its version.
    private func adopt(_ move: SlotMove, above floor: UInt64) async throws {
        let found = try await self.lead.read { (view) throws(StoreError) in
            (
                try view.clock(), try view.backupHold(), try view.repairLedger().holderRule,
                try view.indexBuild(), try view.clusterVersion()
            )
        }
        guard let (clock, hold, holderRule, indexBuild, version) = found else {
            throw MoveError.over
        }
        let result = try await self.propose(
            AdoptSlots(
                slots: move.slots, epoch: move.adoption, versionFloor: floor, clock: clock,
                hold: hold, holderRule: holderRule, indexBuild: indexBuild, version: version),
            in: move.to, timeout: self.settings.gapTimeout)
        guard result == .slotsAdopted(move.adoption) else { throw MoveError.refused(result) }
    }

    // MARK: The old group

    private func retain(_ move: SlotMove) async throws {
        let result = try await self.proposeLocally(
            RetainSlots(slots: move.slots, epoch: move.attempt))
        guard result == .slotsRetained(move.attempt) else { throw MoveError.refused(result) }
    }

    private func release(_ move: SlotMove) async throws -> UInt64 {
        let result = try await self.proposeLocally(
            ReleaseSlots(slots: move.slots, epoch: move.adoption))
        guard case .slotsReleased(_, let floor) = result else {
            throw MoveError.refused(result)
        }
        return floor
    }

    private func dropRows(_ move: SlotMove) async throws {
        while true {
            let result = try await self.proposeLocally(
                DropRows(slots: move.slots, epoch: move.adoption))
            guard case .rowsErased(let isDone) = result else {
                throw MoveError.refused(result)
            }
            if isDone { return }
            self.noteBatch()
            guard await self.lead.isLeading(after: self.settings.dropPause) else {
                throw MoveError.over
            }
        }
    }

    // MARK: Commands

    /// Proposes a command that only the group's own leader may propose.
    private func proposeLocally<C: Command>(_ command: C) async throws -> C.Outcome {
        guard await self.lead.isLeading else { throw MoveError.over }
        // Slots that an earlier attempt released are unavailable until this one takes them back.
        return try await self.lead.submit(command)
    }

    private func propose<C: Command>(
        _ command: C, in group: GroupID, timeout: Duration? = nil
    ) async throws -> C.Outcome {
        guard await self.lead.isLeading else { throw MoveError.over }
        let deadline = self.lead.now + (timeout ?? self.settings.timeout)
        return try await self.cluster.propose(command, in: group, deadline: deadline).get()
    }
}
