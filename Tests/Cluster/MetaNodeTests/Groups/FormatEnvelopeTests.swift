import ClusterClient
import Consensus
import MetaNode
import PeerTransport
import Primitives
import TestSupport
import Testing
import Wire

@Suite struct FormatEnvelopeTests {
    private static let append = RaftMessage(
        term: Term(3), from: NodeID(1),
        body: .append(
            Append(
                previous: LogAnchor(
                    position: LogPosition(term: Term(2), index: LogIndex(7)), chain: 9),
                entries: FormatLog.entries(
                    2,
                    after: LogAnchor(
                        position: LogPosition(term: Term(2), index: LogIndex(7)), chain: 9),
                    term: 3),
                commit: LogIndex(6))))

    private static func heartbeat(_ group: UInt32, heldByAll: UInt64 = 0) -> RaftEnvelope.Item {
        RaftEnvelope.Item(
            group: GroupID(group),
            message: RaftMessage(
                term: Term(4), from: NodeID(2),
                body: .heartbeat(Heartbeat(commit: LogIndex(5), readPosition: 6))),
            heldByAll: LogIndex(heldByAll))
    }

    private static func append(bytes: Int) -> RaftEnvelope.Item {
        let entry = Entry(
            after: .zero, term: Term(1), kind: .command,
            payload: [UInt8](repeating: 1, count: bytes))
        return RaftEnvelope.Item(
            group: GroupID(1),
            message: RaftMessage(
                term: Term(1), from: NodeID(1),
                body: .append(Append(previous: .zero, entries: [entry], commit: .zero))),
            heldByAll: .zero)
    }

    private static let reported = StateClaim(
        group: GroupID(7), applied: LogIndex(8), digest: ReplicaDigest(state: 9, log: 10))

    @Test func `the kinds of envelopes are stable`() {
        expectEqual(MetaCallKind.raftMessages, 0x0101)
        expectEqual(MetaCallKind.raftHeartbeats, 0x0102)
    }

    @Test func `an envelope round-trips`() throws {
        let items = [
            Self.heartbeat(0, heldByAll: 9),
            RaftEnvelope.Item(group: GroupID(1), message: Self.append, heldByAll: .zero),
            Self.heartbeat(.max, heldByAll: ByteReader.counterLimit - 1),
        ]
        for count in 0...items.count {
            let clock = ClockStamp(
                wall: Timestamp(milliseconds: -1), sent: Instant(nanoseconds: .max),
                echo: count == 0 ? nil : .init(sent: .init(nanoseconds: 1), heldFor: .seconds(2)))
            let envelope = RaftEnvelope(
                items: Array(items.prefix(count)), space: .exhausted,
                clock: count == 1 ? nil : clock,
                link: count == 1 ? nil : PeerLinkReport(quality: .unsteady, isWellConnected: true),
                digests: Array(repeating: Self.reported, count: count))
            let read = try RaftEnvelope(decoding: envelope.encoded)
            expectEqual(read.clock, envelope.clock)
            expectEqual(read.link, envelope.link)
            expectEqual(read.digests, envelope.digests)
            expectEqual(read.items, envelope.items)
            expectEqual(read.space, .exhausted)
        }
    }

    @Test func `malformed envelopes are refused and never trap`() {
        let sound = RaftEnvelope(
            items: [
                Self.heartbeat(1),
                RaftEnvelope.Item(group: GroupID(1), message: Self.append, heldByAll: .zero),
            ],
            clock: ClockStamp(
                wall: Timestamp(milliseconds: 1), sent: .init(nanoseconds: 2), echo: nil),
            digests: [Self.reported]
        ).encoded
        var generator = SeededGenerator(seed: 21)
        var refused = 0
        for _ in 0..<5_000 {
            let input = generator.mutated(sound)
            do { _ = try RaftEnvelope(decoding: input) } catch { refused += 1 }
        }
        #expect(refused > 2_500)
        for length in 0..<sound.count {
            #expect(throws: FormatError.self) {
                try RaftEnvelope(decoding: Array(sound.prefix(length)))
            }
        }
        #expect(throws: FormatError.unknownVersion(9)) {
            try RaftEnvelope(decoding: [9] + sound.dropFirst())
        }
    }

    @Test func `more messages than an envelope holds are refused`() {
        let items = Array(repeating: Self.heartbeat(1), count: RaftEnvelope.maxMessages + 1)
        #expect(
            throws: FormatError.tooLarge(
                field: "items", size: RaftEnvelope.maxMessages + 1,
                limit: RaftEnvelope.maxMessages)
        ) { try RaftEnvelope(decoding: RaftEnvelope(items: items).encoded) }
    }

    @Test func `messages to one node keep their order across envelopes of bounded size`() {
        var generator = SeededGenerator(seed: 5)
        for _ in 0..<10 {
            let items = (0..<Int.random(in: 0...200, using: &generator)).map { number in
                Bool.random(using: &generator)
                    ? Self.heartbeat(UInt32(number))
                    : Self.append(bytes: Int.random(in: 0...4_000, using: &generator))
            }
            let runs = RaftEnvelope.runs(of: items)
            expectEqual(runs.flatMap { $0 }, items)
            #expect(runs.allSatisfy { !$0.isEmpty && $0.count <= RaftEnvelope.maxMessages })
            for run in runs {
                let bytes = RaftEnvelope(items: run).encoded.count
                // Allow for each item's group and index, and for the envelope's header.
                #expect(bytes <= RaftEnvelope.runBytes + 12 * run.count + 12)
            }
        }
        #expect(RaftEnvelope.runs(of: []).isEmpty)
    }

    @Test func `a large message travels alone, within the transport's limit`() {
        let large = Self.append(bytes: Entry.maxPayloadBytes / 8)
        let runs = RaftEnvelope.runs(of: [Self.heartbeat(1), large, large, Self.heartbeat(2)])
        expectEqual(runs.map(\.count), [1, 1, 1, 1])
        #expect(RaftEnvelope(items: [large]).encoded.count <= PeerLimits.messageLimitBytes)
    }

    @Test func `small messages fill envelopes up to the count limit`() throws {
        let items = (0..<10_000).map { Self.heartbeat($0) }
        let runs = RaftEnvelope.runs(of: items)
        expectEqual(runs.flatMap { $0 }, items)
        for run in runs {
            try expectEqual(RaftEnvelope(decoding: RaftEnvelope(items: run).encoded).items, run)
        }
    }

    @Test func `a message's estimated size is an upper bound`() {
        for item in [Self.heartbeat(1), Self.append(bytes: 0), Self.append(bytes: 1000)] {
            #expect(item.message.encoded.count <= item.message.sizeBytes)
        }
    }
}

extension SeededGenerator {
    /// Returns the bytes truncated, flipped, partly replaced or entirely random.
    fileprivate mutating func mutated(_ bytes: [UInt8]) -> [UInt8] {
        var out = bytes
        switch UInt8.random(in: 0..<4, using: &self) {
        case 0: out.removeLast(Int.random(in: 1...out.count, using: &self))
        case 1:
            for _ in 0..<Int.random(in: 1...4, using: &self) {
                out[Int.random(in: 0..<out.count, using: &self)] ^= UInt8.random(
                    in: 1...255, using: &self)
            }
        case 2:
            let start = Int.random(in: 0..<out.count, using: &self)
            let end = min(out.count, start + Int.random(in: 1...9, using: &self))
            out.replaceSubrange(
                start..<end,
                with: (0..<Int.random(in: 0...12, using: &self)).map { _ in
                    UInt8.random(in: 0...255, using: &self)
                })
        default:
            out = (0..<Int.random(in: 0...120, using: &self)).map { _ in
                UInt8.random(in: 0...255, using: &self)
            }
            if !out.isEmpty { out[0] = 1 }
        }
        return out
    }
}
