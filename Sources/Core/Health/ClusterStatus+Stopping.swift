/// Decides `holdfast node ok-to-stop`. Only nodes that answered the latest round count, so a node
/// that was stopped a moment ago doesn't.
extension ClusterStatus {
    /// How many entries a voter may be behind its leader, and still stand in for another.
    private static let maxLagEntries: UInt64 = 1_000

    /// Returns what would or might become unavailable if a node stopped now.
    public func reasonsNotToStop(_ node: UInt32) -> [String] {
        let roles = self.nodes.first { $0.id == node }?.roles ?? []
        let remaining = self.nodes.filter {
            $0.id != node && $0.state == .up && $0.staleSeconds == nil
        }
        var reasons = self.risksToQuorums(node, remaining)
        if roles.contains("store") {
            reasons += self.risksToChunks(remaining)
        }
        if roles.contains("edge"),
            !remaining.contains(where: { $0.roles.contains("edge") && !$0.isMetadataStalled })
        {
            reasons.append("no edge would be left to serve clients")
        }
        guard !reasons.isEmpty else { return [] }
        return reasons
            + remaining.filter(\.hasDiskTrouble).map { "a disk of node \($0.id) is unavailable" }
    }

    /// Returns each risk once, with the groups that run it.
    private func risksToQuorums(_ node: UInt32, _ remaining: [Member]) -> [String] {
        let byRisk = Dictionary(grouping: self.groups) {
            self.riskToQuorum(of: $0, node, remaining)
        }
        return byRisk.sorted { $0.value[0].id < $1.value[0].id }.compactMap { risk, groups in
            let ids = groups.map { "\($0.id)" }.joined(separator: ", ")
            return risk.map { "\(groups.count == 1 ? "group" : "each of groups") \(ids) \($0)" }
        }
    }

    private func riskToQuorum(of group: Group, _ node: UInt32, _ remaining: [Member]) -> String? {
        guard let leader = self.leaderReplica(of: group) else {
            return "has no leader that responds"
        }
        guard !leader.isReconfiguring else { return "is changing its voters" }
        guard group.voters.contains(node) else { return nil }
        let able = remaining.count { member in
            guard group.voters.contains(member.id), !member.isMetadataStalled,
                let replica = member.report?.replica(of: group.id)
            else { return false }
            return replica.leader == group.leader && !replica.isRecovering && !replica.isFenced
                && leader.commit - min(leader.commit, replica.commit) <= Self.maxLagEntries
        }
        return able >= group.majority
            ? nil
            : "would have \(able) of \(group.voters.count) voters, and needs \(group.majority)"
    }

    private func risksToChunks(_ remaining: [Member]) -> [String] {
        let repairs = self.repairs
        guard let copies = self.copies, self.hasCountedCopies else {
            return ["the copies of chunks are still being counted"]
        }
        var reasons: [String] = []
        let stores = remaining.filter { $0.roles.contains("store") }
        let writable = stores.count {
            !$0.isDraining && $0.hasOnlineDisk && $0.report?.store?.isFull == false
        }
        if writable < copies {
            reasons.append(
                "uploads need \(copies) of the stores, and \(writable) would accept them")
        }
        // The ledgers don't say where the copies are, so assume the worst. They count a coded
        // chunk by its margin, like one with as many spare copies.
        let fewestCopies =
            repairs.chunksWithOneCopy > 0 ? 1 : repairs.copiesPending > 0 ? min(2, copies) : copies
        let readable = stores.filter { !$0.hasUnavailableChunks }
        let margin = fewestCopies - (self.stores.count - readable.count)
        if margin < 1 {
            let lack =
                repairs.chunksCoded == 0
                ? "no copy on a running store" : "too few copies or fragments on running stores"
            reasons.append("some chunks might have " + lack)
        } else if margin == 1, let store = readable.first(where: \.isCheckingHoldings) {
            reasons.append("node \(store.id) is still checking that it has all of its chunks")
        }
        return reasons
    }
}
