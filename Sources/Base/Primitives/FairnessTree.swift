/// What each tenant holds of a full table, and who must give something up.
///
/// If the oldest item went, one tenant could flush everybody else's. So the tenant with the most
/// loses one, and within it the division with the most, and so on: each item has a *path* of names,
/// such as a tenant, a link and an address. More links or addresses thus protect nothing.
///
/// For example, visitors hold three items at `[visitors, link, eve]` and one at `[visitors, link,
/// ben]`, and Ada holds three. The visitors have the most, and among them Eve, so she loses one.
/// She would also lose one to a new item of Ben's, while a new one of her own is refused.
///
/// The result doesn't depend on the order of any dictionary, so commands may use it. A change takes
/// O(log n) for each name of the path, and `remove` also searches its division, newest item first.
public struct FairnessTree<Item: Equatable & Sendable>: Sendable {
    // Each division is a `FairnessTree` too. The root has no name.
    @usableFromInline var name = ""
    /// The weight and the number of the items, including those of all divisions.
    @usableFromInline var total = (weight: 0, count: 0)
    /// The `number` of the last addition.
    @usableFromInline var number: UInt64 = 0
    /// The items whose paths end here, and their weights. They lose only if there is no division.
    @usableFromInline var own: (items: [Item], weights: [Int]) = ([], [])
    /// A binary heap of the divisions that hold anything. The first one is the next to lose.
    @usableFromInline var divisions: [FairnessTree] = []
    @usableFromInline var indexes: [String: Int] = [:]

    @inlinable public init() {}

    /// Charges an item to each division on its path.
    ///
    /// - Parameters:
    ///   - item: `nil` for something that counts against its holder, but can't be taken away.
    ///   - number: Breaks ties: the division whose last addition had the lowest number loses, and
    ///     then the one with the greatest name.
    @inlinable public mutating func add(
        _ item: Item?, at path: ArraySlice<String>, weight: Int = 1, number: UInt64 = 0
    ) {
        self.total = (self.total.weight + weight, self.total.count + (item == nil ? 0 : 1))
        self.number = number
        if let name = path.first {
            self.change(name) { $0.add(item, at: path.dropFirst(), weight: weight, number: number) }
        } else if let item {
            self.own.items.append(item)
            self.own.weights.append(weight)
        }
    }

    /// Removes an item and returns its weight, or `nil` if it isn't at that path.
    @discardableResult
    @inlinable public mutating func remove(_ item: Item, at path: ArraySlice<String>) -> Int? {
        var weight: Int?
        if let name = path.first {
            self.change(name) { weight = $0.remove(item, at: path.dropFirst()) }
        } else if let index = self.own.items.lastIndex(of: item) {
            self.own.items.remove(at: index)
            weight = self.own.weights.remove(at: index)
        }
        if let weight { self.total = (self.total.weight - weight, self.total.count - 1) }
        return weight
    }

    /// Returns the items of the division that must lose one, in the order of their addition. The
    /// caller knows which of them is missed least.
    @inlinable public var victims: [Item] { self.divisions.first?.victims ?? self.own.items }

    /// Returns the items of the division that must lose one to a newcomer of weight 1, or none if
    /// the newcomer is refused.
    ///
    /// Only those lose who would still have as much as the newcomer's division. Otherwise two of
    /// them would take turns at displacing each other. If there are none, the search continues
    /// within the newcomer's division.
    ///
    /// - Parameter isExpendable: Whether a division loses even its only item to one that has none.
    @inlinable public func victims(
        for newcomer: ArraySlice<String>, isExpendable: (Item) -> Bool = { _ in false }
    ) -> [Item] {
        guard let name = newcomer.first, let largest = self.divisions.first else { return [] }
        guard let own = self.indexes[name].map({ self.divisions[$0] }) else {
            return largest.total.weight > 1 ? largest.victims : largest.victims.filter(isExpendable)
        }
        if largest.total.weight > own.total.weight + 1 { return largest.victims }
        return own.victims(for: newcomer.dropFirst(), isExpendable: isExpendable)
    }

    /// Changes a division, which exists only while it holds anything, and restores the heap.
    @inlinable mutating func change(_ name: String, _ body: (inout Self) -> Void) {
        var index = self.indexes[name] ?? self.divisions.count
        if index == self.divisions.count {
            self.divisions.append(Self())
            self.divisions[index].name = name
        }
        body(&self.divisions[index])
        if self.divisions[index].total == (0, 0) {
            self.divisions.swapAt(index, self.divisions.count - 1)
            self.indexes[self.divisions.removeLast().name] = nil
            guard index < self.divisions.count else { return }
        }
        // Move the division at `index` up or down, until it is between its parent and its children.
        while true {
            var other = (index - 1) / 2
            if !self.precedes(index, other) {
                other = 2 * index + (self.precedes(2 * index + 2, 2 * index + 1) ? 2 : 1)
                guard self.precedes(other, index) else { break }
            }
            self.divisions.swapAt(index, other)
            self.indexes[self.divisions[index].name] = index
            index = other
        }
        self.indexes[self.divisions[index].name] = index
    }

    /// Returns whether there is a division at `index` that loses before the one at `other`.
    @inlinable func precedes(_ index: Int, _ other: Int) -> Bool {
        guard index < self.divisions.count, index != other else { return false }
        let (a, b) = (self.divisions[index].rank, self.divisions[other].rank)
        return a == b ? self.divisions[index].name > self.divisions[other].name : a > b
    }

    /// The greatest loses first. A division with nothing to lose comes last, whatever its weight.
    @inlinable var rank: (Int, UInt64) {
        (self.total.count > 0 ? self.total.weight : -1, ~self.number)
    }
}
