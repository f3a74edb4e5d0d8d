import Consensus
import Primitives
import RaftSimulation

/// One state of a real `RaftReplica` and its disk. It has no clock: timeouts are inputs.
final class ExploredVoter: Hashable {
    enum Input: Hashable {
        case receive(RaftMessage)
        /// Completes all pending writes.
        case sync
        case campaign, heartbeat, propose, crash, survey
        case loseEntries(from: Int, isRemembered: Bool)
    }

    /// The properties that don't tell states apart. All others do, including any new ones.
    private static let ignored: Set<String?> = [
        // These are constant, or empty between inputs.
        "settings", "members", "quorum", "peers", "pending", "reads",
        // These only decide when a timeout occurs.
        "electionTimer", "generator", "isRecentlyActive", "wasActiveBefore",
        // Writes complete together, no entry is applied, and `TestDisk.lost` is never read.
        "lastWrite", "number", "applying", "lost",
    ]

    let node: TestNode
    /// The chain hashes of the entries in memory and on disk.
    let log: [UInt64], stored: [UInt64]
    let isLeader: Bool, term: Term, commit: Int
    private let stateHash: Int

    init(_ node: TestNode) {
        self.node = node
        self.log = node.replica.unappliedEntries.map(\.chain)
        self.stored = node.disk.entries.map(\.chain)
        (self.isLeader, self.term) = (node.replica.role == .leader, node.replica.term)
        self.commit = Int(node.replica.commit.rawValue)
        self.stateHash = Self.stateHash(of: (node.id, node))
    }

    static func == (a: ExploredVoter, b: ExploredVoter) -> Bool { a.stateHash == b.stateHash }
    func hash(into hasher: inout Hasher) { hasher.combine(self.stateHash) }

    /// Returns the next state, and the inputs that result for this and other voters.
    func after(_ input: Input) throws(Counterexample) -> (ExploredVoter, [(NodeID, Input)]) {
        var (node, sent) = (self.node, [Outgoing]())
        switch input {
        case .receive(let message):
            // With an active leader it would ignore the request, which is the same as losing it.
            if case .voteRequest = message.body, message.term > node.replica.term {
                Self.expireLeader(of: &node.replica)
            }
            node.replica.step(.message(message))
        case .sync:
            (node.disk, sent) = (node.expectedDisk, node.writes.flatMap(\.messages))
            if let last = node.writes.last { node.replica.step(.persisted(last.token)) }
            node.writes = []
        case .campaign:
            Self.expireLeader(of: &node.replica)
            node.replica.step(.campaign)
            guard node.replica.role == .preCandidate else { return (self, []) }
            // Safety must not depend on the pre-vote, so it always succeeds.
            _ = node.replica.drain()
            let (term, peer) = (node.replica.term, NodeID(node.id.rawValue % 3 + 1))
            let grant = PreVoteResponse(campaignTerm: term.next, granted: true)
            node.replica.step(
                .message(RaftMessage(term: term, from: peer, body: .preVoteResponse(grant))))
        case .heartbeat:
            node.replica.step(.tick)
            node.replica.survey = self.node.replica.survey
        case .propose: node.replica.step(.propose(payloads: [[]], requestID: 0))
        case .survey: node.replica.step(.started)
        case .loseEntries(let first, let isRemembered):
            node.disk.loseEntries(from: LogIndex(UInt64(first)), isRemembered: isRemembered)
            fallthrough
        case .crash:
            node.crash()
            node.restart()
        }
        let effects = node.replica.drain()
        if let error = effects.errors.first { throw Counterexample(reason: "\(error)") }
        sent += effects.heartbeats + effects.messages
        var inputs = sent.map { ($0.to, Input.receive($0.message)) }
        if let write = effects.write {
            node.writes.append(write)
            inputs.insert((node.id, .sync), at: 0)
        }
        return (ExploredVoter(node), inputs)
    }

    /// Makes a leader step down, or a follower forget its leader. The survey doesn't expire.
    private static func expireLeader(of replica: inout RaftReplica) {
        let survey = replica.survey
        while replica.role == .leader { replica.step(.tick) }
        if let leader = replica.leader { replica.step(.forgetLeader(leader)) }
        _ = replica.drain()
        replica.survey = survey
    }

    private static func stateHash(of value: Any) -> Int {
        if let value = value as? any Hashable { return value.hashValue }
        let mirror = Mirror(reflecting: value)
        let parts = mirror.children.compactMap {
            Self.ignored.contains($0.label) ? nil : Self.stateHash(of: $0.value)
        }
        invariant(mirror.displayStyle != .enum, "an enum must be hashable, or its case is ignored")
        return (mirror.displayStyle == .dictionary ? parts.sorted() : parts).hashValue
    }
}
