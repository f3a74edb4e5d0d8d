import Catalog
import ClusterClient
import Consensus
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Asks a group's voters whether their history contains the last entry that this replica has
/// committed.
///
/// Raft assumes that it does, but a voter that returns to a snapshot forgets. Say that nodes 1 and
/// 2 commit entry 57 while node 3 is down. Node 1 stops, node 2 is restored, and 2 and 3 elect a
/// leader whose log ends at 50. When node 1 returns, it has the only copy of an acknowledged write.
///
/// The digests in heartbeats reveal that only if both sides still remember the same index. They
/// don't while the leader's log is shorter, or once it is so much longer that node 1 is offered a
/// snapshot, or if node 1 has lost its vote meanwhile. So a replica asks whenever it gets a new
/// leader, and before it gives up its entries for a snapshot or because it has left the group.
///
/// Histories are compared by *anchors*: an entry's position, with a hash of the log through it.
package enum HistoryCheck {
    /// How a voter's history relates to the committed entry.
    package enum Standing: Equatable, Sendable {
        case same
        /// It ends before the entry, which is normal for a follower and impossible for a leader.
        case behind
        case differs
        /// It has no replica, or has truncated its log and shows no difference.
        case unknown

        /// - Parameter own: Further anchors of the asker's committed entries.
        package init(_ response: HistoryResponse, to committed: LogAnchor, own: [LogAnchor]) {
            let theirs = response.anchors
            if theirs.contains(committed) {
                self = .same
            } else if (own + [committed]).contains(where: { theirs.contains(where: $0.contradicts) }
            ) {
                self = .differs
            } else {
                self = (response.end ?? committed.index) < committed.index ? .behind : .unknown
            }
        }
    }

    package enum Verdict: Equatable, Sendable {
        case confirmed
        /// A majority has continued without the entry.
        case contradicted
        /// Too few have answered, or the replica may still win an election and save the entry.
        case open
    }

    private static let callTimeout: Duration = .seconds(2)

    /// - Parameter standings: Those of the nodes that have answered, and the asker's own.
    package static func verdict(
        _ standings: [NodeID: Standing], leader: NodeID?, voters: [NodeID]
    ) -> Verdict {
        func isMajority(_ kinds: Standing...) -> Bool {
            let found = voters.compactMap { standings[$0] }
            return found.count { kinds.contains($0) } > voters.count / 2
        }
        let ofLeader = leader.flatMap { standings[$0] }
        let isDisputed = ofLeader == .behind || standings.values.contains(.differs)
        // One node's word isn't enough while a majority confirms the entry. If the others can't
        // tell, it is: a needless copy is safer than a lost one.
        let isOutvoted =
            isDisputed && ofLeader != nil && ofLeader != .same
            && isMajority(.differs, .behind, .unknown)
        if isOutvoted || isMajority(.differs) { return .contradicted }
        if isMajority(.same) { return .confirmed }
        return !isDisputed && (ofLeader != nil || isMajority(.same, .unknown)) ? .confirmed : .open
    }

    // MARK: Asking

    /// Starts a check, unless one has passed or is running.
    static func startIfDue(_ driver: GroupDriver, on meta: isolated MetaNode) {
        guard !driver.membership.isHistoryConfirmed, !driver.membership.isCheckingHistory else {
            return
        }
        driver.membership.isCheckingHistory = true
        let (group, term, leader) = (driver.group, driver.replica.term, driver.replica.leader)
        meta.spawn { meta in
            let isConfirmed = await Self.passes(group, on: meta)
            guard let driver = meta.groups[group] else { return }
            driver.membership.isCheckingHistory = false
            driver.membership.isHistoryConfirmed =
                isConfirmed && driver.replica.term == term && driver.replica.leader == leader
            driver.state.follower.publish(driver)
        }
    }

    /// Returns whether the replica's entries may be discarded. If a majority contradicts it, it is
    /// set aside and rebuilt instead.
    ///
    /// - Parameter sender: The node whose snapshot would replace them. It must answer, since others
    ///   that know nothing would make a majority without it.
    static func passes(_ group: GroupID, sender: NodeID? = nil, on meta: isolated MetaNode) async
        -> Bool
    {
        guard meta.isRunning, let driver = meta.groups[group], !driver.isHalted,
            !driver.hasLogDiverged, let committed = driver.replica.anchor(at: driver.replica.commit)
        else { return false }
        let (term, generation) = (driver.replica.term, driver.state.generation)
        // Nothing can be lost if nothing is committed. And if this leader has committed an entry in
        // its own term, a majority has accepted its log.
        if committed == .zero || meta.leads(group) && committed.term == term { return true }
        var voters = driver.replica.members.voters
        // After a long absence, the members that this replica knows may all be gone.
        if !voters.contains(where: { $0 == driver.replica.leader }) {
            voters = meta.groupTable()?.descriptor(of: group)?.voters ?? voters
        }
        let request = HistoryRequest(group: group, term: term, index: committed.index)
        let services = meta.services
        let others = Set(voters + [sender ?? meta.node]).subtracting([meta.node]).sorted()
        let responses = await others.concurrentMap { await Self.ask($0, request, services) }
        var (standings, leader): ([NodeID: Standing], NodeID?) = ([meta.node: .same], nil)
        for case (let voter, let response?) in zip(others, responses) {
            var own: [LogAnchor] = []
            if let end = response.end, !response.anchors.contains(committed) {
                own = await driver.anchors(
                    around: min(end, committed.index), through: committed.index, on: meta)
            }
            standings[voter] = Standing(response, to: committed, own: own)
            if response.isLeader { leader = voter }
        }
        guard meta.groups[group] === driver, driver.state.generation == generation else {
            return false
        }
        let verdict = Self.verdict(standings, leader: leader, voters: voters)
        if verdict == .contradicted {
            meta.comparison.reject(driver, at: committed.index, on: meta)
        }
        return verdict == .confirmed && !driver.hasLogDiverged
            && standings[sender ?? meta.node] != nil
    }

    private static func ask(
        _ voter: NodeID, _ request: HistoryRequest, _ services: MetaServices
    ) async -> HistoryResponse? {
        await services.peers.ask(
            voter, PeerRequest(kind: MetaCallKind.history, head: request.encoded),
            for: HistoryResponse.self, deadline: services.environment.now + Self.callTimeout)
    }
}

/// Asks a voter what it knows about its history around an index.
@Wire package struct HistoryRequest: WireMessage, Equatable {
    package let group: GroupID
    /// The asker's term. The leader of an earlier one may rightly lack the entry.
    package let term: Term
    package let index: LogIndex

    func answer(on meta: isolated MetaNode) async -> HistoryResponse {
        guard let driver = meta.groups[self.group], !driver.isHalted, !driver.hasLogDiverged else {
            return .unknown
        }
        // A leader has every committed entry, even if it doesn't know yet which those are.
        let isLeader = meta.leads(self.group) && driver.replica.term >= self.term
        let end = isLeader ? driver.replica.status.last.index : driver.replica.commit
        if self.index <= end, let anchor = driver.replica.anchor(at: self.index) {
            return HistoryResponse(anchors: [anchor], end: end, isLeader: isLeader)
        }
        let anchors = await driver.anchors(around: min(self.index, end), through: end, on: meta)
        return HistoryResponse(anchors: anchors, end: end, isLeader: isLeader)
    }
}

/// The answer to `HistoryRequest`.
@Wire package struct HistoryResponse: WireMessage, Equatable {
    /// How many anchors are sent from each side of the index: the boundaries of two terms.
    fileprivate static let anchorsPerSide = 8
    fileprivate static let unknown = HistoryResponse(anchors: [], end: nil, isLeader: false)

    @Limit(2 * HistoryResponse.anchorsPerSide) package let anchors: [LogAnchor]
    /// A leader's last entry, another replica's last committed one, or `nil` without a replica.
    package let end: LogIndex?
    package let isLeader: Bool
}

extension GroupDriver {
    /// Returns the known anchors that are nearest to `index`, none of them after `end`.
    fileprivate func anchors(
        around index: LogIndex, through end: LogIndex, on meta: isolated MetaNode
    ) async -> [LogAnchor] {
        let cached = [index, end, self.metadata.truncated.index].compactMap {
            self.replica.anchor(at: $0)
        }
        // An entry in memory may replace another that is still on the disk.
        let isCached = cached.contains { $0.index == index }
        let (group, tables) = (self.group, meta.tables)
        let stored = await meta.environment.blocking(.metadata) { () -> [LogAnchor] in
            do {
                let exact = isCached ? nil : try tables.anchor(of: index, in: group)
                return try TermBoundary.anchors(of: group, in: tables) + (exact.map { [$0] } ?? [])
            } catch {
                // What can't be read proves nothing.
                return []
            }
        }
        let all = Set(cached + stored).filter { $0.index <= end }
            .sorted { ($0.index, $0.chain) < ($1.index, $1.chain) }
        let count = HistoryResponse.anchorsPerSide
        let before = all.filter { $0.index <= index }.suffix(count)
        return Array(before) + all.filter { $0.index > index }.prefix(count)
    }
}
