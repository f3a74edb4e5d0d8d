import Catalog
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing

/// Tests how a chunk's copies converge on the layout. A number n means `NodeID(n)`.
@Suite struct RepairTests {
    static let repair: ChunkRepair = {
        var repair = ChunkRepair(since: Timestamp(milliseconds: 9))
        repair.pendingCopies = [NodeID(1)]
        repair.pendingDeletions = [NodeID(2)]
        repair.instructedAt = LogIndex(7)
        repair.isUnplaced = true
        return repair
    }()

    static let operations: [AnyCommand] = [
        AnyCommand(FollowLayout(layout: LayoutVersion(2))),
        AnyCommand(FollowLayout(layout: LayoutVersion(2), scannedFrom: LogIndex(3))),
        AnyCommand(
            PlaceChunks(
                layout: LayoutVersion(2), uncounted: [NodeID(4)],
                chunks: [PlacedChunk(key: chunkKey(1), homes: [NodeID(1), NodeID(2)])])),
        AnyCommand(ConfirmCopies(node: NodeID(4), asOf: LogIndex(5), chunks: [chunkKey(1)])),
    ]

    /// Returns a group that follows layout 1, with one object whose chunk 1 is on these nodes.
    private static func group(
        holders: [UInt32], placedBy layout: LayoutVersion = LayoutVersion(1)
    ) throws -> CatalogGroup {
        let group = try CatalogGroup.withBucket()
        try group.apply(operation: FollowLayout(layout: LayoutVersion(1)))
        let chunk = chunk(1, holders: holders.map { NodeID($0) })
        try group.send(put("a", chunks: [chunk], placedBy: layout))
        return group
    }

    private func row(_ group: CatalogGroup) throws -> ChunkRow {
        unwrap(try group.view.chunk(chunk(1).name, in: photos.slot))
    }

    private func pending(_ node: UInt32, _ group: CatalogGroup) throws -> PendingCopyPage {
        let list = PendingCopiesQuery(node: NodeID(node), after: nil, limit: 10)
        guard
            let page = try group.view.answer(AnyQuery(list)).found(
                by: PendingCopiesQuery.self)
        else {
            brokenInvariant("the query returned no page of copies")
        }
        return page
    }

    private func isToDelete(_ node: UInt32, _ group: CatalogGroup) throws -> Bool {
        let list = DeletionsQuery(node: NodeID(node), after: nil, limit: 10, isDiskFull: false)
        guard
            let page = try group.view.answer(AnyQuery(list)).found(
                by: DeletionsQuery.self)
        else {
            brokenInvariant("the query returned no page of deletions")
        }
        try expectEqual(page.hasPendingCopies, !self.pending(node, group).copies.isEmpty)
        return page.chunks.items == [chunkKey(1)]
    }

    @discardableResult
    private func place(
        _ homes: [UInt32], in group: CatalogGroup, by layout: UInt64 = 1, without: [UInt32] = []
    ) throws -> CommandResult? {
        try group.apply(
            operation: PlaceChunks(
                layout: LayoutVersion(layout), uncounted: without.map { NodeID($0) },
                chunks: [PlacedChunk(key: chunkKey(1), homes: homes.map { NodeID($0) })]))
    }

    @discardableResult
    private func confirm(
        _ node: UInt32, in group: CatalogGroup, asOf: LogIndex? = nil
    ) throws -> CommandResult? {
        try group.apply(
            operation: ConfirmCopies(
                node: NodeID(node), asOf: asOf ?? group.index, chunks: [chunkKey(1)]))
    }

    private func confirmDeletion(_ node: UInt32, in group: CatalogGroup) throws {
        try group.apply(operation: ConfirmDeletions(node: NodeID(node), chunks: [chunkKey(1)]))
    }

    private func report(_ node: UInt32, in group: CatalogGroup) throws {
        try group.send(ReportBadCopy(chunk: chunkKey(1), node: NodeID(node)))
    }

    private func unplaced(_ group: CatalogGroup) throws -> [ChunkKey] {
        try group.view.oldest(in: .unplaced, through: group.time, limit: 9)
    }

    @Test func `a store that has left the layout can't confirm a late copy`() throws {
        let group = try Self.group(holders: [1, 2, 5], placedBy: .none)
        try self.place([1, 2, 3], in: group)
        try group.apply(operation: FollowLayout(layout: LayoutVersion(2)))
        try self.place([1, 2, 4], in: group, by: 2)
        try self.confirm(3, in: group)
        try expectEqual(self.row(group).holders, [NodeID(1), NodeID(2), NodeID(5)])
    }

    @Test func `a home copies from the stand-in, whose copy is then deleted`() throws {
        let group = try Self.group(holders: [1, 2, 5], placedBy: .none)
        try expectEqual(self.unplaced(group), [chunkKey(1)])
        try self.place([1, 2, 3], in: group)
        try expectEqual(self.unplaced(group), [])
        let page = try self.pending(3, group)
        expectEqual(page.copies.map(\.key), [chunkKey(1)])
        expectEqual(Set(page.copies[0].sources), [NodeID(1), NodeID(2), NodeID(5)])
        #expect(try !self.isToDelete(5, group))
        try expectEqual(group.view.repairLedger().count.copiesPending, 1)
        try expectEqual(group.view.repairLedger().count.bytesPending, 116)

        try self.confirm(3, in: group)
        // Only the leader knows that the stand-in isn't a home.
        try expectEqual(self.unplaced(group), [chunkKey(1)])
        #expect(try !self.isToDelete(5, group))
        try self.place([1, 2, 3], in: group)
        #expect(try self.isToDelete(5, group))
        try self.confirmDeletion(5, in: group)
        try expectEqual(
            self.row(group),
            ChunkRow(
                lifecycle: .referenced(1), sealedLength: 116,
                holders: [1, 2, 3].map { NodeID($0) }))
        let ledger = try group.view.repairLedger()
        expectEqual(ledger.count, RepairCount())
        #expect(ledger.copiesMade == 1 && ledger.bytesMade == 116)
    }

    @Test func `no copy is deleted until every home has verified its own`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        try group.apply(operation: FollowLayout(layout: LayoutVersion(2)))
        try self.place([4, 5, 6], in: group, by: 2)
        for node in [4, 5] as [UInt32] {
            try self.confirm(node, in: group)
            try self.place([4, 5, 6], in: group, by: 2)
            for old in 1...3 as ClosedRange<UInt32> {
                #expect(try !self.isToDelete(old, group))
            }
        }
        try self.confirm(6, in: group)
        try self.place([4, 5, 6], in: group, by: 2)
        for old in 1...3 as ClosedRange<UInt32> { #expect(try self.isToDelete(old, group)) }
    }

    @Test func `a node that becomes a home again first deletes, and then copies`() throws {
        let group = try Self.group(holders: [1, 2, 3, 4])
        try self.place([1, 2, 3], in: group)
        #expect(try self.isToDelete(4, group))
        try self.place([1, 2, 4], in: group)
        #expect(try self.isToDelete(4, group))
        #expect(try self.pending(4, group).copies.isEmpty)
        // Confirming its old copy has no effect.
        try self.confirm(4, in: group)
        #expect(try !self.row(group).holders.contains(NodeID(4)))
        let before = group.index
        try self.confirmDeletion(4, in: group)
        try expectEqual(self.pending(4, group).copies.map(\.key), [chunkKey(1)])
        // A confirmation from before the deletion arrives late.
        try expectEqual(
            self.confirm(4, in: group, asOf: before),
            CommandResult(ChunkOutcome.chunks([.outdated])))
        try self.confirm(4, in: group)
        try expectEqual(self.row(group).holders, [1, 2, 3, 4].map { NodeID($0) })
    }

    @Test func `placement by a stale layout is refused`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        let follow = FollowLayout(layout: LayoutVersion(2))
        try expectEqual(group.apply(operation: follow), .layoutSet(LayoutVersion(2)))
        let outdated = CommandResult(PlaceChunks.Outcome.layoutChanged(current: LayoutVersion(2)))
        try expectEqual(self.place([4, 5, 6], in: group, by: 1), outdated)
        try expectEqual(group.apply(operation: FollowLayout(layout: LayoutVersion(1))), outdated)
        // An edge with a stale layout commits with the old version.
        try group.send(put("b", chunks: [chunk(2)], placedBy: LayoutVersion(1)))
        try group.send(put("c", chunks: [chunk(3)], placedBy: LayoutVersion(2)))
        try expectEqual(self.unplaced(group), [chunkKey(2)])
    }

    @Test func `a scan counts only if it began after the change that required it`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        func scanned(from index: LogIndex) throws -> Bool {
            try group.apply(operation: FollowLayout(layout: LayoutVersion(1), scannedFrom: index))
            return try group.view.repairLedger().isSettled(by: LayoutVersion(1))
        }
        #expect(try !scanned(from: LogIndex(2)))
        #expect(try scanned(from: group.index))
        #expect(try !group.view.repairLedger().isSettled(by: LayoutVersion(2)))
        // The group adopts slots whose chunks another group placed.
        let before = group.index
        try group.own([Slot(rawValue: photos.slot.rawValue &+ 9)])
        #expect(try !scanned(from: before))
        #expect(try scanned(from: group.index))
    }

    @Test func `a bad copy is replaced, and chunks with one copy come first`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        try group.send(put("b", chunks: [chunk(2, holders: [NodeID(1), NodeID(2), NodeID(3)])]))
        try group.send(ReportBadCopy(chunk: chunkKey(2), node: NodeID(3)))
        for node in [7, 3, 3, 2] as [UInt32] { try self.report(node, in: group) }
        try expectEqual(self.row(group).holders, [NodeID(1)])
        try expectEqual(self.pending(3, group).copies.map(\.key), [chunkKey(1), chunkKey(2)])
        #expect(try self.pending(7, group).copies.isEmpty)
        let count = try group.view.repairLedger().count
        #expect(count.copiesPending == 3 && count.chunksWithOneCopy == 1)
        expectEqual(count.chunksWithoutCopy, 0)
        try self.report(1, in: group)
        try expectEqual(group.view.repairLedger().count.chunksWithoutCopy, 1)
        // A copy that verifies becomes the source for the others.
        try self.confirm(2, in: group)
        try expectEqual(self.row(group).holders, [NodeID(2)])
        try expectEqual(self.pending(1, group).copies.first?.sources.first, NodeID(2))
    }

    @Test func `copies on lost nodes don't count, which makes the repair urgent`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        try self.place([3, 4, 5], in: group, without: [1, 2])
        try expectEqual(self.row(group).holders, [NodeID(3)])
        try expectEqual(group.view.repairLedger().count.chunksWithOneCopy, 1)
        try self.confirm(4, in: group)
        try self.confirm(5, in: group)
        try self.place([3, 4, 5], in: group, without: [1, 2])
        try expectNil(self.row(group).repair)
    }

    @Test(arguments: [false, true])
    func `a returning holder needn't reread its copy, unless it was reported`(isBad: Bool) throws {
        let group = try Self.group(holders: [1, 2, 3])
        try self.place([2, 3, 4], in: group, without: [1])
        try expectNil(self.pending(4, group).copies[0].heldUntil)
        if isBad { try self.report(1, in: group) }
        try self.place([1, 2, 3], in: group)
        try expectEqual((self.pending(1, group).copies[0].heldUntil == nil), isBad)
        try self.confirm(1, in: group)
        try expectEqual(self.row(group).formerHolders, [])
    }

    @Test func `a report overtakes a returning holder's confirmation`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        try self.place([2, 3, 4], in: group, without: [1])
        try self.place([1, 2, 3], in: group)
        let asOf = try self.pending(1, group).asOf
        try self.report(1, in: group)
        let confirm = ConfirmCopies(node: NodeID(1), asOf: asOf, chunks: [chunkKey(1)])
        try expectEqual(group.apply(operation: confirm), .chunks([.outdated]))
    }

    @Test func `a silent node's holdings include the chunks that no other node has`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        let query = AnyQuery(HoldingsQuery(node: NodeID(3), after: nil, limit: 9))
        try self.place([4, 5, 6], in: group, without: [1, 2, 3])
        try expectEqual(
            group.view.answer(query).found(by: HoldingsQuery.self)?.items, [chunkKey(1)])
    }

    @Test func `one report names many lost copies`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        let report = ReportBadCopy(chunks: [1, 2, 1].map { chunkKey($0) }, node: NodeID(1))
        try expectEqual(group.apply(operation: report), .chunks([.done, .absent, .done]))
        try expectEqual(self.row(group).repair?.pendingCopies, [NodeID(1)])
    }

    @Test func `a store that reports a chunk's only copy is asked to verify it`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        try self.place([4, 5, 6], in: group, without: [1, 2, 3])
        try expectEqual(group.view.repairLedger().count.chunksWithoutCopy, 1)
        let mark = MarkChunksForDeletion(holder: NodeID(2), chunks: [chunkKey(1)])
        try expectEqual(group.apply(operation: mark), .chunks([.done]))
        try expectEqual(self.pending(2, group).copies.map(\.key), [chunkKey(1)])
        #expect(try !self.isToDelete(2, group))
        try self.confirm(2, in: group)
        try expectEqual(self.pending(4, group).copies[0].sources.first, NodeID(2))
    }

    @Test func `a store's holdings are listed in pages`() throws {
        let group = try Self.group(holders: [1, 2, 3])
        try group.send(put("b", chunks: [chunk(2, holders: [NodeID(2), NodeID(3)])]))
        func holdings(of node: UInt32, after: ChunkKey? = nil) throws -> HoldingsPage {
            let list = HoldingsQuery(node: NodeID(node), after: after, limit: 1)
            guard
                let page = try group.view.answer(AnyQuery(list)).found(
                    by: HoldingsQuery.self)
            else {
                brokenInvariant("the query returned no page of holdings")
            }
            return page
        }
        let first = try holdings(of: 2)
        let second = try holdings(of: 2, after: first.next)
        expectEqual(first.items + second.items, [chunkKey(1), chunkKey(2)])
        try expectEqual(holdings(of: 2, after: second.next), Page())
        // An empty page isn't necessarily the last.
        #expect(try holdings(of: 1, after: first.next).isEmpty)
        try self.report(2, in: group)
        #expect(try holdings(of: 2).isEmpty)
        try expectEqual(holdings(of: 2).next, first.next)
    }

    @Test func `a marked chunk has no pending copies until it is restored`() throws {
        let group = try Self.group(holders: [1, 2])
        try self.place([1, 2, 3], in: group)
        try group.send(delete("a"))
        try expectEqual(self.pending(3, group).copies.count, 1)
        try group.apply(operation: MarkChunksForDeletion(chunks: [chunkKey(1)]))
        #expect(try self.pending(3, group).copies.isEmpty)
        try expectEqual(group.view.repairLedger().count, RepairCount())
        try self.confirm(3, in: group)
        #expect(try !self.row(group).holders.contains(NodeID(3)))
        try group.apply(
            operation: CorrectReferences(
                asOf: group.index,
                chunks: [.init(key: chunkKey(1), delta: 1, sealedLength: 116)]))
        // No earlier holder is trusted until it has verified its copy.
        for node in 1...3 as ClosedRange<UInt32> {
            try expectEqual(self.pending(node, group).copies.count, 1)
        }
        try expectEqual(group.view.repairLedger().count.chunksWithoutCopy, 1)
        try self.confirm(1, in: group)
        try expectEqual(self.row(group).holders, [NodeID(1)])
        try expectEqual(group.view.repairLedger().count.copiesPending, 2)
    }

    /// That includes every node that may have a complete or partial copy.
    @Test func `a chunk deleted during its repair is deleted everywhere`() throws {
        let group = try Self.group(holders: [1, 2, 5], placedBy: .none)
        try self.place([1, 2, 3], in: group)
        try group.send(delete("a"))
        try group.apply(operation: MarkChunksForDeletion(chunks: [chunkKey(1)]))
        try group.apply(
            operation: AuthorizeDeletions(
                grace: .zero, chunks: [PlacedChunk(key: chunkKey(1), homes: [NodeID(4)])]))
        try expectEqual(self.row(group).lifecycle, .authorized([1, 2, 3, 4, 5].map { NodeID($0) }))
        for node in 1...5 as ClosedRange<UInt32> { #expect(try self.isToDelete(node, group)) }
    }
}
