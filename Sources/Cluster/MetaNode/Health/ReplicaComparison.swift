import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// Detects diverged replicas at run time, within one heartbeat round, and fences local ones.
///
/// A replica that a majority contradicts is *fenced*: it neither leads nor serves reads. It still
/// votes and accepts entries, because its log is unaffected.
final class ReplicaComparison: Sendable {
    /// The fenced groups, readable from any thread.
    private let fenced = Mutex<Set<GroupID>>([])
    /// The groups whose states are being verified, or just were.
    private let verified = Mutex<Set<GroupID>>([])
    private let counters: MetaCounters
    private let logger: Logger

    init(_ counters: MetaCounters, _ logger: Logger) {
        self.counters = counters
        self.logger = logger
    }

    func isFenced(_ group: GroupID) -> Bool { self.fenced.withLock { $0.contains(group) } }

    /// Forgets a replica that was removed from this node.
    func removed(_ group: GroupID) { self.fenced.withLock { _ = $0.remove(group) } }

    // MARK: Comparing

    /// Compares a peer's digests with the local ones.
    func take(_ reports: [StateClaim], from node: NodeID, on meta: isolated MetaNode) {
        for report in reports {
            guard let driver = meta.groups[report.group] else { continue }
            if driver.agreement.reported(report.digest, at: report.applied, by: node) {
                self.compared(driver, with: node, on: meta)
            }
        }
    }

    /// Records an applied entry's digest, and checks any reports that waited for it.
    func applied(
        _ outcome: AppliedRun.Outcome, _ driver: GroupDriver, on meta: isolated MetaNode
    ) {
        for node in driver.agreement.applied(outcome.digest, at: outcome.index) {
            self.compared(driver, with: node, on: meta)
        }
    }

    /// Records proof that a peer's log differs. Only a majority can tell which log is corrupt;
    /// until then, this replica accepts no entries from that peer.
    func logDiffers(
        _ driver: GroupDriver, at index: LogIndex, from peer: NodeID, on meta: isolated MetaNode
    ) {
        if driver.agreement.differs(inLogAt: index, peer) {
            self.compared(driver, with: peer, on: meta)
        }
    }

    private func compared(_ driver: GroupDriver, with node: NodeID, on meta: isolated MetaNode) {
        let group = driver.group
        switch driver.agreement.finding(of: node) {
        case .otherState(let index):
            self.counters.divergences.add()
            self.logger.error(
                "a remote replica's state differs from ours",
                ["group": "\(group)", "node": "\(node)", "index": "\(index)"])
        case .otherLog(let index):
            self.counters.divergences.add()
            self.logger.error(
                "a remote replica's log differs from ours",
                ["group": "\(group)", "node": "\(node)", "index": "\(index)"])
        case .same:
            self.logger.info(
                "a remote replica matches ours again", ["group": "\(group)", "node": "\(node)"])
        case nil: return
        }
        self.judge(driver, on: meta)
    }

    private func judge(_ driver: GroupDriver, on meta: isolated MetaNode) {
        switch driver.agreement.verdict(among: driver.replica.members.voters) {
        case .consistent: self.unfence(driver, on: meta)
        case .wrongState(let index): self.fence(driver, at: index, on: meta)
        case .wrongLog(let index): self.reject(driver, at: index, on: meta)
        }
    }

    /// Silences a replica whose log a majority contradicts, until it is set aside and rebuilt.
    func reject(_ driver: GroupDriver, at index: LogIndex, on meta: isolated MetaNode) {
        guard !driver.hasLogDiverged else { return }
        driver.hasLogDiverged = true
        self.fence(driver, at: index, on: meta)
        self.logger.error(
            "local log differs from the majority; the replica will be set aside and rebuilt",
            ["group": "\(driver.group)", "index": "\(index)"])
        meta.nextGroupCheck = meta.environment.now
    }

    // MARK: Fencing

    /// The minimum time between two verifications of a state.
    private static let verificationPause: Duration = .seconds(5)

    /// Starts a verification if a read of the state has met corrupt data.
    func verifyIfDue(_ driver: GroupDriver, on meta: isolated MetaNode) {
        let state = driver.state
        guard !driver.isFenced, !self.verified.withLock({ $0.contains(state.group) }),
            state.store.takeCorruption()
        else { return }
        self.verified.withLock { _ = $0.insert(state.group) }
        meta.spawn { meta in await self.verify(state, on: meta) }
    }

    /// Reads a state in full, because one failed read may have been a passing error.
    private func verify(_ state: GroupState, on meta: isolated MetaNode) async {
        defer { self.verified.withLock { _ = $0.remove(state.group) } }
        var reason: String?
        if case .corruptBlock(let known) = meta.groups[state.group]?.rows.damage {
            reason = known
        } else {
            reason = await meta.environment.blocking(.scan) { () -> String? in
                do throws(StoreError) { return try state.store.base.findCorruption() } catch {
                    return nil
                }
            }
        }
        if let reason { await self.found(corruption: reason, in: state, on: meta) }
        do { try await meta.loop.sleep(for: Self.verificationPause) } catch { return }
    }

    /// Has a state with a corrupt block replaced, unless it is the group's last. All else in that
    /// one is still readable, and nothing could replace it.
    func found(corruption reason: String, in state: GroupState, on meta: isolated MetaNode) async {
        guard let driver = meta.groups[state.group], driver.state.feed === state.feed else {
            return
        }
        if driver.rows.damage == nil {
            // This comes first, so that of several that ask each other, the last keeps its state.
            driver.rows.damage = .corruptBlock(reason)
            self.logger.error(
                "local state has a corrupt block", ["group": "\(state.group)", "reason": reason])
        }
        guard await RowPageCalls.hasIntactPeer(driver, on: meta),
            meta.groups[state.group] === driver, driver.state.feed === state.feed
        else { return }
        self.giveUp(driver, because: .corruptBlock(reason), on: meta)
    }

    /// Fences a state until a snapshot has replaced it.
    func giveUp(_ driver: GroupDriver, because damage: RowHealth.Damage, on meta: isolated MetaNode)
    {
        driver.rows.damage = driver.rows.damage ?? damage
        let reason = damage == .wrongRows ? "has other rows than the majority" : "is corrupt"
        self.fence(driver, because: reason, at: driver.applied, on: meta)
    }

    private func fence(
        _ driver: GroupDriver, because reason: String = "differs from the majority",
        at index: LogIndex, on meta: isolated MetaNode
    ) {
        guard !driver.isFenced else { return }
        driver.isFenced = true
        self.fenced.withLock { _ = $0.insert(driver.group) }
        self.counters.fences.add()
        self.logger.error(
            "local state \(reason); replica fenced",
            ["group": "\(driver.group)", "index": "\(index)"])
        meta.setCandidacy(of: driver.group)
        driver.waiters.giveUpAll()
        meta.snapshotSender.drop(driver, on: meta)
        meta.handOverIfFenced(driver)
        let group = driver.group
        meta.spawn { meta in await self.refetch(group, at: index, on: meta) }
    }

    /// How long a fenced leader waits for its leadership transfer.
    private static let handOverChecks = 20
    private static let handOverPause: Duration = .milliseconds(100)

    private static let setAsidePause: Duration = .seconds(1)

    /// Sets a diverged state aside, and replaces it with a snapshot. A fenced leader transfers
    /// leadership first, to spare its group an election timeout.
    private func refetch(
        _ group: GroupID, at index: LogIndex, on meta: isolated MetaNode
    ) async {
        for _ in 0..<Self.handOverChecks {
            guard let driver = meta.groups[group], driver.isFenced, !driver.hasLogDiverged else {
                return
            }
            guard driver.replica.role == .leader else { break }
            do { try await meta.loop.sleep(for: Self.handOverPause) } catch { return }
        }
        // A corrupt block contradicts nobody, so there is nothing to keep.
        while let driver = meta.groups[group], driver.rows.damage ?? .wrongRows == .wrongRows {
            guard meta.isRunning, driver.isFenced, !driver.hasLogDiverged else { return }
            if await meta.setAside.keep(driver, on: meta) { break }
            do { try await meta.loop.sleep(for: Self.setAsidePause) } catch { return }
        }
        await meta.refetchState(of: group, because: "diverged at index \(index)")
    }

    private func unfence(_ driver: GroupDriver, on meta: isolated MetaNode) {
        guard driver.isFenced, driver.rows.damage == nil, !driver.hasLogDiverged else { return }
        driver.isFenced = false
        self.fenced.withLock { _ = $0.remove(driver.group) }
        self.logger.info("replica no longer fenced", ["group": "\(driver.group)"])
        meta.setCandidacy(of: driver.group)
    }

    /// Clears the findings and the fence after a snapshot was installed.
    func restart(_ driver: GroupDriver, digest: UInt64, on meta: isolated MetaNode) {
        driver.beginComparison(digest: digest)
        driver.hasLogDiverged = false
        driver.rows = RowHealth()
        self.unfence(driver, on: meta)
    }
}
