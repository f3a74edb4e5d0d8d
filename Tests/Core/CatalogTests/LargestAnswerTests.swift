import Catalog
import CatalogSupport
import ClusterClient
import OrderedStorage
import PeerTransport
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// Asks queries for their largest answers, and sends those as a meta node does.
private final class LargestAnswers {
    let rows: LargestRows
    private(set) var asked: [any Query.Type] = []

    /// A page, the element that ends it, its folder and its cursor.
    private static let maxPageBytes = CatalogLimits.pageBytes + (256 << 10)

    init() throws { self.rows = try LargestRows() }

    /// - Parameter copies: How many rows each scan finds, or `nil` for the stored rows.
    private func query<Q: Query>(
        _ query: Q, copies: Int?, in group: CatalogGroup? = nil
    ) throws -> (answer: Q.Answer, sizeBytes: Int) {
        self.asked.append(Q.self)
        let request = QueryRequest(group: GroupID(1), freshness: .local, query: AnyQuery(query))
            .encoded
        #expect(request.count <= PeerLimits.headLimitBytes, "\(Q.self)")
        let group = group ?? self.rows.world.group
        let view =
            copies.map { CatalogView(RepeatingReader(group.store, copies: $0)) } ?? group.view
        let answer = try view.answer(try QueryRequest(decoding: request).query)
        let response = PeerResponse(
            fitting: LeaderResponse.answer(QueryAnswer(answer, applied: .zero)).encoded)
        #expect(!response.isTooLarge, "\(Q.self)")
        let received = try QueryRequest.Response(decoding: response.fittedMessage).get().answer
        return (try #require(received.found(by: Q.self), "\(Q.self)"), response.fittedMessage.count)
    }

    /// Checks a listing that has more rows than any page.
    func page<Q: Query>(
        _ query: Q, copies: Int? = CatalogLimits.itemPage + 1, hasMore: (Q.Answer) -> Bool
    ) throws {
        let (answer, sizeBytes) = try self.query(query, copies: copies)
        let isCut = hasMore(answer)
        #expect(isCut && (1_000...Self.maxPageBytes).contains(sizeBytes), "\(Q.self): \(sizeBytes)")
    }

    /// Checks S3's listing of a drive, which skips repeated rows, on files with the longest keys.
    func paths() throws {
        let world = try DriveWorld()
        func long(_ number: Int) -> ItemName {
            name(LargestRows.text(CatalogLimits.itemNameBytes.upperBound, number))
        }
        let folders = (0..<3).map(long)
        try world.change(world.makeFolder(ItemPath(folders), createsParents: true))
        for numbers in stride(from: 1_000, through: 2_000, by: 50).map({ $0..<$0 + 50 }) {
            try world.group.apply(
                numbers.map { world.group.command(world.put(ItemPath(folders + [long($0)]))) })
        }
        let (page, sizeBytes) = try self.query(
            PathsQuery(ListObjects(bucket: world.drive), for: ada), copies: nil, in: world.group)
        #expect(page.hasMore && (500_000...Self.maxPageBytes).contains(sizeBytes), "\(sizeBytes)")
    }

    /// Checks a list without pages, which can have at most `limit` elements.
    func list<Q: Query>(
        _ query: Q, limit: Int, in group: CatalogGroup? = nil, count: (Q.Answer) -> Int?
    ) throws {
        let found = count(try self.query(query, copies: limit, in: group).answer)
        expectEqual(found, limit, "\(Q.self)")
    }

    /// Checks that the short pages of a listing have each of the stored files once.
    func files<Q: Query>(_ first: Q, _ read: (Q.Answer) -> (items: [Item], next: Q?)) throws {
        var (next, pages) = (Optional(first), [[ItemNumber]]())
        while let query = next, pages.count < 100 {
            let (answer, sizeBytes) = try self.query(query, copies: nil)
            #expect(sizeBytes <= Self.maxPageBytes, "\(Q.self)")
            let page = read(answer)
            pages.append(page.items.map(\.number))
            next = page.next
        }
        #expect(pages.count > 1 && pages.joined().sorted() == self.rows.files.sorted(), "\(Q.self)")
    }

    func queryFindings() throws {
        try self.rows.world.infect(self.rows.files[0])
        try self.page(
            FindingsQuery(isInfected: true, after: nil, limit: CatalogLimits.listPage),
            hasMore: \.rows.hasMore)
    }

    func queryMoves() throws {
        let world = self.rows.world
        let folder = try world.change(world.makeFolder(path("moves"))).item
        for number in 0...CatalogLimits.listPage {
            try world.change(world.makeFolder(path("moves/new")))
            try world.change(world.move(path("moves/new"), to: path("moves/\(number)")))
        }
        let moved = MovedItemsQuery(
            below: folder.number, since: folder.change, in: ada.drive, for: ada)
        try self.page(moved, copies: nil) { !$0.next.isEmpty }
    }

    func queryFolder() throws {
        let (drive, number) = (ada.drive, self.rows.folder)
        let (folder, start) = (ItemPath(from: number), VersionID(rawValue: 0))
        try self.files(ChildrenQuery(of: folder, in: drive, for: ada)) { page in
            (
                page.children.items,
                page.children.next.map {
                    ChildrenQuery(of: folder, in: drive, for: ada, after: $0.bytes)
                }
            )
        }
        try self.files(FilesQuery(in: number, of: drive, for: ada)) { page in
            (
                page.map(\.item),
                page.next.map { FilesQuery(in: number, of: drive, for: ada, after: $0.bytes) }
            )
        }
        try self.files(TreeQuery(below: folder, in: drive, for: ada)) { page in
            let next = TreeQuery(below: folder, in: drive, for: ada, start: page.next)
            return (Array(page.items), page.next.isEmpty ? nil : next)
        }
        try self.files(ItemChangesQuery(below: folder, since: start, in: drive, for: ada)) { page in
            let next = ItemChangesQuery(
                below: folder, since: start, in: drive, for: ada, start: page.next)
            let items = page.entries.compactMap {
                if case .item(let item) = $0 { item } else { nil }
            }
            return (items, page.next.isEmpty ? nil : next)
        }
        var search = SearchQuery(SearchOptions(), below: [number], in: drive, for: ada)
        try self.files(search) { page in
            search.after = page.results.next
            return (page.results.map(\.located.item), page.results.hasMore ? search : nil)
        }
        let history = HistoryQuery(
            below: number, since: Timestamp(milliseconds: 0), in: drive, for: ada)
        try self.page(history, copies: nil) { !$0.next.isEmpty }
    }

    func queryUsage() throws {
        let (world, days) = (self.rows.world, UsageDay.maxDays)
        try world.change(world.put(path("large", from: self.rows.folder), size: 20_000))
        try world.sampleUsage()
        try self.page(LargestItemsQuery(.files, of: ada.drive, for: ada), hasMore: \.hasMore)
        try self.page(LinkVisitsQuery(of: ada.drive, for: ada), hasMore: \.hasMore)
        try self.page(AccountUsageQuery(ofTeams: false, byTraffic: false), hasMore: \.hasMore)
        try self.list(SpaceQuery(of: ada.drive, for: ada, days: days), limit: Int(days)) {
            $0.history.days.count
        }
        let history = UsageHistoryQuery(of: .cluster, days: days, at: world.group.time)
        try self.list(history, limit: Int(days)) { $0.days.count }
    }

    func queryDrive() throws {
        let (drive, file) = (ada.drive, ItemPath(from: self.rows.files[0]))
        let item = DriveItem(file.start, in: drive)
        let wanted = Array(repeating: ContentsQuery.File(file.start), count: ContentsQuery.maxFiles)
        try self.page(ContentsQuery(wanted, in: drive, for: ada)) { $0.files.count < wanted.count }
        try self.paths()
        try self.page(TrashQuery(of: drive, for: ada), hasMore: \.hasMore)
        try self.page(
            FileVersionsQuery(of: file, in: drive, for: ada, includesReaders: true),
            hasMore: \.hasMore)
        try self.page(FileUploadsQuery(of: nil, in: drive), hasMore: \.hasMore)
        try self.page(AuditQuery(of: drive, for: ada), hasMore: \.hasMore)
        try self.page(GrantsQuery(on: file, in: drive, for: ada), hasMore: \.hasMore)
        try self.page(SharesQuery(with: self.rows.team), hasMore: \.hasMore)
        let shared = [DriveItem](
            repeating: DriveItem(self.rows.files[0], in: drive), count: ItemSharesQuery.maxItems)
        try self.list(
            ItemSharesQuery(of: shared, with: self.rows.team, for: user("eve")), limit: shared.count
        ) { $0.shares.count }
        try self.page(AllShareLinksQuery(in: drive, for: ada), hasMore: \.hasMore)
        try self.page(
            ClusterShareLinksQuery(by: nil, after: nil, limit: CatalogLimits.listPage),
            hasMore: \.rows.hasMore)
        try self.page(NestedShareLinksQuery(below: item, for: ada), hasMore: \.links.hasMore)
        try self.list(ActivityQuery(of: item, for: ada), limit: 50) { $0.count }
        try self.list(
            ShareLinksQuery(to: file, in: drive, for: ada), limit: CatalogLimits.linksPerItem
        ) { $0.count }
        let locks = LocksQuery(path("locked"), in: drive, for: ada, at: self.rows.world.group.time)
        try self.list(locks, limit: CatalogLimits.claimsPerDrive) { $0.below.count }
    }

    func queryBuckets() throws {
        let upload = self.rows.upload
        try self.page(BucketsQuery(owner: nil), hasMore: \.rows.hasMore)
        try self.page(ObjectsQuery(ListObjects(bucket: photos)), hasMore: \.hasMore)
        try self.page(VersionsQuery(ListVersions(bucket: photos)), hasMore: \.hasMore)
        try self.page(UploadsQuery(ListUploads(bucket: photos)), hasMore: \.hasMore)
        try self.page(
            UploadPartsQuery(upload, after: nil, limit: CatalogLimits.listPage),
            hasMore: \.parts.hasMore)
        try self.page(
            ManifestPartsQuery(
                upload.id.manifest, in: photos, from: .min, limit: CatalogLimits.partRowsPerPage),
            hasMore: \.hasMore)
        try self.list(RevokedURLsQuery(of: photos), limit: CatalogLimits.revokedURLsPerBucket) {
            $0.revoked.count
        }
    }

    private func queryIndex() throws {
        let (world, list) = (self.rows.world, IndexList(.buckets, of: ada.owner))
        if try world.group.view.ownership(of: AccountPolicy.slot) == nil {
            try world.group.own([AccountPolicy.slot])
        }
        try world.send(SetIndexBuild(.start(after: nil).advanced(to: .complete), replacing: nil))
        try world.send(
            PreregisterEntries([GlobalEntry(Array(repeating: 1, count: 1_000), in: list)]))
        try self.page(IndexQuery(list), hasMore: \.hasMore)
        let everybody = DirectoryQuery("", kinds: [.user], limit: CatalogLimits.usersPage)
        _ = try self.query(everybody, copies: CatalogLimits.itemPage)
        let parts = Array(repeating: BatchQuery.Part(UsersQuery()), count: BatchQuery.maxQueries)
        try self.page(BatchQuery(parts)) { $0.count < parts.count }
    }

    func queryCluster() throws {
        let (limit, system) = (CatalogLimits.chunksPerSweep, self.rows.system)
        try self.page(UsersQuery(), hasMore: \.rows.hasMore)
        try self.rows.world.send(WebhookTests.create(7, on: .root))
        try self.page(WebhooksQuery(of: nil), hasMore: \.rows.hasMore)
        try self.page(TeamsQuery(), hasMore: \.rows.hasMore)
        try self.rows.world.confirmUpgrade()
        try self.rows.world.tie("locked/file", to: "locked/file")
        try self.page(SharedCopyTests.list, hasMore: \.hasMore)
        try self.queryIndex()
        try self.page(AccessKeysQuery(), hasMore: \.rows.hasMore)
        try self.list(UserSessionsQuery(of: ada), limit: CatalogLimits.sessionsPerUser) { $0.count }
        try self.list(JobsQuery(of: ada), limit: CatalogLimits.jobsPerUser) { $0.count }
        let deletions = DeletionsQuery(node: NodeID(8), after: nil, limit: limit, isDiskFull: false)
        try self.page(deletions, hasMore: \.chunks.hasMore)
        let copies = PendingCopiesQuery(node: NodeID(9), after: nil, limit: limit)
        try self.page(copies, hasMore: \.copies.hasMore)
        try self.page(
            HoldingsQuery(node: NodeID(1), after: nil, limit: limit),
            hasMore: \.hasMore)
        try self.list(ChunkStatesQuery(Array(repeating: chunkKey(1), count: limit)), limit: limit) {
            $0.count
        }
        try self.list(URLKeysQuery(), limit: CatalogLimits.urlKeys, in: system) { $0.count }
        // Only an operator adds nodes.
        let known = TableVersions(layout: .none, groupTable: 0, nodes: 0)
        try self.list(NodesQuery(), limit: 200, in: system) { $0.count }
        try self.list(TablesQuery(known: known), limit: 200, in: system) { $0.nodes?.records.count }
    }
}

@Suite struct LargestAnswerTests {
    /// The queries that list nothing. They look up a fixed number of rows.
    private static let lookups = """
        AccessKey AccountPolicy Applied Branding Bucket BucketTags Cluster Configuration
        BucketUsage DriveRules Retention
        Drive ShareLink EmailClaim Enrollment Favorites FileUpload GroupTable
        Inbox Item LoginApproval Manifest MasterKeys Mounts Object RepairLedger Restore
        Session Slot Team Thumbnail TwoFactor Upload UploadPreflight UploadReceipt User UserSession
        Vacancy Version FormerLayout BatchPreflight Config Webhook ACMEState
        ItemWatch Editing ReplacedSave CopyAudience Verdict AwaitedPackages
        ItemRole MailToken Fingerprint SharedFingerprint Cancellations ChunkIDs Derived Invitation
        MediaDetails IdentityClaim ChunkSizes AnnouncedParts EndedSession ItemAccess
        ListedUser NamedShareLink IndexBuild DueContent
        """.split(whereSeparator: \.isWhitespace).map { "\($0)Query" }

    @Test(.ci) func `the largest answer to every query fits the transport`() throws {
        let answers = try LargestAnswers()
        try answers.queryFolder()
        try answers.queryDrive()
        try answers.queryBuckets()
        try answers.queryCluster()
        try answers.queryUsage()
        try answers.queryFindings()
        try answers.queryMoves()
        let covered = Set(answers.asked.map { "\($0)" } + Self.lookups)
        expectEqual(QueryTable.queries.map { "\($0)" }.filter { !covered.contains($0) }, [])
    }

    @Test func `a page of hidden rows ends empty, and says where to go on`() throws {
        let world = try DriveWorld()
        try world.change(world.put(path("a/b/c"), createsParents: true))
        try world.change(world.delete(path("a/b/c")))
        func page() throws -> TrashPage {
            // Only with the lookups for each of them do these exceed the limit.
            let view = CatalogView(
                RepeatingReader(world.group.store, copies: CatalogLimits.rowsPerPage / 5))
            let answer = try view.answer(AnyQuery(TrashQuery(of: world.drive, for: user("eve"))))
            return try #require(answer.found(by: TrashQuery.self))
        }
        // A stranger has nothing to go on to.
        expectEqual(try page(), TrashPage())
        try world.change(world.put(path("d")))
        try world.change(
            SetGrant(.viewer, to: user("eve"), on: path("d"), in: world.drive, by: ada))
        let hidden = try page()
        #expect(hidden.isEmpty && hidden.hasMore)
    }

    @Test func `an S3 listing of a drive skips a folder whose path is too long for a key`() throws {
        let world = try DriveWorld()
        let prefix = String(repeating: LargestRows.text(250) + "/", count: 4)
        for name in ["a", LargestRows.text(250)] {
            try world.change(world.put(path("\(prefix)\(name)/file"), createsParents: true))
        }
        let list = ListObjects(bucket: world.drive, prefix: Array(prefix.utf8), delimiter: [0x2f])
        try expectEqual(
            world.query(PathsQuery(list, for: ada)).found?.commonPrefixes,
            [
                Array("\(prefix)a/".utf8)
            ])
    }

    @Test func `no command gives a file a media type of more than 255 bytes`() throws {
        let world = try DriveWorld()
        let (put, drive) = (world.put(path("a")), world.drive)
        try world.change(put)
        var plan = FileUpload.Plan(sizeBytes: 9, partBytes: 4)
        plan.attributes.contentType = LargestRows.text(256)
        let file = NewFile(size: 3, etag: tag("t"), attributes: plan.attributes)
        let store = PutFile(file, put.content, to: path("b"), in: drive, by: ada)
        try expectEqual(world.send(store), .driveRefused(.mediaTypeTooLong))
        let change = SetFileMetadata(
            path("a"), in: drive, by: ada, attributes: plan.attributes, modifiedNanoseconds: nil)
        try expectEqual(world.send(change), .driveRefused(.mediaTypeTooLong))
        let open = OpenFileUpload(plan, to: path("b"), in: drive, by: ada)
        try expectEqual(world.send(open), .driveRefused(.mediaTypeTooLong))
    }
}
