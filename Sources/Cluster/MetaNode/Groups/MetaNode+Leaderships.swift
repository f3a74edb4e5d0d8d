import ClusterClient
import Consensus
import IORuntime
import Primitives
import Telemetry

/// The regular check of each group: its members, and whether this node should go on leading it.
///
/// Leaderships return to the preferred voters. After a failure one node may lead all groups, and
/// would otherwise go on doing the work of all.
extension MetaNode {
    private static let groupCheckPeriod = Duration.seconds(1)
    /// How many entries the log of a preferred voter may lag when it is asked to lead.
    private static let handBackLagEntries: UInt64 = 64

    func checkGroupsIfDue(at now: Instant) {
        guard now >= self.nextGroupCheck else { return }
        self.nextGroupCheck = now + Self.groupCheckPeriod
        for group in self.groupOrder {
            guard let driver = self.groups[group] else { continue }
            if self.startAgainIfWrong(driver) || self.handOverIfFenced(driver)
                || self.changeMembersIfDue(driver)
                || self.handOverForClock(driver) || self.handOverForRoom(driver)
            {
                continue
            }
            self.handBack(driver, at: now)
        }
        self.systemPlanner.planIfLeading(on: self)
        self.tendReplicas()
    }

    func setCandidacy(of group: GroupID) {
        guard let driver = self.groups[group] else { return }
        let candidacy: Candidacy =
            driver.isFenced ? .barred : self.clockWatch.isOff ? .reluctant : .eager
        self.step(group, .candidacy(candidacy))
    }

    // MARK: Handing over

    /// Hands over all leaderships that another voter can take.
    package func drain() {
        for group in self.groupOrder {
            guard let driver = self.groups[group], driver.replica.status.role == .leader,
                let heir = driver.heir()
            else { continue }
            self.post(.transfer(group, to: heir))
        }
    }

    /// A leader that is fenced hands over. Returns whether it has begun to.
    @discardableResult
    func handOverIfFenced(_ driver: GroupDriver) -> Bool {
        guard driver.isFenced, driver.replica.role == .leader,
            let heir = driver.heir(where: { driver.audit.finding(of: $0.node) != .same })
        else { return false }
        self.post(.transfer(driver.group, to: heir))
        return true
    }

    /// A leader whose clock is off hands over to a voter whose clock is right. Returns whether it
    /// has begun to.
    private func handOverForClock(_ driver: GroupDriver) -> Bool {
        guard self.clockWatch.isOff, driver.replica.role == .leader,
            let heir = driver.heir(where: {
                self.disk.hasRoom($0.node) && self.clock.mayLead($0.node)
                    && driver.audit.isSound($0.node)
            })
        else { return false }
        self.logger.info(
            "handing leadership over for a clock that is off",
            ["group": "\(driver.group)", "to": "\(heir)"])
        self.counters.clockHandovers.add()
        self.post(.transfer(driver.group, to: heir))
        return true
    }

    /// A leader whose disk is full hands over to a voter with room, if a majority has room. Returns
    /// whether it has begun to.
    private func handOverForRoom(_ driver: GroupDriver) -> Bool {
        guard driver.replica.role == .leader, self.disk.space != .ample,
            self.disk.hasMajorityRoom(of: self.metaNodes, without: self.node),
            let heir = driver.heir(where: {
                self.disk.hasRoom($0.node) && driver.audit.isSound($0.node)
            })
        else { return false }
        self.logger.info(
            "handing leadership over for want of disk space",
            ["group": "\(driver.group)", "to": "\(heir)"])
        self.post(.transfer(driver.group, to: heir))
        return true
    }

    /// Asks the preferred voter to lead once it has kept up for a while. Waits as long before the
    /// next attempt, so that a voter that does not take over is not asked all the time.
    private func handBack(_ driver: GroupDriver, at now: Instant) {
        let status = driver.replica.status
        guard status.role == .leader,
            let preferred = self.preferredLeader(of: driver.group), preferred != self.node,
            let peer = status.peers.first(where: { $0.node == preferred }),
            peer.state == .replicate, peer.mayTakeOver, self.disk.hasRoom(preferred),
            self.clock.mayLead(preferred),
            driver.audit.isSound(preferred),
            peer.match.rawValue + Self.handBackLagEntries >= status.commit.rawValue
        else {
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
            "handing leadership back", ["group": "\(driver.group)", "to": "\(preferred)"])
        self.post(.transfer(driver.group, to: preferred))
    }
}
