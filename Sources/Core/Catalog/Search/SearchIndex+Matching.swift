import Primitives

extension SearchIndex {
    /// The best matches after a query's cursor.
    struct Matches {
        fileprivate(set) var best: [SearchPosition.Key] = []
        /// The number of matches, including those before the cursor.
        fileprivate(set) var total = 0
        fileprivate(set) var hasMore = false
        /// The worst match that is known to be needed, once there are more than enough.
        private var cutoff: SearchPosition.Key?

        fileprivate mutating func add(_ key: SearchPosition.Key, limit: Int) {
            if let cutoff, cutoff < key { return }
            self.best.append(key)
            if self.best.count > 2 * limit { self.trim(to: limit) }
        }

        fileprivate mutating func trim(to limit: Int) {
            self.best.sort()
            guard self.best.count > limit else { return }
            self.best.removeLast(self.best.count - limit)
            (self.cutoff, self.hasMore) = (self.best.last, true)
        }
    }

    /// Scans all entries. The index must be up to date.
    ///
    /// - Parameter tops: The items that the user may read with everything below them.
    func matches(of query: SearchQuery, below tops: [ItemNumber]) -> Matches {
        let (options, limit) = (query.options, query.limit)
        let matcher = NameMatcher(options.text)
        let types = options.types.reduce(options.types.isEmpty ? ~0 : 0) { $0 | 1 << $1.rawValue }
        let (from, until) = (
            options.from?.milliseconds ?? .min, options.until?.milliseconds ?? .max
        )
        let after = query.after?.key
        let includesAfter = query.after.map { $0.drive < query.drive } ?? false
        var isTop = [Bool](repeating: false, count: self.entries.count)
        for position in tops.compactMap({ self.positions[$0] }) { isTop[Int(position)] = true }

        var matches = Matches()
        // Siblings are mostly adjacent.
        var folder = (position: Entry.detached, isVisible: false)
        self.names.withUnsafeBufferPointer { names in
            // Later entries tend to be newer, and then few matches pass the cutoff. The root is
            // first.
            for position in self.entries.indices.dropFirst().reversed() {
                let entry = self.entries[position]
                let date = entry.date(in: options.order)
                guard types >> entry.type.rawValue & 1 != 0, from <= date, date < until else {
                    continue
                }
                if entry.parent != folder.position {
                    folder = (entry.parent, self.isWithin(isTop, entry.parent))
                }
                guard folder.isVisible || (query.includesTops && isTop[position]),
                    let rank = matcher.rank(of: UnsafeBufferPointer(rebasing: names[entry.name]))
                else { continue }
                matches.total += 1
                let key = SearchPosition.Key(
                    rank: options.order == .relevance ? rank : 0, milliseconds: date,
                    number: entry.number)
                if let after, includesAfter ? key < after : key <= after { continue }
                matches.add(key, limit: limit)
            }
        }
        matches.trim(to: limit)
        return matches
    }

    /// Returns whether an entry is one of the tops, or below one.
    private func isWithin(_ isTop: [Bool], _ position: Int32) -> Bool {
        var position = position
        for _ in 0...CatalogLimits.itemDepth {
            guard position != Entry.detached else { break }
            if isTop[Int(position)] { return true }
            position = self.entries[Int(position)].parent
        }
        return false
    }
}

extension SearchIndex.Entry {
    fileprivate func date(in order: SearchOptions.Order) -> Int64 {
        switch order {
        case .relevance, .modified: self.modified
        case .updated: self.updated
        case .taken: self.taken ?? self.modified
        }
    }
}
