/// A first-in, first-out queue with amortized O(1) `append` and `popFirst`.
///
/// Its frequent operations are public and inlinable, so that other modules can specialize them.
public struct Fifo<Element: Sendable>: Sendable {
    @usableFromInline var elements: [Element?] = []
    @usableFromInline var head = 0

    public init() {}

    @inlinable public var count: Int { self.elements.count - self.head }
    @inlinable public var isEmpty: Bool { self.count == 0 }
    /// The element that ``popFirst()`` would return.
    @inlinable public var first: Element? { self.isEmpty ? nil : self.elements[self.head] }

    @inlinable
    public mutating func append(_ element: Element) { self.elements.append(element) }

    @inlinable
    public mutating func popFirst() -> Element? {
        guard self.head < self.elements.count else { return nil }
        let element = self.elements[self.head].take()
        self.head += 1
        if self.head == self.elements.count {
            self.elements.removeAll(keepingCapacity: true)
            self.head = 0
        } else if self.head >= 64, self.head * 2 >= self.elements.count {
            // Popped elements leave empty entries before `head`. Removing them only once they fill
            // half of the array keeps the cost of shifting the rest at O(1) per pop.
            self.elements.removeFirst(self.head)
            self.head = 0
        }
        return element
    }

    public mutating func prepend(_ element: Element) {
        if self.head > 0 {
            self.head -= 1
            self.elements[self.head] = element
        } else {
            self.elements.insert(element, at: 0)
        }
    }

    /// Removes and returns the matching elements in O(n).
    public mutating func remove(where matches: (Element) -> Bool) -> [Element] {
        var removed: [Element] = []
        var kept: [Element?] = []
        for element in self.elements[self.head...] {
            guard let element else { continue }
            if matches(element) { removed.append(element) } else { kept.append(element) }
        }
        self.elements = kept
        self.head = 0
        return removed
    }
}
