import Catalog
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing

@Suite struct DeletionTests {
    private static let homes = [NodeID(1), NodeID(2), NodeID(3)]
    private static let grace: Duration = .seconds(100)

    private static func mark(_ counter: UInt64, heldBy holder: NodeID? = nil)
        -> MarkChunksForDeletion
    {
        MarkChunksForDeletion(holder: holder, chunks: [chunkKey(counter)])
    }

    private static func authorize(_ counter: UInt64) -> AuthorizeDeletions {
        AuthorizeDeletions(
            grace: Self.grace, chunks: [.init(key: chunkKey(counter), homes: Self.homes)])
    }

    private static func confirm(_ counter: UInt64, by node: NodeID) -> ConfirmDeletions {
        ConfirmDeletions(node: node, chunks: [chunkKey(counter)])
    }

    /// The lifecycle stage to which a test advances chunk 1, which is stored on node 5.
    private enum Stage: String, CaseIterable {
        case absent, referenced, unreferenced, marked, authorized, deleted
    }

    private static func group(_ stage: Stage) throws -> CatalogGroup {
        let group = try CatalogGroup.withBucket()
        for step in Stage.allCases where stage != .absent {
            switch step {
            case .absent: break
            case .referenced:
                try group.send(put("a", chunks: [chunk(1, holders: [NodeID(5)])]))
            case .unreferenced: try group.send(delete("a"))
            case .marked: try group.apply(operation: Self.mark(1))
            case .authorized:
                group.pass(Self.grace)
                try group.apply(operation: Self.authorize(1))
            case .deleted:
                for node in Self.homes + [NodeID(5)] {
                    try group.apply(operation: Self.confirm(1, by: node))
                }
            }
            if step == stage { break }
        }
        return group
    }

    @Test(arguments: [true, false])
    func `a backup suspends deletion until its hold ends`(isReleased: Bool) throws {
        let group = try Self.group(.marked)
        let marked = try self.lifecycle(group)
        group.pass(Self.grace)
        try group.apply(operation: SetBackupHold(.acquire, holder: 1))
        try expectEqual(group.apply(operation: Self.authorize(1)), .chunks([.tooEarly]))
        try expectEqual(self.lifecycle(group), marked)

        if isReleased {
            try group.apply(operation: SetBackupHold(.release, holder: 1))
        } else {
            group.pass(BackupHold.lifetime)
        }
        try expectEqual(group.apply(operation: Self.authorize(1)), .chunks([.done]))
    }

    private func lifecycle(_ group: CatalogGroup) throws -> ChunkLifecycle? {
        try group.view.chunk(chunk(1).name, in: photos.slot)?.lifecycle
    }

    private func deletions(_ node: NodeID, _ group: CatalogGroup) throws -> [ChunkKey] {
        let list = DeletionsQuery(node: node, after: nil, limit: 10, isDiskFull: false)
        guard
            let page = try group.view.answer(AnyQuery(list)).found(
                by: DeletionsQuery.self)
        else {
            Issue.record("no page")
            return []
        }
        return page.chunks.items
    }

    /// The verdict of each command at each stage. "orphan" is a store's report of a stray copy.
    @Test(arguments: [
        ("absent", "mark", ChunkVerdict.absent), ("referenced", "mark", .referenced),
        ("unreferenced", "mark", .done), ("marked", "mark", .done),
        ("authorized", "mark", .done), ("deleted", "mark", .done),
        ("absent", "orphan", .done), ("referenced", "orphan", .done),
        ("unreferenced", "orphan", .done), ("marked", "orphan", .done),
        ("authorized", "orphan", .done), ("deleted", "orphan", .done),
        ("absent", "authorize", .absent), ("referenced", "authorize", .notMarked),
        ("unreferenced", "authorize", .notMarked), ("marked", "authorize", .tooEarly),
        ("authorized", "authorize", .done), ("deleted", "authorize", .done),
        ("absent", "confirm", .done), ("referenced", "confirm", .done),
        ("unreferenced", "confirm", .done), ("marked", "confirm", .done),
        ("authorized", "confirm", .done), ("deleted", "confirm", .done),
        ("absent", "forget", .done), ("referenced", "forget", .notMarked),
        ("unreferenced", "forget", .notMarked), ("marked", "forget", .notMarked),
        ("authorized", "forget", .notMarked), ("deleted", "forget", .tooEarly),
        ("absent", "report", .absent), ("referenced", "report", .done),
        ("unreferenced", "report", .done), ("marked", "report", .done),
        ("authorized", "report", .done), ("deleted", "report", .done),
        ("absent", "correct", .done), ("referenced", "correct", .done),
        ("unreferenced", "correct", .done), ("marked", "correct", .done),
        ("authorized", "correct", .lost), ("deleted", "correct", .lost),
    ])
    func `each command has the expected verdict at each lifecycle stage`(
        stage: String, command: String, verdict: ChunkVerdict
    ) throws {
        let group = try Self.group(unwrap(Stage(rawValue: stage)))
        let operation: any Command =
            switch command {
            case "mark": Self.mark(1)
            case "orphan": Self.mark(1, heldBy: NodeID(6))
            case "authorize": Self.authorize(1)
            case "confirm": Self.confirm(1, by: NodeID(1))
            case "forget": ForgetChunks([chunkKey(1)])
            case "report": ReportBadCopy(chunk: chunkKey(1), node: NodeID(1))
            default:
                CorrectReferences(
                    asOf: group.index,
                    chunks: [.init(key: chunkKey(1), delta: 1, sealedLength: 116)])
            }
        try expectEqual(group.verdicts(of: operation), [verdict])
    }

    @Test(arguments: ["absent", "referenced", "unreferenced", "marked", "authorized", "deleted"])
    func `a commit can reference a chunk only until it is marked for deletion`(stage: String) throws
    {
        let group = try Self.group(unwrap(Stage(rawValue: stage)))
        let before = try self.lifecycle(group)
        let result = try group.send(put("b", chunks: [chunk(2), chunk(1)]))
        if ["absent", "referenced", "unreferenced"].contains(stage) {
            expectEqual(
                result,
                CommandResult(
                    CopyObject.Outcome.stored(
                        unwrap(try group.view.head(key("b"), in: photos)).version,
                        at: group.time)))
            try expectEqual(self.lifecycle(group), .referenced(stage == "referenced" ? 2 : 1))
        } else {
            expectEqual(
                result, CommandResult(PutObject.Outcome.chunkMarkedForDeletion(chunk(1).name)))
            // The whole command is refused: the other chunk has no row either.
            try expectEqual(self.lifecycle(group), before)
            try expectNil(group.view.chunk(chunk(2).name, in: photos.slot))
            try expectNil(group.view.head(key("b"), in: photos))
        }
    }

    @Test func `every possible holder is instructed, but only after the grace period`() throws {
        let group = try Self.group(.marked)
        group.pass(Self.grace - .milliseconds(1))
        try expectEqual(group.apply(operation: Self.authorize(1)), .chunks([.tooEarly]))
        try expectEqual(self.deletions(NodeID(1), group), [])
        group.pass(.milliseconds(1))
        try expectEqual(group.apply(operation: Self.authorize(1)), .chunks([.done]))
        for node in Self.homes + [NodeID(5)] {
            try expectEqual(self.deletions(node, group), [chunkKey(1)])
        }
        try expectEqual(self.deletions(NodeID(4), group), [])
    }

    @Test func `the last confirmation leaves a tombstone for one day`()
        throws
    {
        let group = try Self.group(.authorized)
        for node in [3, 1, 5].map({ NodeID($0) }) {
            try group.apply(operation: Self.confirm(1, by: node))
        }
        try expectEqual(self.lifecycle(group), .authorized([NodeID(2)]))
        try expectEqual(self.deletions(NodeID(1), group), [])
        try group.apply(operation: Self.confirm(1, by: NodeID(2)))
        try expectEqual(self.lifecycle(group), .deleted(at: group.time))

        group.pass(.seconds(86_399))
        try expectEqual(group.apply(operation: ForgetChunks([chunkKey(1)])), .chunks([.tooEarly]))
        group.pass(.seconds(1))
        let due = try group.view.oldest(in: .deleted, through: group.time, limit: 10)
        expectEqual(due, [chunkKey(1)])
        try expectEqual(group.apply(operation: ForgetChunks(due)), .chunks([.done]))
        try expectNil(self.lifecycle(group))
        for queue in ChunkQueue.allCases {
            try expectEqual(group.view.oldest(in: queue, through: group.time, limit: 1), [])
        }
    }

    @Test func `queues are ordered by time, and a chunk is in at most one`() throws {
        let group = try CatalogGroup.withBucket()
        for counter in [3, 1, 2] as [UInt64] {
            try group.send(put("\(counter)", chunks: [chunk(counter)]))
        }
        for counter in [2, 3, 1] as [UInt64] {
            group.pass(.seconds(1))
            try group.send(delete("\(counter)"))
        }
        let all = [chunkKey(2), chunkKey(3), chunkKey(1)]
        try expectEqual(group.view.oldest(in: .unreferenced, through: group.time, limit: 9), all)
        try expectEqual(
            group.view.oldest(
                in: .unreferenced, through: group.time + .seconds(-1), limit: 9),
            [chunkKey(2), chunkKey(3)])
        try group.apply(operation: Self.mark(3))
        try group.send(put("again", chunks: [chunk(2)]))
        try expectEqual(
            group.view.oldest(in: .unreferenced, through: group.time, limit: 9), [chunkKey(1)])
        try expectEqual(
            group.view.oldest(in: .markedForDeletion, through: group.time, limit: 9),
            [
                chunkKey(3)
            ])
    }

    @Test func `a commit delayed until its chunk's tombstone is purged is refused`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        let sealed = group.time
        try group.apply(operation: Self.mark(1, heldBy: NodeID(1)))
        try group.deleteAndForget(1)
        let late = put("late", chunks: [chunk(1)], oldestSealed: sealed)
        try expectEqual(group.send(late), .chunkMarkedForDeletion(chunk(1).name))
        try expectNil(self.lifecycle(group))
        try expectNil(group.view.head(key("late"), in: photos))
    }

    @Test(arguments: [
        (Duration.zero, true), (.seconds(-9), true),
        (CatalogLimits.newChunkLifetime + .milliseconds(-1), true),
        (CatalogLimits.newChunkLifetime, false), (.seconds(86_400 * 365), false),
    ])
    func `only a recently sealed chunk can get a new row`(age: Duration, isNew: Bool) throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("known", chunks: [chunk(1)]))
        let sealed = group.time + (.zero - age)
        let both = put("both", chunks: [chunk(1), chunk(2)], oldestSealed: sealed)
        let version = VersionID(index: group.index.next, ordinal: 0)
        #expect(
            try group.send(both)
                == (isNew
                    ? CommandResult(CopyObject.Outcome.stored(version, at: group.time))
                    : CommandResult(PutObject.Outcome.chunkMarkedForDeletion(chunk(2).name))))
        // A chunk that has a row is accepted at any age.
        let known = put("again", chunks: [chunk(1)], oldestSealed: sealed)
        let next = VersionID(index: group.index.next, ordinal: 0)
        try expectEqual(group.send(known), .stored(next, at: group.time))
    }

    @Test(arguments: [nil, Timestamp(milliseconds: .min)])
    func `a command without a sealing time for its new chunks is refused`(
        sealed: Timestamp?
    ) throws {
        let group = try CatalogGroup.withBucket()
        let result = try group.send(put("a", chunks: [chunk(1)], oldestSealed: sealed))
        expectEqual(result, CommandResult(PutObject.Outcome.chunkMarkedForDeletion(chunk(1).name)))
    }

    @Test
    func `orphans are deleted from every store that reports them`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        try group.apply(operation: Self.mark(1, heldBy: NodeID(4)))
        try expectEqual(
            group.send(put("late", chunks: [chunk(1)])), .chunkMarkedForDeletion(chunk(1).name))
        group.pass(Self.grace)
        try group.apply(operation: Self.authorize(1))
        // A store that reports its copy later is instructed too.
        try group.apply(operation: Self.mark(1, heldBy: NodeID(7)))
        for node in [1, 2, 3, 4, 7] as [UInt32] {
            try expectEqual(self.deletions(NodeID(node), group), [chunkKey(1)])
            try group.apply(operation: Self.confirm(1, by: NodeID(node)))
        }
        try expectEqual(self.lifecycle(group), .deleted(at: group.time))
        // So is one that reports after the deletion is complete.
        try group.apply(operation: Self.mark(1, heldBy: NodeID(8)))
        try expectEqual(self.lifecycle(group), .authorized([NodeID(8)]))
        try group.apply(operation: Self.confirm(1, by: NodeID(8)))
        try expectEqual(self.deletions(NodeID(8), group), [])
        try expectEqual(self.lifecycle(group), .deleted(at: group.time))
    }

    @Test func `a surplus copy is deleted without affecting the chunk`()
        throws
    {
        for stage in [Stage.referenced, .unreferenced] {
            let group = try Self.group(stage)
            let before = try group.view.chunk(chunk(1).name, in: photos.slot)
            try group.apply(operation: Self.mark(1, heldBy: NodeID(9)))
            try expectEqual(self.deletions(NodeID(9), group), [chunkKey(1)])
            try expectEqual(self.deletions(NodeID(5), group), [])
            try group.apply(operation: Self.confirm(1, by: NodeID(9)))
            try expectEqual(group.view.chunk(chunk(1).name, in: photos.slot), before)
        }
    }

    @Test func `only a slot's owner changes its chunks`() throws {
        let group = try Self.group(.authorized)
        try group.apply(operation: ReleaseSlots(slots: photosSlots, epoch: Epoch(2)))
        for operation: any Command in [
            Self.mark(1), Self.mark(2, heldBy: NodeID(1)), Self.authorize(1),
            Self.confirm(1, by: NodeID(1)), ForgetChunks([chunkKey(1)]),
        ] {
            try expectEqual(group.verdicts(of: operation), [.slotNotOwned])
        }
        try expectEqual(
            group.apply(operation: ReportBadCopy(chunk: chunkKey(1), node: NodeID(1))),
            .refused(.slotNotOwned(Epoch(2))))
        try expectEqual(self.deletions(NodeID(1), group), [])
        try expectEqual(
            group.view.answer(AnyQuery(ChunkStatesQuery([chunkKey(1)]))),
            .found(AnyAnswer([.slotNotOwned], to: ChunkStatesQuery.self)))
    }

    @Test func `each chunk in a command gets its own verdict`() throws {
        let group = try Self.group(.unreferenced)
        try group.send(put("b", chunks: [chunk(2)]))
        let foreign = ChunkKey(slot: Slot(rawValue: photos.slot.rawValue &+ 1), name: chunk(3).name)
        let keys = [foreign, chunkKey(2), chunkKey(1), chunkKey(4)]
        try expectEqual(
            group.apply(operation: MarkChunksForDeletion(chunks: keys)),
            .chunks([.slotNotOwned, .referenced, .done, .absent]))
        group.pass(Self.grace)
        try expectEqual(
            group.apply(
                operation: AuthorizeDeletions(
                    grace: Self.grace,
                    chunks: keys.enumerated().map {
                        .init(key: $1, homes: [NodeID(UInt32($0 + 10))])
                    })), .chunks([.slotNotOwned, .notMarked, .done, .absent]))
        try expectEqual(self.deletions(NodeID(12), group), [chunkKey(1)])
    }

    @Test func `a node's deletions are listed in pages`() throws {
        let group = try CatalogGroup.withBucket()
        let keys = (1...5).map { chunkKey($0) }
        try group.apply(operation: MarkChunksForDeletion(holder: NodeID(1), chunks: keys))
        group.pass(Self.grace)
        try group.apply(
            operation: AuthorizeDeletions(
                grace: Self.grace, chunks: keys.map { .init(key: $0, homes: [NodeID(1)]) }))
        var pages: [[ChunkKey]] = []
        var after: ChunkKey?
        repeat {
            let list = DeletionsQuery(node: NodeID(1), after: after, limit: 2, isDiskFull: false)
            guard
                let page = try group.view.answer(AnyQuery(list)).found(
                    by: DeletionsQuery.self)
            else { break }
            pages.append(page.chunks.items)
            after = page.chunks.next
        } while after != nil
        expectEqual(pages, [Array(keys[..<2]), Array(keys[2..<4]), Array(keys[4...])])
    }
}
