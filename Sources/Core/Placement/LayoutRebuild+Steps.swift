extension LayoutRebuild {
    mutating func run() {
        self.replaceLeavers()
        self.balance()
        self.mergeSets()
    }

    // MARK: - Necessary steps

    /// Gives every copy of a member that leaves to another member. Spreads homes over more zones if
    /// zones were added.
    private mutating func replaceLeavers() {
        // `popLast` takes the biggest pieces first. The small ones then fill the gaps.
        var waiting = self.pieces.indices.filter { self.mustChange(self.pieces[$0].homes) }
            .sorted { self.pieces[$0].partitionCount < self.pieces[$1].partitionCount }
        while let piece = waiting.popLast() {
            while self.pieces[piece].partitionCount > 0 {
                guard let (leaver, entrant) = self.replacement(in: self.pieces[piece].homes) else {
                    break
                }
                let count = self.portion(of: self.pieces[piece].partitionCount, for: entrant)
                let changed = self.replace(leaver, by: entrant, inPartitions: count, of: piece)
                if self.mustChange(self.pieces[changed].homes) { waiting.append(changed) }
            }
        }
    }

    private func zoneCount(of homes: [Int]) -> Int {
        Set(homes.map { self.zones[$0] }).count
    }

    private func mustChange(_ homes: [Int]) -> Bool {
        homes.contains { self.isLeaving[$0] } || self.zoneCount(of: homes) < self.zoneGoal
    }

    /// The home to replace, and the member that takes its place. Prefers a home that leaves, and
    /// then the fullest of the homes that share a zone. If one of three homes leaves and the other
    /// two share a zone, one of these two must be replaced first. Otherwise no new home could bring
    /// the zones to three. Nil if nothing can be improved.
    private func replacement(in homes: [Int]) -> (leaver: Int, entrant: Int)? {
        let doubled = homes.filter { home in
            !self.isLeaving[home]
                && homes.contains { $0 != home && self.zones[$0] == self.zones[home] }
        }
        let leavers = homes.filter { self.isLeaving[$0] }
        let fullest = doubled.sorted { self.fullness(of: $0) > self.fullness(of: $1) }
        for home in leavers + fullest {
            let entrant = self.neediest(outside: homes) { self.mayReplace(home, by: $0, in: homes) }
            if let entrant { return (home, entrant) }
        }
        // Two homes in one zone are better than a home that is gone.
        guard let leaver = leavers.first, let entrant = self.neediest(outside: homes) else {
            return nil
        }
        return (leaver, entrant)
    }

    private func neediest(
        outside homes: [Int], where isFit: (Int) -> Bool = { _ in true }
    ) -> Int? {
        self.members.indices
            .filter { !self.isLeaving[$0] && !homes.contains($0) && isFit($0) }
            .min { self.fullness(of: $0) < self.fullness(of: $1) }
    }

    /// How many of `available` partitions a member takes. It takes all if its bounds allow that,
    /// because a split adds a set of homes.
    private func portion(of available: Int, for entrant: Int) -> Int {
        let shortage = self.shares[entrant] - self.load[entrant]
        let room = self.bounds(of: entrant).upperBound - self.load[entrant]
        if available <= room || room <= 0 { return available }
        return shortage > room / 2 ? shortage : room
    }

    /// The number of partitions that a member keeps, divided by its share.
    private func fullness(of member: Int) -> Double {
        Double(self.load[member]) / Double(max(1, self.shares[member]))
    }

    // MARK: - Steps that balance

    private mutating func balance() {
        for member in self.byFullness() where self.isShort(member) { self.fill(member) }
        for member in self.byFullness().reversed() where self.isOver(member) {
            self.relieve(member)
        }
        // Where zones rule out a direct move, copies move through other members.
        var chainsLeft = Self.chainLimitPerMember * self.members.count
        while chainsLeft > 0, let member = self.members.indices.first(where: { self.isShort($0) }),
            self.fillByChain(member)
        {
            chainsLeft -= 1
        }
        while chainsLeft > 0, let member = self.members.indices.first(where: { self.isOver($0) }),
            self.relieveByChain(member)
        {
            chainsLeft -= 1
        }
    }

    private static var chainLimitPerMember: Int { 64 }

    private func isShort(_ member: Int) -> Bool {
        self.load[member] < self.bounds(of: member).lowerBound
    }

    private func isOver(_ member: Int) -> Bool {
        self.load[member] > self.bounds(of: member).upperBound
    }

    private func byFullness() -> [Int] {
        let fullness = self.members.indices.map { self.fullness(of: $0) }
        return self.members.indices.filter { !self.isLeaving[$0] }
            .sorted { (fullness[$0], $0) < (fullness[$1], $1) }
    }

    /// Fills a member that has too few partitions up to its share. The fullest members give first.
    private mutating func fill(_ member: Int) {
        var hasMoved = true
        while hasMoved, self.load[member] < self.shares[member] {
            hasMoved = false
            for donor in self.byFullness().reversed() where donor != member {
                guard self.load[member] < self.shares[member] else { break }
                if self.transfer(from: donor, to: member) { hasMoved = true }
            }
        }
    }

    /// Reduces a member that has too many partitions to its share. The emptiest members take first.
    private mutating func relieve(_ member: Int) {
        var hasMoved = true
        while hasMoved, self.load[member] > self.shares[member] {
            hasMoved = false
            for taker in self.byFullness() where taker != member {
                guard self.load[member] > self.shares[member] else { break }
                if self.transfer(from: member, to: taker) { hasMoved = true }
            }
        }
    }

    /// Moves partitions of one piece from `donor` to `taker`. Doesn't take `donor` below its bounds
    /// or `taker` above its own. Returns false if no such move exists.
    private mutating func transfer(from donor: Int, to taker: Int) -> Bool {
        let room = min(
            self.load[donor] - self.bounds(of: donor).lowerBound,
            self.bounds(of: taker).upperBound - self.load[taker])
        guard room > 0 else { return false }
        let surplus = self.load[donor] - self.shares[donor]
        let shortage = self.shares[taker] - self.load[taker]
        let wanted = min(room, surplus > 0 ? surplus : room, shortage > 0 ? shortage : room)
        guard let step = self.bestStep(from: donor, to: taker, wanted: wanted, room: room) else {
            return false
        }
        self.replace(donor, by: taker, inPartitions: step.count, of: step.piece)
        return true
    }

    /// The best piece in which `taker` can replace `donor`, and how many partitions to move.
    /// Prefers the lowest cost, then pieces that add no set of homes, then the number nearest to
    /// `wanted`.
    private func bestStep(
        from donor: Int, to taker: Int, wanted: Int, room: Int
    ) -> (piece: Int, count: Int)? {
        var best: (piece: Int, count: Int)?
        var bestRank = (Int.max, 0, 0)
        let tolerance = self.bounds(of: donor).count / 2
        for piece in self.piecesOfMember[donor] where self.pieces[piece].partitionCount > 0 {
            let (homes, available) = (self.pieces[piece].homes, self.pieces[piece].partitionCount)
            guard self.mayReplace(donor, by: taker, in: homes) else { continue }
            let isNear = available <= room && abs(available - wanted) <= tolerance
            let count = isNear ? available : min(available, wanted)
            let staysAsSet = (self.partitionsOfHomes[homes] ?? 0) > count
            let opensSet =
                staysAsSet
                && self.partitionsOfHomes[Self.homes(homes, replacing: donor, by: taker)] == nil
            let rank = (
                self.cost(ofReplacing: donor, by: taker, in: piece), opensSet ? 1 : 0,
                abs(count - wanted)
            )
            if rank < bestRank { (best, bestRank) = ((piece, count), rank) }
        }
        return best
    }
}
