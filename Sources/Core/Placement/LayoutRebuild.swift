internal import Primitives

/// Derives a layout from its predecessor by deciding which partitions change which homes.
///
/// It operates on *pieces*: groups of partitions with the same old homes and the same new homes. A
/// step replaces one home in some of a piece's partitions. Mandatory steps come first (a home is
/// gone, or a new zone is available), then steps that balance the nodes, and finally steps that
/// merge home sets if there are too many. Every step prefers to undo or redirect an earlier move,
/// which is free.
struct LayoutRebuild {
    /// Partitions that share both their old and their new homes. A piece's homes never change; a
    /// step moves partitions from one piece to another.
    struct Piece {
        /// The index of the old homes in the old layout's `homeSets`.
        let origin: Int
        /// The new homes, as ascending indexes into `members`.
        let homes: [Int]
        var partitionCount: Int
    }

    /// How far a node's load may be from its share after a rebuild. A home set holds about 1/24 of
    /// each of its nodes' partitions, so a smaller tolerance would split sets on every change, and
    /// a larger one would waste disk space.
    static let tolerancePercent = 2

    let old: HomeTable
    let replicaCount: Int
    /// The maximum number of a partition's homes in one zone.
    let zoneLimit: Int
    /// The active nodes of the new layout, and the nodes that must give up their partitions.
    let members: [NodeID]
    let isLeaving: [Bool]
    /// The index of each member's zone.
    let zones: [Int]
    let shares: [Int]
    let homeSetLimit: Int

    private(set) var pieces: [Piece] = []
    private(set) var load: [Int]
    private(set) var piecesOfMember: [[Int]]
    /// The number of partitions of each non-empty home set.
    private(set) var partitionsOfHomes: [[Int]: Int] = [:]
    private let originHomes: [[Int]]
    private var pieceOfKey: [PieceKey: Int] = [:]

    private struct PieceKey: Hashable {
        let origin: Int
        let homes: [Int]
    }

    /// Prepares a rebuild. `active` must contain at least `replicaCount` nodes, without duplicates.
    init(old: HomeTable, active: [NodeDescriptor], replicaCount: Int) {
        let shareOfNode = NodeShares.shares(
            of: active, replicaCount: replicaCount, partitionCount: old.partitionCount)
        let members = Set(old.homeSets.joined()).union(shareOfNode.keys).sorted()
        let positions = Dictionary(
            uniqueKeysWithValues: members.enumerated().map { ($0.element, $0.offset) })
        let zoneNames = Set(active.map(\.zone)).sorted()
        let zoneOfNode = Dictionary(
            uniqueKeysWithValues: active.map { node in
                (node.id, zoneNames.firstIndex(of: node.zone) ?? 0)
            })

        self.old = old
        self.replicaCount = replicaCount
        self.zoneLimit = NodeShares.zoneLimit(
            sizes: Dictionary(grouping: active, by: \.zone).values.map(\.count),
            replicaCount: replicaCount)
        self.members = members
        self.isLeaving = members.map { shareOfNode[$0] == nil }
        self.zones = members.map { zoneOfNode[$0] ?? -1 }
        self.shares = members.map { shareOfNode[$0] ?? 0 }
        self.homeSetLimit = LayoutBuilder.homeSetsPerNodeLimit * (active.count + replicaCount)
        self.load = [Int](repeating: 0, count: members.count)
        self.piecesOfMember = [[Int]](repeating: [], count: members.count)
        self.originHomes = old.homeSets.map { homes in
            homes.map { home in
                guard let position = positions[home] else {
                    brokenInvariant("node \(home) of the old layout is not a member")
                }
                return position
            }
        }
        var counts = [Int](repeating: 0, count: old.homeSets.count)
        for origin in old.assignment { counts[Int(origin)] += 1 }
        for (origin, count) in counts.enumerated() where count > 0 {
            let homes = self.originHomes[origin]
            for home in homes { self.load[home] += count }
            self.insert(count, origin: origin, homes: homes)
        }
    }

    /// Returns the allowed range of a member's partition count, which is zero for a departing
    /// member.
    func bounds(of member: Int) -> ClosedRange<Int> {
        guard !self.isLeaving[member] else { return 0...0 }
        let share = self.shares[member]
        let tolerance = max(1, share * Self.tolerancePercent / 100)
        return max(0, share - tolerance)...min(self.old.partitionCount, share + tolerance)
    }

    /// A lower bound on the copies moved by any layout within the bounds. Underloaded members must
    /// gain copies, and if the replica count is unchanged, overloaded members must lose some.
    var minMoves: Int {
        var shortage = 0
        var excess = 0
        for member in self.members.indices {
            let bounds = self.bounds(of: member)
            shortage += max(0, bounds.lowerBound - self.load[member])
            excess += max(0, self.load[member] - bounds.upperBound)
        }
        return self.old.replicaCount == self.replicaCount ? max(shortage, excess) : shortage
    }

    // MARK: - Steps

    /// Returns whether `entrant` may replace `leaver` without exceeding `zoneLimit`.
    func mayReplace(_ leaver: Int, by entrant: Int, in homes: [Int]) -> Bool {
        !homes.contains(entrant)
            && homes.count { $0 != leaver && self.zones[$0] == self.zones[entrant] }
                < self.zoneLimit
    }

    /// Returns the number of copies per partition that a step adds to the total. Moving an already
    /// moved copy is free, and moving it back to its old home saves one.
    func cost(ofReplacing leaver: Int, by entrant: Int, in piece: Int) -> Int {
        let origin = self.originHomes[self.pieces[piece].origin]
        return (origin.contains(entrant) ? 0 : 1) - (origin.contains(leaver) ? 0 : 1)
    }

    static func homes(_ homes: [Int], replacing leaver: Int, by entrant: Int) -> [Int] {
        homes.map { $0 == leaver ? entrant : $0 }.sorted()
    }

    /// Replaces `leaver` with `entrant` in `count` partitions of `piece`, and returns their new
    /// piece.
    @discardableResult
    mutating func replace(
        _ leaver: Int, by entrant: Int, inPartitions count: Int, of piece: Int
    ) -> Int {
        let from = self.pieces[piece]
        invariant(
            (1...from.partitionCount).contains(count),
            "a step cannot move more partitions than its piece has")
        self.pieces[piece].partitionCount -= count
        let remaining = (self.partitionsOfHomes[from.homes] ?? 0) - count
        self.partitionsOfHomes[from.homes] = remaining > 0 ? remaining : nil
        self.load[leaver] -= count
        self.load[entrant] += count
        return self.insert(
            count, origin: from.origin,
            homes: Self.homes(from.homes, replacing: leaver, by: entrant))
    }

    @discardableResult
    private mutating func insert(_ count: Int, origin: Int, homes: [Int]) -> Int {
        self.partitionsOfHomes[homes, default: 0] += count
        let key = PieceKey(origin: origin, homes: homes)
        if let known = self.pieceOfKey[key] {
            self.pieces[known].partitionCount += count
            return known
        }
        let piece = self.pieces.count
        self.pieces.append(Piece(origin: origin, homes: homes, partitionCount: count))
        self.pieceOfKey[key] = piece
        for home in homes { self.piecesOfMember[home].append(piece) }
        return piece
    }

    // MARK: - The result

    /// Returns the new homes of each partition. The pieces of an old home set take its partitions
    /// in order.
    func table() -> HomeTable {
        var piecesOfOrigin = [[Int]](repeating: [], count: self.old.homeSets.count)
        for (position, piece) in self.pieces.enumerated().reversed() where piece.partitionCount > 0
        {
            piecesOfOrigin[piece.origin].append(position)
        }
        var left = self.pieces.map(\.partitionCount)
        var sets = HomeSets()
        let assignment = self.old.assignment.map { origin in
            guard let piece = piecesOfOrigin[Int(origin)].last else {
                brokenInvariant("the pieces of a home set must add up to its partitions")
            }
            left[piece] -= 1
            if left[piece] == 0 { piecesOfOrigin[Int(origin)].removeLast() }
            return sets.position(of: self.pieces[piece].homes.map { self.members[$0] })
        }
        return HomeTable(
            replicaCount: self.replicaCount, homeSets: sets.all, assignment: assignment)
    }
}
