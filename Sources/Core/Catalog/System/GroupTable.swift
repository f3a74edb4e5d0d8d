import Primitives
import Wire

/// The slots and voters of each group, as kept by group 0. It is only a hint: each group's own rows
/// determine which slots it owns, and it refuses requests for others.
@Wire public struct GroupTable: WireMessage, Equatable {
    public var version: UInt64
    /// The groups in ID order.
    @Limit(CatalogLimits.groups) public var groups: [GroupDescriptor]
    /// The non-overlapping slot ranges, in ascending order.
    @Limit(Slot.count) public private(set) var slots: [SlotAssignment]
    /// The highest slot epoch allocated so far.
    public var epoch: Epoch
    /// The slot moves in progress, in the order they were requested.
    @Limit(CatalogLimits.slotMoves) public var moves: [SlotMove]
    /// The group that its voters are founding. It joins `groups` once it works, or is abandoned.
    public var newGroup: GroupDescriptor?
    /// The ID of the latest `newGroup`. IDs are never reused.
    public var lastFounded: GroupID?

    public init(
        version: UInt64, groups: [GroupDescriptor], slots: [SlotAssignment],
        epoch: Epoch = .firstOfSlots, moves: [SlotMove] = []
    ) {
        self.version = version
        self.epoch = epoch
        self.moves = moves
        self.groups = groups.sorted { $0.id < $1.id }
        self.slots = slots.sorted { $0.slots.first < $1.slots.first }
    }

    /// Creates a table that divides all slots into equal ranges among the data groups.
    public init(version: UInt64, dividingSlotsAmong groups: [GroupDescriptor]) {
        let owners = groups.filter { $0.id != .system }.sorted { $0.id < $1.id }
        let bounds = (0...owners.count).map { Slot.count * $0 / max(1, owners.count) }
        self.init(
            version: version, groups: groups,
            slots: owners.enumerated().map { position, owner in
                SlotAssignment(
                    slots: SlotRange(
                        first: Slot(rawValue: UInt16(bounds[position])),
                        last: Slot(rawValue: UInt16(bounds[position + 1] - 1))),
                    group: owner.id)
            })
    }

    /// Returns the group that owns `slot`, or `nil` if it is unassigned.
    public func group(owning slot: Slot) -> GroupID? {
        let index = self.slots.partitioningIndex { $0.slots.last >= slot }
        guard index < self.slots.count, self.slots[index].slots.contains(slot) else { return nil }
        return self.slots[index].group
    }

    /// Returns whether no slot has been in transit since an earlier table. Otherwise a pass over
    /// all groups in that time may have missed rows.
    ///
    /// Every move raises `epoch` when it is requested. So the same epoch shows that none has begun
    /// since, and the earlier table shows that none was under way.
    public func hasSameOwners(since earlier: GroupTable?) -> Bool {
        earlier?.moves.isEmpty == true && earlier?.epoch == self.epoch
    }

    /// Assigns slots to a group, merging its adjacent ranges.
    mutating func assign(_ slots: SlotRange, to group: GroupID) {
        var runs: [SlotAssignment] = []
        for run in self.slots {
            guard run.slots.overlaps(slots) else {
                runs.append(run)
                continue
            }
            if run.slots.first < slots.first {
                let last = Slot(rawValue: slots.first.rawValue - 1)
                runs.append(
                    SlotAssignment(
                        slots: SlotRange(first: run.slots.first, last: last), group: run.group))
            }
            if slots.last < run.slots.last {
                let first = Slot(rawValue: slots.last.rawValue + 1)
                runs.append(
                    SlotAssignment(
                        slots: SlotRange(first: first, last: run.slots.last), group: run.group))
            }
        }
        runs.append(SlotAssignment(slots: slots, group: group))
        runs.sort { $0.slots.first < $1.slots.first }
        self.slots = runs.reduce(into: []) { joined, run in
            guard let last = joined.last, last.group == run.group,
                UInt32(last.slots.last.rawValue) + 1 == UInt32(run.slots.first.rawValue)
            else { return joined.append(run) }
            joined[joined.count - 1] = SlotAssignment(
                slots: SlotRange(first: last.slots.first, last: run.slots.last), group: run.group)
        }
    }

    /// The tally of all assigned slots.
    public var tally: SlotTally {
        self.slots.reduce(SlotTally()) { $0 + SlotTally($1.slots) }
    }

    /// The groups' distinct lists of voters, starting with that of group 0.
    public var voterSets: [[NodeID]] {
        var seen: Set<[NodeID]> = []
        return self.groups.map(\.voters).filter { seen.insert($0).inserted }
    }

    /// Returns the ranges of slots that a group owns, in order.
    public func ranges(of group: GroupID) -> [SlotRange] {
        self.slots.filter { $0.group == group }.map(\.slots)
    }

    /// Returns whether a group's founding was given up, so that it never had slots, and never will.
    public func hasAbandoned(_ group: GroupID) -> Bool {
        self.lastFounded.map { group <= $0 } == true && group != self.newGroup?.id
            && self.descriptor(of: group) == nil
    }

    public func descriptor(of group: GroupID) -> GroupDescriptor? {
        self.groups.first { $0.id == group }
    }

    private var isWellFormed: Bool {
        zip(self.groups, self.groups.dropFirst()).allSatisfy { $0.id < $1.id }
            && zip(self.slots, self.slots.dropFirst()).allSatisfy { $0.slots.last < $1.slots.first }
    }
}

/// A group's membership.
@Wire public struct GroupDescriptor: WireMessage, Equatable {
    public let id: GroupID
    @Limit(CatalogLimits.votersPerGroup) public var voters: [NodeID]
    /// The node that should lead the group, to spread leaders across nodes.
    public var preferredLeader: NodeID?
    /// The set that the group is leaving. It serves until `voters` have caught up.
    @Limit(CatalogLimits.votersPerGroup) public var formerVoters: [NodeID] = []

    /// The nodes that may have a current replica.
    public var replicas: [NodeID] {
        self.formerVoters.filter { !self.voters.contains($0) } + self.voters
    }
}

/// A range of slots and the group that owns it.
@Wire public struct SlotAssignment: WireMessage, Equatable {
    public let slots: SlotRange
    public let group: GroupID
}
