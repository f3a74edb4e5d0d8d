import Formats
import OrderedStorage
import Primitives
import Wire

/// Returns one page of the items in a drive that match a search, from the drive's `SearchIndex`.
@Wire public struct SearchQuery: Query {
    public static let rules = QueryRules(tag: 75, mayAnswerFromMemory: false)
    /// The most candidates on a page. The edge must read the text of each.
    private static let maxCandidates = 64

    @Label("_") public let options: SearchOptions
    /// The items to search below, at most `CatalogLimits.mountsPerUser`. Those that the subject
    /// can't read are ignored.
    @Label("below") @Limit(CatalogLimits.mountsPerUser) public let tops: [ItemNumber]
    @Label("in") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// Whether `tops` can be results too. The drive's root never is.
    public var includesTops = false
    /// The position of the previous page's last result, which may be in another drive.
    public var after: SearchPosition?
    @Limit(CatalogLimits.listPage) public var limit: Int = CatalogLimits.listPage
    /// The folders that a timeline leaves out, except for `tops` below them.
    @Limit(PhotoFolders.maxCount) public var excluded: [ItemNumber] = []
    /// The keyed hashes of the words to find in contents, if the order is by relevance. Files whose
    /// filters have them all follow the matching names, as *candidates*.
    @Limit(WordQuery.maxTerms) public var tokens: [UInt64] = []
    /// Whether a timeline has one result for a photo and its video or raw file.
    public var pairsPhotos = false
    /// Files whose filters have one token of each of these are candidates too. It needs `tokens`.
    @Limit(WordQuery.maxTerms) public var alternatives: [TokenChoice] = []
    /// Needs `ClusterVersion.release04`. A timeline ignores it.
    public var mediaTypes: MediaTypeFilter?

    public var slot: Slot? { self.drive.slot }
    var searchesContents: Bool { !self.tokens.isEmpty && self.options.order == .relevance }

    /// The most tokens that are tested against one filter.
    var tokenCount: Int { self.alternatives.reduce(self.tokens.count) { $0 + $1.tokens.count } }

    /// Returns whether a text is a candidate.
    func mayMatch(_ filter: WordFilter) -> Bool {
        if filter.mayContain(all: self.tokens) { return true }
        return !self.alternatives.isEmpty
            && self.alternatives.allSatisfy { filter.mayContain(anyOf: $0.tokens) }
    }

    /// Answers without keeping the index, which suffices only for a small drive.
    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<SearchPage> {
        var cache = SearchCache(capacityBytes: .max)
        var loan = cache.lend(self.drive)
        return try self.answer(from: view, using: &loan, isOverdue: { false })
    }

    /// - Parameter view: A snapshot that is no older than those that the index was used with.
    func answer(
        from view: CatalogView, using loan: inout SearchCache.Loan, isOverdue: @escaping () -> Bool
    ) throws(StoreError) -> QueryResult<SearchPage> {
        guard let drive = try view.drive(self.drive).opened() else { return .noSuchBucket }
        var page = SearchPage()
        var readable: [ItemNumber: ItemAccess] = [:]
        for top in self.tops {
            // A thousand tops in deep folders take over 100,000 lookups.
            guard readable.isEmpty || !isOverdue() else {
                page.status = .tooLarge
                return .found(page)
            }
            let found = try drive.find(ItemPath(from: top))
            guard found.item != nil, found.isPresent else { continue }
            readable[top] = try drive.access(of: self.subject, to: found.items)
        }
        guard !readable.isEmpty else { return .absent }

        let isTimeline = self.options.order == .taken
        var isOff = false
        if self.searchesContents, let coverage = try drive.row()?.derived.coverage {
            isOff = coverage.revision > 0 && !coverage.indexesText
        }
        let withTexts = self.searchesContents && !isOff
        // An update that throws leaves the index inconsistent, so the loan then stays empty.
        var index = SearchIndex()
        swap(&index, &loan.index)
        page.status = try index.update(
            from: drive, withDatesTaken: isTimeline, withTexts: withTexts, within: loan.limits)
        loan.index = index
        guard page.status == .ready else { return .found(page) }

        let tops = self.tops.filter { readable[$0] != nil }
        var budget = ScanBudget(rows: loan.limits.rowsPerScan, in: view, isOverdue: isOverdue)
        var scanned: DriveView?
        if withTexts, try drive.scanPolicy() != nil { scanned = drive }
        let matches =
            try isTimeline
            ? index.timeline(of: self, below: tops, &budget)
            : index.matches(of: self, below: tops, withTexts: withTexts, scanned: scanned, &budget)
        budget.settle()
        if budget.isSpent { page.status = .tooLarge }
        (page.total, page.months) = (matches.total, matches.months)
        page.content = matches.content
        page.content.isOff = isOff
        if self.pairsPhotos {
            page.withLocation = UInt64(matches.withLocation.count)
            page.undecoded = matches.undecoded
        }
        page.results = try self.results(for: matches, in: drive, readable)
        return .found(page)
    }

    /// Reads the items of as many matches as fit on a page.
    private func results(
        for matches: SearchIndex.Matches, in drive: DriveView, _ readable: [ItemNumber: ItemAccess]
    ) throws(StoreError) -> Page<SearchResult, SearchPosition> {
        let view = drive.view
        var page = Page<SearchResult, SearchPosition>()
        var budget = PageBudget(self.limit, in: view)
        var candidatesLeft = Self.maxCandidates
        var paths: [ItemNumber: [Item]] = [:]
        for key in matches.best {
            guard !budget.isSpent, candidatesLeft > 0 else { return page }
            let position = SearchPosition(key: key, drive: self.drive)
            page.next = position
            guard let item = try drive.item(key.number) else { continue }
            if paths[item.folder] == nil { paths[item.folder] = try drive.folders(above: item) }
            guard let folders = paths[item.folder],
                let access = (folders + [item]).compactMap({ readable[$0.number] }).last
            else { continue }
            var result = SearchResult(
                located: LocatedItem(item, in: folders, for: access), position: position)
            if self.options.order == .taken, let file = item.file, try !drive.isWithheld(file) {
                let row = try view.thumbnails(of: file.head.manifest, in: self.drive)
                result.details = row?.details
                if matches.withLocation.contains(key.number) { result.details?.hasLocation = true }
            }
            for number in matches.companions[key.number] ?? [] {
                guard let companion = try drive.item(number) else { continue }
                result.companions.append(LocatedItem(companion, in: folders, for: access))
            }
            // Rank 0 is a candidate: its name doesn't match, and its filter may be a false
            // positive. So the result includes the text, for the edge to check.
            if self.searchesContents, key.rank == 0 {
                // Even a match without a snippet would reveal the words of quarantined content.
                guard let file = item.file, try !drive.isWithheld(file),
                    let row = try drive.textRow(of: file.head.manifest)
                else { continue }
                result.text = try FoundObject(
                    row.head ?? file.head, in: self.drive, withManifest: true, view)
                candidatesLeft -= 1
            }
            budget.step(adding: result, to: &page.items)
        }
        if !matches.hasMore { page.next = nil }
        return page
    }
}

/// The keyed hashes of the terms under which one word of a search may be indexed.
@Wire public struct TokenChoice: WireMessage, Equatable {
    @Label("_") @Limit(WordQuery.maxTerms) public let tokens: [UInt64]
}

/// One page of a drive's search results.
@Wire public struct SearchPage: WireMessage, Equatable {
    public enum Status: UInt8, WireMessage {
        case ready = 0
        /// The index is being built. Each repetition of the query continues that work.
        case indexing = 1
        /// The index doesn't fit into the node's `SearchCache`, or scanning it took too long.
        case tooLarge = 2
    }

    /// Unless it is `.ready`, the page has only some of the results, or none.
    public fileprivate(set) var status: Status = .ready
    public fileprivate(set) var results = Page<SearchResult, SearchPosition>()
    /// The number of results on all pages, without candidates.
    @Limit(Int.max) public fileprivate(set) var total = 0
    /// A timeline's `total` by month. January 2015 is 201501.
    @Limit(200 * 12) public fileprivate(set) var months: [UInt32: UInt32] = [:]
    /// Only for a query with `tokens`.
    public fileprivate(set) var content = ContentStatus()
    /// The number of photos that contain a location. Only for a query with `pairsPhotos`.
    public fileprivate(set) var withLocation: UInt64 = 0
    /// Likewise, the number of those for which that isn't known yet.
    public fileprivate(set) var undecoded: UInt64 = 0
}

extension CatalogAnswer {
    /// The answer to a search that had no time to look at its drive.
    public static var skippedSearch: CatalogAnswer {
        var page = SearchPage()
        page.status = .tooLarge
        return SearchQuery.erase(.found(page))
    }
}

/// What a search in contents has left out, among the files that the user may read.
@Wire public struct ContentStatus: WireMessage, Equatable {
    /// The number of files whose text hasn't been extracted yet.
    public var unindexed: UInt64 = 0
    /// The number of files with more text than `PlainText.maxBytes`.
    public var truncated: UInt64 = 0
    /// Whether a file's filter didn't fit in memory, or its text couldn't be read.
    public var isLimited = false
    /// Whether only names were searched.
    public var isOff = false
}

@Wire public struct SearchResult: WireMessage, Equatable {
    public let located: LocatedItem
    public let position: SearchPosition
    /// Only in a timeline, and once the file is decoded.
    public fileprivate(set) var details: MediaDetails?
    /// A candidate's text, which may turn out not to match.
    public fileprivate(set) var text: FoundObject?
    /// A photo's video or raw file.
    @Limit(3) public fileprivate(set) var companions: [LocatedItem] = []
}

/// A result's position among the results from all drives. Lesser positions come first.
@Wire public struct SearchPosition: WireMessage, Comparable {
    /// The position within a drive: the best match first, and then the newest.
    @Wire struct Key: WireMessage, Comparable {
        let rank: UInt8
        let milliseconds: Int64
        let number: ItemNumber

        static func < (a: Self, b: Self) -> Bool {
            (a.rank, a.milliseconds, a.number.rawValue)
                > (b.rank, b.milliseconds, b.number.rawValue)
        }
    }

    let key: Key
    public let drive: BucketName

    /// The date that the search's order uses.
    public var date: Timestamp { Timestamp(milliseconds: self.key.milliseconds) }

    public static func < (a: Self, b: Self) -> Bool {
        a.key == b.key ? a.drive < b.drive : a.key < b.key
    }
}
