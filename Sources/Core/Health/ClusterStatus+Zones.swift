extension ClusterStatus {
    /// Says which zones may be lost, one at a time, and what the loss of the others would cost.
    ///
    /// - Parameter isIntact: Whether no node, disk, link or copy is missing. Only then does the
    ///   layout say where the chunks are.
    /// - Returns: `nil` for a single node, or if the layout isn't known.
    public func zoneSummary(isIntact: Bool) -> String? {
        guard self.soleZones != nil, self.nodes.count > 1 else { return nil }
        let zones = Set(self.nodes.map(\.zone)).sorted()
        guard zones.count > 1 else { return "all nodes are in \(zones[0]), which may not be lost" }
        // The layout doesn't say where the fragments are that wait to be decoded.
        guard isIntact, self.coding != nil || self.repairs.chunksCoded == 0,
            !self.nodes.contains(where: \.hasDiskTrouble),
            self.groups.allSatisfy({ self.leaderReplica(of: $0)?.isReconfiguring == false })
        else {
            let down = zones.filter { zone in
                let stores = self.nodes.filter { $0.zone == zone && $0.roles.contains("store") }
                return stores.count > 1 && stores.allSatisfy { $0.state == .down && !$0.isDraining }
            }
            return down.map { "\($0) is down, and keeps its chunks until its nodes are removed; " }
                .joined() + "none is known to be safe to lose now"
        }
        let safe = zones.filter { self.cost(ofLosing: $0) == nil }
        guard safe != zones else { return "any one of the \(zones.count) may be lost" }
        let costs = zones.compactMap { zone in
            self.cost(ofLosing: zone).map { "; losing \(zone) \($0)" }
        }
        return (safe.isEmpty ? "none" : safe.joined(separator: " or ")) + " may be lost"
            + costs.joined()
    }

    /// Returns whether these stores are in one zone, and no chunk is known to be only there.
    func otherZonesHaveChunks(of stores: [Member]) -> Bool {
        let repairs = self.repairs
        guard let zone = stores.first?.zone, stores.allSatisfy({ $0.zone == zone }),
            self.soleZones?.contains(zone) == false, repairs.chunksWithOneCopy == 0
        else { return false }
        return !self.nodes.contains { $0.zone == zone && repairs.holdersInOneZone.contains($0.id) }
    }

    private func cost(ofLosing zone: String) -> String? {
        let others = self.nodes.filter { $0.zone != zone }
        if self.soleZones?.contains(zone) == true { return "loses data" }
        for group in self.groups
        where others.count(where: { group.voters.contains($0.id) }) < group.majority {
            return "loses the quorum"
        }
        if !others.contains(where: { $0.roles.contains("edge") }) { return "leaves no edge" }
        let writable = others.count { !$0.isDraining && $0.report?.store?.isFull == false }
        return writable < self.copies ?? 0 ? "stops uploads" : nil
    }
}
