internal import Primitives

/// Indirect moves. If no piece lets `a` give partitions to `c`, then `a` gives to `b` in one piece
/// and `b` gives to `c` in another. Each extra step moves one more copy.
extension LayoutRebuild {
    private struct Step {
        let piece: Int
        let donor: Int
        let recipient: Int
    }

    /// Moves partitions to an underloaded member along the shortest chain from a member that can
    /// spare some. Returns `false` if there is no chain.
    mutating func fillByChain(_ member: Int) -> Bool {
        self.apply(
            self.chain(to: member) { self.load[$0] > self.bounds(of: $0).lowerBound })
    }

    /// Moves partitions from an overloaded member along a chain to one with spare capacity. Returns
    /// `false` if there is no chain.
    mutating func relieveByChain(_ member: Int) -> Bool {
        for recipient in self.members.indices
        where recipient != member && self.load[recipient] < self.bounds(of: recipient).upperBound {
            if self.apply(self.chain(to: recipient) { $0 == member }) { return true }
        }
        return false
    }

    /// Searches breadth-first from the recipient towards the donors.
    private func chain(to target: Int, from isSource: (Int) -> Bool) -> [Step] {
        var stepFrom = [Step?](repeating: nil, count: self.members.count)
        var frontier = [target]
        while !frontier.isEmpty {
            var next: [Int] = []
            for recipient in frontier {
                for piece in self.pieces.indices where self.pieces[piece].partitionCount > 0 {
                    let homes = self.pieces[piece].homes
                    for donor in homes
                    where donor != target && stepFrom[donor] == nil
                        && self.mayReplace(donor, by: recipient, in: homes)
                    {
                        stepFrom[donor] = Step(piece: piece, donor: donor, recipient: recipient)
                        if isSource(donor) { return self.steps(from: donor, stepFrom) }
                        next.append(donor)
                    }
                }
            }
            frontier = next
        }
        return []
    }

    private func steps(from source: Int, _ stepFrom: [Step?]) -> [Step] {
        var steps: [Step] = []
        var donor = source
        while let step = stepFrom[donor] {
            steps.append(step)
            donor = step.recipient
        }
        return steps
    }

    private mutating func apply(_ steps: [Step]) -> Bool {
        guard let first = steps.first, let last = steps.last else { return false }
        // A piece that is used by several steps must be divided among them.
        var uses: [Int: Int] = [:]
        for step in steps { uses[step.piece, default: 0] += 1 }
        let count = steps.reduce(
            min(
                self.load[first.donor] - self.bounds(of: first.donor).lowerBound,
                max(
                    self.shares[last.recipient] - self.load[last.recipient],
                    self.bounds(of: last.recipient).upperBound - self.load[last.recipient]))
        ) { min($0, self.pieces[$1.piece].partitionCount / (uses[$1.piece] ?? 1)) }
        guard count > 0 else { return false }
        for step in steps {
            self.replace(step.donor, by: step.recipient, inPartitions: count, of: step.piece)
        }
        return true
    }

    // MARK: - Steps that merge sets

    /// Merges the smallest home sets into sets that differ in one node, until their number is
    /// within the limit or no merge is possible.
    mutating func mergeSets() {
        while self.partitionsOfHomes.count > self.homeSetLimit {
            let before = self.partitionsOfHomes.count
            let bySize = self.partitionsOfHomes.sorted {
                $0.value == $1.value
                    ? $0.key.lexicographicallyPrecedes($1.key) : $0.value < $1.value
            }
            for (homes, size) in bySize where self.partitionsOfHomes.count > self.homeSetLimit {
                // Skip a set that has since grown through a merge.
                if self.partitionsOfHomes[homes] == size { self.merge(homes, ofSize: size) }
            }
            if self.partitionsOfHomes.count == before { return }
        }
    }

    private mutating func merge(_ homes: [Int], ofSize size: Int) {
        var best: (leaver: Int, entrant: Int)?
        var bestRank = (Int.max, Double.infinity)
        let own = self.piecesOfMember[homes[0]].filter {
            self.pieces[$0].homes == homes && self.pieces[$0].partitionCount > 0
        }
        for kept in homes {
            for neighbour in self.piecesOfMember[kept]
            where self.pieces[neighbour].partitionCount > 0 {
                let entrants = self.pieces[neighbour].homes.filter { !homes.contains($0) }
                let leavers = homes.filter { !self.pieces[neighbour].homes.contains($0) }
                guard let entrant = entrants.first, entrants.count == 1,
                    let leaver = leavers.first,
                    self.load[leaver] - size >= self.bounds(of: leaver).lowerBound,
                    self.load[entrant] + size <= self.bounds(of: entrant).upperBound,
                    self.mayReplace(leaver, by: entrant, in: homes)
                else { continue }
                let cost = own.reduce(0) {
                    $0 + self.pieces[$1].partitionCount
                        * self.cost(ofReplacing: leaver, by: entrant, in: $1)
                }
                // Among merges that move equally few copies, prefer the one that leaves the entrant
                // emptiest compared with the leaver, each relative to its share.
                let strain =
                    Double(self.load[entrant] + size) / Double(max(1, self.shares[entrant]))
                    - Double(self.load[leaver] - size) / Double(max(1, self.shares[leaver]))
                if (cost, strain) < bestRank {
                    (best, bestRank) = ((leaver, entrant), (cost, strain))
                }
            }
        }
        guard let best else { return }
        for piece in own {
            self.replace(
                best.leaver, by: best.entrant, inPartitions: self.pieces[piece].partitionCount,
                of: piece)
        }
    }
}
