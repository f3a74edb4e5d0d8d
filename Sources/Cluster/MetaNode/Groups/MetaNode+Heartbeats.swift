import ClusterClient
import Consensus
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// The messages of the current turn, by recipient.
struct Outbox {
    var heartbeats: [NodeID: [RaftEnvelope.Item]] = [:]
    var messages: [NodeID: [RaftEnvelope.Item]] = [:]
    /// Heartbeat responses that are delayed until the next heartbeat to the same node.
    var answersThatCanWait: [NodeID: [RaftEnvelope.Item]] = [:]
    /// Whether this turn includes a heartbeat round.
    var isHeartbeat = false
}

/// Timers and sending. In each heartbeat round, the node sends every peer one envelope with the
/// heartbeats of all groups. Between rounds it sends only messages that cannot wait.
extension MetaNode {
    // MARK: Time

    /// Advances all groups by the ticks that have passed since the last turn.
    func countTicks(at now: Instant) {
        let roundDue = self.ticks.time(of: self.ticks.nextHeartbeat)
        let passed = self.ticks.advance(to: now)
        guard passed.count > 0 || passed.isHeartbeat else { return }
        self.tick(passed.beforeHeartbeat)
        if passed.isHeartbeat {
            self.judgeLinks(at: now, lateBy: now - roundDue)
            self.beginHeartbeatRound()
        }
        self.tick(passed.afterHeartbeat)
        for group in self.groupOrder {
            self.flushIfDue(group, at: now)
            guard let driver = self.groups[group] else { continue }
            driver.rows.pins.expire(at: now)
            self.comparison.verifyIfDue(driver, on: self)
        }
        self.reclaimIfDue(at: now)
        self.checkGroupsIfDue(at: now)
    }

    private func tick(_ count: Int) {
        for group in self.groupOrder {
            for _ in 0..<count { self.step(group, .tick) }
        }
    }

    private func judgeLinks(at now: Instant, lateBy lateness: Duration) {
        let didYield = self.links.mustYield
        self.links.roundBegan(at: now, lateBy: lateness, peers: self.peerMembers)
        guard self.links.mustYield != didYield else { return }
        if didYield { return self.logger.info("packet loss has ended") }
        self.logger.warning(
            "losing packets; this node will avoid leading", ["peers": "\(self.links.lossyPeers)"])
        // The group check hands over leadership, which shouldn't wait for its next period.
        self.nextGroupCheck = now
    }

    private func beginHeartbeatRound() {
        self.outbox.isHeartbeat = true
        let voters = self.groups[.system]?.replica.members.voters ?? []
        if self.clockWatch.judge(by: voters) { self.nextGroupCheck = self.environment.now }
        for group in self.groupOrder {
            self.setCandidacy(of: group)
            self.step(group, .heartbeatDue)
        }
    }

    /// Schedules a wake-up for the next deadline, unless an earlier one is scheduled.
    func planWakeUp(at now: Instant) {
        var due = self.ticks.nextHeartbeat
        var earliest = self.ticks.time(of: due)
        for group in self.groupOrder {
            guard let driver = self.groups[group] else { continue }
            due = min(due, self.ticks.tick + UInt64(driver.replica.ticksUntilDue))
            earliest = min(earliest, driver.replica.commitTimer.deadline ?? earliest)
        }
        let end = min(earliest, self.ticks.time(of: due))
        if let wakeUp = self.wakeUp, wakeUp.time > now {
            guard end < wakeUp.time else { return }
            wakeUp.task.cancel()
        }
        self.ticks.plan(due)
        let task = self.loop.spawn {
            // A sleep ends early if the clock has slowed down. Nothing would be due then, and no
            // further wake-up would be scheduled.
            while self.environment.now < end {
                do { try await self.loop.sleep(for: end - self.environment.now) } catch { return }
            }
            self.post(.tick)
        }
        self.wakeUp = (end, task)
    }

    // MARK: Sending

    func queue(heartbeats outgoing: [Outgoing], of driver: GroupDriver) {
        // A replica whose log differs from the majority's is silent until it has been rebuilt.
        guard !outgoing.isEmpty, !driver.hasLogDiverged else { return }
        // Only the leader knows the last entry that all members hold. Heartbeats carry it to the
        // followers, which need it to truncate their logs (`TruncationBounds`).
        let heldByAll = driver.replica.heldByAll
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
        guard self.groups[group]?.hasLogDiverged != true else { return }
        for message in outgoing {
            self.outbox.messages[message.to, default: []].append(
                .init(group: group, message: message.message, heldByAll: .zero))
        }
    }

    /// Sends the outbox, heartbeats first so that data does not delay them.
    func sendAll() {
        self.sendHeartbeats()
        for node in self.outbox.messages.keys.sorted() {
            for run in RaftEnvelope.runs(of: self.outbox.messages[node] ?? []) {
                let envelope = RaftEnvelope(items: run, space: self.disk.space)
                self.counters.batches.messages.add()
                self.peers.send(
                    node, kind: MetaCallKind.raftMessages, envelope.encoded, lane: .control)
            }
        }
        self.outbox.messages.removeAll(keepingCapacity: true)
    }

    /// A round reaches every peer, even without heartbeats for it, because it also carries clock
    /// stamps, link reports and replica digests.
    private func sendHeartbeats() {
        let receivers = self.outbox.isHeartbeat ? self.peerMembers : []
        let digests = self.outbox.isHeartbeat ? self.digests : []
        for node in Set(self.outbox.heartbeats.keys).union(receivers).sorted() {
            let items =
                (self.outbox.heartbeats[node] ?? [])
                + (self.outbox.answersThatCanWait.removeValue(forKey: node) ?? [])
            let runs = RaftEnvelope.runs(of: items)
            for (place, run) in (runs.isEmpty ? [[]] : runs).enumerated() {
                let isRound = self.outbox.isHeartbeat && place == 0
                let envelope = RaftEnvelope(
                    items: run, space: self.disk.space, clock: self.clockWatch.stamp(for: node),
                    link: isRound ? self.links.report(for: node) : nil,
                    digests: isRound ? digests : [])
                self.counters.batches.heartbeats.add()
                self.peers.sendUrgent(
                    node, kind: MetaCallKind.raftHeartbeats, envelope.encoded)
            }
        }
        self.outbox.heartbeats.removeAll(keepingCapacity: true)
        self.outbox.isHeartbeat = false
    }

    /// The digests of this node's replicas, for peers to compare with theirs.
    private var digests: [StateClaim] {
        self.groupOrder.compactMap { group in
            self.groups[group]?.agreement.digest.map {
                StateClaim(group: group, applied: $0.applied, digest: $0.digest)
            }
        }
    }

    /// The other members of this node's groups.
    private var peerMembers: Set<NodeID> {
        var members: Set<NodeID> = []
        for group in self.groupOrder {
            guard let driver = self.groups[group] else { continue }
            members.formUnion(driver.replica.members.members)
        }
        members.remove(self.node)
        return members
    }
}
