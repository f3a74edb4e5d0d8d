import Primitives
import Wire

/// An additive checksum of a set of slots. Different sets collide with a probability of 2^-64.
///
/// To list an owner's buckets or keys, an edge queries every group and adds up their tallies. The
/// sum shows whether the answers cover each slot exactly once, even if slots moved meanwhile.
@Wire public struct SlotTally: WireMessage, Equatable {
    @Limit(UInt32(Slot.count)) public private(set) var count: UInt32 = 0
    private var sum: UInt64 = 0

    public init() {}

    public init(_ slots: SlotRange) {
        for number in slots.first.rawValue...slots.last.rawValue {
            self.insert(Slot(rawValue: number))
        }
    }

    mutating func insert(_ slot: Slot) {
        self.count += 1
        self.sum &+= StableHash.mix(UInt64(slot.rawValue) + 1)
    }

    mutating func remove(_ slot: Slot) {
        self.count -= 1
        self.sum &-= StableHash.mix(UInt64(slot.rawValue) + 1)
    }

    public static func + (a: Self, b: Self) -> Self {
        var both = a
        both.count += b.count
        both.sum &+= b.sum
        return both
    }
}
