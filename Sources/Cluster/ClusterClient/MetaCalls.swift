import Catalog
import PeerTransport
import Primitives
import Wire

/// The call kinds that a meta node serves. The values are part of the wire protocol, and each needs
/// an entry in `CallTable`.
package enum MetaCallKind {
    /// One-way messages, each a `RaftEnvelope`.
    package static let raftMessages: UInt16 = 0x0101
    package static let raftHeartbeats: UInt16 = 0x0102
    package static let propose: UInt16 = 0x0110
    package static let query: UInt16 = 0x0111
    /// An empty request, answered with `ClockResponse`.
    package static let clock: UInt16 = 0x0112
    package static let mayLeave: UInt16 = 0x0113
    package static let signingKey: UInt16 = 0x0120
    package static let bucketKey: UInt16 = 0x0121
    package static let signLink: UInt16 = 0x0122
    package static let generateBucketKey: UInt16 = 0x0123
    /// An empty request, answered with `HeldMasterKeys`.
    package static let heldMasterKeys: UInt16 = 0x0124
    package static let checkSigV2: UInt16 = 0x0125
    /// A cache node's application for certificates, which an edge passes on.
    package static let forwardedApplication: UInt16 = 0x0126
    package static let generateCredential: UInt16 = 0x0128
    package static let signIn: UInt16 = 0x0129
    package static let userCommand: UInt16 = 0x012a
    package static let snapshotManifest: UInt16 = 0x0130
    /// A `SnapshotPieceRequest`, answered with the piece's CRC-32C and its bytes.
    package static let snapshotPiece: UInt16 = 0x0131
    /// A `SnapshotWantedRequest` from a replica that has lost its state but not its log.
    package static let snapshotWanted: UInt16 = 0x0132
    /// A `ViewCall` from a backup.
    package static let view: UInt16 = 0x0134
    package static let follow: UInt16 = 0x0140
    package static let readIndex: UInt16 = 0x0141
    package static let syncNotes: UInt16 = 0x0150
    package static let probe: UInt16 = 0x0154
    /// The two hops of a `ForwardedCall`.
    package static let forward: UInt16 = 0x0155
    package static let forwarded: UInt16 = 0x0156
}

/// The codes with which a meta node refuses a call. The values are part of the wire protocol.
package enum MetaCallRefusal {
    package static let malformed: UInt16 = 0x0101
    package static let unknownKind: UInt16 = 0x0102
    package static let state: UInt16 = 0x0103
    /// The caller gave up or the node stopped, and the command may still be applied.
    package static let outcomeUnknown: UInt16 = 0x0104
    /// `CallTable` doesn't allow the call, which has not run. Nodes of any role send this code.
    package static let forbidden: UInt16 = 0x0105
    /// The node lacks the master key that wraps a secret.
    package static let masterKeyMissing: UInt16 = 0x0106
    /// A voter could not forward the call, which has not run.
    package static let notForwarded: UInt16 = 0x0154
}

/// Asks a group's leader to propose commands. They travel encoded, so that the leader decodes them
/// outside its event loop.
package struct ProposeRequest: WireMessage, Equatable {
    package static let maxCommands = 1024
    package let group: GroupID
    /// Encoded `CatalogCommand`s.
    package let commands: [[UInt8]]
    /// See `CommandDeadline`.
    package let deadline: Timestamp?

    package init(group: GroupID, commands: [[UInt8]], deadline: Timestamp? = nil) {
        self.group = group
        self.commands = commands
        self.deadline = deadline
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        writer.writeArray(self.commands) { $0.writeBytes($1) }
        writer.write(deadline: self.deadline)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        self.commands = try reader.readArray(
            field: "commands", limit: Self.maxCommands
        ) { reader throws(FormatError) in Array(try reader.readBytes(field: "command")) }
        self.deadline = try reader.readDeadline()
    }
}

/// The reason why a group rejected a request. It had no effect and can be retried.
package enum GroupRefusal: WireMessage, Equatable {
    /// This node is not the leader. `hint` may be.
    case notLeader(hint: NodeID?)
    case overloaded
    /// This node has no replica of the group.
    case noSuchGroup
    /// The read did not complete in time, or the command arrived after its deadline.
    case timedOut
    /// The command would grow the state, and too few voters have disk space left.
    case diskFull

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .notLeader(let hint):
            writer.write(UInt8(1))
            writer.writeOptional(hint) { $0.write($1.rawValue) }
        case .overloaded: writer.write(UInt8(2))
        case .noSuchGroup: writer.write(UInt8(3))
        case .timedOut: writer.write(UInt8(4))
        case .diskFull: writer.write(UInt8(5))
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1:
            self = .notLeader(
                hint: try reader.readOptional { reader throws(FormatError) in
                    NodeID(try reader.read())
                })
        case 2: self = .overloaded
        case 3: self = .noSuchGroup
        case 4: self = .timedOut
        case 5: self = .diskFull
        default: throw .invalid(field: "refusal", offset: reader.offset - 1)
        }
    }
}

extension GroupRefusal: CustomStringConvertible {
    package var description: String {
        switch self {
        case .notLeader(let hint): "not the leader" + (hint.map { "; try node \($0)" } ?? "")
        case .overloaded: "the group is overloaded"
        case .noSuchGroup: "the node has no replica of the group"
        case .timedOut: "timed out"
        case .diskFull: "the group is out of disk space"
        }
    }
}

/// A leader's response to proposed commands.
package enum ProposeResponse: WireMessage, Equatable {
    /// The commands were applied. The results are in the same order.
    case applied(at: LogIndex, results: [CommandResult])
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .applied(let index, let results):
            writer.write(UInt8(1))
            writer.write(index.rawValue)
            CommandResult.write(results, into: &writer)
        case .refused(let refusal):
            writer.write(UInt8(2))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1:
            let index = try reader.readIndex()
            self = .applied(
                at: index,
                results: try CommandResult.readAll(
                    from: &reader, limit: ProposeRequest.maxCommands))
        case 2: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}

extension ProposeResponse {
    /// Returns the first command's outcome, or `nil` if it was refused or has another type.
    package func outcome<C: Command>(of type: C.Type) -> C.Outcome? {
        switch self {
        case .applied(_, let results): results.first?.read(as: C.Outcome.self)
        case .refused: nil
        }
    }
}

extension PeerResponse {
    /// The largest message sent in the head. Larger ones go in the body, where they don't delay
    /// small ones.
    package static let fittingHeadBytes = 64 << 10

    /// Creates a response that carries a message of any size.
    package init(fitting message: [UInt8]) {
        if message.count <= Self.fittingHeadBytes {
            self.init(head: message)
        } else {
            self.init(body: [message])
        }
    }

    /// The message passed to `init(fitting:)`.
    package var fittedMessage: [UInt8] {
        guard self.head.isEmpty else { return self.head }
        return self.body.count == 1 ? self.body[0] : Array(self.body.joined())
    }
}

/// The consistency of a read. The raw values are part of the wire protocol.
package enum Freshness: UInt8, Sendable {
    /// Reflects every write acknowledged before the query arrived (Raft thesis §6.4).
    case linearizable = 1
    /// Reads any replica's state, which may be stale.
    case local = 2
    /// Reads the leader's state without confirming its leadership, which saves a round of
    /// heartbeats. Only a partitioned leader returns stale data, for up to an election timeout
    /// (Raft thesis §6.2).
    case leaderLocal = 3
}

/// A request to run a query in a group.
package struct QueryRequest: WireMessage, Equatable {
    package let group: GroupID
    package let freshness: Freshness
    package let query: AnyQuery

    package init(group: GroupID, freshness: Freshness, query: AnyQuery) {
        self.group = group
        self.freshness = freshness
        self.query = query
    }

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        writer.write(self.group.rawValue)
        writer.write(self.freshness.rawValue)
        self.query.encode(into: &writer)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        self.group = GroupID(try reader.read())
        guard let freshness = Freshness(rawValue: try reader.read()) else {
            throw .invalid(field: "freshness", offset: reader.offset - 1)
        }
        self.freshness = freshness
        self.query = try AnyQuery(from: &reader)
    }
}

/// The response to a `QueryRequest`.
package enum QueryResponse: WireMessage, Equatable {
    /// The answer, from a state that has applied at least `applied`.
    case answer(CatalogAnswer, applied: LogIndex)
    case refused(GroupRefusal)

    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .answer(let answer, let applied):
            writer.write(UInt8(1))
            writer.write(applied.rawValue)
            answer.encode(into: &writer)
        case .refused(let refusal):
            writer.write(UInt8(2))
            refusal.encode(into: &writer)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 1:
            let applied = try reader.readIndex()
            self = .answer(try CatalogAnswer(from: &reader), applied: applied)
        case 2: self = .refused(try GroupRefusal(from: &reader))
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}
