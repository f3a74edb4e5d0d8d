import Catalog
import ClusterClient
import Formats
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// A search across drives. Each drive's group finds its best results, and the edge merges them.
package struct DriveSearch: Sendable {
    /// One page of merged results.
    package struct Page: Sendable {
        package fileprivate(set) var results: [SearchResult] = []
        /// The number of results on all pages, except those that were found by their contents.
        package fileprivate(set) var total = 0
        /// See `SearchPage.months`.
        package fileprivate(set) var months: [UInt32: UInt32] = [:]
        /// See `SearchPage.withLocation` and `SearchPage.undecoded`.
        package fileprivate(set) var withLocation: UInt64 = 0
        package fileprivate(set) var undecoded: UInt64 = 0
        /// What a search in contents has left out, or `nil` for any other search.
        package fileprivate(set) var content: ContentStatus?
        /// Where the next page begins, or `nil` after the last one. Pages may be empty.
        package fileprivate(set) var next: SearchPosition?
        /// The drives whose results are missing or incomplete. A team's name stands for its drives
        /// and shares if those couldn't be listed.
        package fileprivate(set) var unavailable: Set<BucketName> = []
        /// Those among `unavailable` whose index is still being built.
        package fileprivate(set) var indexing: Set<BucketName> = []
        fileprivate var failure: (any Error)?
        fileprivate var snippets: [DriveItem: [String]] = [:]

        /// Returns the text around the words if a result was found by its contents. The pieces at
        /// odd indexes are matches.
        package func snippet(of result: SearchResult) -> [String]? {
            self.snippets[DriveItem(result.located.item.number, in: result.position.drive)]
        }
    }

    /// How long to wait for a group, which allows for an election.
    static let groupTimeout: Duration = .seconds(3)
    /// Each answer is merged when it arrives, so this bounds the memory for any number of drives.
    private static let drivesAtOnce = 16
    /// The most queries that one page spends on building a drive's index.
    private static let maxIndexingSteps = 500

    private let drives: DriveAccess
    private let subject: Subject
    private let options: SearchOptions
    /// How long a page waits for a drive's index to be built.
    package var indexingTimeout: Duration = .seconds(2)
    /// The position of the previous page's last result.
    package var after: SearchPosition?
    /// At most `CatalogLimits.listPage`.
    package var limit = CatalogLimits.listPage
    /// Where a timeline looks, instead of everywhere.
    package var folders: PhotoFolders?
    /// Set if the search includes contents.
    private var snippets: Snippets?
    private var mediaTypes: MediaTypeFilter?

    package init(_ options: SearchOptions, for subject: Subject, _ drives: DriveAccess) {
        self.options = options
        self.subject = subject
        self.drives = drives
    }

    /// Makes a search by relevance also find the words in files, after those in names. Each such
    /// result is audited as a read.
    ///
    /// - Throws: `OverloadError` if there is no memory for reading texts.
    package mutating func includeContents(
        reserving memory: RequestMemory, on loop: any EventLoop
    ) async throws {
        let words = WordQuery(self.options.text)
        guard self.options.order == .relevance, !words.terms.isEmpty else { return }
        try await memory.reserve(forDocumentOf: Snippets.memoryBytes, growth: 0)
        self.snippets = Snippets(
            words: words, subject: self.subject, drives: self.drives, loop: loop)
    }

    /// Leaves out most items whose `Item.mediaType` has none of these families, which may be
    /// `image`, `video` and `audio`. The caller must still check each result.
    package mutating func preselect(mediaFamilies families: [ItemType]) {
        guard self.drives.objects.metadata.cluster.isSupportedByAllNodes(.release04) else { return }
        let extensions = families.flatMap {
            MediaTypes.system.fileExtensions(ofTypesStartingWith: "\($0)/")
        }
        self.mediaTypes = MediaTypeFilter(families: families, extensions: extensions)
    }

    /// Searches below one folder.
    ///
    /// - Throws: The errors of `DriveAccess` if the first query is refused or fails.
    package func page(below folder: DriveItem, deadline: Instant) async throws -> Page {
        var page = self.emptyPage
        let query = SearchQuery(
            self.options, below: [folder.number], in: folder.drive, for: self.subject)
        let answer = try await self.answer(query, deadline)
        page.add(answer, of: folder.drive, limit: self.limit)
        return await self.checkingCandidates(of: page)
    }

    /// Searches the user's own drive, their teams' drives, and the shares that they have accepted.
    /// Anybody can offer a share, so the others must neither cost anything nor fill the page.
    ///
    /// - Throws: On overload, or if a drive failed and the others have no results.
    package func page(deadline: Instant) async throws -> Page {
        var page = self.emptyPage
        var titles: [BucketName: String] = [:]
        let tops: [DriveItem]
        if let item = self.subject.scope?.item {
            tops = [item]
        } else if let folders {
            tops = folders.included
        } else {
            tops = try await self.tops(deadline, &page, &titles)
        }
        let queries = self.queries(below: tops, includingTops: true, titles, &page)
        return try await self.merging(queries, into: page, deadline)
    }

    /// Searches below several folders, except those that the user can't read.
    ///
    /// - Throws: As `page(deadline:)` does.
    package func page(belowAll folders: [DriveItem], deadline: Instant) async throws -> Page {
        var page = self.emptyPage
        let queries = self.queries(below: folders, includingTops: false, [:], &page)
        return try await self.merging(queries, into: page, deadline)
    }

    /// Returns one query for each drive.
    private func queries(
        below tops: [DriveItem], includingTops: Bool, _ titles: [BucketName: String],
        _ page: inout Page
    ) -> [SearchQuery] {
        let words = self.words.map { (text: $0, folded: FoldedName.withoutAccents($0)) }
        var queries: [SearchQuery] = []
        let byDrive = Dictionary(grouping: tops, by: \.drive)
        for (drive, items) in byDrive.sorted(by: { $0.key < $1.key }) {
            if items.count > CatalogLimits.mountsPerUser { page.unavailable.insert(drive) }
            var query = SearchQuery(
                titles[drive].map { self.remainder(of: words, inDriveTitled: $0) } ?? self.options,
                below: items.prefix(CatalogLimits.mountsPerUser).map(\.number), in: drive,
                for: self.subject)
            query.includesTops = includingTops
            query.excluded = self.folders?.excluded.filter { $0.drive == drive }.map(\.number) ?? []
            queries.append(query)
        }
        return queries
    }

    private func merging(
        _ queries: [SearchQuery], into empty: Page, _ deadline: Instant
    ) async throws -> Page {
        let page = try await PageCollection.read(by: deadline) {
            try await self.asking(queries, into: empty, deadline)
        }
        if let failure = page.failure, page.results.isEmpty { throw failure }
        return await self.checkingCandidates(of: page)
    }

    /// Asks the drives concurrently. The result doesn't depend on the order of their answers.
    private func asking(
        _ queries: [SearchQuery], into empty: Page, _ deadline: Instant
    ) async throws -> Page {
        try await withThrowingTaskGroup(
            of: (BucketName, Result<SearchPage, any Error>).self, returning: Page.self
        ) { group in
            var page = empty
            for (index, query) in queries.enumerated() {
                if index >= Self.drivesAtOnce, let (drive, answer) = try await group.next() {
                    try page.add(answer: answer, of: drive, limit: self.limit)
                }
                group.addTask {
                    do {
                        let found = try await self.answer(query, deadline)
                        return (query.drive, .success(found))
                    } catch { return (query.drive, .failure(error)) }
                }
            }
            while let (drive, answer) = try await group.next() {
                try page.add(answer: answer, of: drive, limit: self.limit)
            }
            return page
        }
    }

    private var emptyPage: Page {
        var page = Page()
        if self.snippets != nil { page.content = ContentStatus(isOff: false) }
        return page
    }

    /// Keeps the candidates whose text matches. The page ends with the last one that was checked.
    private func checkingCandidates(of page: Page) async -> Page {
        let candidates = page.results.filter { $0.text != nil }
        guard let snippets, !candidates.isEmpty else { return page }
        let checked = await snippets.check(candidates)
        var page = page
        page.results.removeAll { $0.text != nil }
        if checked.count < candidates.count { page.next = candidates[checked.count - 1].position }
        for (candidate, outcome) in zip(candidates, checked) {
            if case .failure = outcome { page.unavailable.insert(candidate.position.drive) }
            guard case .success(let snippet?) = outcome else { continue }
            let (item, drive) = (candidate.located.item, candidate.position.drive)
            page.results.append(candidate)
            page.snippets[DriveItem(item.number, in: drive)] = snippet
            self.drives.reads.note(item, in: drive, by: self.subject, on: snippets.loop)
        }
        return page
    }

    /// Returns the roots of the user's and their teams' drives, and the accepted shares.
    private func tops(
        _ deadline: Instant, _ page: inout Page, _ titles: inout [BucketName: String]
    ) async throws -> [DriveItem] {
        let deadline = self.groupDeadline(deadline)
        let recipients = [self.subject.user] + self.subject.teams.map(\.team)
        let answers = await recipients.concurrentResults(limit: DriveAccess.maxCalls) {
            (recipient) async throws -> ([BucketName: String], [DriveItem]) in
            var subject = self.subject
            subject.teams = self.subject.teams.filter { $0.team == recipient }
            let user = UserDrives(of: subject, self.drives, deadline: deadline)
            let drives = try await user.teamDrives()
            let shares = try await user.acceptedShares()
            let items =
                drives.map { DriveItem(.root, in: $0) }
                + shares.filter { $0.notice.recipient == recipient }
                .map(\.notice.item)
            return (try await self.titles(of: drives, ownedBy: recipient, deadline), items)
        }
        var tops = [DriveItem(.root, in: self.subject.user.drive)]
        for (recipient, answer) in zip(recipients, answers) {
            switch answer {
            case .success(let (named, items)):
                tops += items
                titles.merge(named) { first, _ in first }
            case .failure(let error): try page.add(error, of: recipient.drive)
            }
        }
        return tops
    }

    /// Returns the names under which members see a team's drives, if the search needs them.
    private func titles(
        of drives: [BucketName], ownedBy team: UserName, _ deadline: Instant
    ) async throws -> [BucketName: String] {
        guard self.options.matchesPaths, self.words.count > 1, !drives.isEmpty else { return [:] }
        let found = try await self.drives.objects.metadata.query(
            TeamQuery(team), deadline: deadline)
        return drives.reduce(into: [:]) { $0[$1] = $1 == team.drive ? found.found?.title : $1.text }
    }

    private var words: [String] {
        self.options.text.split { $0.isWhitespace || "*\"/".contains($0) }.map { String($0) }
    }

    /// A drive's title begins each of its paths, so only the other words remain to be found. The
    /// title alone doesn't match the whole drive.
    private func remainder(
        of words: [(text: String, folded: [UInt8])], inDriveTitled title: String
    ) -> SearchOptions {
        let (options, folded) = (self.options, FoldedName.withoutAccents(title)[...])
        let rest = words.filter { WildcardPattern.end(ofFirst: $0.folded, in: folded) == nil }
        guard !rest.isEmpty else { return options }
        return SearchOptions(
            rest.map(\.text).joined(separator: " "), types: options.types, from: options.from,
            until: options.until, order: options.order)
    }

    /// Repeats a query while the drive's index is being built.
    private func answer(_ query: SearchQuery, _ deadline: Instant) async throws -> SearchPage {
        var query = query
        (query.after, query.limit) = (self.after, self.limit)
        query.pairsPhotos = self.options.order == .taken
        query.mediaTypes = self.mediaTypes
        if let snippets {
            let bucket = try await self.drives.open(
                query.drive, deadline: self.groupDeadline(deadline))
            let key = WordKey(bucket)
            query.tokens = key.tokens(of: TermList(snippets.words.terms))
            query.alternatives = snippets.words.alternatives.map {
                TokenChoice(key.tokens(of: TermList($0)))
            }
        }
        let end = self.drives.environment.now + self.indexingTimeout
        var page = try await self.drives.query(query, deadline: self.groupDeadline(deadline))
        for _ in 0..<Self.maxIndexingSteps {
            guard page.status == .indexing, self.drives.environment.now < end else { break }
            // After a timeout the drive still counts as indexing, so that the client retries.
            do {
                page = try await self.drives.query(query, deadline: self.groupDeadline(deadline))
            } catch { break }
        }
        return page
    }

    private func groupDeadline(_ deadline: Instant) -> Instant {
        min(deadline, self.drives.environment.now + Self.groupTimeout)
    }
}

extension DriveSearch.Page {
    fileprivate mutating func add(
        answer: Result<SearchPage, any Error>, of drive: BucketName, limit: Int
    ) throws {
        switch answer {
        case .success(let found): self.add(found, of: drive, limit: limit)
        case .failure(is DriveRefusal): break
        case .failure(let error): try self.add(error, of: drive)
        }
    }

    fileprivate mutating func add(_ error: any Error, of drive: BucketName) throws {
        if case ClusterError.overloaded = error { throw error }
        self.unavailable.insert(drive)
        self.failure = error
    }

    fileprivate mutating func add(_ page: SearchPage, of drive: BucketName, limit: Int) {
        if page.status != .ready { self.unavailable.insert(drive) }
        if page.status == .indexing { self.indexing.insert(drive) }
        let merged = (self.results + page.results.items).sorted { $0.position < $1.position }
        // Results beyond the end of one drive's short page would make the next page skip its rest.
        let last = merged.count > limit ? merged.prefix(limit).last?.position : nil
        let end = [self.next, page.results.next, last].compactMap(\.self).min()
        self.results = merged.filter { $0.position <= end ?? $0.position }
        self.next = end
        self.total += page.total
        self.months.merge(page.months, uniquingKeysWith: &+)
        self.withLocation &+= page.withLocation
        self.undecoded &+= page.undecoded
        self.content?.unindexed &+= page.content.unindexed
        self.content?.truncated &+= page.content.truncated
        if page.content.isLimited { self.content?.isLimited = true }
        if page.content.isOff { self.content?.isOff = true }
    }
}
