import Catalog
import OrderedStorage
import Placement
import Primitives
import Signing
import TestSupport
import Testing

/// Groups that have a row of each listed kind, with its fields filled to their limits.
struct LargestRows {
    /// More than fit into a page.
    static let fileCount = 85

    let world: DriveWorld
    let system = CatalogGroup(.system)
    let team = Self.longUser(0)
    /// The editor of the drive who writes its rows.
    let writer: Subject
    /// The deepest possible folder, and the files in it.
    private(set) var folder = ItemNumber.root
    private(set) var files: [ItemNumber] = []
    private(set) var upload = UploadTests.upload

    private var drive: BucketName { self.world.drive }
    private var group: CatalogGroup { self.world.group }

    static func text(_ count: Int, _ number: Int = 0) -> String {
        String(repeating: "x", count: count - "\(number)".count) + "\(number)"
    }

    static func longUser(_ number: Int) -> UserName {
        user(self.text(CatalogLimits.userNameBytes.upperBound, number))
    }

    private static func longName(_ number: Int) -> ItemName {
        name(self.text(CatalogLimits.itemNameBytes.upperBound, number))
    }

    private static func bytes(_ count: Int) -> [UInt8] { Array(repeating: 1, count: count) }

    private static let label = text(CatalogLimits.userLabelBytes)
    private static let etag = tag(text(CatalogLimits.etagBytes.upperBound))
    private static let origin = RequestOrigin(
        address: text(CatalogLimits.addressBytes), label: label)
    private static let checksums = Array(
        repeating: ObjectChecksum(algorithm: .sha256, value: bytes(CatalogLimits.checksumBytes)),
        count: CatalogLimits.checksumsPerObject)

    private static func attributes(typeBytes: Int) -> ObjectAttributes {
        func headers(_ bytes: Int) -> [ObjectHeader] {
            let count = CatalogLimits.headersPerObject
            return Array(
                repeating: ObjectHeader(name: "h", value: self.text(bytes / count - 1)),
                count: count)
        }
        return ObjectAttributes(
            contentType: self.text(typeBytes), headers: headers(CatalogLimits.storedHeadersBytes),
            metadata: headers(CatalogLimits.userMetadataBytes))
    }

    init() throws {
        let group = try CatalogGroup.withBucket()
        try group.own([ada.slot])
        self.world = try DriveWorld(group)
        var writer = Subject(Self.longUser(1))
        writer.origin = Self.origin
        self.writer = writer
        try self.group.own([self.team.slot, writer.user.slot])
        try self.world.change(
            SetGrant(.manager, to: writer.user, on: ItemPath(), in: self.drive, by: ada))
        try self.addFiles()
        try self.addSharing()
        try self.addAccounts()
        try self.addObjects()
        try self.addSystemRows()
    }

    private func send(_ commands: [some Command]) throws {
        for start in stride(from: 0, to: commands.count, by: 50) {
            try self.group.apply(commands[start...].prefix(50).map { self.group.command($0) })
        }
    }

    private mutating func addFiles() throws {
        let deepest = ItemPath((1..<CatalogLimits.itemDepth).map(Self.longName))
        self.folder = try self.world.change(self.world.makeFolder(deepest, createsParents: true))
            .item.number
        try self.world.change(
            SetProperties(
                Self.bytes(CatalogLimits.folderPropertyBytes), of: deepest, in: self.drive, by: ada)
        )
        let size = CatalogLimits.inlineBytes
        var plan = FileUpload.Plan(sizeBytes: 9, partBytes: 4)
        plan.attributes = Self.attributes(typeBytes: CatalogLimits.mediaTypeBytes)
        plan.details.modifiedNanoseconds = 1
        plan.details.contentHash = Self.bytes(32)
        plan.details.sender = Self.text(FileDetails.maxSenderBytes)
        plan.resumeKey = Self.bytes(32)
        let file = NewFile(
            size: UInt64(size), etag: Self.etag, sha256: Self.bytes(32), checksums: Self.checksums,
            attributes: plan.attributes, details: plan.details)
        let content = ObjectContent(
            .inline(name: chunk(1).name, sealed: Self.bytes(size + CatalogLimits.inlineSealBytes)),
            placedBy: LayoutVersion(1), sealedFor: self.world.sealedFor)
        let paths = (0...Self.fileCount).map { ItemPath(from: self.folder, [Self.longName($0)]) }
        func put(_ path: ItemPath) -> PutFile {
            PutFile(file, .object(content), to: path, in: self.drive, by: self.writer)
        }
        let files = try paths.map { try self.world.change(put($0)).item.number }
        try self.world.change(put(paths[0]))
        // What an S3 listing shows, at a path that is as long as a key can be.
        let listed = NewFile(size: UInt64(size), etag: Self.etag, checksums: Self.checksums)
        let key = ItemPath(deepest.names.prefix(3) + [Self.longName(0)])
        try self.world.change(PutFile(listed, .object(content), to: key, in: self.drive, by: ada))
        self.files = files.dropLast()
        try self.world.change(DeleteItem(paths[Self.fileCount], in: self.drive, by: self.writer))
        try self.world.send(OpenFileUpload(plan, to: paths[1], in: self.drive, by: ada))
    }

    private func addSharing() throws {
        let (file, token) = (ItemPath(from: self.files[0]), UsersTests.token(3))
        try self.world.change(
            SetGrant(.viewer, to: self.team, on: file, in: self.drive, by: self.writer))
        var link = CreateShareLink(
            token, to: file, in: self.drive, by: self.writer, label: Self.label,
            lifetimeSeconds: 60, password: UsersTests.password)
        link.encryptedSecret = Self.bytes(128)
        link.options.publicCacheSeconds = .max
        link.options.maxDownloads = UInt32(CatalogLimits.downloadsPerLink)
        try self.world.change(link)
        try self.send(
            (0..<UInt64(CatalogLimits.downloadsPerLink)).map {
                CountDownload(
                    .start(lengthBytes: 1), of: DownloadTicket($0, content: 1), sizeBytes: 1,
                    by: token, in: self.drive.slot)
            })
        try self.world.change(self.world.put(path("locked/file"), createsParents: true))
        let options = Lock.Options(owner: Self.text(CatalogLimits.lockOwnerBytes))
        try self.world.send(
            LockItem(
                .new(DriveSamples.lockToken, options), on: path("locked/file"), in: self.drive,
                by: ada, seconds: 60))
        // Only the last grant remains, so that it is the one that is repeated.
        try self.world.change(
            SetGrant(nil, to: self.writer.user, on: ItemPath(), in: self.drive, by: ada))
    }

    private func addAccounts() throws {
        try self.world.send(CreateTeam(self.team, wrappedKey: [1], quotaBytes: 1))
        try self.world.send(RenameTeam(self.team, to: Self.label))
        try self.send(
            (0..<CatalogLimits.usersPerTeam).map {
                SetTeamMember(Self.longUser($0), as: .editor, in: self.team)
            })
        try self.send(
            (0..<CatalogLimits.teamsPerUser).map {
                SetMembership(of: ada, in: Self.longUser($0), as: .editor)
            })
        try self.send(try self.group.view.shareNotices(limit: 9).map { RecordShare($0) })
        let shared = DriveItem(self.files[0], in: self.drive)
        try self.world.send(AnswerShare(shared, by: ada, in: self.team, isDeclined: false))
        var changes = UserChanges()
        (changes.displayName, changes.email) = (Self.label, "a@" + Self.label.dropFirst(2))
        try self.world.send(ChangeUser(ada, changes))
        var session = CreateUserSession(
            user: ada, token: UsersTests.token(1), label: Self.label, lifetimeSeconds: 60,
            password: UsersTests.password.sha256)
        session.options.origin = Self.origin
        try self.world.send(session)
        var job = DriveSamples.job(of: ada, 5)
        job.state = .failed(reason: Self.text(CatalogLimits.jobReasonBytes))
        job.remaining = Array(repeating: .root, count: CatalogLimits.itemsPerSelection)
        try self.world.send(RecordJob(job, known: Timestamp(milliseconds: 0)))
        let id = accessKeyID(Self.text(CatalogLimits.accessKeyIDBytes.upperBound))
        try self.group.own([id.slot])
        try self.world.send(
            CreateAccessKey(
                AccessKey(
                    id: id, owner: self.team.owner, state: .active,
                    wrappedSecret: Self.bytes(CatalogLimits.wrappedBytes))))
        var details: AuditDetails = [:]
        for key in AuditDetails.Key.allCases {
            details[key] = Self.text(9_999)
        }
        let entry = AuditEntry(
            .changed, by: self.team, from: Self.origin, at: self.group.time, item: self.files[0],
            name: "\(Self.longName(0))", details: details)
        try self.world.send(RecordAudit([entry], in: self.drive))
    }

    private mutating func addObjects() throws {
        let longKey = key(Self.text(CatalogLimits.objectKeyBytes.upperBound))
        var attributes = Self.attributes(typeBytes: CatalogLimits.contentTypeBytes)
        attributes.controls.tags = Array(
            repeating: ObjectTag(
                Self.text(4 * ObjectTag.keyCharacters.upperBound),
                Self.text(4 * ObjectTag.valueCharacters.upperBound)), count: ObjectControls.maxTags)
        let holders = (1...UInt32(CatalogLimits.holdersPerReference)).map { NodeID($0) }
        let chunks = (1...UInt64(CatalogLimits.chunksPerRow)).map {
            chunk($0, length: 1, holders: holders)
        }
        let size = UInt64(chunks.count)
        let version = try self.group.version(of: photos)
        let content = ObjectContent(
            .chunks(chunks), placedBy: LayoutVersion(1), sealedFor: version,
            oldestSealed: neverStale)
        try self.group.apply(operation: FollowLayout(layout: LayoutVersion(1)))
        let put = PutObject(
            bucket: photos, key: longKey, size: size, etag: Self.etag, sha256: Self.bytes(32),
            checksums: Self.checksums, attributes: attributes, content: content)
        try self.world.send(put)
        let open = OpenUpload(
            bucket: photos, key: longKey, sealedFor: version, attributes: attributes)
        for isAborted in [true, false] {
            guard case .uploadOpened(let id) = try self.world.send(open) else {
                throw DriveWorld.Refused()
            }
            self.upload = UploadName(bucket: photos, id: id)
            try self.world.send(
                PutPart(
                    upload: self.upload, number: .min, size: size, etag: Self.etag,
                    sha256: Self.bytes(32), checksums: Self.checksums, source: .content(content)))
            if isAborted { try self.world.send(AbortUpload(upload: self.upload)) }
        }
        // Node 9 must copy one chunk, and node 8 must delete another.
        let placed = [
            PlacedChunk(key: chunkKey(1), homes: [NodeID(9)]),
            PlacedChunk(key: chunkKey(2), homes: Array(holders.prefix(3))),
        ]
        try self.group.apply(
            operation: PlaceChunks(layout: LayoutVersion(1), uncounted: [], chunks: placed))
        try self.world.send(
            RevokeSignedURL(bucket: photos, url: RevokedURL(expirySeconds: 1 << 30, number: 1)))
        let rule = CrossOriginRule(
            origins: [Self.text(200), Self.text(200), Self.text(200)], methods: ["GET"])
        let rules = Array(repeating: rule, count: CatalogLimits.crossOriginRules)
        let policy = Self.text(BucketPolicy.maxBytes)
        for change in [ConfigureBucket.Change.crossOrigin(rules), .policy(policy, isPublic: false)]
        {
            try expectEqual(self.world.send(ConfigureBucket(photos, change)), .bucketConfigured)
        }
    }

    private func addSystemRows() throws {
        try self.system.apply(operation: try SystemTests.bootstrap())
        let site = CacheSite(
            url: Self.text(CacheSite.urlLimitBytes),
            networks: Array(
                repeating: unwrap(IPNetwork("2001:db8::/32")), count: CacheSite.maxNetworks))
        let node = NodeRecord(
            descriptor: NodeDescriptor(
                id: NodeID(6), zone: Self.text(NodeDescriptor.zoneLimitBytes)),
            address: Self.text(CatalogLimits.addressBytes), roles: .cache, cacheSite: site)
        try expectEqual(self.system.apply(operation: RegisterNode(node)), .nodeRegistered)
        let prefix = Self.text(63) + "/" + Self.text(CatalogLimits.objectKeyBytes.upperBound)
        let key = URLKey(
            id: Self.text(CatalogLimits.urlKeyIDBytes.upperBound), algorithm: .rsa,
            publicKey: Self.bytes(CatalogLimits.publicKeyBytes), wrappedPrivateKey: [],
            grant: URLKeyGrant(
                owner: alice,
                prefixes: Array(repeating: prefix, count: CatalogLimits.urlKeyPrefixes),
                onlySHA256: true))
        try expectEqual(self.system.apply(operation: AddURLKey(key)), .urlKeyAdded)
    }
}

/// Makes a few rows look like many: each scan returns copies of the largest row that it finds.
final class RepeatingReader: OrderedReader {
    private let base: any OrderedReader
    private let copies: Int

    init(_ base: any OrderedReader, copies: Int) { (self.base, self.copies) = (base, copies) }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.base.get(family, key)
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        Cursor(self.base.scan(family, range), left: self.copies)
    }

    private final class Cursor: OrderedCursor {
        private let base: any OrderedCursor
        private var left: Int
        private var largest: KeyValue?

        init(_ base: any OrderedCursor, left: Int) { (self.base, self.left) = (base, left) }

        func next() throws(StoreError) -> KeyValue? {
            while let row = try self.base.next() {
                if row.value.count > self.largest?.value.count ?? -1 { self.largest = row }
            }
            self.left -= 1
            return self.left >= 0 ? self.largest : nil
        }

        func seek(_ key: [UInt8]) {
            self.largest = nil
            self.base.seek(key)
        }
    }
}
