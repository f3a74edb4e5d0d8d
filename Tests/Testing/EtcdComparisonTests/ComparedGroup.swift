import Consensus
import Primitives
import RaftSimulation

/// Five of our replicas, which run the steps of a script as `driver.go` does with etcd's.
///
/// Each election message becomes a numbered packet, which a script may deliver at any time, and any
/// number of times. Other messages are lost, except during `replicate` and `transfer`.
final class ComparedGroup {
    /// The first word of a step. Numbers follow it, and a set of nodes is a bit mask.
    enum Verb: String {
        /// `start VOTERS BATCH_TICKS` creates the nodes, of which the first `VOTERS` are members.
        case start
        /// `deliver PACKET`
        case deliver
        /// `expire NODE` waits until just before its election timeout, and `timeout NODE` until it.
        case expire, timeout
        /// `propose NODE VALUE`, `read NODE ID` and `change NODE VOTERS LEARNERS`
        case propose, read, change
        /// `replicate LEADER PEER LAST ACKNOWLEDGED` connects two nodes until they are idle.
        /// Entries after `LAST` are lost, and acknowledgements after `ACKNOWLEDGED` are delayed.
        /// The delayed messages and copies of the delivered ones become one packet.
        case replicate
        /// `transfer LEADER PEER` replicates everything, and delays `timeoutNow`.
        case transfer
        /// `compact NODE INDEX`, and `restart NODE DURABLE_COMMIT` after a crash
        case compact, restart
    }

    enum Event: CaseIterable {
        case election, jointElection, transfer, commit, overwrite, snapshot, change, removal, read
    }

    static let ids = (1...5).map { NodeID($0) }
    /// A script's heartbeats, of one tick each, must not add up to an election timeout.
    private static let electionTicks = 2000
    private static let heartbeatRounds = 3
    private static let maxExchangedMessages = 1000

    private(set) var packets: [[Outgoing]] = []
    /// The leaders with an unanswered read.
    private(set) var readers: Set<NodeID> = []
    private(set) var coverage: [Event: Int] = [:]
    private var nodes: [TestNode] = []
    private var descriptions: [NodeID: String] = [:]
    private var traffic: [Outgoing] = []
    private var events = ""

    private(set) subscript(id: NodeID) -> TestNode {
        get { self.nodes[Int(id.rawValue) - 1] }
        _modify { yield &self.nodes[Int(id.rawValue) - 1] }
    }

    static func mask(_ ids: [NodeID]) -> UInt64 { ids.reduce(0) { $0 | 1 << ($1.rawValue - 1) } }

    /// Runs a step, and returns its new packets, its answered reads and the state of each node.
    func run(_ verb: Verb, _ numbers: [UInt64]) -> String {
        (self.traffic, self.events) = ([], "")
        let id = NodeID(UInt32(numbers[0]))
        var peer: NodeID { NodeID(UInt32(numbers[1])) }
        switch verb {
        case .start:
            self.nodes = Self.ids.map {
                let voters = Array(Self.ids.prefix(Int(numbers[0])))
                var settings = RaftSettings(node: $0, voters: voters, seed: 1)
                settings.electionTicks = Self.electionTicks
                settings.heartbeatTicks = Self.electionTicks - 1
                settings.batchTicks = Int(numbers[1])
                return TestNode(settings)
            }
        case .deliver:
            for sent in self.packets[Int(numbers[0])] { self.step(sent.to, .message(sent.message)) }
        case .expire, .timeout:
            var replica = self[id].replica
            var ticks = replica.role == .leader ? Self.electionTicks : replica.ticksUntilDue
            while ticks > (verb == .expire ? 1 : 0) {
                replica.step(.tick)
                ticks -= 1
            }
            self[id].replica = replica
            self.settle(id)
        case .propose:
            self.step(id, .propose(payloads: [Array("\(numbers[1])".utf8)], requestID: 0))
        case .read:
            self.readers.insert(id)
            self.step(id, .readIndex(requestID: numbers[1]))
        case .change:
            let sets = numbers[1...].map { set in Self.ids.filter { Self.mask([$0]) & set != 0 } }
            self.step(id, .changeConfiguration(voters: sets[0], learners: sets[1], requestID: 0))
        case .replicate:
            self.replicate(id, peer, last: numbers[2], acknowledged: numbers[3], isTransfer: false)
        case .transfer:
            self.step(id, .transferLeadership(to: peer))
            self.replicate(id, peer, last: .max, acknowledged: .max, isTransfer: true)
        case .compact:
            self[id].disk.flush(through: LogIndex(numbers[1]))
            self[id].disk.truncate(through: LogIndex(numbers[1]))
            self.step(id, .truncated(through: self[id].disk.truncated))
        case .restart:
            self.readers.remove(id)
            self[id].restart()
            self.settle(id)
        }
        return Self.ids.reduce(self.events) { $0 + "|" + self.describe($1) }
    }

    private func replicate(
        _ id: NodeID, _ peer: NodeID, last: UInt64, acknowledged: UInt64, isTransfer: Bool
    ) {
        var isLinked: Bool { self[id].replica.status.peers.contains { $0.node == peer } }
        var (delivered, delayed) = ([Outgoing](), [Outgoing]())
        for _ in 0..<Self.heartbeatRounds where isLinked {
            self[id].replica.step(.tick)
            self.step(id, .heartbeatDue)
            while !self.traffic.isEmpty, delivered.count < Self.maxExchangedMessages {
                let sent = self.traffic.removeFirst()
                guard sent.to == peer || sent.to == id, isLinked else { continue }
                var message = sent.message
                if case .append(let append) = message.body {
                    let prefix = Append(
                        previous: append.previous,
                        entries: append.entries.filter { $0.index.rawValue <= last },
                        commit: append.commit, isFlush: append.isFlush)
                    message = RaftMessage(term: message.term, from: id, body: .append(prefix))
                }
                if case .timeoutNow = message.body {
                    if isTransfer { delayed.append(sent) }
                } else if case .appendAccepted(let response) = message.body,
                    response.match.rawValue > acknowledged
                {
                    delayed.append(sent)
                } else {
                    delivered.append(Outgoing(to: sent.to, message: message))
                    self.step(sent.to, .message(message))
                }
            }
        }
        self.events += " #\(self.packets.count)"
        self.packets.append(delivered + delayed)
    }

    private func step(_ id: NodeID, _ input: RaftInput) {
        self[id].replica.step(input)
        self.settle(id)
    }

    /// Persists, applies and sends until the node is idle.
    private func settle(_ id: NodeID) {
        self.descriptions[id] = nil
        let effects = self[id].replica.drain()
        if effects.isEmpty { return }
        self.count(effects, of: self[id])
        for sent in effects.heartbeats + effects.messages + (effects.write?.messages ?? []) {
            switch sent.message.body {
            case .preVoteRequest, .preVoteResponse, .voteRequest, .voteResponse:
                self.events += " #\(self.packets.count):\(id)>\(sent.to)"
                self.packets.append([sent])
            case .append, .appendAccepted, .appendRejected, .heartbeat, .heartbeatResponse,
                .timeoutNow, .newerTerm, .snapshotOffer, .logSummary:
                self.traffic.append(sent)
            }
        }
        if let write = effects.write {
            self[id].disk.perform(write)
            self[id].replica.step(.persisted(write.token))
        }
        if let last = effects.apply.last { self[id].replica.step(.applied(through: last.index)) }
        for read in effects.reads {
            self.readers.remove(id)
            guard case .ready(let index) = read.outcome else { continue }
            self.events += " read=\(index)"
            self.count(.read)
        }
        for peer in effects.snapshotsNeeded {
            let offer = SnapshotOffer(snapshot: SnapshotID(0), anchor: self[id].disk.truncated)
            self[id].replica.step(.offerSnapshot(offer, to: peer))
        }
        for error in effects.errors { self.events += " \(error)" }
        self.settle(id)
        if let offered = effects.snapshotOffered {
            let members = self[offered.from].disk.members
            if self[id].install(offered.offer.anchor, members) { self.count(.snapshot) }
        }
    }

    private func count(_ event: Event) { self.coverage[event, default: 0] += 1 }

    private func count(_ effects: Effects, of node: TestNode) {
        if let first = effects.write?.entries.first, first.index <= node.disk.last.index {
            self.count(.overwrite)
        }
        if case .voteRequest(let request) = effects.write?.messages.first?.message.body {
            if request.isTransfer { self.count(.transfer) }
        }
        guard node.replica.role == .leader else { return }
        if effects.roleChange != nil {
            self.count(node.replica.members.isJoint ? .jointElection : .election)
        }
        for entry in effects.apply {
            self.count(entry.kind == .configuration ? .change : .commit)
            if entry.configuration?.quorum.contains(node.id) == false { self.count(.removal) }
        }
    }

    private func describe(_ id: NodeID) -> String {
        if let text = self.descriptions[id] { return text }
        let (status, disk) = (self[id].replica.status, self[id].disk)
        let members = status.members
        var text = """
            \(id) \(status.role) term=\(status.term) \
            vote=\(status.vote?.rawValue ?? 0) leader=\(status.leader?.rawValue ?? 0) \
            commit=\(status.commit) members=\(Self.mask(members.voters)),\
            \(Self.mask(members.outgoingVoters)),\(Self.mask(members.learners)) \
            log=\(disk.truncated.term)/\(disk.truncated.index)
            """
        for entry in disk.entries {
            let value = String(decoding: entry.payload, as: UTF8.self)
            text += " \(entry.term):\(entry.kind == .configuration ? "change" : value)"
        }
        self.descriptions[id] = text
        return text
    }
}
