/// The steps that reassign the copies of departing nodes, and then balance the others.
///
/// A *member* is a node, by its index. Its *load* is the number of partitions that it has, its
/// *share* is the number that it should have, and its *bounds* are the share plus or minus
/// `tolerancePercent`. A *piece* is a group of partitions with the same old and the same new homes.
/// Only a load outside its bounds starts a move, since each move copies data.
extension LayoutRebuild {
    mutating func run() -> HomeTable {
        self.replaceLeavers()
        self.balance()
        self.mergeSets()
        return self.table()
    }

    // MARK: - Necessary steps

    /// Reassigns every copy of the departing members, and spreads homes over newly added zones.
    private mutating func replaceLeavers() {
        // `popLast` takes the largest pieces first, so that the small ones fill the gaps.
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

    private func mustChange(_ homes: [Int]) -> Bool { self.leaver(in: homes) != nil }

    /// Returns the fullest home in a zone that has too many, or else a departing one.
    private func leaver(in homes: [Int]) -> Int? {
        let crowded = homes.filter { home in
            !self.isLeaving[home]
                && homes.count { self.zones[$0] == self.zones[home] } > self.zoneLimit
        }
        return crowded.max { self.fullness(of: $0) < self.fullness(of: $1) }
            ?? homes.first { self.isLeaving[$0] }
    }

    /// Returns the next home to replace, and the emptiest member that may take its place.
    private func replacement(in homes: [Int]) -> (leaver: Int, entrant: Int)? {
        guard let leaver = self.leaver(in: homes) else { return nil }
        return self.members.indices
            .filter { !self.isLeaving[$0] && self.mayReplace(leaver, by: $0, in: homes) }
            .min { self.fullness(of: $0) < self.fullness(of: $1) }
            .map { (leaver, $0) }
    }

    /// Returns how many of the `available` partitions a member takes. It takes all if its bounds
    /// allow, because a split adds a home set.
    private func portion(of available: Int, for entrant: Int) -> Int {
        let shortage = self.shares[entrant] - self.load[entrant]
        let headroom = self.bounds(of: entrant).upperBound - self.load[entrant]
        if available <= headroom || headroom <= 0 { return available }
        return shortage > headroom / 2 ? shortage : headroom
    }

    /// Returns a member's load divided by its share.
    private func fullness(of member: Int) -> Double {
        Double(self.load[member]) / Double(max(1, self.shares[member]))
    }

    // MARK: - Steps that balance

    private mutating func balance() {
        for member in self.byFullness() where self.isShort(member) { self.fill(member) }
        for member in self.byFullness().reversed() where self.isOver(member) {
            self.relieve(member)
        }
        // Where zones rule out a direct move, go through other members.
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

    /// Fills an underloaded member up to its share, taking from the fullest members first.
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

    /// Reduces an overloaded member to its share, giving to the emptiest members first.
    private mutating func relieve(_ member: Int) {
        var hasMoved = true
        while hasMoved, self.load[member] > self.shares[member] {
            hasMoved = false
            for recipient in self.byFullness() where recipient != member {
                guard self.load[member] > self.shares[member] else { break }
                if self.transfer(from: member, to: recipient) { hasMoved = true }
            }
        }
    }

    /// Moves partitions of one piece from `donor` to `recipient`, within the bounds of both.
    /// Returns `false` if no such move exists.
    private mutating func transfer(from donor: Int, to recipient: Int) -> Bool {
        let headroom = min(
            self.load[donor] - self.bounds(of: donor).lowerBound,
            self.bounds(of: recipient).upperBound - self.load[recipient])
        guard headroom > 0 else { return false }
        let surplus = self.load[donor] - self.shares[donor]
        let shortage = self.shares[recipient] - self.load[recipient]
        let wanted = min(
            headroom, surplus > 0 ? surplus : headroom, shortage > 0 ? shortage : headroom)
        guard
            let step = self.bestStep(from: donor, to: recipient, wanted: wanted, headroom: headroom)
        else {
            return false
        }
        self.replace(donor, by: recipient, inPartitions: step.count, of: step.piece)
        return true
    }

    /// Returns the best piece in which `recipient` can replace `donor`, and how many partitions to
    /// move. It prefers the lowest cost, then pieces that add no home set, then the count closest
    /// to `wanted`.
    private func bestStep(
        from donor: Int, to recipient: Int, wanted: Int, headroom: Int
    ) -> (piece: Int, count: Int)? {
        var best: (piece: Int, count: Int)?
        var bestRank = (Int.max, 0, 0)
        let tolerance = self.bounds(of: donor).count / 2
        for piece in self.piecesOfMember[donor] where self.pieces[piece].partitionCount > 0 {
            let (homes, available) = (self.pieces[piece].homes, self.pieces[piece].partitionCount)
            guard self.mayReplace(donor, by: recipient, in: homes) else { continue }
            let isNear = available <= headroom && abs(available - wanted) <= tolerance
            let count = isNear ? available : min(available, wanted)
            let staysAsSet = (self.partitionsOfHomes[homes] ?? 0) > count
            let opensSet =
                staysAsSet
                && self.partitionsOfHomes[Self.homes(homes, replacing: donor, by: recipient)] == nil
            let rank = (
                self.cost(ofReplacing: donor, by: recipient, in: piece), opensSet ? 1 : 0,
                abs(count - wanted)
            )
            if rank < bestRank { (best, bestRank) = ((piece, count), rank) }
        }
        return best
    }
}
