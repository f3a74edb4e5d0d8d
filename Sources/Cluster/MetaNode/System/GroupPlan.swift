import Catalog
import Placement
import Primitives

/// Decides when to split a group, and which set of voters has it. See `ops/design/groups.md`.
///
/// **The problem.** Each voter of a group stores all of its rows, so a group that grows without
/// limit fills their disks. It must be *split*: some of its slots move to a new group. And if one
/// set has far more metadata than another, a whole group is *relocated* to the lighter set. Both
/// take many steps, during which any node can fail. So the plan is a pure function of group 0's
/// table and the nodes' latest reports. `GroupGrowth`, on the leader of group 0, builds it afresh
/// for each step, and commits the step only if the table is unchanged. A new leader simply
/// continues.
///
/// A group's *weight* is its size in bytes, within the rules of `weight(of:)`. A set's *load* is
/// the sum of its groups' weights. A set is *complete* if five of its nodes are active and have
/// reported. A group is *settled* if its Raft configuration has the voters that the table names.
///
/// **Invariants.**
///
/// - Slots move only to a group that has reported that it works. Until then it is the table's
///   `newGroup`, which gets no requests and can be abandoned without loss.
/// - A group's ID is never reused, since nodes may still have replicas of an abandoned group.
/// - A new group never creates a set that overlaps another. The more combinations of nodes vote
///   together, the more combinations of three failures cost some group its quorum.
/// - Unless the metadata grows or nodes change, the steps come to an end. Splits end because each
///   takes at least an eighth of the limit out of a group that exceeds the limit. Relocations end
///   because each lowers the sum of the squares of the sets' loads, which can't fall below zero.
///
/// **Example.** The limit is 16 GiB. Nodes 1–5 have group 0 and group 1, which has grown to 20 GiB.
///
/// 1. The plan records group 2 as `newGroup`, on nodes 1–5.
/// 2. Group 2 reports that it is ready. The plan lists it, and starts moves of 9 GiB of slots. The
///    set's load becomes 4 + 11 + 9 = 24 GiB, as group 0 weighs a quarter of the limit.
/// 3. Later the operator adds nodes 6–10 and asks for two sets. Since 24 ≥ 0 + 2 × 11, group 1 is
///    relocated. Its `voters` become 6–10, and its `formerVoters` 1–5.
/// 4. Group 1 is settled, so `formerVoters` is cleared. The loads are 13 and 11, and the sum of
///    their squares has fallen from 576 to 290. No further group qualifies.
package struct GroupPlan {
    /// The next table, and the moves that start in the same log entry.
    package struct Step: Sendable {
        package var table: GroupTable
        package var moves: [MoveSlots] = []
        package var summary = ""
    }

    /// A set with more data groups than this needs another beside it.
    private static let crowdedCount = 16

    private let table: GroupTable
    private let nodes: [NodeRecord]
    private let reports: [NodeID: GroupSizes]
    private let limitBytes: UInt64
    private let maySplit: Bool
    /// The measurements that agree with the table.
    private var sizes: [GroupID: GroupSize] = [:]
    private var loads: [[NodeID]: UInt64] = [:]
    /// The sets, the least loaded first. One may consist of standbys.
    private var sets: [[NodeID]] = []

    /// - Parameters:
    ///   - reports: The answers of the meta nodes that are up.
    ///   - minSets: How many sets the operator wants even if the metadata needs fewer.
    package init(
        _ table: GroupTable, _ nodes: [NodeRecord], _ reports: [NodeID: GroupSizes],
        limitBytes: UInt64, maySplit: Bool = true, minSets: Int = 1
    ) {
        // One split at a time: while slots move, the sizes are about to change.
        self.maySplit = maySplit && table.moves.isEmpty
        (self.table, self.nodes, self.reports, self.limitBytes) = (
            table, nodes, reports, limitBytes
        )
        for (_, report) in reports.sorted(by: { $0.key < $1.key }) {
            // A size from before a split includes slots that have left, and would split the group
            // again.
            for size in report.groups where size.isCurrent(in: table) {
                self.sizes[size.group] = size
            }
        }
        for group in table.groups {
            let weight = self.weight(of: group)
            self.loads[group.voters, default: 0] &+= weight
        }
        self.sets = table.voterSets
        // Each set is another way to lose a quorum, so spare nodes alone are no reason for one.
        let wantsSet =
            self.sets.count < minSets || self.problem != nil
            || self.sets.contains(where: self.isCrowded)
        let standbys =
            wantsSet ? VoterPlan.newSet(in: table, for: nodes, seen: Set(reports.keys)) : nil
        self.sets = (self.sets + [standbys].compactMap { $0 }).sorted {
            self.load(of: $0) < self.load(of: $1)
        }
    }

    /// Returns the next step, or `nil` if there is nothing to do now.
    ///
    /// The five phases are in order of priority: what has begun is finished or undone before more
    /// begins. "Move" in a summary means either a move of slots or a relocation.
    ///
    /// - Parameter isOverdue: Whether to give up waiting for `awaited`.
    package func next(isOverdue: Bool = false) -> Step? {
        var step = Step(table: self.table)
        step.table.version += 1
        let groups = self.table.groups
        // 1. Give the group that is being founded its slots, wait for it, or abandon it.
        if let new = self.table.newGroup {
            step.table.newGroup = nil
            // If their set has changed meanwhile, the founders would become one that overlaps it.
            let sets = self.table.voterSets
            let isSet = sets.contains(new.voters) || Set(sets.joined()).isDisjoint(with: new.voters)
            if isSet, self.sizes[new.id] != nil, let split = self.split(among: [new.voters]) {
                step.table.groups.append(new)
                step.moves = split.slots.map { MoveSlots(slots: $0, to: new.id) }
                step.summary = "moving half of group \(split.group) to group \(new.id)"
                return step
            }
            step.summary = "abandoning the empty group \(new.id)"
            return isOverdue || !isSet ? step : nil
        }
        // 2. Finish a relocation whose new voters have taken over.
        if let place = groups.firstIndex(where: { !$0.formerVoters.isEmpty && self.isSettled($0) })
        {
            step.table.groups[place].formerVoters = []
            step.summary = "group \(groups[place].id) has moved"
            return step
        }
        // 3. Undo a relocation that waits in vain for a node of the new set.
        if isOverdue, let (place, home) = self.stranded {
            let group = groups[place]
            step.table.groups[place] = self.descriptor(group.id, on: home)
            // The group's leader may still complete the relocation before it learns of this, so the
            // abandoned set stays in the table, as the former one.
            step.table.groups[place].formerVoters =
                home == group.formerVoters ? group.voters : group.formerVoters
            step.summary = "returning group \(group.id) to nodes \(home)"
            return step
        }
        // Wait for running moves and relocations, but not for those that are stuck: slots that lack
        // disk space need phase 5, and a node that is down must not hold up splits.
        guard self.table.moves.isEmpty || self.blockedMove != nil,
            !groups.contains(where: { !$0.formerVoters.isEmpty && self.isComplete($0.voters) })
        else { return nil }
        // 4. Begin a split. `lastFounded` also covers the IDs of abandoned groups.
        if let split = self.split(among: self.sets), let last = groups.last?.id {
            let id = GroupID(max(last, self.table.lastFounded ?? last).rawValue + 1)
            (step.table.newGroup, step.table.lastFounded) = (
                self.descriptor(id, on: split.voters), id
            )
            step.summary = "founding group \(id) on nodes \(split.voters)"
            return step
        }
        // 5. Begin a relocation.
        guard let (place, voters) = self.relocation else { return nil }
        step.table.groups[place] = self.descriptor(groups[place].id, on: voters)
        // `formerVoters` is the set that the group is leaving. It keeps serving until the new
        // voters have caught up, so requests must still find it. Phase 2 clears it.
        step.table.groups[place].formerVoters = groups[place].voters
        step.summary = "moving group \(groups[place].id) to nodes \(voters)"
        return step
    }

    /// The group that is being founded, or else one that is moving to an incomplete set.
    package var awaited: GroupID? {
        self.table.newGroup?.id ?? self.stranded.map { self.table.groups[$0.place].id }
    }

    /// Why the largest group that should be split isn't, if no set can take a half of any.
    package var problem: String? {
        guard self.table.moves.isEmpty else { return self.blockedMove }
        guard self.split(among: self.sets) == nil, let group = self.oversized.first?.group
        else { return nil }
        return self.obstacle(to: group, on: group.voters).map { "\($0) to split group \(group.id)" }
    }

    /// Why slots can't move on. Only relocating a group frees space then, so that doesn't wait.
    private var blockedMove: String? {
        for move in self.table.moves {
            for node in self.table.descriptor(of: move.to)?.voters ?? []
            where self.reports[node]?.freeBytes == 0 {
                return "node \(node) lacks metadata disk space to split group \(move.from)"
            }
        }
        return nil
    }

    /// A group that can't finish its relocation, and the set to which it should return.
    ///
    /// That set may have replaced a node since, so it is recognized by a majority of the former
    /// voters. `place` is the group's index in the table.
    private var stranded: (place: Int, home: [NodeID])? {
        for (place, group) in self.table.groups.enumerated() where !group.formerVoters.isEmpty {
            let former = group.formerVoters
            let home = self.sets.first { $0.count(where: former.contains) > former.count / 2 }
            guard self.sizes[group.id]?.voters == former, !self.isComplete(group.voters),
                home != group.voters
            else { continue }
            return (place, home ?? former)
        }
        return nil
    }

    /// The groups that should be split, the largest first, and the slots that would leave them.
    private var oversized: [(group: GroupDescriptor, slots: [SlotRange])] {
        self.table.groups
            .filter { self.maySplit && self.isSettled($0) && self.weight(of: $0) > self.limitBytes }
            .sorted { self.weight(of: $0) > self.weight(of: $1) }
            .compactMap { group in
                // A slot can't be divided. Without the minimum, a group with one huge slot would
                // shed its tiny ones into ever more groups.
                let slots = self.sizes[group.id]?.half(minBytes: self.limitBytes / 8) ?? []
                return slots.isEmpty ? nil : (group, slots)
            }
    }

    /// Returns the largest group that can be split, and the first set that can take its half.
    private func split(among sets: [[NodeID]]) -> (
        group: GroupID, slots: [SlotRange], voters: [NodeID]
    )? {
        for (group, slots) in self.oversized {
            let voters = sets.first {
                // The group's own set may lack a node, as the rows depend on that set already.
                ($0 == group.voters || self.isComplete($0)) && self.fits(group, on: $0)
            }
            if let voters { return (group.id, slots, voters) }
        }
        return nil
    }

    /// The next group to relocate, and its new set. The heaviest sets and groups are tried first.
    ///
    /// The old set must keep at least the load that the new one reaches, hence twice the group's
    /// weight. Otherwise the two could swap roles, and pass the group back and forth.
    private var relocation: (place: Int, voters: [NodeID])? {
        let groups = self.table.groups.enumerated().filter { $0.element.id != .system }
        // Loads can be trusted only if all groups are measured and at rest. A running backup reads
        // from a view on the present set, which it would lose.
        guard groups.allSatisfy({ self.isSettled($0.element) }),
            !self.sizes.values.contains(where: \.isBackingUp)
        else { return nil }
        func rank(_ group: GroupDescriptor) -> (UInt64, UInt64) {
            (self.load(of: group.voters), self.weight(of: group))
        }
        let sets = self.sets.filter(self.isComplete)
        for (place, group) in groups.sorted(by: { rank($0.element) > rank($1.element) }) {
            guard let voters = sets.first(where: { self.fits(group, on: $0) }),
                self.load(of: group.voters) >= self.load(of: voters) &+ 2 &* self.weight(of: group)
            else { continue }
            return (place, voters)
        }
        return nil
    }

    /// Returns a group's size for balancing.
    ///
    /// A small group counts as a quarter of the limit, so that a set with many of them doesn't look
    /// idle. One of unknown size counts as a full one, so that silence doesn't attract groups.
    private func weight(of group: GroupDescriptor) -> UInt64 {
        let size = group.id == .system ? 0 : self.sizes[group.id]?.sizeBytes ?? self.limitBytes
        return max(size, self.limitBytes / 4, 1)
    }

    private func load(of voters: [NodeID]) -> UInt64 { self.loads[voters] ?? 0 }

    private func isSettled(_ group: GroupDescriptor) -> Bool {
        self.sizes[group.id]?.voters == group.voters
    }

    private func isComplete(_ voters: [NodeID]) -> Bool {
        self.nodes.count {
            voters.contains($0.id) && $0.descriptor.state == .active && self.reports[$0.id] != nil
        } >= VoterPlan.maxVoters
    }

    /// Returns whether a set has many groups, or more bytes than one of its disks has left.
    private func isCrowded(_ voters: [NodeID]) -> Bool {
        let sizes = self.sizes.values.filter { $0.voters == voters }.map(\.sizeBytes)
        let free = voters.compactMap { self.reports[$0]?.freeBytes }.min() ?? .max
        return sizes.count > Self.crowdedCount || sizes.reduce(0, &+) > free
    }

    private func fits(_ group: GroupDescriptor, on voters: [NodeID]) -> Bool {
        self.obstacle(to: group, on: voters) == nil
    }

    /// Returns why a set can't take a group or its half, or `nil` if it can.
    ///
    /// Twice the size of the rows leaves space for their indexes and for compaction.
    private func obstacle(to group: GroupDescriptor, on voters: [NodeID]) -> String? {
        let size = self.sizes[group.id]?.sizeBytes ?? .max
        for node in voters {
            guard let report = self.reports[node] else { continue }
            let shortage = report.freeBytes / 2 > size ? report.shortage : "metadata disk space"
            if let shortage { return "node \(node) lacks \(shortage)" }
        }
        return nil
    }

    /// Describes a group whose preferred leader is the voter that is preferred least often so far.
    private func descriptor(_ id: GroupID, on voters: [NodeID]) -> GroupDescriptor {
        func led(by node: NodeID) -> Int { self.table.groups.count { $0.preferredLeader == node } }
        return GroupDescriptor(
            id: id, voters: voters, preferredLeader: voters.min { led(by: $0) < led(by: $1) })
    }
}
