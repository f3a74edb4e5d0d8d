import Catalog
import Primitives
import Wire

/// A data group's size, as its leader has measured it.
@Wire package struct GroupSize: WireMessage, Equatable {
    /// A range of slots, and the disk space of its rows.
    @Wire package struct Part: WireMessage, Equatable {
        package let slots: SlotRange
        package let sizeBytes: UInt64
    }

    /// A split moves at most this share of a group at a time, unless a single slot is larger.
    private static let stepsPerGroup: UInt64 = 32

    package let group: GroupID
    /// All of the group's slots, in order.
    @Limit(Slot.count) package let parts: [Part]
    /// The voters of the group's Raft configuration, or none while they are changing.
    @Limit(CatalogLimits.nodes) package var voters: [NodeID] = []
    /// Whether a backup is running, whose view would be lost if the group left its set.
    package var isBackingUp = false

    package var sizeBytes: UInt64 { self.parts.reduce(0) { $0 &+ $1.sizeBytes } }

    /// Measures ranges. If together they exceed `limitBytes`, it halves them into small parts.
    package static func parts<Failure>(
        of ranges: [SlotRange], limitBytes: UInt64, measure: (SlotRange) throws(Failure) -> UInt64
    ) throws(Failure) -> [Part] {
        // `rest` is a stack. Ranges are pushed highest first, so `parts` is in slot order.
        var (rest, parts) = ([Part](), [Part]())
        for slots in ranges.reversed() {
            rest.append(Part(slots: slots, sizeBytes: try measure(slots)))
        }
        let total = rest.reduce(0) { $0 + $1.sizeBytes }
        while let part = rest.popLast() {
            guard total > limitBytes, part.sizeBytes > total / Self.stepsPerGroup,
                part.slots.count > 1
            else {
                parts.append(part)
                continue
            }
            let middle = part.slots.first.rawValue + UInt16(part.slots.count / 2)
            let upper = SlotRange(first: Slot(rawValue: middle), last: part.slots.last)
            let lower = SlotRange(first: part.slots.first, last: Slot(rawValue: middle - 1))
            for slots in [upper, lower] {
                rest.append(Part(slots: slots, sizeBytes: try measure(slots)))
            }
        }
        return parts
    }

    /// Returns whether the measured slots are exactly those that the group owns now.
    func isCurrent(in table: GroupTable) -> Bool {
        let ranges = table.ranges(of: self.group)
        return ranges.reduce(0) { $0 + $1.count } == self.parts.reduce(0) { $0 + $1.slots.count }
            && self.parts.allSatisfy { part in
                ranges.contains { $0.contains(part.slots.first) && $0.contains(part.slots.last) }
            }
    }

    /// Cuts the slots where that divides the bytes most evenly, and returns the smaller side, in
    /// steps. Returns none if that side is smaller than `minBytes`.
    func half(minBytes: UInt64) -> [SlotRange] {
        let total = self.sizeBytes
        var (below, bestBytes, best) = (UInt64(0), UInt64(0), self.parts[..<0])
        for (place, part) in self.parts.enumerated() {
            below &+= part.sizeBytes
            let smaller = min(below, total &- below)
            guard smaller > bestBytes, smaller >= minBytes else { continue }
            bestBytes = smaller
            best = smaller == below ? self.parts[...place] : self.parts[(place + 1)...]
        }
        return best.reduce(into: [Part]()) { steps, part in
            guard let last = steps.last, last.slots.last.rawValue &+ 1 == part.slots.first.rawValue,
                case let sum = last.sizeBytes &+ part.sizeBytes,
                sum <= max(total / Self.stepsPerGroup, last.sizeBytes, part.sizeBytes)
            else { return steps.append(part) }
            steps[steps.count - 1] = Part(
                slots: SlotRange(first: last.slots.first, last: part.slots.last), sizeBytes: sum)
        }.prefix(CatalogLimits.slotMoves).map(\.slots)
    }
}

/// What a meta node tells the leader of group 0 for `GroupPlan`.
@Wire package struct GroupSizes: WireMessage, Equatable {
    /// The free space of the metadata disk, or 0 if it is low.
    package let freeBytes: UInt64
    /// The groups that the node leads. A new one is listed once it is ready for slots.
    @Limit(CatalogLimits.groups) package let groups: [GroupSize]
    /// What else the node lacks for a further group, in words for the operator.
    @Limit(64) package var shortage: String? = nil
}
