import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct SlotMoveTests {
    @Test(.full, arguments: 1...6 as ClosedRange<UInt64>)
    func `the new group gets every row, index and count despite concurrent writes`(
        seed: UInt64
    ) throws {
        var groups = try SlotMoveGroups(seed: seed)
        // Buckets are sometimes deleted, so keep going until there is enough to move.
        repeat {
            _ = try groups.work(100, at: groups.source, watching: SlotMoveGroups.slots)
        } while try SlotMoveGroups.content(of: groups.source).count < 100
        try groups.prepare(SlotMoveGroups.slots)
        let batches = try groups.copy(SlotMoveGroups.slots, limitBytes: 400, work: 3)
        #expect(batches > 10)
        let content = try SlotMoveGroups.content(of: groups.source)
        #expect(content.count > 20)
        try expectEqual(SlotMoveGroups.content(of: groups.target), content)
        try expectEqual(
            groups.source.view.masterKeys().secrets, groups.target.view.masterKeys().secrets)
        let repairs = try groups.target.view.repairLedger()
        #expect(repairs.count == (try groups.source.view.repairLedger().count))
        #expect(repairs.count.chunksUnplaced > 0 && repairs.scanNeededFrom != nil)
        let sums = try groups.target.recount(ReferenceSums())
        #expect(sums.differing == [] && sums.chunks > 0)
        // The recount ignores rows in slots that the group no longer owns.
        try expectEqual(groups.source.recount(ReferenceSums()).chunks, 0)
        // A `DropRows` from an earlier move drops nothing.
        let late = DropRows(slots: SlotMoveGroups.slots, epoch: groups.attempt)
        try expectEqual(
            groups.source.apply(operation: late), .staleEpoch(Epoch(groups.attempt.rawValue + 1)))
        try groups.drop(SlotMoveGroups.slots)
        try expectEqual(SlotMoveGroups.content(of: groups.source), [])
        try expectEqual(groups.source.view.masterKeys().secrets, [])
        try expectEqual(groups.source.view.repairLedger().count, RepairCount())
        try expectEqual(groups.source.view.ownedSlots(), SlotTally())
        // Write to the new owner, then move the slots back.
        _ = try groups.work(100, at: groups.target, watching: SlotMoveGroups.slots)
        swap(&groups.source, &groups.target)
        groups.attempt = Epoch(8)
        try groups.prepare(SlotMoveGroups.slots)
        _ = try groups.copy(SlotMoveGroups.slots, limitBytes: 2_000, work: 2)
        try groups.drop(SlotMoveGroups.slots)
        _ = try groups.work(100, at: groups.target, watching: SlotMoveGroups.slots)
        try expectEqual(groups.target.recount(ReferenceSums()).differing, [])
    }

    /// A kind of row that slot moves miss would stay in the old group and be lost.
    @Test func `rows of every kind move with their slot`() throws {
        var groups = try SlotMoveGroups(seed: 11)
        let kinds = Set(RowSchema.firstBytes.filter { $0 >= 0x40 }.map { [0, $0] })
            .union([[1], [2]])
        var moved: Set<[UInt8]> = []
        for round in 0..<8 as Range<UInt64> where moved != kinds {
            _ = try groups.work(200, at: groups.source, watching: SlotMoveGroups.slots)
            try groups.leaveWork(chunk: 1_000 + round * 2)
            try groups.source.storeMAC(of: chunk(1), in: SlotMoveGroups.slots.first)
            try groups.prepare(SlotMoveGroups.slots)
            _ = try groups.copy(SlotMoveGroups.slots, limitBytes: 4_000, work: 0)
            try expectEqual(
                SlotMoveGroups.content(of: groups.source), SlotMoveGroups.content(of: groups.target)
            )
            moved.formUnion(try SlotMoveGroups.kinds(of: groups.target))
            try groups.drop(SlotMoveGroups.slots)
            swap(&groups.source, &groups.target)
            groups.attempt = Epoch(groups.attempt.rawValue + 4)
        }
        expectEqual(moved, kinds, "some kinds of rows never moved, or are unknown")
    }

    @Test func `an abandoned attempt is rolled back and can't complete later`()
        throws
    {
        var groups = try SlotMoveGroups(seed: 7)
        _ = try groups.work(200, at: groups.source, watching: SlotMoveGroups.slots)
        let slots = Self.photosOnly
        try groups.source.own([photos.slot])
        try groups.prepare(slots)
        let lost = Epoch(3)
        var copy = SlotCopy(of: slots, in: groups.source.store.snapshot())
        let rows = try copy.nextBatch(
            over: groups.source.store.snapshot(), written: [], limitBytes: 1 << 20)
        try groups.send(rows, of: slots, 0)
        let release = ReleaseSlots(slots: slots, epoch: lost)
        let adopt = AdoptSlots(slots: slots, epoch: lost)
        try groups.source.apply(operation: release)
        // A new leader restarts the move, beginning with the new group.
        groups.attempt = Epoch(4)
        try groups.prepare(slots)
        try expectEqual(groups.target.apply(operation: adopt), .staleEpoch(Epoch(5)))
        try expectEqual(groups.source.apply(operation: release), .staleEpoch(Epoch(4)))
        try expectEqual(
            groups.target.apply(
                operation: ImportRows(slots: slots, epoch: lost, batch: 1, rows: [])),
            .staleEpoch(Epoch(5)))
        try expectEqual(groups.source.view.ownership(of: photos.slot)?.epoch, Epoch(4))
        try expectNil(groups.target.view.ownership(of: photos.slot))
        _ = try groups.copy(slots, limitBytes: 1 << 20, work: 0)
        // Late commands are refused, because the slots have an owner.
        for late: any Command in [adopt, ClearImport(slots: slots, epoch: Epoch(5))] {
            try expectEqual(
                groups.target.apply(operation: late),
                CommandResult(AdoptSlots.Outcome.staleEpoch(Epoch(5))))
        }
    }

    private static let photosOnly = SlotRange(first: photos.slot, last: photos.slot)

    @Test func `batches are imported in order, and only for slots being taken over`()
        throws
    {
        let target = CatalogGroup(GroupID(2))
        let slots = Self.photosOnly
        func send(_ batch: UInt64, _ rows: [ImportedRow] = []) throws -> CommandResult? {
            try target.apply(
                operation: ImportRows(slots: slots, epoch: Epoch(3), batch: batch, rows: rows))
        }
        try expectEqual(send(0), CommandResult(ImportRows.Outcome.slotsNotImported))
        try expectEqual(
            target.apply(operation: AdoptSlots(slots: slots, epoch: Epoch(3))), .slotsNotImported)
        let clear = ClearImport(slots: slots, epoch: Epoch(3))
        try expectEqual(target.apply(operation: clear), .rowsErased(isDone: true))
        try expectEqual(send(1), CommandResult(AdoptSlots.Outcome.slotsNotImported))
        let foreign = ImportedRow(
            name: SlotRowName(section: .heads, key: [0, 0, 1]), value: [1])
        let unreadable = ImportedRow(
            name: SlotRowName(
                section: .buckets, key: SlotSection.buckets.keys(of: slots).start + [1]),
            value: [9])
        try expectEqual(send(0, [foreign]), .refused(.malformed))
        try expectEqual(send(0, [unreadable]), .refused(.malformed))
        try expectEqual(send(0), CommandResult(ImportRows.Outcome.rowsImported(batches: 1)))
        // A late `ClearImport` doesn't undo the import.
        try expectEqual(target.apply(operation: clear), .rowsErased(isDone: true))
        try expectEqual(send(1), CommandResult(ImportRows.Outcome.rowsImported(batches: 2)))
        // The imported rows aren't visible yet.
        try expectEqual(target.view.answer(AnyQuery(BucketQuery(photos))), .slotNotOwned(Epoch(0)))
        try expectEqual(target.view.ownedSlots(), SlotTally())
    }

    @Test func `the old group keeps returning its earlier results and refusals`()
        throws
    {
        let old = try CatalogGroup.withBucket()
        let (heard, late) = (old.command(put("a", if: .absent)), old.command(put("b")))
        let first = try old.apply([heard]).results
        let slots = Self.photosOnly
        func give(_ epoch: UInt64) throws {
            try old.apply(operation: ReleaseSlots(slots: slots, epoch: Epoch(epoch)))
        }
        try give(2)
        let repeated = try old.apply([heard])
        #expect(repeated.results == first && repeated.duplicateCommands == 1)
        try expectEqual(old.apply([late]).results, [.refused(.slotNotOwned(Epoch(2)))])
        // A delayed duplicate is still refused after the slots return.
        try old.apply(operation: RetainSlots(slots: slots, epoch: Epoch(3)))
        try expectEqual(old.apply([late]).results, [.refused(.slotNotOwned(Epoch(2)))])
        try expectNil(old.view.head(key("b"), in: photos))
        try give(4)
        // Without the command stream the outcome is unknown. It must never be reported as a failed
        // precondition.
        old.pass(CatalogLimits.streamLifetime + .seconds(1))
        try expectEqual(old.apply([heard]).results, [.refused(.streamUnknown)])
    }

    @Test func `a chunk in transit is neither an orphan nor unreferenced anywhere`() throws {
        var groups = try SlotMoveGroups(seed: 8)
        let old = groups.source
        try old.own([photos.slot])
        let create = create(photos)
        try expectEqual(old.send(create), .bucketCreated)
        let version = try old.version(of: photos)
        #expect(version > VersionID(rawValue: 0))
        let holder = NodeID(1)
        try old.apply(operation: MarkChunksForDeletion(holder: holder, chunks: [chunkKey(1)]))
        let slots = Self.photosOnly
        let stages = [
            { try groups.prepare(slots) },
            { _ = try groups.copy(slots, limitBytes: 100, work: 0) },
            { try groups.drop(slots) },
        ]
        for stage in stages {
            try stage()
            // At most one group answers for the chunk, and that group has its row.
            let answers = try [groups.source, groups.target].map {
                try $0.view.answer(AnyQuery(ChunkStatesQuery([chunkKey(1)])))
            }
            for answer in answers
            where answer != .found(AnyAnswer([.slotNotOwned], to: ChunkStatesQuery.self)) {
                guard let states = answer.found(by: ChunkStatesQuery.self),
                    case .present(let row) = states.first
                else {
                    Issue.record("\(answer)")
                    continue
                }
                #expect(row.lifecycle != .referenced(0))
            }
            // A store that contacts the wrong group changes nothing.
            for group in [groups.source, groups.target]
            where try group.view.ownership(of: photos.slot)?.isOwned != true {
                for operation: any Command in [
                    MarkChunksForDeletion(holder: NodeID(2), chunks: [chunkKey(2)]),
                    ConfirmDeletions(node: holder, chunks: [chunkKey(1)]),
                ] {
                    try expectEqual(group.verdicts(of: operation), [.slotNotOwned])
                }
                try expectEqual(
                    group.view.oldest(in: .markedForDeletion, through: neverStale, limit: 9), [])
            }
        }
        try expectEqual(
            groups.target.view.oldest(in: .markedForDeletion, through: neverStale, limit: 9),
            [chunkKey(1)])
    }
}

extension SlotOwnership {
    fileprivate var isOwned: Bool {
        if case .owned = self { true } else { false }
    }
}

@Suite struct SlotMoveTableTests {
    private func system() throws -> CatalogGroup {
        let group = CatalogGroup(.system)
        let bootstrap = try SystemTests.bootstrap()
        let groups = (0...3).map { GroupDescriptor(id: GroupID($0), voters: [NodeID(1)]) }
        try group.apply(
            operation: Bootstrap(
                cluster: bootstrap.cluster, firstAccessKey: bootstrap.firstAccessKey,
                urlKey: bootstrap.urlKey, nodes: bootstrap.nodes,
                layout: bootstrap.layout,
                groupTable: GroupTable(version: 1, dividingSlotsAmong: groups)))
        return group
    }

    private static func range(_ first: Int, _ last: Int) -> SlotRange {
        SlotRange(first: Slot(rawValue: UInt16(first)), last: Slot(rawValue: UInt16(last)))
    }

    private func requestMove(
        _ group: CatalogGroup, _ slots: SlotRange, to: UInt32
    ) throws -> CommandResult? {
        try group.apply(operation: MoveSlots(slots: slots, to: GroupID(to)))
    }

    @Test func `a range across two groups becomes two moves, which a retry returns`() throws {
        let group = try self.system()
        // 65,536 slots in three runs: 0, 21,845, 43,690.
        let slots = Self.range(21_000, 22_000)
        let moves = [
            SlotMove(
                id: Epoch(2), slots: Self.range(21_000, 21_844), from: GroupID(1), to: GroupID(3),
                attempt: Epoch(2)),
            SlotMove(
                id: Epoch(3), slots: Self.range(21_845, 22_000), from: GroupID(2), to: GroupID(3),
                attempt: Epoch(3)),
        ]
        for _ in 0..<2 {
            try expectEqual(
                self.requestMove(group, slots, to: 3),
                CommandResult(MoveSlots.Outcome.slotMoves(moves)))
        }
        let table = unwrap(try group.view.groupTable())
        #expect(table.version == 2 && table.epoch == Epoch(3) && table.moves == moves)
        try expectEqual(
            self.requestMove(group, slots, to: 1),
            CommandResult(MoveSlots.Outcome.moveInProgress(Epoch(3))))
        try expectEqual(
            self.requestMove(group, Self.range(21_100, 21_100), to: 3),
            CommandResult(MoveSlots.Outcome.moveInProgress(Epoch(2))))
        try expectEqual(
            self.requestMove(group, slots, to: 7), CommandResult(MoveSlots.Outcome.noSuchGroup))
        try expectEqual(
            self.requestMove(group, slots, to: 0), CommandResult(MoveSlots.Outcome.noSuchGroup))
        try expectEqual(
            self.requestMove(group, Self.range(0, 9), to: 1),
            CommandResult(MoveSlots.Outcome.slotMoves([])))
    }

    @Test func `owners are the same only if no move was in progress or has begun since`() throws {
        let group = try self.system()
        let before = unwrap(try group.view.groupTable())
        _ = try self.requestMove(group, Self.range(100, 200), to: 2)
        let during = unwrap(try group.view.groupTable())
        for step in [AdvanceSlotMove.Step.assign, .end] {
            try group.apply(operation: AnyCommand(AdvanceSlotMove(id: Epoch(2), step: step)))
        }
        let after = unwrap(try group.view.groupTable())
        #expect(!during.hasSameOwners(since: before))
        expectEqual(
            [nil, before, during, after].map(after.hasSameOwners), [false, false, false, true])
    }

    @Test func `each attempt gets two unique epochs, and the table changes last`()
        throws
    {
        let group = try self.system()
        let slots = Self.range(100, 200)
        _ = try self.requestMove(group, slots, to: 2)
        func advance(_ step: AdvanceSlotMove.Step) throws -> CommandResult? {
            try group.apply(operation: AdvanceSlotMove(id: Epoch(2), step: step))
        }
        var move = SlotMove(
            id: Epoch(2), slots: slots, from: GroupID(1), to: GroupID(2), attempt: Epoch(3))
        try expectEqual(
            advance(.begin(after: Epoch(2))),
            CommandResult(AdvanceSlotMove.Outcome.slotMoves([move])))
        // Another leader has started an attempt since.
        try expectEqual(
            advance(.begin(after: Epoch(2))),
            CommandResult(AdvanceSlotMove.Outcome.moveInProgress(Epoch(3))))
        move.attempt = Epoch(5)
        try expectEqual(
            advance(.begin(after: Epoch(3))),
            CommandResult(AdvanceSlotMove.Outcome.slotMoves([move])))
        try expectEqual(advance(.end), CommandResult(AdvanceSlotMove.Outcome.slotMoves([move])))
        expectEqual(
            unwrap(try group.view.groupTable()).group(owning: Slot(rawValue: 150)), GroupID(1))
        move.stage = .dropping
        for _ in 0..<2 {
            try expectEqual(
                advance(.assign), CommandResult(AdvanceSlotMove.Outcome.slotMoves([move])))
        }
        let table = unwrap(try group.view.groupTable())
        expectEqual(
            [99, 100, 200, 201].map { table.group(owning: Slot(rawValue: $0))?.rawValue },
            [1, 2, 2, 1])
        expectEqual(table.tally, SlotTally(.all))
        try expectEqual(advance(.end), CommandResult(AdvanceSlotMove.Outcome.slotMoves([move])))
        try expectEqual(advance(.end), CommandResult(AdvanceSlotMove.Outcome.noSuchSlotMove))
        // Moving the slots back merges the ranges again.
        _ = try self.requestMove(group, slots, to: 1)
        let back = unwrap(try group.view.groupTable()).moves[0]
        expectEqual(back.id, Epoch(7))
        for step in [AdvanceSlotMove.Step.assign, .end] {
            try group.apply(operation: AdvanceSlotMove(id: back.id, step: step))
        }
        expectEqual(unwrap(try group.view.groupTable()).slots.count, 3)
    }
}
