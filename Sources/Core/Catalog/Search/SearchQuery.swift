import OrderedStorage
import Primitives
import Wire

/// Returns one page of the items in a drive that match a search, from the drive's `SearchIndex`.
package struct SearchQuery: Query {
    package static let rules = QueryRules(tag: 75, answerTag: 75, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    /// The items to search below, at most `CatalogLimits.mountsPerUser`. Those that the subject
    /// can't read are ignored.
    package let tops: [ItemNumber]
    /// Whether `tops` can be results too. The drive's root never is.
    package var includesTops = false
    package let terms: SearchTerms
    /// The position of the previous page's last result, which may be in another drive.
    package var after: SearchPosition?
    /// At most `CatalogLimits.listPage`.
    package var limit = CatalogLimits.listPage

    package init(
        _ terms: SearchTerms, below tops: [ItemNumber], in drive: BucketName,
        for subject: some SubjectConvertible
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.tops = tops
        self.terms = terms
    }

    package var slot: Slot? { self.drive.slot }

    /// Answers without keeping the index, which suffices only for a small drive.
    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<SearchPage> {
        var cache = SearchCache(capacityBytes: .max)
        return try self.answer(from: view, using: &cache)
    }

    /// - Parameter view: A snapshot that is no older than those that `cache` was used with.
    func answer(
        from view: CatalogView, using cache: inout SearchCache
    ) throws(StoreError) -> QueryResult<SearchPage> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner() else { return .noSuchBucket }
        var readable: [ItemNumber: ItemAccess] = [:]
        for top in self.tops {
            let found = try drive.find(ItemPath(from: top))
            guard found.item != nil, found.isPresent else { continue }
            readable[top] = try drive.access(of: self.subject, to: found.items, ownedBy: owner)
        }
        guard !readable.isEmpty else { return .absent }

        var index = cache.take(self.drive)
        var page = SearchPage()
        page.status = try index.update(
            from: drive, withDatesTaken: self.terms.order == .taken, within: cache.limits)
        defer { cache.put(index, of: self.drive) }
        guard page.status == .ready else { return .found(page) }

        let matches = index.matches(of: self, below: self.tops.filter { readable[$0] != nil })
        page.total = matches.total
        var budget = PageBudget(self.limit, in: view)
        var paths: [ItemNumber: [Item]] = [:]
        for key in matches.best {
            guard !budget.isSpent else { return .found(page) }
            let position = SearchPosition(key: key, drive: self.drive)
            page.results.next = position
            guard let item = try drive.item(key.number) else { continue }
            if paths[item.folder] == nil { paths[item.folder] = try drive.folders(above: item) }
            guard let folders = paths[item.folder],
                let access = (folders + [item]).compactMap({ readable[$0.number] }).last
            else { continue }
            let place = LocatedItem(item, in: folders, for: access)
            budget.step(
                adding: SearchResult(place: place, position: position), to: &page.results.items)
        }
        if !matches.hasMore { page.results.next = nil }
        return .found(page)
    }
}

/// One page of a drive's search results.
package struct SearchPage: Equatable, Sendable {
    package enum Status: UInt8, Sendable {
        case ready = 0
        /// The index is being built. Each repetition of the query continues that work.
        case indexing = 1
        /// The index doesn't fit into the node's `SearchCache`.
        case tooLarge = 2
    }

    /// Unless it is `.ready`, the page is empty.
    package fileprivate(set) var status = Status.ready
    package fileprivate(set) var results = Page<SearchResult, SearchPosition>()
    /// The number of results on all pages.
    package fileprivate(set) var total = 0
}

package struct SearchResult: Equatable, Sendable {
    package let place: LocatedItem
    package let position: SearchPosition
}

/// A result's position among the results from all drives. Lesser positions come first.
package struct SearchPosition: Comparable, Sendable {
    /// The position within a drive: the best match first, and then the newest.
    struct Key: Comparable, Sendable {
        let rank: UInt8
        let milliseconds: Int64
        let number: ItemNumber

        static func < (a: Self, b: Self) -> Bool {
            (a.rank, a.milliseconds, a.number.rawValue)
                > (b.rank, b.milliseconds, b.number.rawValue)
        }
    }

    let key: Key
    package let drive: BucketName

    /// The date that the search's order uses.
    package var date: Timestamp { Timestamp(milliseconds: self.key.milliseconds) }

    package static func < (a: Self, b: Self) -> Bool {
        a.key == b.key ? a.drive < b.drive : a.key < b.key
    }
}

extension SearchQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.writeArray(self.tops) { $0.write($1.rawValue) }
        writer.write(self.terms)
        writer.write(self.includesTops)
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.drive = try BucketName(from: &reader)
        self.subject = try Subject(from: &reader)
        self.tops = try reader.readArray(field: "tops", limit: CatalogLimits.mountsPerUser) {
            (reader) throws(FormatError) in ItemNumber(rawValue: try reader.read())
        }
        self.terms = try SearchTerms(from: &reader)
        self.includesTops = try reader.readBool()
        self.after = try reader.readOptionalMessage()
        self.limit = try reader.readPageLimit(CatalogLimits.listPage)
    }
}

extension SearchPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.status.rawValue)
        writer.write(self.results)
        writer.write(UInt32(clamping: self.total))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let status = Status(rawValue: try reader.read()) else {
            throw .invalid(field: "status", offset: at)
        }
        self.status = status
        self.results = try Page(from: &reader)
        self.total = Int(try reader.read(UInt32.self))
    }
}

extension SearchResult: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.place)
        writer.write(self.position)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.place = try LocatedItem(from: &reader)
        self.position = try SearchPosition(from: &reader)
    }
}

extension SearchPosition: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.key.rank)
        writer.write(self.key.milliseconds)
        writer.write(self.key.number.rawValue)
        writer.write(self.drive)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.key = Key(
            rank: try reader.read(), milliseconds: try reader.read(),
            number: ItemNumber(rawValue: try reader.read()))
        self.drive = try BucketName(from: &reader)
    }
}
