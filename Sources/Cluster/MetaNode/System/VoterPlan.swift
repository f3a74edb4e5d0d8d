import Catalog
import Placement
import Primitives

/// Decides which nodes vote in each group. The leader of group 0 runs it.
///
/// Voters stay unless they are drained or removed. A group with too few voters gets new ones from
/// its least represented zone, and never loses its last. An even number of voters is kept, since it
/// is no worse than one fewer. A voter that has long been unreachable is replaced if a reachable
/// spare exists. When groups gain voters, their leaderships are spread over them.
///
/// A spare replaces a voter whose zone has two more than its own, which gives three zones 2, 2 and
/// 1. A *witness*, the only voter in a zone without stores, is never a preferred leader.
///
/// The groups with the same voters form a *set*, and change together. Without a spare, a set
/// borrows a node of another for one that was drained or removed, until a spare appears.
package enum VoterPlan {
    /// Five voters tolerate two failures. More would slow down every write.
    package static let maxVoters = 5

    /// Returns the next group table, or `nil` if no change is needed.
    ///
    /// - Parameters:
    ///   - silent: The nodes that have been unreachable for long.
    ///   - seen: The nodes seen recently. A new leader doesn't know yet which others are silent.
    package static func next(
        after table: GroupTable, for nodes: [NodeRecord], silent: Set<NodeID> = [],
        seen: Set<NodeID> = []
    ) -> GroupTable? {
        let able = nodes.filter { $0.roles.contains(.meta) && $0.descriptor.state == .active }
            .sorted { $0.id < $1.id }
        guard !able.isEmpty else { return nil }
        let stores = nodes.filter { $0.roles.contains(.store) && !$0.isRemoved }
        let sites = Set(stores.map(\.descriptor.zone))
        var leaderships: [NodeID: Int] = [:]
        for leader in table.groups.compactMap(\.preferredLeader) {
            leaderships[leader, default: 0] += 1
        }
        let sets = Self.sets(after: table, of: able, silent, seen)
        var next = table
        next.version += 1
        next.groups = table.groups.map { group in
            let voters = sets[group.voters] ?? group.voters
            // A voter that is alone in `remote` is the witness.
            let remote = able.filter {
                voters.contains($0.id) && !sites.contains($0.descriptor.zone)
            }
            let leaders = voters.filter { voters.count == 1 || remote.map(\.id) != [$0] }
            var leader = group.preferredLeader
            let idlest = leaders.min {
                (leaderships[$0, default: 0], $0) < (leaderships[$1, default: 0], $1)
            }
            if let former = leader, let idlest {
                let surplus = leaderships[former, default: 0] - leaderships[idlest, default: 0]
                let maySpread = voters.count > group.voters.count || sets.count > 1
                if !leaders.contains(former) || (maySpread && surplus > 1) {
                    leader = idlest
                    leaderships[former, default: 0] -= 1
                    leaderships[idlest, default: 0] += 1
                }
            }
            return GroupDescriptor(
                id: group.id, voters: voters, preferredLeader: leader,
                formerVoters: group.formerVoters)
        }
        return next.groups == table.groups ? nil : next
    }

    /// Returns five standbys whose zones are spread at least as well as those of group 0, if any.
    static func newSet(
        in table: GroupTable, for nodes: [NodeRecord], seen: Set<NodeID>
    ) -> [NodeID]? {
        func largestZone(of voters: [NodeID]) -> Int {
            Dictionary(grouping: nodes.filter { voters.contains($0.id) }, by: \.descriptor.zone)
                .values.map(\.count).max() ?? 0
        }
        let free = seen.subtracting(table.groups.flatMap(\.replicas))
        let standbys = nodes.filter { free.contains($0.id) && $0.descriptor.state == .active }
        let voters = Self.voters(after: [], of: standbys, [], [])
        // The loss of a zone with two voters leaves a quorum.
        let limit = max(largestZone(of: table.voterSets.first ?? []), Self.maxVoters / 2)
        return voters.count == Self.maxVoters && largestZone(of: voters) <= limit ? voters : nil
    }

    private static func sets(
        after table: GroupTable, of able: [NodeRecord], _ silent: Set<NodeID>, _ seen: Set<NodeID>
    ) -> [[NodeID]: [NodeID]] {
        let (former, groups) = (table.voterSets, Dictionary(grouping: table.groups, by: \.voters))
        var sets = former
        for (place, own) in former.enumerated() {
            let taken = Set(sets.joined()).subtracting(own)
            let shared = Set(sets[..<place].joined()).intersection(own)
            // A spare replaces a silent voter before a shared one.
            let unwanted = own.contains(where: silent.contains) ? silent : silent.union(shared)
            sets[place] = Self.voters(
                after: own, of: able.filter { !taken.contains($0.id) }, unwanted, seen)
            guard former.count > 1 else { continue }
            // The call above used only nodes that no other set has. If the set is still short, the
            // call below borrows from the others, and prefers nodes with few replicas.
            var replicas: [NodeID: Int] = [:]
            for (old, new) in zip(former, sets) {
                for node in new { replicas[node, default: 0] += groups[old]?.count ?? 0 }
            }
            sets[place] = Self.voters(
                after: sets[place], of: able, silent.subtracting(sets[place]), [],
                replicas: replicas)
        }
        return Dictionary(uniqueKeysWithValues: zip(former, sets))
    }

    private static func voters(
        after voters: [NodeID], of able: [NodeRecord], _ silent: Set<NodeID>, _ seen: Set<NodeID>,
        replicas: [NodeID: Int] = [:]
    ) -> [NodeID] {
        var chosen = able.filter { voters.contains($0.id) }
        let spares = able.filter { !voters.contains($0.id) && !silent.contains($0.id) }
        guard !chosen.isEmpty || !spares.isEmpty else { return voters }
        // Aim for the largest odd number.
        let count = (min(Self.maxVoters, chosen.count + spares.count) - 1) / 2 * 2 + 1
        let replaced = chosen.map(\.id).filter(silent.contains).prefix(spares.count)
        chosen.removeAll { replaced.contains($0.id) }
        while chosen.count < count {
            let inZone = Dictionary(grouping: chosen, by: \.descriptor.zone).mapValues(\.count)
            let waiting = spares.filter { node in !chosen.contains { $0.id == node.id } }
            // A zone may have two voters, so up to there the node with the fewest replicas wins.
            func rank(_ node: NodeRecord) -> (Int, Int, Int, NodeID) {
                let votes = inZone[node.descriptor.zone, default: 0]
                return (max(1, votes), replicas[node.id, default: 0], votes, node.id)
            }
            guard let next = waiting.min(by: { rank($0) < rank($1) }) else { break }
            chosen.append(next)
        }
        let candidates = able.filter { seen.contains($0.id) && !silent.contains($0.id) }
        // Each exchange lowers the sum of the squares of the zones' counts, so this ends.
        while true {
            let inZone = Dictionary(grouping: chosen, by: \.descriptor.zone).mapValues(\.count)
            func votes(_ node: NodeRecord) -> Int { inZone[node.descriptor.zone, default: 0] }
            func rank(_ node: NodeRecord) -> (Int, Int, NodeID) {
                (votes(node), seen.contains(node.id) ? 0 : 1, node.id)
            }
            let waiting = candidates.filter { !chosen.contains($0) }
            guard let entrant = waiting.min(by: { rank($0) < rank($1) }),
                let leaver = chosen.max(by: { rank($0) < rank($1) }),
                votes(leaver) - votes(entrant) >= 2
            else { break }
            chosen = chosen.filter { $0.id != leaver.id } + [entrant]
        }
        return chosen.map(\.id).sorted()
    }
}
