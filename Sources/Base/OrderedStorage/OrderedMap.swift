import Primitives

/// A copy-on-write map sorted by the bytes of its keys. A copy is a cheap snapshot.
///
/// It is a two-level tree: an array of leaves with at most `leafCapacity` pairs each. A lookup is
/// O(log n). The first change after a copy duplicates one leaf and the root array, which is
/// acceptable up to millions of pairs.
public struct OrderedMap<Value: Sendable>: Sendable {
    private struct Pair: Sendable {
        let key: [UInt8]
        var value: Value
    }

    /// The position of a pair, or its insertion point.
    private struct Position: Equatable {
        var leaf: Int
        var offset: Int
    }

    private static var leafCapacity: Int { 64 }

    /// Never contains an empty leaf.
    private var leaves: [[Pair]] = []
    public private(set) var count = 0

    public init() {}
    public var isEmpty: Bool { self.count == 0 }

    public subscript(key: [UInt8]) -> Value? {
        let position = self.position(atOrAfter: key)
        guard let pair = self.pair(at: position), pair.key == key else { return nil }
        return pair.value
    }

    public mutating func set(_ key: [UInt8], to value: Value) {
        guard !self.leaves.isEmpty else {
            var first: [Pair] = []
            first.reserveCapacity(Self.leafCapacity / 4)
            first.append(Pair(key: key, value: value))
            self.leaves = [first]
            self.count = 1
            return
        }
        // Use the last leaf that starts at or before the key, so that ascending inserts fill leaves
        // in order.
        let leaf = max(0, self.leaf(after: key) - 1)
        let offset = Self.offset(atOrAfter: key, in: self.leaves[leaf])
        if offset < self.leaves[leaf].count, self.leaves[leaf][offset].key == key {
            self.leaves[leaf][offset].value = value
            return
        }
        self.leaves[leaf].insert(Pair(key: key, value: value), at: offset)
        self.count += 1
        self.splitIfFull(leaf)
    }

    public mutating func remove(_ key: [UInt8]) {
        let position = self.position(atOrAfter: key)
        guard let pair = self.pair(at: position), pair.key == key else { return }
        self.leaves[position.leaf].remove(at: position.offset)
        self.count -= 1
        if self.leaves[position.leaf].isEmpty { self.leaves.remove(at: position.leaf) }
    }

    public mutating func remove(in range: KeyRange) {
        guard !range.isEmpty else { return }
        let start = self.position(atOrAfter: range.start)
        let end = range.end.map { self.position(atOrAfter: $0) } ?? self.end
        guard start != end else { return }
        let before = self.leaves[start.leaf].prefix(start.offset)
        let after = end.leaf < self.leaves.count ? self.leaves[end.leaf].dropFirst(end.offset) : []
        let touched = start.leaf..<min(end.leaf + 1, self.leaves.count)
        let removed = self.leaves[touched].reduce(0) { $0 + $1.count } - before.count - after.count
        self.leaves.replaceSubrange(
            touched, with: [Array(before), Array(after)].filter { !$0.isEmpty })
        self.count -= removed
    }

    /// Returns the last pair whose key is less than or equal to `key`.
    public func last(atOrBefore key: [UInt8]) -> (key: [UInt8], value: Value)? {
        let leaf = self.leaf(after: key) - 1
        guard leaf >= 0 else { return nil }
        let offset = Self.offset(atOrAfter: key, in: self.leaves[leaf])
        let pairs = self.leaves[leaf]
        let isExact = offset < pairs.count && pairs[offset].key == key
        let pair = pairs[isExact ? offset : offset - 1]
        return (pair.key, pair.value)
    }

    private mutating func splitIfFull(_ leaf: Int) {
        let count = self.leaves[leaf].count
        guard count > Self.leafCapacity else { return }
        // Split the last leaf unevenly, so that ascending inserts leave full leaves.
        let isLast = leaf == self.leaves.count - 1
        let kept = isLast ? count - 1 : count / 2
        let moved = Array(self.leaves[leaf][kept...])
        self.leaves[leaf].removeSubrange(kept...)
        self.leaves.insert(moved, at: leaf + 1)
    }

    private var end: Position { Position(leaf: self.leaves.count, offset: 0) }

    private func pair(at position: Position) -> Pair? {
        guard position.leaf < self.leaves.count else { return nil }
        return self.leaves[position.leaf][position.offset]
    }

    private func position(atOrAfter key: [UInt8]) -> Position {
        let leaf = self.leaf(after: key) - 1
        guard leaf >= 0 else { return Position(leaf: 0, offset: 0) }
        let offset = Self.offset(atOrAfter: key, in: self.leaves[leaf])
        guard offset < self.leaves[leaf].count else { return Position(leaf: leaf + 1, offset: 0) }
        return Position(leaf: leaf, offset: offset)
    }

    /// Returns the index of the first leaf whose first key is greater than `key`.
    private func leaf(after key: [UInt8]) -> Int {
        self.leaves.partitioningIndex { KeyOrder.precedes(key, $0[0].key) }
    }

    private static func offset(atOrAfter key: [UInt8], in pairs: [Pair]) -> Int {
        pairs.partitioningIndex { !KeyOrder.precedes($0.key, key) }
    }
}

extension OrderedMap {
    /// Iterates over a range of the map as it was when the cursor was created.
    public struct Cursor {
        private let map: OrderedMap
        private let range: KeyRange
        private var position: Position

        public init(over map: OrderedMap, in range: KeyRange) {
            self.map = map
            self.range = range
            self.position = map.position(atOrAfter: range.start)
        }

        public mutating func next() -> (key: [UInt8], value: Value)? {
            guard let pair = self.map.pair(at: self.position) else { return nil }
            if let end = self.range.end, !KeyOrder.precedes(pair.key, end) { return nil }
            self.position.offset += 1
            if self.position.offset == self.map.leaves[self.position.leaf].count {
                self.position = Position(leaf: self.position.leaf + 1, offset: 0)
            }
            return (pair.key, pair.value)
        }

        public mutating func seek(_ key: [UInt8]) {
            let isBelow = KeyOrder.precedes(key, self.range.start)
            self.position = self.map.position(atOrAfter: isBelow ? self.range.start : key)
        }
    }
}

/// The bytewise order of keys, as in RocksDB's default comparator.
public enum KeyOrder {
    /// Returns whether `a` sorts before `b`. Unlike `lexicographicallyPrecedes`, it compares eight
    /// bytes at a time.
    public static func precedes(_ a: [UInt8], _ b: [UInt8]) -> Bool {
        a.withUnsafeBytes { a in
            b.withUnsafeBytes { b in
                let common = min(a.count, b.count)
                var offset = 0
                while offset + 8 <= common {
                    let left = a.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                    let right = b.loadUnaligned(fromByteOffset: offset, as: UInt64.self)
                    if left != right { return left.bigEndian < right.bigEndian }
                    offset += 8
                }
                while offset < common {
                    if a[offset] != b[offset] { return a[offset] < b[offset] }
                    offset += 1
                }
                return a.count < b.count
            }
        }
    }
}
