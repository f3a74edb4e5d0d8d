import Consensus
import Primitives
import Testing
import Wire

/// Pins the wire format of messages.
struct RaftMessageTests {
    private static let first = Entry(
        after: .zero, term: Term(3), kind: .noop, payload: [])
    private static let second = Entry(
        after: first.anchor, term: Term(3), kind: .command, payload: Array("put a".utf8))

    private static func message(_ body: RaftMessage.Body) -> RaftMessage {
        RaftMessage(term: Term(3), from: NodeID(2), body: body)
    }

    private static let position = LogPosition(term: Term(2), index: LogIndex(9))

    /// One message of every kind, with the encoding of its body.
    static let golden: [(RaftMessage, String)] = [
        (
            message(.preVoteRequest(VoteRequest(last: position, isTransfer: false))),
            "010102" + "02" + "0200000000000000" + "0900000000000000" + "00"
        ),
        (
            message(.preVoteResponse(PreVoteResponse(campaignTerm: Term(4), granted: true))),
            "020102" + "0400000000000000" + "01"
        ),
        (
            message(.voteRequest(VoteRequest(last: position, isTransfer: true))),
            "030102" + "02" + "0200000000000000" + "0900000000000000" + "01"
        ),
        (
            message(.voteResponse(VoteResponse(granted: true))),
            "040101" + "01"
        ),
        (
            message(
                .append(
                    Append(previous: .zero, entries: [first, second], commit: LogIndex(1)))),
            "0501" + "0202" + "0000000000000000" + "0000000000000000" + "0000000000000000"
                + "0100000000000000" + "01" + "02000000" + "0300000000000000" + "00"
                + "ffb17a19aa571bd1" + "00000000" + "0300000000000000" + "01" + "0432a60a9315157e"
                + "05000000" + "7075742061"
        ),
        (
            message(.appendAccepted(AppendAccepted(match: LogIndex(7)))),
            "060101" + "0700000000000000"
        ),
        (
            message(
                .appendRejected(
                    AppendRejected(previous: LogIndex(12), hint: position, hasLostEntries: true))),
            "070103" + "0c00000000000000" + "02" + "0200000000000000" + "0900000000000000" + "01"
        ),
        (
            message(
                .heartbeat(Heartbeat(commit: LogIndex(7), readPosition: 5, isUrgent: false))),
            "080104" + "0700000000000000" + "00" + "0500000000000000" + "00"
        ),
        (
            message(.heartbeat(Heartbeat(commit: LogIndex(7), chain: 9, readPosition: 5))),
            "080103" + "0700000000000000" + "01" + "0900000000000000" + "0500000000000000"
        ),
        (
            message(.heartbeatResponse(HeartbeatResponse(readPosition: 5, mayTakeOver: true))),
            "090102" + "0500000000000000" + "01"
        ),
        (message(.timeoutNow), "0a"),
        (message(.newerTerm), "0b"),
        (
            message(
                .snapshotOffer(
                    SnapshotOffer(
                        snapshot: SnapshotID(9),
                        anchor: LogAnchor(
                            position: LogPosition(term: Term(2), index: LogIndex(7)),
                            chain: 0x1122_3344_5566_7788)))),
            "0c0102" + "0900000000000000" + "0202" + "0200000000000000" + "0700000000000000"
                + "8877665544332211"
        ),
    ]

    @Test func `the encoding of every kind of message is stable`() throws {
        for (message, bytes) in Self.golden {
            #expect(Hex.encode(message.encoded) == "03030000000000000002000000" + bytes)
            #expect(try RaftMessage(decoding: message.encoded) == message)
        }
    }

    @Test func `only heartbeats and their responses are classified as heartbeats`() {
        let heartbeats = Self.golden.map(\.0).filter(\.isHeartbeat)
        #expect(heartbeats.count == 3)
    }

    @Test(arguments: [
        // An added field, an unknown kind, a truncated snapshot offer, a term that could overflow,
        // an invalid flag, and trailing bytes.
        "040300000000000000020000000a00",
        "0303000000000000000200000063",
        "030300000000000000020000000c01",
        "03ffffffffffffffff020000000a",
        "0303000000000000000200000004010102",
        "030300000000000000020000000a00",
    ])
    func `malformed messages are rejected`(hex: String) throws {
        let bytes = try #require(Hex.decode(hex))
        #expect(throws: FormatError.self) { try RaftMessage(decoding: bytes) }
    }

    @Test func `a mutated message is either rejected or round-trips`() {
        var generator = SeededGenerator(seed: 11)
        var readable = 0
        for round in 0..<20_000 {
            var bytes = Self.golden[round % Self.golden.count].0.encoded
            for _ in 0...generator.next() % 4 {
                let at = Int(generator.next() % UInt64(bytes.count))
                switch generator.next() % 4 {
                case 0: bytes[at] = UInt8(truncatingIfNeeded: generator.next())
                case 1: bytes[at] ^= 1 << UInt8(generator.next() % 8)
                case 2: bytes.removeLast(min(bytes.count - 1, at))
                default: bytes.insert(UInt8(truncatingIfNeeded: generator.next()), at: at)
                }
            }
            guard let message = Self.read(bytes) else { continue }
            readable += 1
            #expect(message.encoded == bytes)
        }
        #expect(readable > 1000)
    }

    private static func read(_ bytes: [UInt8]) -> RaftMessage? {
        do {
            return try RaftMessage(decoding: bytes)
        } catch {
            return nil
        }
    }
}
