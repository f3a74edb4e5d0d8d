import ClusterClient
import Consensus
import IORuntime
import Primitives
import Telemetry

/// The periodic check of each group's membership and leadership.
///
/// Leadership returns to the preferred voters. Otherwise one node could be left leading all groups
/// after a failure.
extension MetaNode {
    private static let groupCheckPeriod = Duration.seconds(1)
    /// The maximum lag at which leadership is returned to the preferred voter.
    private static let handBackLagEntries: UInt64 = 64
    /// How long `drain` waits for successors to take over.
    private static let drainTimeout = Duration.seconds(1)
    private static let drainCheckPeriod = Duration.milliseconds(20)

    func checkGroupsIfDue(at now: Instant) {
        guard now >= self.nextGroupCheck else { return }
        self.nextGroupCheck = now + Self.groupCheckPeriod
        for group in self.groupOrder {
            guard let driver = self.groups[group] else { continue }
            HistoryCheck.startIfDue(driver, on: self)
            if self.rebuildIfLogDiverged(driver) || self.handOverIfFenced(driver)
                || self.changeMembersIfDue(driver) || self.handOverIfImpaired(driver, at: now)
            {
                continue
            }
            self.handBack(driver, at: now)
        }
        self.systemPlanner.planIfLeading(on: self)
        self.reconcileReplicas()
    }

    /// Tells a replica how willing it should be to lead. A node that would lead badly is reluctant,
    /// and not barred, since a poor leader is better than none.
    func setCandidacy(of group: GroupID) {
        guard let driver = self.groups[group] else { return }
        let isReluctant =
            self.clockWatch.isOff || self.links.mustYield || self.phase == .draining
            || self.logQueue.isSlow(at: self.environment.now) || self.cluster.isWaitingForUpgrade
        // Its commands would write rows that the cluster's version doesn't have yet.
        let isTooNew = group != .system && self.cluster.isWaitingForUpgrade
        let isBarred = driver.isFenced || self.logQueue.isHung(at: self.environment.now) || isTooNew
        let candidacy: Candidacy = isBarred ? .barred : isReluctant ? .reluctant : .eager
        self.step(group, .candidacy(candidacy))
    }

    /// How long a new leader waits for crashed voters to restart before it issues commands.
    private static let restartTimeout = Duration.seconds(30)

    /// Returns whether a new leader must postpone its own commands, because two voters have been
    /// silent since its election. Every leader derives the same commands from the rows, so one of
    /// them may have crashed those two, and would now stop a majority.
    func mustPostponeOwnCommands(in group: GroupID) -> Bool {
        guard let driver = self.groups[group], let since = driver.membership.leadingSince,
            self.environment.now - since < Self.restartTimeout
        else { return false }
        let silentCount = driver.replica.members.voters.count {
            $0 != self.node && !self.activity.hasAcknowledged($0, since: since)
        }
        // With up to three voters, two silent ones are already a majority: nothing is left to
        // protect.
        return silentCount >= 2 && driver.replica.members.voters.count > 3
    }

    // MARK: Leadership transfers

    /// Hands over every leadership that another voter can take, and declines new ones. Returns when
    /// none is left, or after `drainTimeout`.
    package func drain() async {
        guard !self.isStopped else { return }
        self.phase = .draining
        for group in self.groupOrder { self.setCandidacy(of: group) }
        let deadline = self.environment.now + Self.drainTimeout
        while self.environment.now < deadline {
            var isDone = true
            for group in self.groupOrder where self.leads(group) {
                let successor = self.groups[group]?.successor { $0.state == .replicate }
                guard let successor else { continue }
                self.post(.input(group, .transferLeadership(to: successor)))
                isDone = false
            }
            if isDone { return }
            do { try await self.loop.sleep(for: Self.drainCheckPeriod) } catch { return }
        }
    }

    /// Transfers leadership away from a fenced replica. Returns whether a transfer started.
    ///
    /// A peer whose digest matches this replica's has the same wrong state, so it can't take over.
    @discardableResult
    func handOverIfFenced(_ driver: GroupDriver) -> Bool {
        guard driver.isFenced, driver.replica.role == .leader,
            let successor = driver.successor(where: {
                driver.agreement.finding(of: $0.node) != .same
            })
        else { return false }
        self.post(.input(driver.group, .transferLeadership(to: successor)))
        return true
    }

    /// Transfers leadership if another voter would lead better. Returns whether a transfer started.
    private func handOverIfImpaired(_ driver: GroupDriver, at now: Instant) -> Bool {
        func handOver(because reason: String, to isBetter: (NodeID) -> Bool = { _ in true }) -> Bool
        {
            let successor = driver.successor {
                isBetter($0.node) && self.disk.hasFreeSpace($0.node)
                    && driver.agreement.isConsistent($0.node)
            }
            guard let successor else { return false }
            self.logger.warning(
                "transferring leadership because of \(reason)",
                ["group": "\(driver.group)", "to": "\(successor)"])
            self.post(.input(driver.group, .transferLeadership(to: successor)))
            return true
        }
        guard driver.replica.role == .leader else { return false }
        if self.clockWatch.isOff, handOver(because: "clock skew", to: self.clock.mayLead) {
            self.counters.clockHandovers.add()
            return true
        }
        // Moving helps only if the other voters can form a majority that has space.
        let isDiskLow =
            self.disk.space != .ample
            && self.disk.majorityHasFreeSpace(of: driver.replica.members.voters, without: self.node)
        if isDiskLow, handOver(because: "low disk space") { return true }
        if self.links.mustYield, handOver(because: "packet loss", to: self.links.isWellConnected) {
            return true
        }
        // A voter whose own disk is slow declines to take over, but is better than a hung one.
        if self.logQueue.isHung(at: now) { self.step(driver.group, .diskHung) }
        return self.logQueue.isSlow(at: now) && handOver(because: "a slow disk")
    }

    /// Transfers leadership to the preferred voter once it has kept up for `handBackDelay`. Failed
    /// attempts are repeated at the same interval.
    private func handBack(_ driver: GroupDriver, at now: Instant) {
        let status = driver.replica.status
        guard status.role == .leader,
            let preferred = self.preferredLeader(of: driver.group), preferred != self.node,
            let peer = status.peers.first(where: { $0.node == preferred }),
            peer.state == .replicate, peer.mayTakeOver, self.disk.hasFreeSpace(preferred),
            self.clock.mayLead(preferred),
            driver.agreement.isConsistent(preferred),
            peer.match.rawValue + Self.handBackLagEntries >= status.commit.rawValue
        else {
            // The delay starts again, so that a voter that keeps failing never gets the lead.
            driver.membership.preferredLeaderFitSince = nil
            return
        }
        guard let since = driver.membership.preferredLeaderFitSince else {
            driver.membership.preferredLeaderFitSince = now
            return
        }
        guard now - since >= self.settings.handBackDelay else { return }
        driver.membership.preferredLeaderFitSince = now
        self.logger.info(
            "transferring leadership to the preferred leader",
            ["group": "\(driver.group)", "to": "\(preferred)"])
        self.post(.input(driver.group, .transferLeadership(to: preferred)))
    }
}
