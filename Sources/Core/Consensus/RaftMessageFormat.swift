import Primitives
import Wire

/// The encoding of a message: version u8 (1), kind u8, term u64, sender u32, then the fields of the
/// kind. The raw values of kinds must never change.
extension RaftMessage: WireMessage {
    private static let version: UInt8 = 1

    /// The maximum number of entries in one append.
    public static let maxEntries = 65_536

    private enum Kind: UInt8 {
        case preVoteRequest = 1
        case preVoteResponse = 2
        case voteRequest = 3
        case voteResponse = 4
        case append = 5
        case appendAccepted = 6
        case appendRejected = 7
        case heartbeat = 8
        case heartbeatResponse = 9
        case timeoutNow = 10
        case newerTerm = 11
        case snapshotOffer = 12
        case logSummary = 13
    }

    public func encode(into writer: inout ByteWriter) {
        writer.write(Self.version)
        writer.write(self.kind.rawValue)
        writer.write(self.term.rawValue)
        writer.write(self.from.rawValue)
        switch self.body {
        case .preVoteRequest(let request), .voteRequest(let request):
            writer.write(request.last)
            writer.write(request.isTransfer)
        case .preVoteResponse(let response):
            writer.write(response.campaignTerm.rawValue)
            writer.write(response.granted)
        case .voteResponse(let response):
            writer.write(response.granted)
        case .append(let append):
            writer.write(append.previous.position)
            writer.write(append.previous.chain)
            writer.write(append.commit.rawValue)
            writer.write(append.isFlush)
            writer.writeArray(append.entries) { $1.encode(into: &$0) }
        case .appendAccepted(let response):
            writer.write(response.match.rawValue)
        case .appendRejected(let response):
            writer.write(response.previous.rawValue)
            writer.write(response.hint)
            writer.write(response.hasLostEntries)
        case .heartbeat(let heartbeat):
            writer.write(heartbeat.commit.rawValue)
            writer.write(heartbeat.readPosition)
            writer.write(heartbeat.isUrgent)
            writer.write(heartbeat.chain != nil)
            if let chain = heartbeat.chain { writer.write(chain) }
        case .heartbeatResponse(let response):
            writer.write(response.readPosition)
            writer.write(response.mayTakeOver)
        case .snapshotOffer(let offer):
            writer.write(offer.snapshot.rawValue)
            writer.write(offer.anchor.position)
            writer.write(offer.anchor.chain)
        case .logSummary(let summary):
            writer.write(summary.committed)
            writer.write(summary.last)
            writer.write(summary.wantsReply)
        case .timeoutNow, .newerTerm:
            break
        }
    }

    private var kind: Kind {
        switch self.body {
        case .preVoteRequest: .preVoteRequest
        case .preVoteResponse: .preVoteResponse
        case .voteRequest: .voteRequest
        case .voteResponse: .voteResponse
        case .append: .append
        case .appendAccepted: .appendAccepted
        case .appendRejected: .appendRejected
        case .heartbeat: .heartbeat
        case .heartbeatResponse: .heartbeatResponse
        case .timeoutNow: .timeoutNow
        case .newerTerm: .newerTerm
        case .snapshotOffer: .snapshotOffer
        case .logSummary: .logSummary
        }
    }

    public init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.version)
        let kindOffset = reader.offset
        guard let kind = Kind(rawValue: try reader.read()) else {
            throw .invalid(field: "message kind", offset: kindOffset)
        }
        let term = try reader.readTerm()
        let from = NodeID(try reader.read())
        self.init(term: term, from: from, body: try Self.readBody(kind, from: &reader))
    }

    private static func readBody(
        _ kind: Kind, from reader: inout ByteReader
    ) throws(FormatError) -> Body {
        switch kind {
        case .preVoteRequest: .preVoteRequest(try Self.readVoteRequest(from: &reader))
        case .preVoteResponse:
            .preVoteResponse(
                PreVoteResponse(
                    campaignTerm: try reader.readTerm(),
                    granted: try reader.readBool(field: "granted")))
        case .voteRequest: .voteRequest(try Self.readVoteRequest(from: &reader))
        case .voteResponse:
            .voteResponse(VoteResponse(granted: try reader.readBool(field: "granted")))
        case .append: .append(try Self.readAppend(from: &reader))
        case .appendAccepted: .appendAccepted(AppendAccepted(match: try reader.readIndex()))
        case .appendRejected:
            .appendRejected(
                AppendRejected(
                    previous: try reader.readIndex(), hint: try reader.readPosition(),
                    hasLostEntries: try reader.readBool(field: "has lost entries")))
        case .heartbeat: .heartbeat(try Self.readHeartbeat(from: &reader))
        case .heartbeatResponse:
            .heartbeatResponse(
                HeartbeatResponse(
                    readPosition: try reader.read(),
                    mayTakeOver: try reader.readBool(field: "may take over")))
        case .timeoutNow: .timeoutNow
        case .newerTerm: .newerTerm
        case .logSummary:
            .logSummary(
                LogSummary(
                    committed: try reader.readPosition(), last: try reader.readPosition(),
                    wantsReply: try reader.readBool(field: "wants reply")))
        case .snapshotOffer:
            .snapshotOffer(
                SnapshotOffer(
                    snapshot: SnapshotID(try reader.read()),
                    anchor: LogAnchor(
                        position: try reader.readPosition(), chain: try reader.read())))
        }
    }

    private static func readVoteRequest(
        from reader: inout ByteReader
    ) throws(FormatError) -> VoteRequest {
        VoteRequest(
            last: try reader.readPosition(),
            isTransfer: try reader.readBool(field: "leadership transfer"))
    }

    private static func readHeartbeat(
        from reader: inout ByteReader
    ) throws(FormatError) -> Heartbeat {
        let commit = try reader.readIndex()
        let readPosition: UInt64 = try reader.read()
        let isUrgent = try reader.readBool(field: "urgent")
        let chain: UInt64? =
            if try reader.readBool(field: "chain known") { try reader.read() } else { nil }
        return Heartbeat(
            commit: commit, chain: chain, readPosition: readPosition, isUrgent: isUrgent)
    }

    private static func readAppend(from reader: inout ByteReader) throws(FormatError) -> Append {
        let position = try reader.readPosition()
        let previous = LogAnchor(position: position, chain: try reader.read())
        let commit = try reader.readIndex()
        let isFlush = try reader.readBool(field: "flush")
        var index = previous.index
        let entries = try reader.readArray(field: "entries", limit: Self.maxEntries) {
            (reader: inout ByteReader) throws(FormatError) -> Entry in
            index = index.next
            return try Entry(at: index, from: &reader)
        }
        return Append(previous: previous, entries: entries, commit: commit, isFlush: isFlush)
    }
}
