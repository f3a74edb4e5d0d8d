import Primitives

/// An object with a timer. It belongs to one loop and has at most one entry in its heap.
public protocol TimerTarget: AnyObject {
    /// The target's index in the heap, or `TimerHeap.unarmed`. Only the heap writes it.
    var timerPosition: Int { get set }
    func timerExpired(at now: Instant)
}

/// A binary heap of deadlines. Equal deadlines fire in the order they were set. Targets store their
/// index, so removing or advancing a timer is O(log n).
public struct TimerHeap {
    public static let unarmed = -1

    private struct Entry {
        var deadline: Instant
        var sequence: UInt64
        var target: any TimerTarget

        static func < (a: Entry, b: Entry) -> Bool {
            a.deadline == b.deadline ? a.sequence < b.sequence : a.deadline < b.deadline
        }
    }

    private var entries: [Entry] = []
    private var nextSequence: UInt64 = 0

    public init() {}

    public var firstDeadline: Instant? { self.entries.first?.deadline }

    /// Sets the target's deadline, unless it already has an earlier one.
    public mutating func arm(_ target: any TimerTarget, at deadline: Instant) {
        let position = target.timerPosition
        if position != Self.unarmed {
            guard deadline < self.entries[position].deadline else { return }
            self.entries[position].deadline = deadline
            self.siftUp(from: position)
            return
        }
        self.entries.append(
            Entry(deadline: deadline, sequence: self.nextSequence, target: target))
        self.nextSequence += 1
        target.timerPosition = self.entries.count - 1
        self.siftUp(from: self.entries.count - 1)
    }

    public mutating func disarm(_ target: any TimerTarget) {
        let position = target.timerPosition
        if position != Self.unarmed { self.remove(at: position) }
    }

    public mutating func removeFirst(dueAt now: Instant) -> (any TimerTarget)? {
        guard let first = self.entries.first, first.deadline <= now else { return nil }
        self.remove(at: 0)
        return first.target
    }

    private mutating func remove(at position: Int) {
        self.entries[position].target.timerPosition = Self.unarmed
        let last = self.entries.removeLast()
        guard position < self.entries.count else { return }
        self.place(last, at: position)
        self.siftUp(from: position)
        self.siftDown(from: position)
    }

    private mutating func siftUp(from start: Int) {
        var position = start
        let entry = self.entries[position]
        while position > 0, entry < self.entries[(position - 1) / 2] {
            self.place(self.entries[(position - 1) / 2], at: position)
            position = (position - 1) / 2
        }
        self.place(entry, at: position)
    }

    private mutating func siftDown(from start: Int) {
        var position = start
        let entry = self.entries[position]
        while true {
            var child = 2 * position + 1
            guard child < self.entries.count else { break }
            if child + 1 < self.entries.count, self.entries[child + 1] < self.entries[child] {
                child += 1
            }
            guard self.entries[child] < entry else { break }
            self.place(self.entries[child], at: position)
            position = child
        }
        self.place(entry, at: position)
    }

    private mutating func place(_ entry: Entry, at position: Int) {
        self.entries[position] = entry
        entry.target.timerPosition = position
    }
}
