/// The one place that decides what is safe. Only nodes that answered the latest round count, so a
/// node that was stopped a moment ago doesn't.
extension ClusterStatus {
    /// How many entries a voter may be behind its leader, and still stand in for another.
    private static let maxLagEntries: UInt64 = 1_000

    /// Returns what is lost if some nodes go now, in addition to those that are gone already.
    ///
    /// - Parameters:
    ///   - extra: How many further nodes go, whichever hurt the most.
    ///   - census: The chunks that depend on the node that goes, if it is only one. Without it,
    ///     the answer assumes the worst placement that the ledgers and the layout allow.
    public func loss(without nodes: Set<UInt32>, andAny extra: Int = 0, census: ChunkCensus? = nil)
        -> Loss
    {
        let remaining = self.nodes.filter { $0.isCurrent && !nodes.contains($0.id) }
        let edges = remaining.count { $0.roles.contains("edge") && !$0.isMetadataStalled }
        return Loss(
            chunks: census.map { Self.chunks(by: $0) } ?? self.chunks(without: nodes, extra),
            metadata: self.metadata(on: remaining, extra),
            uploads: self.uploads(to: remaining, extra), keepsEdge: edges > extra)
    }

    /// The stores that are known to have, and to serve, what the rows say that they hold.
    public var reliableStores: Set<UInt32> {
        let reliable = self.stores.filter {
            $0.isCurrent && !$0.hasDiskTrouble && !$0.isCheckingHoldings
                && $0.report?.hasLostChunks == false
        }
        return Set(reliable.map(\.id))
    }

    // MARK: Chunks

    private static func chunks(by census: ChunkCensus) -> Loss.Verdict {
        guard census.isComplete else { return .unknown("may hold chunks of slots that are moving") }
        guard census.total > 0 else { return .safe }
        let chunks = "\(census.total) \(census.total == 1 ? "chunk" : "chunks")"
        if census.unconfirmed > 0 {
            return .unknown("may hold the last copy of \(chunks), as other stores are in doubt")
        }
        return census.lastCopies > 0
            ? .lost("holds the last copy of \(chunks)")
            : .lost("holds what is left of \(chunks) that can't be read now")
    }

    /// Judges from the reports alone whether all chunks stay readable without these stores.
    ///
    /// The reports have counts, not each chunk's holders, so there are two tests. The stores that
    /// are certainly `gone` decide whether the verdict is `.lost`. For `.safe`, the chunks must
    /// survive without the `doubtful` ones, which include every store that isn't among
    /// `reliableStores`. Anything in between is `.unknown`.
    private func chunks(without nodes: Set<UInt32>, _ extra: Int) -> Loss.Verdict {
        let uncounted = Loss.Verdict.unknown("the copies of chunks are still being counted")
        guard let copies = self.copies else { return uncounted }
        let repairs = self.repairs
        let stores = self.stores + (self.removedStores ?? [])
        let lack =
            repairs.chunksCoded == 0
            ? "some chunks might have no copy on a running store"
            : "some chunks might have too few copies or fragments on running stores"

        // A store without a share matters only until repair has replaced its copies.
        let holders = stores.filter {
            $0.share != .uncounted && ($0.share != .leaving || repairs.copiesPending > 0)
        }
        // A census has preceded the removal of a drained store, so it is at most in doubt.
        let drained = (self.removedStores ?? []).filter { $0.share == .leaving }.map(\.id)
        let gone = holders.filter {
            nodes.contains($0.id) || $0.hasChunksOutOfReach && !drained.contains($0.id)
        }
        let goneCount = gone.count + extra
        // The fragments of removed stores stay missing while no other store can take them.
        let neededStores = self.codingInUse?.dataCount ?? 0
        if goneCount > 0, holders.count - goneCount < neededStores { return .lost(lack) }
        if goneCount >= copies, extra > 0 || !self.otherZonesHaveChunks(of: gone, repairs) {
            return .lost(lack)
        }

        guard self.hasCountedCopies else { return uncounted }
        guard repairs.chunksWithoutCopy == 0 else {
            return .unknown("some chunks have no known copy, and any store might have the last")
        }
        // A row that hasn't been compared with this layout may list any store.
        let reliable = self.reliableStores
        let doubtful = (self.hasPlacedAllChunks ? holders : stores).filter {
            nodes.contains($0.id) || !reliable.contains($0.id)
        }
        let lacksCopies = repairs.copiesPending > repairs.copiesMoving ?? 0
        // The ledgers count a coded chunk by its margin, like one with as many spare copies.
        let fewestCopies = repairs.chunksWithOneCopy > 0 ? 1 : lacksCopies ? min(2, copies) : copies
        if doubtful.count + extra < fewestCopies { return .safe }
        // The layout doesn't say where the fragments are that wait to be decoded.
        if extra == 0, repairs.copiesPending == 0, (repairs.chunksUnplaced ?? 0) == 0,
            self.coding != nil || repairs.chunksCoded == 0,
            self.otherZonesHaveChunks(of: doubtful, repairs)
        {
            return .safe
        }
        let checking = doubtful.first { $0.isCheckingHoldings && !nodes.contains($0.id) }
        return .unknown(checking?.holdingsDoubt ?? lack)
    }

    /// Whether every leader says that it has compared all new chunks with its layout.
    private var hasPlacedAllChunks: Bool {
        self.groups.allSatisfy {
            $0.id == 0 || self.leaderReplica(of: $0)?.repairs?.chunksUnplaced == 0
        }
    }

    /// Returns whether these stores are in one zone, and no chunk is known to be only there.
    private func otherZonesHaveChunks(of stores: [Member], _ repairs: NodeReport.Repairs) -> Bool {
        guard let zone = stores.first?.zone, stores.allSatisfy({ $0.zone == zone }),
            self.soleZones?.contains(zone) == false, repairs.chunksWithOneCopy == 0
        else { return false }
        return !self.nodes.contains { $0.zone == zone && repairs.holdersInOneZone.contains($0.id) }
    }

    private func uploads(to remaining: [Member], _ extra: Int) -> Loss.Verdict {
        guard let copies = self.copies else { return .unknown("the layout isn't known yet") }
        let writable = remaining.count {
            !$0.isDraining && $0.hasOnlineDisk && $0.report?.store?.isFull == false
        }
        let left = max(0, writable - extra)
        return left >= copies
            ? .safe : .lost("uploads need \(copies) of the stores, and \(left) would accept them")
    }

    // MARK: Metadata

    /// Names each risk once, with the groups that run it.
    private func metadata(on remaining: [Member], _ extra: Int) -> Loss.Verdict {
        let risks = self.groups.map { (id: $0.id, verdict: self.quorum(of: $0, remaining, extra)) }
            .filter { $0.verdict != .safe }
        guard !risks.isEmpty else { return .safe }
        let byReason = Dictionary(grouping: risks) { $0.verdict.reason ?? "" }
        var reasons: [String] = []
        for (reason, groups) in byReason.sorted(by: { $0.value[0].id < $1.value[0].id }) {
            let ids = groups.map { "\($0.id)" }.joined(separator: ", ")
            reasons.append("\(groups.count == 1 ? "group" : "each of groups") \(ids) \(reason)")
        }
        let text = reasons.joined(separator: "; ")
        return risks.contains(where: { $0.verdict.isLost }) ? .lost(text) : .unknown(text)
    }

    private func quorum(of group: Group, _ remaining: [Member], _ extra: Int) -> Loss.Verdict {
        guard let leader = self.leaderReplica(of: group) else {
            return .unknown("has no leader that responds")
        }
        // While a former voter still leads, the others may not know that they can do without it.
        guard !leader.isReconfiguring, group.voters.contains(where: { $0 == group.leader }) else {
            return .unknown("is changing its voters")
        }
        let able = remaining.count { member in
            guard group.voters.contains(member.id), !member.isMetadataStalled,
                let report = member.report, let replica = report.replica(of: group.id)
            else { return false }
            return !report.lacksMasterKey && !replica.isFenced
                && Self.hasCaughtUp(replica, with: leader)
        }
        let left = max(0, able - extra)
        guard left < group.majority else { return .safe }
        return .lost(
            "would have \(left) of \(group.voters.count) voters, and needs \(group.majority)")
    }

    static func hasCaughtUp(_ replica: NodeReport.Replica, with leader: NodeReport.Replica) -> Bool
    {
        guard replica.leader == leader.leader, !replica.isRecovering else { return false }
        let uncommitted = leader.commit - min(leader.commit, replica.commit)
        let unapplied = leader.applied - min(leader.applied, replica.applied)
        return max(uncommitted, unapplied) <= Self.maxLagEntries
    }
}

extension ClusterStatus.Member {
    /// Whether it has joined the cluster, and answered the latest round.
    var isCurrent: Bool { self.state == .up && self.staleSeconds == nil }

    /// Says so if the store runs, but may lack chunks that the groups count.
    var holdingsDoubt: String? {
        self.state == .up && self.isCheckingHoldings
            ? "node \(self.id) is still checking that it has all of its chunks" : nil
    }

    fileprivate var hasChunksOutOfReach: Bool {
        self.state == .down && self.report?.store?.chunks != 0 || self.hasOfflineChunks
    }
}
