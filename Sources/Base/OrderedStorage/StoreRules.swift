// Validation shared by all implementations of `OrderedStore`.

extension StoreOptions {
    /// Throws `StoreError.misuse` if the store was not opened with `family`.
    public func check(_ family: Family) throws(StoreError) {
        guard self.families.indices.contains(family.index), self.families[family.index] == family
        else { throw .misuse("unknown column family \(family.name) (index \(family.index))") }
    }

    /// Throws `StoreError.misuse` unless there are families, with distinct names and with indexes
    /// that match their positions.
    public func check() throws(StoreError) {
        for (position, family) in self.families.enumerated() where family.index != position {
            throw .misuse("column family \(family.name) must have index \(position)")
        }
        guard Set(self.families.map(\.name)).count == self.families.count else {
            throw .misuse("duplicate column family name")
        }
        guard !self.families.isEmpty else {
            throw .misuse("a store needs at least one column family")
        }
    }
}

extension WriteBatch {
    /// The maximum size of a key. It fits the longest S3 key (1,024 bytes, or twice that when
    /// escaped) and the other components around it.
    public static let maxKeyBytes = 4 << 10

    /// Throws `StoreError.misuse` if the durability, a family or a key size is invalid for a store
    /// opened with `options`.
    public func check(
        _ durability: WriteDurability, for options: StoreOptions
    ) throws(StoreError) {
        let isLogged = durability != .unlogged
        guard isLogged == options.isLogged else {
            throw .misuse("\(durability) write to \(isLogged ? "an unlogged" : "a logged") store")
        }
        for change in self.changes {
            try options.check(change.family)
            guard change.longestKeyBytes <= Self.maxKeyBytes else {
                throw .misuse(
                    "key of \(change.longestKeyBytes) bytes; the limit is \(Self.maxKeyBytes)")
            }
        }
    }
}

extension WriteBatch.Change {
    public var family: Family {
        switch self {
        case .put(let family, _, _), .delete(let family, _), .deleteRange(let family, _): family
        }
    }

    /// The size of the key, or of the longer bound of a range.
    public var longestKeyBytes: Int {
        switch self {
        case .put(_, let key, _), .delete(_, let key): key.count
        case .deleteRange(_, let range): max(range.start.count, range.end?.count ?? 0)
        }
    }
}

extension KeyRange {
    /// Whether the range contains no keys.
    public var isEmpty: Bool {
        self.end.map { !KeyOrder.precedes(self.start, $0) } ?? false
    }
}

extension StoreError {
    public static let usedAfterClose = StoreError.misuse("the store is closed")
}
