// RaftSimulation runs replicas of `Consensus` without the rest of a node. Start with
// `SimulatedGroup`. `TestNode` is one replica with its disk.

import Consensus
import Primitives

/// A seeded simulation of a Raft group. Messages are lost, duplicated and reordered, links are cut,
/// disks and state machines lag, and replicas crash and lose unsynced writes. After every step,
/// Raft's safety properties (thesis figure 3.2) are checked against the group's whole history.
package struct SimulatedGroup {
    package private(set) var coverage = Coverage()
    var generator: SeededGenerator
    var nodes: [TestNode] = []
    var network: [(from: NodeID, outgoing: Outgoing)] = []
    var loads: [(at: Int, answer: LoadedEntries)] = []
    /// The last snapshot offered to each replica that it has not installed yet.
    private var offered: [SnapshotOffer?]
    /// The links that drop messages, as `[from, to]`.
    var cut: Set<[NodeID]> = []
    private var requestID: UInt64 = 0

    // The history of the whole group.
    private var leaders: [Term: NodeID] = [:]
    private var committed: [UInt64] = [0]
    /// The highest committed index when each read began. A lower answer is a stale read.
    private var readFloors: [UInt64: LogIndex] = [:]
    private var lastPersistedTerm: [Term] = []
    private var commits: [LogIndex] = []
    /// Whether each replica was the leader at the last check.
    private var wasLeading: [Bool] = []
    private let changesMembers: Bool
    /// The configurations applied on any replica, by index.
    private var configurations: [LogIndex: Configuration]
    /// One in this many messages is lost. It is fixed per run.
    private let lossRate: UInt64
    /// The relative frequency of each `Event`. Each run draws its own mix (slow disks, many
    /// readers, frequent faults), which finds more bugs than one average mix.
    private let weights: [Int]

    private static let maxMessages = 600

    private let damage: Damage

    /// Creates a group. `spares` are nodes outside the initial configuration; if there are any, the
    /// run changes the membership.
    package init(seed: UInt64, nodes count: Int, spares: Int = 0, damage: Damage = .none) {
        self.damage = damage
        self.generator = SeededGenerator(seed: seed)
        self.changesMembers = spares > 0
        self.lossRate = 3 + self.generator.next() % 40
        // One range of weights for each `Event`, in the order of its cases.
        let ranges = [30...60, 8...25, 4...20, 3...10, 2...8, 2...8, 3...4, 1...7]
        var generator = self.generator
        self.weights = ranges.map { range in
            range.lowerBound + Int(generator.next() % UInt64(range.count))
        }
        self.generator = generator

        self.offered = [SnapshotOffer?](repeating: nil, count: count + spares)
        let voters = (1...UInt32(count)).map { NodeID($0) }
        self.configurations = [.zero: Configuration(voters: voters)]
        for number in 1...UInt32(count + spares) {
            var settings = RaftSettings(
                node: NodeID(number),
                members: number <= count ? Configuration(voters: voters) : .unknown,
                seed: seed << 8 | UInt64(number))
            Self.setBounds(of: &settings)
            self.nodes.append(TestNode(settings))
            self.lastPersistedTerm.append(.zero)
            self.commits.append(.zero)
            self.wasLeading.append(false)
        }
    }

    private mutating func draw(_ count: Int) -> Int {
        Int(self.generator.next() % UInt64(count))
    }

    // MARK: Stepping

    private enum Event: CaseIterable {
        case arrival, tick, sync, apply, proposal, read, load, fault
    }

    package mutating func step() throws(Violation) {
        let at = self.draw(self.nodes.count)
        switch self.drawEvent() {
        case .arrival: try self.deliverOne()
        case .tick: try self.input(.tick, at)
        case .sync: try self.syncSome(at)
        case .apply: try self.applySome(at)
        case .proposal: try self.propose(at)
        case .read: try self.read(at)
        case .load: try self.answerLoad()
        case .fault: try self.disturb(at)
        }
    }

    private mutating func drawEvent() -> Event {
        var left = self.draw(self.weights.reduce(0, +))
        for (event, weight) in zip(Event.allCases, self.weights) {
            if left < weight { return event }
            left -= weight
        }
        return .tick
    }

    private mutating func disturb(_ at: Int) throws(Violation) {
        let other = self.nodes[self.draw(self.nodes.count)].id
        let leader = self.nodes.firstIndex { $0.isUp && $0.replica.role == .leader } ?? at
        switch self.draw(64) {
        case 0..<2: self.crash(at)
        case 2..<4: self.crash(leader)
        case 4..<13: self.restart(at)
        case 13..<17: self.partition()
        case 17..<20: self.isolate(leader)
        case 20..<28: self.cut.removeAll()
        case 28..<32: try self.input(.forgetLeader(other), at)
        case 32..<35:
            self.coverage.transfers += self.nodes[at].replica.role == .leader ? 1 : 0
            try self.input(.transferLeadership(to: other), at)
        case 35..<37: try self.input(.unreachable(other), at)
        case 37: try self.input(.commitOverdue, leader)
        case 38..<43: try self.truncate(at)
        case 43..<45: try self.input(.campaign, at)
        case 45..<51: try self.installOfferedSnapshot(at)
        case 51..<60 where self.changesMembers: try self.changeMembers(leader)
        default: self.loseOrRepeat()
        }
    }

    private mutating func deliverOne() throws(Violation) {
        guard !self.network.isEmpty else { return }
        // Usually pick near the front, so that messages are reordered but not shuffled.
        let span = self.draw(4) == 0 ? self.network.count : min(3, self.network.count)
        let (from, outgoing) = self.network.remove(at: self.draw(span))
        guard !self.cut.contains([from, outgoing.to]), self.draw(Int(self.lossRate)) != 0,
            let to = self.nodes.firstIndex(where: { $0.id == outgoing.to })
        else { return }
        try self.input(.message(outgoing.message), to)
    }

    private mutating func loseOrRepeat() {
        guard !self.network.isEmpty else { return }
        let at = self.draw(self.network.count)
        if self.draw(2) == 0 {
            self.network.remove(at: at)
        } else {
            self.network.append(self.network[at])
        }
    }

    private mutating func partition() {
        self.cut.removeAll()
        let sides = self.nodes.map { _ in self.draw(2) }
        let isOneWay = self.draw(4) == 0
        for (a, from) in self.nodes.enumerated() {
            for (b, to) in self.nodes.enumerated() where sides[a] != sides[b] {
                if !isOneWay || sides[a] == 0 { self.cut.insert([from.id, to.id]) }
            }
        }
    }

    private mutating func isolate(_ at: Int) {
        let id = self.nodes[at].id
        for other in self.nodes.map(\.id) where other != id {
            self.cut.formUnion([[id, other], [other, id]])
        }
    }

    private mutating func crash(_ at: Int) {
        guard self.nodes[at].isUp else { return }
        self.coverage.crashes += 1
        self.nodes[at].crash()
        self.loads.removeAll { $0.at == at }
        self.offered[at] = nil
    }

    mutating func restart(_ at: Int) {
        guard !self.nodes[at].isUp else { return }
        if self.damage != .none { self.damage(at) }
        self.nodes[at].restart()
        // The survey slows elections down, so most replicas skip it. Their disks never go back.
        if at == 0 { self.nodes[at].replica.step(.started) }
        self.commits[at] = .zero
    }

    /// On one restart in three, drops a suffix of the log.
    private mutating func damage(_ at: Int) {
        let disk = self.nodes[at].disk
        let count = disk.last.index.rawValue - disk.applied.rawValue
        guard count > 0, self.draw(3) == 0 else { return }
        let others = self.nodes.indices.count {
            $0 != at && self.nodes[$0].disk.hardState.recoveryTarget != nil
        }
        guard self.damage == .anywhere || others + 1 <= (self.nodes.count - 1) / 2 else { return }
        self.coverage.damages += 1
        let first = LogIndex(disk.applied.rawValue + 1 + UInt64(self.draw(Int(count))))
        self.nodes[at].disk.loseEntries(from: first, isRemembered: self.damage != .forgotten)
    }

    mutating func propose(_ at: Int) throws(Violation) {
        self.requestID += 1
        let payloads = (0...self.draw(3)).map { _ in
            [UInt8](repeating: UInt8(truncatingIfNeeded: self.requestID), count: self.draw(60))
        }
        try self.input(.propose(payloads: payloads, requestID: self.requestID), at)
    }

    /// Adds or removes one voter, or picks a random set of voters that may exclude the leader. Some
    /// other nodes become learners.
    private mutating func changeMembers(_ leader: Int) throws(Violation) {
        let all = self.nodes.map(\.id)
        let one = all[self.draw(all.count)]
        let now = self.nodes[leader].replica.members.voters
        var voters =
            self.draw(3) == 0
            ? all.filter { _ in self.draw(2) == 0 }
            : all.filter { now.contains($0) != ($0 == one) }
        if voters.isEmpty { voters = [one] }
        let learners = self.nodes.map(\.id).filter { !voters.contains($0) && self.draw(3) == 0 }
        self.requestID += 1
        try self.input(
            .changeConfiguration(voters: voters, learners: learners, requestID: self.requestID),
            leader)
    }

    private mutating func read(_ at: Int) throws(Violation) {
        self.requestID += 1
        self.readFloors[self.requestID] = LogIndex(UInt64(self.committed.count - 1))
        let follower = self.nodes[self.draw(self.nodes.count)].id
        try self.input(.readIndex(requestID: self.requestID, follower: follower), at)
    }

    private mutating func truncate(_ at: Int) throws(Violation) {
        let durable = self.nodes[at].disk.applied
        let truncated = self.nodes[at].disk.truncated.index
        guard self.nodes[at].isUp, durable.rawValue > truncated.rawValue + 3,
            let anchor = self.nodes[at].disk.anchor(at: LogIndex(durable.rawValue - 2))
        else { return }
        self.nodes[at].disk.truncate(through: anchor.index)
        try self.input(.truncated(through: anchor), at)
    }

    mutating func answerLoad() throws(Violation) {
        guard !self.loads.isEmpty else { return }
        let (at, answer) = self.loads.remove(at: self.draw(self.loads.count))
        self.coverage.loads += 1
        try self.input(.loaded(answer), at)
    }

    /// Offers a follower a snapshot of the leader's durable state.
    private mutating func offerSnapshot(from leader: Int, to peer: NodeID) throws(Violation) {
        let source = self.nodes[leader].disk
        guard let anchor = source.anchor(at: source.applied) else { return }
        self.requestID += 1
        let offer = SnapshotOffer(snapshot: SnapshotID(self.requestID), anchor: anchor)
        try self.input(.offerSnapshot(offer, to: peer), leader)
    }

    /// Installs the offered snapshot, unless the log has caught up in the meantime.
    mutating func installOfferedSnapshot(_ at: Int) throws(Violation) {
        guard self.nodes[at].isUp, let offer = self.offered[at].take() else { return }
        while !self.nodes[at].writes.isEmpty || !self.nodes[at].applying.isEmpty {
            try self.syncSome(at)
            try self.applySome(at)
            try self.drain(at)
        }
        let crashesInBetween = self.draw(3) == 0
        guard self.nodes[at].isUp, self.nodes[at].replica.isIdle,
            self.nodes[at].install(offer.anchor, self.members(at: offer.anchor.index))
        else { return }
        self.coverage.snapshots += 1
        self.lastPersistedTerm[at] = self.nodes[at].disk.hardState.term
        self.loads.removeAll { $0.at == at }
        if crashesInBetween {
            self.crash(at)
            self.restart(at)
        }
    }

    /// Returns the configuration after the entry at `index` is applied.
    private func members(at index: LogIndex) -> Configuration {
        let latest = self.configurations.keys.filter { $0 <= index }.max()
        return latest.flatMap { self.configurations[$0] } ?? .unknown
    }

    // MARK: Replicas and their disks

    mutating func input(_ input: RaftInput, _ at: Int) throws(Violation) {
        guard self.nodes[at].isUp else { return }
        self.nodes[at].replica.step(input)
        try self.observeLeader(at)
        // Sometimes let one drain cover several inputs.
        if self.draw(4) != 0 { try self.drain(at) }
    }

    mutating func drain(_ at: Int) throws(Violation) {
        let id = self.nodes[at].id
        let effects = self.nodes[at].replica.drain()
        // Replicas that lose entries unawares break Raft's assumptions, so errors are expected.
        if let error = effects.errors.first, self.damage != .forgotten {
            throw .error(id, "\(error)")
        }
        for outgoing in effects.heartbeats + effects.messages { try self.send(outgoing, at) }
        if let write = effects.write {
            if let first = write.entries.first,
                first.index <= self.nodes[at].expectedDisk.last.index
            {
                self.coverage.replacedSuffixes += 1
            }
            self.nodes[at].writes.append(write)
        }
        for request in effects.loads {
            let answer =
                self.draw(10) == 0
                ? LoadedEntries(peer: request.peer, from: request.from, outcome: .failed)
                : self.nodes[at].disk.load(request)
            self.loads.append((at, answer))
        }
        try self.check(effects.apply, at)
        self.nodes[at].applying += effects.apply
        try self.checkAnswers(effects)
        try self.checkLeadership(at)
        try self.checkCommit(at)
        if self.draw(20) == 0, self.nodes[at].replica.status.unappliedBytes > 10_000 {
            throw .limitExceeded(id, "unapplied bytes")
        }
        if let offered = effects.snapshotOffered { self.offered[at] = offered.offer }
        for peer in effects.snapshotsNeeded { try self.offerSnapshot(from: at, to: peer) }
    }

    mutating func syncSome(_ at: Int) throws(Violation) {
        guard self.nodes[at].isUp, !self.nodes[at].writes.isEmpty else { return }
        let count = 1 + self.draw(self.nodes[at].writes.count)
        let done = self.nodes[at].writes.prefix(count)
        self.nodes[at].writes.removeFirst(count)
        for write in done {
            let wasRecovering = self.nodes[at].disk.hardState.recoveryTarget != nil
            self.nodes[at].disk.perform(write)
            let (term, recoveryTarget) = (
                self.nodes[at].disk.hardState.term, self.nodes[at].disk.hardState.recoveryTarget
            )
            if wasRecovering, recoveryTarget == nil { self.coverage.recoveries += 1 }
            if term < self.lastPersistedTerm[at] { throw .termWentBack(self.nodes[at].id) }
            self.lastPersistedTerm[at] = term
        }
        for write in done {
            for outgoing in write.messages { try self.send(outgoing, at) }
        }
        guard let token = done.last?.token else { return }
        try self.input(.persisted(token), at)
    }

    mutating func applySome(_ at: Int) throws(Violation) {
        guard self.nodes[at].isUp, !self.nodes[at].applying.isEmpty else { return }
        let count = 1 + self.draw(self.nodes[at].applying.count)
        let last = self.nodes[at].applying[count - 1].index
        for entry in self.nodes[at].applying.prefix(count) {
            if let configuration = entry.configuration {
                self.configurations[entry.index] = configuration
            }
        }
        if self.nodes[at].replica.role == .leader {
            self.coverage.changes += self.nodes[at].applying.prefix(count).count {
                $0.configuration?.isJoint == false
            }
        }
        self.nodes[at].applying.removeFirst(count)
        // The state machine flushes occasionally.
        if self.draw(3) == 0 { self.nodes[at].disk.flush(through: last) }
        try self.input(.applied(through: last), at)
    }

    // MARK: Safety checks

    /// Sends a message, checking that what it reports is durable on the sender (thesis §3.8).
    private mutating func send(_ outgoing: Outgoing, _ at: Int) throws(Violation) {
        let disk = self.nodes[at].disk
        let message = outgoing.message
        let isLater = disk.hardState.term > message.term
        let isNow = disk.hardState.term == message.term
        let holds =
            switch message.body {
            case .voteResponse(let answer):
                !answer.granted || isLater || (isNow && disk.hardState.vote == outgoing.to)
            case .voteRequest:
                isLater || (isNow && disk.hardState.vote == self.nodes[at].id)
            case .appendAccepted(let answer):
                isLater || (isNow && disk.last.index >= answer.match)
            case .append, .heartbeat:
                isLater || isNow
            case .preVoteRequest, .preVoteResponse, .appendRejected, .heartbeatResponse,
                .timeoutNow,
                .newerTerm, .snapshotOffer, .logSummary:
                true
            }
        if !holds { throw .sentBeforePersisted(self.nodes[at].id, "\(message)") }
        if self.network.count < Self.maxMessages {
            self.network.append((self.nodes[at].id, outgoing))
        }
    }

    /// Checks Election Safety and Leader Completeness (thesis figure 3.2).
    private mutating func checkLeadership(_ at: Int) throws(Violation) {
        let replica = self.nodes[at].replica
        guard replica.role == .leader else { return }
        if let other = self.leaders[replica.term] {
            if other != replica.node { throw .twoLeaders(replica.term) }
            return
        }
        self.leaders[replica.term] = replica.node
        self.coverage.leaders += 1
        if replica.members.isJoint { self.coverage.leadersInJoint += 1 }
        let log = self.nodes[at].expectedDisk
        // Equal chain hashes imply equal prefixes, so one comparison suffices.
        let last = LogIndex(UInt64(self.committed.count - 1))
        guard last <= log.truncated.index || log.anchor(at: last)?.chain == self.committed.last
        else { throw .leaderLacksCommitted(last, leader: replica.node) }
    }

    /// Checks a leader's commits before its configuration can change.
    private mutating func observeLeader(_ at: Int) throws(Violation) {
        let replica = self.nodes[at].replica
        let isLeading = replica.role == .leader
        if isLeading { try self.checkCommit(at) }
        if self.wasLeading[at], !isLeading, !replica.members.quorum.contains(replica.node) {
            self.coverage.leadersRemoved += 1
        }
        self.wasLeading[at] = isLeading
    }

    /// Checks that a committed entry never changes, and that no election could lose it from the
    /// moment when it was first committed.
    private mutating func checkCommit(_ at: Int) throws(Violation) {
        let commit = self.nodes[at].replica.commit
        guard commit > self.commits[at] else { return }
        self.commits[at] = commit
        let log = self.nodes[at].expectedDisk
        guard commit > log.truncated.index else { return }
        if commit.rawValue < UInt64(self.committed.count) {
            if log.anchor(at: commit)?.chain != self.committed[Int(commit.rawValue)] {
                throw .committedDiffers(commit)
            }
            return
        }
        for index in UInt64(self.committed.count)...commit.rawValue {
            guard let anchor = log.anchor(at: LogIndex(index)) else {
                throw .committedDiffers(LogIndex(index))
            }
            self.committed.append(anchor.chain)
            self.coverage.commits += 1
        }
        let (chain, members) = (self.committed.last, self.nodes[at].replica.members)
        func isQuorum(where includes: (TestDisk) -> Bool) -> Bool {
            let nodes = self.nodes.filter { includes($0.disk) }.map(\.id)
            return [members.voters, members.outgoingVoters].allSatisfy { voters in
                voters.isEmpty || voters.count(where: nodes.contains) > voters.count / 2
            }
        }
        guard isQuorum(where: { $0.held(commit, chain) }) else {
            throw .committedWithoutMajority(commit)
        }
        // A majority of copies is not enough (Raft paper, figure 8).
        for rival in self.nodes where !rival.disk.held(commit, chain) {
            if isQuorum(where: { $0.minCandidatePosition <= rival.disk.last.position }) {
                throw .electableWithoutCommitted(commit, rival.id)
            }
        }
    }

    private func check(_ apply: [Entry], _ at: Int) throws(Violation) {
        guard let first = apply.first else { return }
        let previous = self.nodes[at].applying.last?.index ?? self.nodes[at].replica.applied
        guard first.index == previous.next else { throw .appliedOutOfOrder(self.nodes[at].id) }
        for entry in apply where entry.index.rawValue < UInt64(self.committed.count) {
            guard self.committed[Int(entry.index.rawValue)] == entry.chain else {
                throw .committedDiffers(entry.index)
            }
        }
    }

    private mutating func checkAnswers(_ effects: Effects) throws(Violation) {
        for answer in effects.reads {
            let floor = self.readFloors.removeValue(forKey: answer.requestID) ?? .zero
            switch answer.outcome {
            case .ready(let index):
                self.coverage.readsAnswered += 1
                if index < floor { throw .staleRead(index, after: floor) }
            case .refused:
                self.coverage.readsRefused += 1
            }
        }
        for answer in effects.proposals where answer.outcome == .refused(.overloaded) {
            self.coverage.overloads += 1
        }
    }
}
