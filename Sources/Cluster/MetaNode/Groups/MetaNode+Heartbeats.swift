import ClusterClient
import Consensus
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// The messages that a turn sends, by node.
struct Outbox {
    var heartbeats: [NodeID: [RaftEnvelope.Item]] = [:]
    var messages: [NodeID: [RaftEnvelope.Item]] = [:]
    /// Answers to heartbeats. They are sent with the next beat, or with an earlier heartbeat.
    var answersThatCanWait: [NodeID: [RaftEnvelope.Item]] = [:]
    /// This turn is a beat.
    var isBeat = false
}

/// When the node wakes up, and what it sends then. At every beat it sends one envelope to each
/// other voter, with the heartbeats of all groups. Between beats it sends only messages that cannot
/// wait.
extension MetaNode {
    // MARK: Time

    /// Counts the ticks that have passed since the last turn, for all groups alike.
    func countTicks() {
        let now = self.environment.now
        let passed = self.ticks.advance(to: now)
        guard passed.count > 0 || passed.isBeat else { return }
        self.tick(passed.beforeBeat)
        if passed.isBeat { self.beat() }
        self.tick(passed.behindBeat)
        for group in self.groupOrder { self.flushIfDue(group, at: now) }
        self.reclaimIfDue(at: now)
        self.checkGroupsIfDue(at: now)
    }

    private func tick(_ count: Int) {
        for group in self.groupOrder {
            for _ in 0..<count { self.step(group, .tick) }
        }
    }

    private func beat() {
        self.outbox.isBeat = true
        let voters = self.groups[.system]?.replica.members.voters ?? []
        if self.clockWatch.judge(by: voters) { self.nextGroupCheck = self.environment.now }
        for group in self.groupOrder {
            self.setCandidacy(of: group)
            self.step(group, .beat)
        }
    }

    /// Plans to wake up when the next thing is due, and leaves an earlier plan alone.
    func planWakeUp() {
        var due = self.ticks.nextBeat
        for group in self.groupOrder {
            guard let driver = self.groups[group] else { continue }
            due = min(due, self.ticks.tick + UInt64(driver.replica.ticksUntilDue))
        }
        if let wakeUp = self.wakeUp, wakeUp.tick > self.ticks.tick {
            guard due < wakeUp.tick else { return }
            wakeUp.task.cancel()
        }
        self.ticks.plan(due)
        let end = self.ticks.time(of: due)
        let task = self.loop.spawn {
            // A sleep ends early when the clock has become slower since it began. Nothing would be
            // due then, and no turn would plan the next sleep.
            while self.environment.now < end {
                do { try await self.loop.sleep(for: end - self.environment.now) } catch { return }
            }
            self.post(.tick)
        }
        self.wakeUp = (due, task)
    }

    // MARK: Sending

    func queue(heartbeats outgoing: [Outgoing], of driver: GroupDriver) {
        guard !outgoing.isEmpty, !driver.isLogWrong else { return }
        let heldByAll = driver.heldByAllVoters
        if heldByAll > driver.heldByAll { driver.heldByAll = heldByAll }
        for outgoing in outgoing {
            let item = RaftEnvelope.Item(
                group: driver.group, message: outgoing.message, heldByAll: heldByAll)
            if outgoing.canWait {
                self.outbox.answersThatCanWait[outgoing.to, default: []].append(item)
            } else {
                self.outbox.heartbeats[outgoing.to, default: []].append(item)
            }
        }
    }

    func queue(_ outgoing: [Outgoing], in group: GroupID) {
        guard self.groups[group]?.isLogWrong != true else { return }
        for message in outgoing {
            self.outbox.messages[message.to, default: []].append(
                .init(group: group, message: message.message, heldByAll: .zero))
        }
    }

    /// Heartbeats first, so that they do not wait for the data of this turn.
    func sendAll() {
        self.sendHeartbeats()
        for node in self.outbox.messages.keys.sorted() {
            for run in RaftEnvelope.runs(of: self.outbox.messages[node] ?? []) {
                let envelope = RaftEnvelope(items: run, space: self.disk.space)
                self.peers.send(
                    node, kind: RaftEnvelope.messagesKind, envelope.encoded, lane: .control)
            }
        }
        self.outbox.messages.removeAll(keepingCapacity: true)
    }

    /// A beat goes to every other voter, even without a heartbeat of any group, because it also
    /// carries the stamps and claims by which clocks and states are compared.
    private func sendHeartbeats() {
        let receivers = self.outbox.isBeat ? self.fellowMembers : []
        let claims = self.outbox.isBeat ? self.claims : []
        for node in Set(self.outbox.heartbeats.keys).union(receivers).sorted() {
            let items =
                (self.outbox.heartbeats[node] ?? [])
                + (self.outbox.answersThatCanWait.removeValue(forKey: node) ?? [])
            let runs = RaftEnvelope.runs(of: items)
            for (place, run) in (runs.isEmpty ? [[]] : runs).enumerated() {
                let envelope = RaftEnvelope(
                    items: run, space: self.disk.space, clock: self.clockWatch.stamp(for: node),
                    claims: self.outbox.isBeat && place == 0 ? claims : [])
                self.counters.heartbeatEnvelopes.add()
                self.peers.sendUrgent(
                    node, kind: RaftEnvelope.heartbeatsKind, envelope.encoded)
            }
        }
        self.outbox.heartbeats.removeAll(keepingCapacity: true)
        self.outbox.isBeat = false
    }

    /// The digests of this node's replicas, for the nodes that compare theirs with them.
    private var claims: [StateClaim] {
        self.groupOrder.compactMap { group in
            self.groups[group]?.audit.digest.map {
                StateClaim(group: group, applied: $0.applied, digest: $0.digest)
            }
        }
    }

    /// The other nodes that have a replica of any group of this node.
    private var fellowMembers: Set<NodeID> {
        var members: Set<NodeID> = []
        for group in self.groupOrder {
            guard let driver = self.groups[group] else { continue }
            members.formUnion(driver.replica.members.members)
        }
        members.remove(self.node)
        return members
    }
}
