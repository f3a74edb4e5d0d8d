import Primitives
import Wire

/// An inclusive range of slots.
@Wire public struct SlotRange: WireMessage, Equatable {
    public let first: Slot
    public let last: Slot

    public static let all = SlotRange(first: Slot(rawValue: 0), last: Slot(rawValue: .max))
    public func contains(_ slot: Slot) -> Bool { self.first <= slot && slot <= self.last }

    private var isWellFormed: Bool { self.first <= self.last }
}

extension Epoch {
    /// The epoch in which slots get their first owner.
    public static let firstOfSlots = Epoch(1)
}

extension SlotRange {
    public var count: Int { Int(self.last.rawValue) - Int(self.first.rawValue) + 1 }

    public func overlaps(_ other: SlotRange) -> Bool {
        self.first <= other.last && other.first <= self.last
    }
}
