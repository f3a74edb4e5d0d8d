import Primitives

/// A binary heap of cancellable timers in virtual time.
///
/// Timers with the same due time fire in a seeded random order, since a real machine doesn't order
/// them either.
struct TimerQueue {
    /// Identifies a timer. IDs are never reused, so cancelling a fired timer is harmless.
    struct TimerID: Hashable, Sendable {
        fileprivate let cell: Int
        fileprivate let generation: UInt32
    }

    struct Entry {
        let due: Instant
        fileprivate let tieBreak: UInt64
        fileprivate let cell: Int
        /// The process whose death cancels the timer, or `nil` if it belongs to the simulator.
        let owner: SimulatedEnvironment?
        let action: () -> Void

        fileprivate func comesBefore(_ other: Entry) -> Bool {
            self.due == other.due ? self.tieBreak < other.tieBreak : self.due < other.due
        }
    }

    private struct Cell {
        var generation: UInt32
        /// The entry's index in the heap, or -1 if the cell is free.
        var position: Int
    }

    private var heap: [Entry] = []
    private var cells: [Cell] = []
    private var freeCells: [Int] = []

    var first: Entry? { self.heap.first }

    mutating func insert(
        due: Instant, tieBreak: UInt64, owner: SimulatedEnvironment?, action: @escaping () -> Void
    ) -> TimerID {
        let cell: Int
        if let free = self.freeCells.popLast() {
            cell = free
        } else {
            cell = self.cells.count
            self.cells.append(Cell(generation: 0, position: -1))
        }
        self.heap.append(
            Entry(due: due, tieBreak: tieBreak, cell: cell, owner: owner, action: action))
        self.cells[cell].position = self.heap.count - 1
        self.siftUp(self.heap.count - 1)
        return TimerID(cell: cell, generation: self.cells[cell].generation)
    }

    mutating func removeFirst() -> Entry? {
        self.heap.isEmpty ? nil : self.remove(at: 0)
    }

    mutating func cancel(_ timer: TimerID) {
        let cell = self.cells[timer.cell]
        guard cell.generation == timer.generation, cell.position >= 0 else { return }
        _ = self.remove(at: cell.position)
    }

    private mutating func remove(at position: Int) -> Entry {
        let last = self.heap.count - 1
        self.exchange(position, last)
        let entry = self.heap.removeLast()
        self.cells[entry.cell].position = -1
        self.cells[entry.cell].generation &+= 1
        self.freeCells.append(entry.cell)
        if position < last {
            self.siftDown(position)
            self.siftUp(position)
        }
        return entry
    }

    private mutating func siftUp(_ start: Int) {
        var child = start
        while child > 0 {
            let parent = (child - 1) / 2
            guard self.heap[child].comesBefore(self.heap[parent]) else { return }
            self.exchange(child, parent)
            child = parent
        }
    }

    private mutating func siftDown(_ start: Int) {
        var parent = start
        while true {
            var least = parent
            for child in 2 * parent + 1...2 * parent + 2
            where child < self.heap.count && self.heap[child].comesBefore(self.heap[least]) {
                least = child
            }
            guard least != parent else { return }
            self.exchange(parent, least)
            parent = least
        }
    }

    private mutating func exchange(_ a: Int, _ b: Int) {
        guard a != b else { return }
        self.heap.swapAt(a, b)
        self.cells[self.heap[a].cell].position = a
        self.cells[self.heap[b].cell].position = b
    }
}
