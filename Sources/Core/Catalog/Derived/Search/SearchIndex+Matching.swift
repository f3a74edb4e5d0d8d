import OrderedStorage
import Primitives

/// Matching a search against a drive's entries.
///
/// A *match* has the search's words in its name or path. A *candidate* doesn't, but its text may
/// contain them according to a filter, which has false positives.
extension SearchIndex {
    /// The best matches after a query's cursor.
    struct Matches {
        fileprivate(set) var best: [SearchPosition.Key] = []
        /// The number of matches, including those before the cursor. Candidates don't count.
        var total = 0
        var months: [UInt32: UInt32] = [:]
        /// The files that share a photo's place in a timeline.
        var companions: [ItemNumber: [ItemNumber]] = [:]
        /// The photos that contain a location, or whose companions do.
        var withLocation: Set<ItemNumber> = []
        var undecoded: UInt64 = 0
        fileprivate(set) var content = ContentStatus()
        fileprivate(set) var hasMore = false
        /// The worst match that is known to be needed, once there are more than enough.
        private var cutoff: SearchPosition.Key?

        mutating func add(_ key: SearchPosition.Key, limit: Int) {
            if let cutoff, cutoff < key { return }
            self.best.append(key)
            if self.best.count > 2 * limit { self.trim(to: limit) }
        }

        /// Adds a match or a candidate, unless it is a candidate that virus scanning withholds.
        ///
        /// Dropping that later would be too late: the page's cursor and its length would still show
        /// that the content has the words.
        fileprivate mutating func add(
            _ key: SearchPosition.Key, limit: Int, scanned drive: DriveView?,
            _ budget: inout ScanBudget
        ) throws(StoreError) {
            if let cutoff, cutoff < key { return }
            if key.rank == 0, let drive {
                budget.spend(SearchIndex.stepsPerVerdict)
                guard let file = try drive.item(key.number)?.file, try !drive.isWithheld(file)
                else { return }
            }
            self.add(key, limit: limit)
        }

        mutating func trim(to limit: Int) {
            self.best.sort()
            guard self.best.count > limit else { return }
            self.best.removeLast(self.best.count - limit)
            (self.cutoff, self.hasMore) = (self.best.last, true)
        }
    }

    /// The steps of a `ScanBudget` for visiting an entry, for keeping a match among the best, and
    /// for testing a token against a filter. Ranking a match takes a second pass over its name.
    static let stepsPerEntry = 16
    private static let stepsPerMatch = 32
    private static let stepsPerToken = 64
    /// The steps for looking up a file and its verdict.
    private static let stepsPerVerdict = 8_192

    /// Scans the entries, latest first, until the budget is spent. The index must be up to date.
    ///
    /// - Parameters:
    ///   - tops: The items that the user may read with everything below them.
    ///   - withTexts: Whether to find candidates too, which get rank 0.
    ///   - scanned: The drive, if `withTexts` is set and virus scanning may withhold its files.
    func matches(
        of query: SearchQuery, below tops: [ItemNumber], withTexts: Bool, scanned: DriveView?,
        _ budget: inout ScanBudget
    ) throws(StoreError) -> Matches {
        let (options, limit) = (query.options, query.limit)
        let matcher = NameMatcher(options.text)
        let media = query.mediaTypes.map(MediaTypeFilter.Matcher.init)
        let types = options.types.reduce(options.types.isEmpty ? ~0 : 0) { $0 | 1 << $1.rawValue }
        let from = options.from?.milliseconds ?? .min
        let until = options.until?.milliseconds ?? .max
        let after = query.after?.key
        // The cursor may come from another drive, where the same key can occur. Drives break such
        // ties by name, so an equal key is still to come if this drive sorts later.
        let includesAfter = query.after.map { $0.drive < query.drive } ?? false
        // The same in all drives, also in one whose texts aren't indexed.
        let minNameRank: UInt8 = query.searchesContents ? 1 : 0
        let filterSteps = withTexts ? query.tokenCount * Self.stepsPerToken : 0
        var paths = VisiblePaths(self, matcher, query, tops)

        var matches = Matches()
        // Siblings are mostly adjacent.
        var folder = (position: Entry.detached, words: NameMatcher.Words?.none)
        try self.names.withUnsafeBufferPointer { (names) throws(StoreError) in
            // Later entries tend to be newer, and then few matches pass the cutoff. The root is
            // first.
            for position in self.entries.indices.dropFirst().reversed() {
                guard budget.spend(Self.stepsPerEntry) else { break }
                let entry = self.entries[position]
                let date = entry.date(in: options.order)
                guard types >> entry.type.rawValue & 1 != 0, from <= date, date < until else {
                    continue
                }
                if entry.parent != folder.position {
                    folder = (entry.parent, paths.words(below: entry.parent, names, &budget))
                }
                // This comes first, so that a hidden file's words can't affect the answer.
                guard folder.words != nil || (query.includesTops && paths.isTop[position])
                else { continue }
                let name = UnsafeBufferPointer(rebasing: names[entry.name])
                guard media?.admits(entry, name, &budget) ?? true else { continue }
                let isCandidate =
                    withTexts ? self.texts.mayContain(query, in: entry, &matches.content) : false
                let steps = matcher.steps(forNameOf: name.count)
                budget.spend(steps + (entry.text >= 0 ? filterSteps : 0))
                var rank: UInt8 = 0
                if let nameRank = matcher.rank(of: name, inherited: folder.words ?? 0) {
                    rank = minNameRank + nameRank
                    matches.total += 1
                } else if !isCandidate {
                    continue
                }
                budget.spend(steps + Self.stepsPerMatch)
                let key = SearchPosition.Key(
                    rank: options.order == .relevance ? rank : 0, milliseconds: date,
                    number: entry.number)
                if let after, includesAfter ? key < after : key <= after { continue }
                try matches.add(key, limit: limit, scanned: scanned, &budget)
            }
        }
        matches.trim(to: limit)
        return matches
    }
}

/// Finds a search's words in the part of each path that the user can see. Each folder's name is
/// matched once per search, so the index has no paths that a move would outdate.
private struct VisiblePaths {
    private enum Folder {
        case unknown, hidden
        case visible(NameMatcher.Words)
    }

    private let entries: [SearchIndex.Entry]
    private let matcher: NameMatcher
    private let query: SearchQuery
    private(set) var isTop: [Bool]
    private var folders: [Folder]

    init(_ index: SearchIndex, _ matcher: NameMatcher, _ query: SearchQuery, _ tops: [ItemNumber]) {
        (self.entries, self.matcher, self.query) = (index.entries, matcher, query)
        self.folders = Array(repeating: .unknown, count: index.entries.count)
        self.isTop = Array(repeating: false, count: index.entries.count)
        for top in tops.compactMap({ index.positions[$0] }) { self.isTop[Int(top)] = true }
    }

    /// Returns the words that a folder passes on to its children, or `nil` if they are hidden.
    mutating func words(
        below folder: Int32, _ names: UnsafeBufferPointer<UInt8>, _ budget: inout ScanBudget,
        depth: Int = 0
    ) -> NameMatcher.Words? {
        guard folder != SearchIndex.Entry.detached, depth <= CatalogLimits.itemDepth else {
            return nil
        }
        let position = Int(folder)
        switch self.folders[position] {
        case .visible(let words): return words
        case .hidden: return nil
        case .unknown: self.folders[position] = .hidden
        }
        let entry = self.entries[position]
        let above = self.words(below: entry.parent, names, &budget, depth: depth + 1)
        guard above != nil || self.isTop[position] else { return nil }
        var words = above ?? 0
        // The name of the one folder that is searched would match everything.
        if self.query.options.matchesPaths, above != nil || self.query.includesTops {
            budget.spend(self.matcher.steps(forNameOf: entry.name.count))
            words |= self.matcher.words(in: UnsafeBufferPointer(rebasing: names[entry.name]))
        }
        self.folders[position] = .visible(words)
        return words
    }
}

extension SearchIndex.Entry {
    fileprivate func date(in order: SearchOptions.Order) -> Int64 {
        switch order {
        case .relevance, .modified, .taken: self.modified
        case .updated: self.updated
        }
    }
}
