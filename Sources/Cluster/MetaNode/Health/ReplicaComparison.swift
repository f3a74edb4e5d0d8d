import ClusterClient
import Consensus
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Compares this node's replicas with the others while they work. With every beat each replica
/// claims what it has applied, and a digest of it, so a replica that differs is found within one
/// heartbeat.
///
/// A replica that a majority contradicts is *fenced*: it neither leads nor answers. It still votes
/// and takes entries, because its log is as good as any.
final class ReplicaComparison: Sendable {
    /// Fenced groups, for callers that don't wait for a turn.
    private let fenced = Mutex<Set<GroupID>>([])
    private let counters: MetaCounters
    private let logger: Logger

    init(_ counters: MetaCounters, _ logger: Logger) {
        self.counters = counters
        self.logger = logger
    }

    func isFenced(_ group: GroupID) -> Bool { self.fenced.withLock { $0.contains(group) } }

    /// The group's replica is gone from this node.
    func removed(_ group: GroupID) { self.fenced.withLock { _ = $0.remove(group) } }

    // MARK: Comparing

    /// Another node claims digests of its replicas.
    func take(_ claims: [StateClaim], from node: NodeID, on meta: isolated MetaNode) {
        for claim in claims {
            guard let driver = meta.groups[claim.group] else { continue }
            if driver.audit.claimed(claim.digest, at: claim.applied, by: node) {
                self.compared(driver, with: node, on: meta)
            }
        }
    }

    /// An entry was applied, so earlier claims about it can be compared now.
    func applied(
        _ outcome: AppliedRun.Outcome, _ driver: GroupDriver, on meta: isolated MetaNode
    ) {
        for node in driver.audit.applied(outcome.digest, at: outcome.index) {
            self.compared(driver, with: node, on: meta)
        }
    }

    /// A message of a peer proves that its log differs from ours. Only a majority can tell which of
    /// the two is damaged. Until then this replica takes nothing from that peer.
    func logDiffers(
        _ driver: GroupDriver, at index: LogIndex, from peer: NodeID, on meta: isolated MetaNode
    ) {
        if driver.audit.differs(inLogAt: index, peer) {
            self.compared(driver, with: peer, on: meta)
        }
    }

    private func compared(_ driver: GroupDriver, with node: NodeID, on meta: isolated MetaNode) {
        let group = driver.group
        switch driver.audit.finding(of: node) {
        case .otherState(let index):
            self.counters.divergences.add()
            self.logger.error(
                "a replica holds another state than ours",
                ["group": "\(group)", "node": "\(node)", "index": "\(index)"])
        case .otherLog(let index):
            self.counters.divergences.add()
            self.logger.error(
                "a replica holds another log than ours",
                ["group": "\(group)", "node": "\(node)", "index": "\(index)"])
        case .same:
            self.logger.info(
                "a replica agrees with ours again", ["group": "\(group)", "node": "\(node)"])
        case nil: return
        }
        self.judge(driver, on: meta)
    }

    private func judge(_ driver: GroupDriver, on meta: isolated MetaNode) {
        switch driver.audit.standing(among: driver.replica.members.voters) {
        case .inOrder: self.unfence(driver, on: meta)
        case .wrongState(let index): self.fence(driver, at: index, on: meta)
        case .wrongLog(let index):
            guard !driver.isLogWrong else { return }
            driver.isLogWrong = true
            self.fence(driver, at: index, on: meta)
            self.logger.error(
                "this replica's log is wrong: it begins anew",
                ["group": "\(driver.group)", "index": "\(index)"])
            meta.nextGroupCheck = meta.environment.now
        }
    }

    // MARK: Fencing

    private func fence(_ driver: GroupDriver, at index: LogIndex, on meta: isolated MetaNode) {
        guard !driver.isFenced else { return }
        driver.isFenced = true
        self.fenced.withLock { _ = $0.insert(driver.group) }
        self.counters.fences.add()
        self.logger.error(
            "this replica's state is wrong: it neither leads nor answers",
            ["group": "\(driver.group)", "index": "\(index)"])
        meta.setCandidacy(of: driver.group)
        driver.waiters.giveUpAll()
        meta.snapshotSender.drop(driver, on: meta)
        meta.handOverIfFenced(driver)
        let group = driver.group
        meta.spawn { meta in await self.refetch(group, at: index, on: meta) }
    }

    /// How often, and with which pause, a fenced leader checks whether it has handed over.
    private static let handOverChecks = 20
    private static let handOverPause: Duration = .milliseconds(100)

    /// Replaces the wrong state with the leader's. A fenced leader hands over first: one that only
    /// stops costs its group an election timeout.
    private func refetch(
        _ group: GroupID, at index: LogIndex, on meta: isolated MetaNode
    ) async {
        for _ in 0..<Self.handOverChecks {
            guard let driver = meta.groups[group], driver.isFenced, !driver.isLogWrong else {
                return
            }
            guard driver.replica.role == .leader else { break }
            do { try await meta.loop.sleep(for: Self.handOverPause) } catch { return }
        }
        await meta.refetchState(of: group, because: "a majority holds another one at \(index)")
    }

    private func unfence(_ driver: GroupDriver, on meta: isolated MetaNode) {
        guard driver.isFenced else { return }
        driver.isFenced = false
        self.fenced.withLock { _ = $0.remove(driver.group) }
        self.logger.info("this replica answers again", ["group": "\(driver.group)"])
        meta.setCandidacy(of: driver.group)
    }

    /// The replica has a new state, which came with a snapshot and is what a majority has made.
    /// Earlier findings don't count any more.
    func restart(_ driver: GroupDriver, digest: UInt64, on meta: isolated MetaNode) {
        driver.beginAudit(digest: digest)
        driver.isLogWrong = false
        self.unfence(driver, on: meta)
    }
}
