import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Telemetry
import Wire

/// Moves slots from a data group to others, one move after the other. `SlotMove` describes the
/// order of the steps, and why an attempt can safely end after each of them.
struct SlotMover: LeaderDuty {
    static let name = "slot moves"
    private let lead: Leadership

    init(_ lead: Leadership) { self.lead = lead }

    private var settings: SlotMoveSettings { self.lead.settings.slotMoves }
    private var cluster: ClusterClient { self.lead.cluster }

    /// Why an attempt ended early.
    private enum MoveError: Error {
        /// The leadership has ended, or the node stops.
        case over
        case store(StoreError)
        case cluster(ClusterError)
        /// Group 0 doesn't know the move any more.
        case noSuchMove
        /// A group refused a command.
        case refused(String)
        /// The outcome of a command is unknown.
        case unanswered
        /// More rows were written meanwhile than the watch keeps, or than may be sent while no
        /// group owns the slots.
        case overrun
    }

    func defaultPause() -> Duration { self.settings.period }

    func step() async throws(StoreError) -> Duration? {
        guard let move = await self.nextMove() else { return nil }
        do throws(MoveError) { try await self.carryOut(move) } catch {
            switch error {
            // This node's table may be older than the end of the move.
            case .over, .noSuchMove: return nil
            case .store, .cluster, .refused, .unanswered, .overrun: break
            }
            self.lead.reports.slotMoves.attemptsFailed.add()
            self.lead.logger.warning(
                "an attempt to move slots has failed",
                ["group": "\(self.lead.group)", "move": "\(move.id)", "reason": "\(error)"])
            // The next attempt takes back slots that were released, so it comes soon.
            return self.settings.retryPause
        }
        return nil
    }

    /// The oldest move from the group in this node's table. The table may be old, but every step is
    /// checked when it is applied.
    private func nextMove() async -> SlotMove? {
        guard let table = await self.lead.groupTable else { return nil }
        return table.moves.first { $0.from == self.lead.group }
    }

    private func carryOut(_ move: SlotMove) async throws(MoveError) {
        var move = move
        if move.stage == .moving {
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

    // MARK: Group 0

    private func begin(_ move: SlotMove) async throws(MoveError) -> SlotMove {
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

    private func advance(
        _ move: SlotMove, _ step: AdvanceSlotMove.Step
    ) async throws(MoveError) -> SlotMove {
        let result = try await self.ask(AdvanceSlotMove(id: move.id, step: step), in: .system)
        if result == .noSuchSlotMove { throw .noSuchMove }
        guard case .slotMoves(let moves) = result, let advanced = moves.first else {
            throw .refused("\(result)")
        }
        return advanced
    }

    // MARK: An attempt

    private func attempt(_ move: SlotMove) async throws(MoveError) {
        // The new group comes first. From now on it adopts no rows of an earlier attempt.
        var isClear = try await self.clear(move)
        try await self.retain(move)
        while !isClear { isClear = try await self.clear(move) }
        guard let state = self.lead.state else { throw .over }
        let ticket = state.watch.begin(move.slots)
        defer { state.watch.end(ticket) }
        var copy = SlotCopy(of: move.slots)
        var piece: UInt64 = 0
        var roundsBehind = 0
        while true {
            let rows = try await self.read(&copy, state, ticket)
            if !rows.isEmpty { try await self.copy(rows, of: move, &piece) }
            // No group owns the slots while the last rows are sent, so they have to be few.
            if copy.hasPassedAll {
                roundsBehind += 1
                let areFew = rows.count <= self.settings.fewRows
                if areFew || roundsBehind >= self.settings.maxRoundsBehind { break }
            }
        }
        // The slots are released only if the new group has room. A full group refuses a piece
        // without rows too.
        try await self.importPiece(
            [], of: move, &piece, isBehindRelease: false, timeout: self.settings.timeout)
        let floor = try await self.release(move)
        let given = self.lead.now
        var gapBytes = 0
        while true {
            let rows = try await self.read(&copy, state, ticket)
            if rows.isEmpty { break }
            guard gapBytes < self.settings.gapBytes else { throw .overrun }
            gapBytes += Self.sizeBytes(of: rows)
            try await self.importPiece(
                rows, of: move, &piece, isBehindRelease: true,
                timeout: self.settings.gapTimeout)
        }
        try await self.adopt(move, above: floor)
        self.lead.logger.info(
            "slots handed over",
            [
                "move": "\(move.id)", "pieces": "\(piece)",
                "gap": "\(self.lead.now - given)",
            ])
    }

    /// Collects the names of written rows first, and then reads from a view that contains them.
    private func read(
        _ copy: inout SlotCopy, _ state: GroupState, _ ticket: SlotWatch.Ticket
    ) async throws(MoveError) -> [ImportedRow] {
        guard await self.lead.lasts else { throw .over }
        guard let written = state.watch.take(ticket) else { throw .overrun }
        let before = copy
        let limit = self.settings.pieceBytes
        let pieceRows: [ImportedRow]
        do throws(StoreError) {
            let (after, rows) = try await self.lead.blocking {
                () throws(StoreError) -> (SlotCopy, [ImportedRow]) in
                var copy = before
                let rows = try copy.piece(
                    over: state.store.snapshot(), written: written, limitBytes: limit)
                return (copy, rows)
            }
            copy = after
            pieceRows = rows
        } catch { throw .store(error) }
        guard !copy.isOverrun else { throw .overrun }
        return pieceRows
    }

    /// Pauses afterwards, so that both groups can serve their clients.
    private func copy(
        _ rows: [ImportedRow], of move: SlotMove, _ piece: inout UInt64
    ) async throws(MoveError) {
        let began = self.lead.now
        try await self.importPiece(
            rows, of: move, &piece, isBehindRelease: false, timeout: self.settings.timeout)
        let share = Duration.nanoseconds(
            Int64(Self.sizeBytes(of: rows)) * 1_000_000_000 / Int64(self.settings.bytesPerSecond))
        let rest = share - (self.lead.now - began)
        guard rest > .zero else { return }
        guard await self.lead.lasts(after: rest) else { throw .over }
    }

    private static func sizeBytes(of rows: [ImportedRow]) -> Int {
        rows.reduce(0) { $0 + $1.sizeBytes }
    }

    // MARK: The new group

    private func hasAdopted(_ move: SlotMove) async throws(MoveError) -> Bool {
        do throws(ClusterError) {
            // All slots of a move are adopted by one command.
            let answer = try await self.cluster.query(
                SlotQuery(of: move.slots.first), in: move.to, freshness: .linearizable,
                deadline: self.lead.now + self.settings.timeout)
            if case .owned = answer.found { return true }
            return false
        } catch { throw .cluster(error) }
    }

    private func clear(_ move: SlotMove) async throws(MoveError) -> Bool {
        let result = try await self.ask(
            ClearImport(slots: move.slots, epoch: move.adoption), in: move.to)
        guard case .rowsErased(let isDone) = result else { throw .refused("\(result)") }
        return isDone
    }

    private func importPiece(
        _ rows: [ImportedRow], of move: SlotMove, _ piece: inout UInt64, isBehindRelease: Bool,
        timeout: Duration
    ) async throws(MoveError) {
        let command = ImportRows(
            slots: move.slots, epoch: move.adoption, piece: piece,
            isBehindRelease: isBehindRelease, rows: rows)
        let result = try await self.ask(command, in: move.to, timeout: timeout)
        guard result == .rowsImported(pieces: piece + 1) else { throw .refused("\(result)") }
        piece += 1
        self.lead.reports.slotMoves.rows.add(UInt64(rows.count))
    }

    private func adopt(_ move: SlotMove, above floor: UInt64) async throws(MoveError) {
        let result = try await self.ask(
            AdoptSlots(slots: move.slots, epoch: move.adoption, versionFloor: floor),
            in: move.to, timeout: self.settings.gapTimeout)
        guard result == .slotsAdopted(move.adoption) else { throw .refused("\(result)") }
    }

    // MARK: The old group

    private func retain(_ move: SlotMove) async throws(MoveError) {
        let result = try await self.decide(
            RetainSlots(slots: move.slots, epoch: move.attempt))
        guard result == .slotsRetained(move.attempt) else { throw .refused("\(result)") }
    }

    private func release(_ move: SlotMove) async throws(MoveError) -> UInt64 {
        let result = try await self.decide(
            ReleaseSlots(slots: move.slots, epoch: move.adoption))
        guard case .slotsReleased(_, let floor) = result else { throw .refused("\(result)") }
        return floor
    }

    private func dropRows(_ move: SlotMove) async throws(MoveError) {
        while true {
            let result = try await self.decide(
                DropRows(slots: move.slots, epoch: move.adoption))
            guard case .rowsErased(let isDone) = result else { throw .refused("\(result)") }
            if isDone { return }
            guard await self.lead.lasts(after: self.settings.dropPause) else { throw .over }
        }
    }

    // MARK: Commands

    /// Proposes a command to the group that this node leads. Only its leader may propose it.
    private func decide<Asked: Command>(
        _ command: Asked
    ) async throws(MoveError) -> Asked.Outcome {
        guard await self.lead.lasts else { throw .over }
        guard let result = await self.lead.propose([AnyCommand(command)])?.first else {
            throw .unanswered
        }
        do throws(CommandRefusal) { return try result.outcome(of: Asked.self) } catch {
            throw .refused("\(error)")
        }
    }

    private func ask<Asked: Command>(
        _ command: Asked, in group: GroupID, timeout: Duration? = nil
    ) async throws(MoveError) -> Asked.Outcome {
        guard await self.lead.lasts else { throw .over }
        let deadline = self.lead.now + (timeout ?? self.settings.timeout)
        let result: Result<Asked.Outcome, CommandRefusal>
        do throws(ClusterError) {
            result = try await self.cluster.propose(command, in: group, deadline: deadline)
        } catch { throw .cluster(error) }
        switch result {
        case .success(let outcome): return outcome
        case .failure(let refusal): throw .refused("\(refusal)")
        }
    }
}
