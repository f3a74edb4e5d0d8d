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
    /// `SharedProposals`, in both directions.
    package static let proposeShared: UInt16 = 0x0114
    /// A `HistoryRequest`.
    package static let history: UInt16 = 0x0115
    /// A `HoldingsBatch` of chunks that a store is about to delete. The answer has one byte for
    /// whether the node has set aside any replica, then one for each chunk: 1 if it must be kept.
    package static let keptChunks: UInt16 = 0x0116
    /// The name of a replica that was set aside. The answer is 1 if it was deleted, and 0 if
    /// absent.
    package static let dismissReplica: UInt16 = 0x0117
    /// An empty request, answered with `GroupSizes`.
    package static let groupSizes: UInt16 = 0x011f
    package static let signingKey: UInt16 = 0x0120
    package static let bucketKey: UInt16 = 0x0121
    package static let signURL: UInt16 = 0x0122
    package static let acmeCertificate: UInt16 = 0x0190
    package static let generateBucketKey: UInt16 = 0x0123
    /// An empty request, answered with `HeldMasterKeys`.
    package static let heldMasterKeys: UInt16 = 0x0124
    package static let checkSigV2: UInt16 = 0x0125
    /// A cache node's application for certificates, which an edge passes on.
    package static let forwardedApplication: UInt16 = 0x0126
    package static let generateCredential: UInt16 = 0x0128
    package static let signIn: UInt16 = 0x0129
    package static let userCommand: UInt16 = 0x012a
    package static let signOn: UInt16 = 0x0170
    package static let snapshotManifest: UInt16 = 0x0130
    /// A `SnapshotPieceRequest`, answered with the piece's CRC-32C and its bytes.
    package static let snapshotPiece: UInt16 = 0x0131
    /// A `SnapshotWantedRequest` from a replica that has lost its state but not its log.
    package static let snapshotWanted: UInt16 = 0x0132
    /// A `ViewCall` from a backup.
    package static let view: UInt16 = 0x0134
    /// A `RowPageRequest` from another replica.
    package static let rowPage: UInt16 = 0x0135
    package static let follow: UInt16 = 0x0140
    package static let readIndex: UInt16 = 0x0141
    package static let readPoint: UInt16 = 0x0142
    package static let syncNotes: UInt16 = 0x0150
    package static let relay: UInt16 = 0x01a0
    package static let storeWork: UInt16 = 0x0153
    package static let probe: UInt16 = 0x0154
    /// The two hops of a `ForwardedCall`.
    package static let forward: UInt16 = 0x0155
    package static let forwarded: UInt16 = 0x0156
    package static let configSecrets: UInt16 = 0x0160
    package static let testConfig: UInt16 = 0x0161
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

/// Asks a group's leader to propose commands.
@Wire package struct ProposeRequest: LeaderCall {
    package typealias Answer = AppliedCommands
    package static let kind = MetaCallKind.propose

    package static let maxCommands = 1024
    package let group: GroupID
    @Limit(Self.maxCommands) package let commands: [ProposedCommand]
    /// See `CommandDeadline`.
    package private(set) var deadline: Timestamp?

    package func matches(_ answer: Answer) -> Bool { !answer.results.isEmpty }

    package func answer(
        from replicas: any LocalReplicas, by deadline: Instant
    ) async throws(CallError) -> ProposeResponse? {
        // Orphans need a witness first, and only a call can be left behind while it waits for one.
        let needsWitness = self.commands.contains { $0.tag == MarkChunksForDeletion.rules.tag }
        guard self.isWithinLimits, !needsWitness else { return nil }
        return try await replicas.answer(self, by: deadline)
    }
}

/// The reason why a group rejected a request. It had no effect and can be retried.
@Wire package enum GroupRefusal: Error, WireMessage, Equatable {
    /// This node is not the leader. `hint` may be.
    @Tag(1) case notLeader(hint: NodeID?)
    /// The replica can't serve anybody for the moment.
    @Tag(2) case overloaded
    /// This node has no replica of the group.
    @Tag(3) case noSuchGroup
    /// The read did not complete in time, or the command arrived after its deadline.
    @Tag(4) case timedOut
    /// The command would grow the state, and too few voters have disk space left.
    @Tag(5) case diskFull
    /// The caller's group table is outdated. Commands and queries report this in their results.
    @Tag(6) case slotNotOwned
    /// The tenant's turn didn't come in time. Unlike `timedOut`, it never extends a deadline.
    @Tag(7) case busy
    /// The query exceeded `CatalogLimits.rowsPerQuery`, and would do so again.
    @Tag(8) case overBudget
    /// The command was still queued when others in its call had results. Send it again, alone.
    @Tag(9) case split
}

extension GroupRefusal: CustomStringConvertible {
    package var description: String {
        switch self {
        case .notLeader(let hint): "not the leader" + (hint.map { "; try node \($0)" } ?? "")
        case .overloaded: "the group is overloaded"
        case .noSuchGroup: "the node has no replica of the group"
        case .timedOut: "timed out"
        case .diskFull: "the group is out of disk space"
        case .slotNotOwned: "the group does not own the slot"
        case .busy: "the group is busy"
        case .overBudget: "the query read too many rows"
        case .split: "the command must be sent again"
        }
    }
}

/// The log index of proposed commands, and their results in the same order.
@Wire package struct AppliedCommands: WireMessage, Equatable {
    @Label("at") package let index: LogIndex
    @Limit(ProposeRequest.maxCommands) package let results: [CommandResult]
    /// What the tenant was charged, in rows.
    @Limit(Int.max) package private(set) var cost: Int = 0
}

package typealias ProposeResponse = LeaderResponse<AppliedCommands>

extension ProposeResponse {
    /// The commands' results, or `nil` if the proposal was refused.
    package var results: [CommandResult]? {
        if case .answer(let applied) = self { applied.results } else { nil }
    }

    /// Returns the first command's outcome, or `nil` if it was refused or has another type.
    package func outcome<C: Command>(of type: C.Type) -> C.Outcome? {
        self.results?.first?.read(as: C.Outcome.self)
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
package enum Freshness: UInt8, WireMessage {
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
@Wire package struct QueryRequest: LeaderCall {
    package typealias Answer = QueryAnswer
    package static let kind = MetaCallKind.query

    package let group: GroupID
    package let freshness: Freshness
    package let query: AnyQuery

    package func answer(
        from replicas: any LocalReplicas, by deadline: Instant
    ) async throws(CallError) -> LeaderResponse<QueryAnswer>? {
        self.isWithinLimits ? try await replicas.answer(self, by: deadline) : nil
    }

    package static func sizeBytes(of answer: QueryAnswer) -> Int { answer.answer.sizeBytes }
}

/// The answer to a query, from a state that has applied at least `applied`.
@Wire package struct QueryAnswer: WireMessage, Equatable {
    @Label("_") package let answer: CatalogAnswer
    package let applied: LogIndex
    /// What the tenant was charged, in rows.
    @Limit(Int.max) package private(set) var cost: Int = 0
}

extension Peers {
    /// Calls a peer and decodes its response. Returns `nil` if either fails.
    package func ask<Response: WireMessage>(
        _ node: NodeID, _ request: PeerRequest, for type: Response.Type, deadline: Instant
    ) async -> Response? {
        do {
            let response = try await self.call(node, request, deadline: deadline)
            return try Response(decoding: response.fittedMessage)
        } catch { return nil }
    }
}
