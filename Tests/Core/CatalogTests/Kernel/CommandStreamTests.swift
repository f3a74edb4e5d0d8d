import Catalog
import CatalogSupport
import OrderedStorage
import Primitives
import TestSupport
import Testing

@Suite struct CommandStreamTests {
    @Test func `a duplicate command returns its first result and changes nothing`() throws {
        let group = try CatalogGroup.withBucket()
        let command = group.command(put("a"))
        let first = try group.apply([command])
        let version = try group.view.head(key("a"), in: photos)?.version
        try group.send(put("b"))
        let again = try group.apply([command])
        expectEqual(again.results, first.results)
        try expectEqual(group.view.head(key("a"), in: photos)?.version, version)
        #expect(again.invalidations.isEmpty)
        // Only the applied position is written.
        expectEqual(again.batch.changes.count, 1)
    }

    @Test func `a command twice in one entry is applied once`() throws {
        let group = try CatalogGroup.withBucket()
        let command = group.command(put("a", if: .absent))
        let results = try group.apply([command, command]).results
        expectEqual(results.count, 2)
        expectEqual(results.first, results.last)
    }

    @Test func `a duplicate of a refused command is refused even if it would now succeed`() throws {
        let group = try CatalogGroup.withBucket()
        let command = group.command(put("a", if: .present))
        try expectEqual(
            group.apply([command]).results, [CommandResult(CopyObject.Outcome.noSuchKey)])
        try group.send(put("a"))
        try expectEqual(
            group.apply([command]).results, [CommandResult(CopyObject.Outcome.noSuchKey)])
    }

    @Test func `a duplicate is recognized after the slot has moved`() throws {
        let group = try CatalogGroup.withBucket()
        let command = group.command(put("a"))
        let first = try group.apply([command]).results
        try group.apply(operation: ReleaseSlots(slots: photosSlots, epoch: Epoch(2)))
        try expectEqual(group.apply([command]).results, first)
        try expectEqual(group.send(put("b")), .refused(.slotNotOwned(Epoch(2))))
    }

    @Test func `a client without a stream is refused`() throws {
        let group = try CatalogGroup.withBucket()
        let identity = CommandIdentity(
            stream: CommandStreamID(99), sequence: 1 << 20, firstUnacknowledged: 1 << 20)
        let command = CatalogCommand(identity: identity, put("a"))
        try expectEqual(group.apply([command]).results, [.refused(.streamUnknown)])
        try expectNil(group.view.head(key("a"), in: photos))
    }

    @Test func `a late duplicate of an acknowledged command isn't applied`() throws {
        let group = try CatalogGroup.withBucket()
        let late = group.command(put("a", tag: "old"))
        try group.send(put("a", tag: "new"))
        try expectEqual(group.apply([late]).results, [.refused(.streamUnknown)])
        try expectEqual(group.view.head(key("a"), in: photos)?.etag, tag("new"))
    }

    @Test func `the window holds 1,024 results and no more`() throws {
        let group = try CatalogGroup.withBucket()
        let first = group.command(put("a"))
        let result = try group.apply([first]).results
        for _ in 0..<1_023 { try group.send(put("b")) }
        try expectEqual(group.apply([first]).results, result)
        try group.send(put("b"))
        try expectEqual(group.apply([first]).results, [.refused(.streamUnknown)])
    }

    @Test func `reordered commands are each applied once`() throws {
        let group = try CatalogGroup.withBucket()
        let start = unwrap(group.command(put("x")).identity).sequence
        func command(_ number: UInt64) -> CatalogCommand {
            CatalogCommand(
                identity: CommandIdentity(
                    stream: client, sequence: start + number, firstUnacknowledged: start),
                put("key-\(number)"))
        }
        for number in [3, 0, 2, 1] as [UInt64] {
            let result = try group.apply([command(number)]).results.first
            guard case .stored = result?.read(as: PutObject.Outcome.self) else {
                Issue.record("command \(number) was refused")
                continue
            }
        }
        let again = try group.apply([command(1), command(3)])
        #expect(again.invalidations.isEmpty)
    }

    @Test
    func
        `an idle stream expires after an hour, and its successor starts above it`()
        throws
    {
        let group = try CatalogGroup.withBucket()
        let late = group.command(put("a", tag: "late"))
        group.pass(.seconds(3_601))
        try expectEqual(group.send(put("b")), .refused(.streamUnknown))
        try group.open(client)
        try expectEqual(group.apply([late]).results, [.refused(.streamUnknown)])
        guard case .stored = try group.send(put("b"))?.read(as: PutObject.Outcome.self) else {
            Issue.record("the new stream does not work")
            return
        }
    }

    @Test func `a stream in use doesn't expire`() throws {
        let group = try CatalogGroup.withBucket()
        for _ in 0..<10 {
            group.pass(.seconds(1_800))
            try expectEqual(group.send(delete("a")), .objectDeleted(existed: false))
        }
        try expectEqual(group.view.streamCount(), 1)
    }

    @Test func `opening a stream twice returns the same result`() throws {
        let group = CatalogGroup()
        let first = try group.apply(operation: OpenCommandStream(client))
        try expectEqual(group.apply(operation: OpenCommandStream(client)), first)
        try expectEqual(group.view.streamCount(), 1)
    }

    @Test func `expired streams are swept as others open`() throws {
        let group = CatalogGroup()
        for number in 1...40 { try group.open(CommandStreamID(UInt64(number))) }
        try expectEqual(group.view.streamCount(), 40)
        group.pass(.seconds(3_601))
        try group.open(CommandStreamID(100))
        try expectEqual(group.view.streamCount(), 25)
        try group.open(CommandStreamID(101))
        try group.open(CommandStreamID(102))
        try expectEqual(group.view.streamCount(), 3)
        try expectNil(group.view.stream(CommandStreamID(1)))
    }

    @Test func `a full group evicts the least recently used stream`() throws {
        let group = CatalogGroup()
        let limit = CatalogLimits.streamsPerGroup
        let opening = (1...limit).map {
            CatalogCommand(OpenCommandStream(CommandStreamID($0)))
        }
        for start in stride(from: 0, to: opening.count, by: 4_096) {
            group.pass(.milliseconds(1))
            try group.apply(Array(opening[start..<start + 4_096]))
        }
        try expectEqual(group.view.streamCount(), limit)
        try group.open(CommandStreamID(limit + 1))
        try expectEqual(group.view.streamCount(), limit)
        try expectNil(group.view.stream(CommandStreamID(1)))
        #expect(try group.view.stream(CommandStreamID(2)) != nil)
    }

    @Test(arguments: ["a", "b"])
    func `another command under a used number is refused, even with the same bytes`(name: String)
        throws
    {
        let group = try CatalogGroup.withBucket()
        let first = group.command(delete("a"))
        let result = try group.apply([first]).results
        try group.send(put(name))
        let number = unwrap(first.identity).sequence
        let identity = CommandIdentity(
            stream: client, sequence: number, firstUnacknowledged: number, nonce: 1)
        let other = CatalogCommand(identity: identity, delete(name))
        try expectEqual(group.apply([other, first]).results, [.refused(.streamUnknown)] + result)
        #expect(try group.view.head(key(name), in: photos) != nil)
    }
}
