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
