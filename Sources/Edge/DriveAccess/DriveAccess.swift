// DriveAccess implements the operations on drives and accounts that the APIs share, independent of
// any protocol. It builds on ObjectAccess, since a drive is a bucket with a tree of items.
//
// Start with `DriveAccess`, which finds and stores files, and `DriveHandle`, which lists, moves,
// deletes and restores them. `DriveJobs` runs long copies, `FileUploads` handles resumable uploads,
// and `Accounts` manages users and teams. `DriveObjects` presents files as objects, for S3.

import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Telemetry

/// An edge's access to drives.
///
/// Each operation is one call to the drive's group on behalf of one user. The group resolves the
/// path and checks the permission together. Edges don't cache the tree.
///
/// Unless noted otherwise, methods throw a `DriveRefusal` if the drive rejects the operation,
/// and an `AccessError` or `ClusterError` if the cluster fails.
package final class DriveAccess: Sendable {
    /// The object layer, which stores and reads the content of files.
    package let objects: ObjectAccess
    package let passwords: PasswordHashing
    package let linkPasswords: ShareLinkPasswords
    package let reads: ReadAudit
    package let traffic: TrafficMeter
    package let watchers: DriveWatchers
    let thumbnails: ThumbnailDecoder
    let scanner: ScannerCondition
    let rewindPreviews: RewindPreviews
    let stems: StemCaches
    /// The memory for `CopyingBody`.
    let textCopies: FairBudget
    let logger: Logger
    /// The hashes of uploads whose completion had to read them, in case it is repeated.
    let uploadHashes: TTLCache<[UInt8], UploadParts.Hashes>
    /// The inbox of `UserName.everyone`, whose group would otherwise be asked for every user.
    let broadcasts: TTLCache<UserName, Inbox>
    /// The process-wide instance, if this one belongs to a request.
    private let shared: DriveAccess?
    package var environment: any Environment { self.objects.environment }
    /// The time at which reads judge expiry. It is the cluster's, since commands use that too.
    package var clusterTime: Timestamp { self.objects.metadata.cluster.clock.time }

    package init(
        _ objects: ObjectAccess, registry: MetricsRegistry = MetricsRegistry(),
        logger: Logger = .silent
    ) {
        self.objects = objects
        self.passwords = PasswordHashing(objects.environment)
        self.linkPasswords = ShareLinkPasswords(self.passwords, objects)
        self.reads = ReadAudit(objects, registry: registry)
        self.traffic = TrafficMeter(objects.metadata.cluster, registry: registry)
        self.thumbnails = ThumbnailDecoder(
            objects.bodies.settings, objects.environment, logger: logger)
        self.uploadHashes = TTLCache(
            lifetime: .seconds(3_600), maxEntries: 64)
        self.broadcasts = TTLCache(lifetime: Self.broadcastLifetime, maxEntries: 1)
        self.watchers = DriveWatchers(objects)
        (self.scanner, self.rewindPreviews) = (ScannerCondition(), RewindPreviews())
        self.stems = StemCaches()
        self.textCopies = FairBudget(
            capacity: UploadIndexing.copyBytes, reserve: UploadIndexing.copyReserveBytes)
        self.logger = logger
        self.shared = nil
    }

    /// Creates an instance for one request. It commits nothing once the request's authorization is
    /// revoked.
    package init(_ drives: DriveAccess, authorization: Authorization) {
        self.objects = ObjectAccess(drives.objects, authorization: authorization)
        self.passwords = drives.passwords
        self.linkPasswords = drives.linkPasswords
        self.reads = drives.reads
        self.traffic = drives.traffic
        self.thumbnails = drives.thumbnails
        self.uploadHashes = drives.uploadHashes
        self.broadcasts = drives.broadcasts
        self.watchers = drives.watchers
        (self.scanner, self.rewindPreviews) = (drives.scanner, drives.rewindPreviews)
        (self.stems, self.textCopies) = (drives.stems, drives.textCopies)
        self.logger = drives.logger
        self.shared = drives.asSystem
    }

    /// The instance for work that outlives a request or is shared between requests. No
    /// authorization limits it.
    var asSystem: DriveAccess { self.shared ?? self }
    var authority: Authority { self.objects.metadata.authority }

    /// The deadline for a step of a long operation, such as one file of a copy, that starts now.
    var stepDeadline: Instant { self.environment.now + Self.stepTimeout }

    static let broadcastLifetime: Duration = .seconds(1)
    private static let stepTimeout: Duration = .seconds(30)

    /// Runs a query on the group of a drive or user.
    ///
    /// - Throws: `DriveRefusal.noSuchItem` or `DriveRefusal.noSuchDrive` if there is no result.
    package func query<Q: Query>(_ query: Q, deadline: Instant) async throws -> Q.Answer {
        try Self.answer(in: await self.objects.metadata.query(query, deadline: deadline))
    }

    /// Runs queries with one call to each of their groups. See `ClusterClient.query(all:)`.
    ///
    /// - Returns: For each query, its answer or the error that `query` would throw.
    package func query<Q: Query>(all queries: [Q], deadline: Instant) async -> [Result<
        Q.Answer, any Error
    >] {
        // Only `Metadata.query` tells the log of denials what was refused.
        if queries.count == 1 {
            do {
                return [.success(try await self.query(queries[0], deadline: deadline))]
            } catch { return [.failure(error)] }
        }
        return await self.objects.metadata.cluster.query(all: queries, deadline: deadline).map {
            result in Result { try Self.answer(in: result.get()) }
        }
    }

    private static func answer<Answer>(in result: QueryResult<Answer>) throws -> Answer {
        switch result {
        case .found(let answer): return answer
        case .absent: throw DriveRefusal.noSuchItem
        case .noSuchBucket: throw DriveRefusal.noSuchDrive
        }
    }

    /// Returns the elements of a listing, following its pages until it has `limit` of them.
    ///
    /// - Throws: As `query` does.
    package func all<Q: PagedQuery, Element>(
        _ query: Q, limit: Int = CatalogLimits.listPage, deadline: Instant
    ) async throws -> [Element] where Q.Answer == Page<Element, KeySuffix> {
        try await PageCollection.read(by: deadline) {
            var (query, elements) = (query, [Element]())
            repeat {
                let page = try await self.query(query, deadline: deadline)
                elements += page.prefix(limit - elements.count)
                query.after = page.next
            } while query.after != nil && elements.count < limit
            return elements
        }
    }

    /// Submits a command and returns its outcome.
    package func submit<C: Command>(_ command: C, deadline: Instant) async throws -> C.Outcome {
        try await self.objects.metadata.submit(command, deadline: deadline)
    }

    /// Submits a command that changes an item, and returns the item's new state. Prefer the methods
    /// of `DriveHandle`.
    package func change<C: Command>(
        _ command: C, deadline: Instant
    ) async throws -> LocatedItem where C.Outcome == DriveOutcome {
        try await self.submit(command, deadline: deadline).changedItem()
    }

    /// Submits changes in batches. Each has the result that `change` would give it, and they may
    /// take effect in any order.
    ///
    /// - Returns: Each item's new state or its error, in the order of the changes.
    package func change(
        all changes: [ChangeItems.Change], deadline: Instant
    ) async -> [Result<LocatedItem, any Error>] {
        await BatchedChanges(drives: self, deadline: deadline).submit(changes).map { outcome in
            Result { try outcome.get().changedItem() }
        }
    }

    /// The default number of calls that one request has in flight. A group commits them in batches.
    package static let maxCalls = 64

    // MARK: Finding

    /// Looks up a file or folder that the subject can see. It may be in the trash.
    ///
    /// - Parameter withBytes: Whether to include the manifest, which is needed to read the content.
    ///   The lookup may then wait for a virus scan. See `VerdictWait`.
    /// - Throws: With `withBytes`, `Denial.quarantined` if virus scanning withholds the content.
    package func find(
        _ path: ItemPath, version: VersionID? = nil, in drive: BucketName,
        for subject: some SubjectConvertible,
        withBytes: Bool = false, deadline: Instant
    ) async throws -> FoundItem {
        guard withBytes else {
            return try await self.query(
                ItemQuery(path, version: version, in: drive, for: subject), deadline: deadline)
        }
        let found = try await VerdictWait(in: drive, for: subject.subject, self, by: deadline)
            .find(path, version: version)
        try found.scan?.requireReadable()
        return found
    }

    /// Reports whether an item exists, and which role a subject has on it through what.
    ///
    /// - Parameter inquirer: The user who gets the report. Without one, it reveals what a 404
    ///   hides, and must reach only the operator.
    /// - Throws: `DriveRefusal.noSuchDrive`, or `.noSuchItem` unless the inquirer manages the item.
    package func explain(
        _ path: ItemPath, in drive: BucketName, for subject: Subject,
        to action: DriveAction = .read,
        inquirer: Subject? = nil, deadline: Instant
    ) async throws -> ItemAccessReport {
        let query = ItemAccessQuery(action, path, in: drive, for: subject, inquirer: inquirer)
        return try await self.query(query, deadline: deadline)
    }

    // MARK: Storing

    /// The destination and options for storing a file.
    package struct Upload: Sendable {
        package var path: ItemPath
        package var drive: BucketName
        package var subject: Subject
        package var declared = DeclaredBody()
        /// Takes the place of `declared.wantsMD5`.
        package var recordsMD5 = false
        /// Whether the client sends its body without waiting for `100 Continue`.
        package var isUnderWay = false
        package var attributes = ObjectAttributes()
        package var details = FileDetails()
        var missingFolders = MissingFolders.refused
        package var createsParents: Bool {
            get { self.missingFolders != .refused }
            set { self.missingFolders = newValue ? .created : .refused }
        }
        package var precondition = ItemPrecondition.none
        /// See `PutFile.conditions`.
        package var conditions: SaveConditions?
        /// If set, the content becomes an old version of the file. See `ContentTransfer`.
        var imported: ImportedVersion?
        /// If set, a failed precondition creates a conflict copy at the first free path of these.
        /// They are numbered from 1, and end with `nil`.
        package var conflictPath: (@Sendable (Int) -> ItemPath?)?
        private var conflictCount = 0

        package init(to path: ItemPath, in drive: BucketName, by subject: some SubjectConvertible) {
            self.path = path
            self.drive = drive
            self.subject = subject.subject
        }

        /// Moves on to the next `conflictPath`. Returns `false` if the refusal is final.
        package mutating func divert(after refusal: DriveRefusal) -> Bool {
            guard refusal == .changed, let path = self.conflictPath?(self.conflictCount + 1) else {
                return false
            }
            self.conflictCount += 1
            self.path = path
            self.precondition = .absent
            return true
        }
    }

    /// Decides about a file whose content is stored, but whose command was refused. It returns the
    /// precondition for one more command, which has no `Upload.conditions`, or `nil` to give up.
    package typealias Reconsider = (DriveRefusal) async throws -> ItemPrecondition?

    /// The size from which even an owner's body that is under way waits for a `preflight`.
    package static let largeUploadBytes: UInt64 = 4 << 20

    /// Stores a file. Returns once its content is durable and the file is committed to the tree.
    package func store(
        _ source: any BodySource, _ upload: Upload, on loop: any EventLoop, deadline: Instant,
        reconsider: Reconsider = { _ in nil }
    ) async throws -> LocatedItem {
        var upload = upload
        guard upload.attributes.fitsDrive else { throw DriveRefusal.mediaTypeTooLong }
        try self.objects.bodies.checkSize(upload.declared)
        let bucket = try await self.open(upload.drive, deadline: deadline)
        let isOwn = bucket.bucket.owner == upload.subject.user.owner
        let size = upload.declared.sizeBytes
        let isInline = size.map { $0 <= self.objects.bodies.inlineBytes } ?? false
        let largeBytes: UInt64 = upload.isUnderWay ? Self.largeUploadBytes : 256 << 10
        // A read-only session's refused bodies would use up its user's `UploadVolume`.
        let mayWrite = isOwn && upload.subject.scope?.role != .viewer
        let isTrusted = mayWrite && size ?? 0 < largeBytes && upload.conflictPath == nil
        if !isTrusted, !isInline { try await self.preflight(for: &upload, deadline: deadline) }
        let permission =
            isOwn || isInline
            ? nil
            : self.requireWritePermission(at: upload.path, in: upload.drive, for: upload.subject)
        defer { self.authority.release(permission) }
        let sender = LiveSubject(upload.subject, self)
        let written = try await self.write(source, upload, in: bucket, on: loop, deadline: deadline)
        upload.subject = try await sender.current(deadline: written.deadline)
        return try await written.commit(as: upload, self.objects, on: loop, reconsider: reconsider)
    }

    /// Returns a drive's bucket, with its key.
    package func open(_ drive: BucketName, deadline: Instant) async throws -> OpenBucket {
        do {
            let bucket = try await self.objects.buckets.open(drive, deadline: deadline)
            guard bucket.bucket.isDrive else { throw DriveRefusal.noSuchDrive }
            return bucket
        } catch AccessError.noSuchBucket { throw DriveRefusal.noSuchDrive }
    }

    /// Throws if the group would refuse the file, so that large bodies aren't sent and stored in
    /// vain. The group still decides at commit. Owners' small files skip this, since they arrive
    /// faster than the check, and so do larger ones whose bytes already fill the sockets' buffers.
    /// So do all inline files, which reach no store before the commit.
    func preflight(for upload: inout Upload, deadline: Instant) async throws {
        while let refusal = try await self.query(self.preflightQuery(upload), deadline: deadline)
            .refusal
        {
            guard upload.divert(after: refusal) else { throw refusal }
        }
    }

    func preflightQuery(_ upload: Upload) -> UploadPreflightQuery {
        var query = UploadPreflightQuery(
            for: upload.declared.sizeBytes ?? 0, at: upload.path, in: upload.drive,
            by: upload.subject
        )
        query.now = self.clusterTime
        query.precondition = upload.precondition
        query.createsParents = upload.createsParents
        return query
    }

    /// Returns a drive's usage. It asks as the owner, since an uploader may not see it.
    func usage(of drive: BucketName, deadline: Instant) async throws -> DriveUsage? {
        let owner = try await self.objects.buckets.owner(of: drive, deadline: deadline)
        guard let user = UserName(owner.text) else { return nil }
        return try await self.query(
            OwnerQueries(about: drive, ownedBy: user).usage, deadline: deadline)
    }

    /// Returns the size at which to cut off a body without a length, which no preflight can judge.
    func quotaBytes(for upload: Upload, deadline: Instant) async throws -> UInt64 {
        guard upload.declared.sizeBytes == nil,
            let free = try await self.usage(of: upload.drive, deadline: deadline)?.freeBytes
        else { return .max }
        let query = ItemQuery(upload.path, in: upload.drive, for: upload.subject)
        let replaced = try await self.objects.metadata.query(query, deadline: deadline).found
        let replacedBytes = replaced?.item.file?.head.size ?? 0
        // The new content takes the old one's place, so a full drive can still overwrite a file.
        return min(free, .max - replacedBytes) + replacedBytes
    }

    /// Stores a file's content, without any check of its destination.
    func write(
        _ source: any BodySource, _ upload: Upload, in bucket: OpenBucket,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> WrittenFile {
        let bodies = self.objects.bodies
        let destination = BodyDestination(
            key: OpenFileUpload.key, bucket: bucket,
            quotaBytes: try await self.quotaBytes(for: upload, deadline: deadline))
        var declared = upload.declared
        (declared.wantsSHA256, declared.wantsMD5) = (true, upload.recordsMD5)
        let indexing = UploadIndexing(self, for: upload.subject)
        let copying = indexing?.copying(source, of: upload)
        let body: WrittenBody
        do {
            body = try await bodies.write(
                copying ?? source, declared, for: destination, on: loop, deadline: deadline)
        } catch AccessError.quotaExceeded { throw DriveRefusal.quotaExceeded }
        var file = self.describe(body, attributes: upload.attributes, details: upload.details)
        let written = loop.now
        if let copying { file.text = await indexing?.text(of: file, from: copying, in: bucket) }
        // A wait for the compute lane must not fail a file for the sake of its filter.
        let end = body.commitDeadline + (loop.now - written)
        return WrittenFile(file: file, content: body.content, bucket: bucket, deadline: end)
    }

    // MARK: Revoking transfers in progress (see `Authorization`)

    /// Requires that the subject may write a file that is neither in the trash nor infected, now
    /// and for as long as the request runs. Returns the file.
    package func requireEditing(_ file: DriveItem, by subject: Subject, deadline: Instant)
        async throws -> Item
    {
        let check: @Sendable (DriveAccess, Subject, Instant) async throws -> Item = {
            drives, subject, deadline in
            let path = ItemPath(from: file.number)
            let found = try await drives.find(
                path, in: file.drive, for: subject, deadline: deadline)
            guard found.located.isPresent else { throw DriveRefusal.noSuchItem }
            guard found.role >= .editor else { throw DriveRefusal.forbidden }
            guard !found.item.isFolder else { throw DriveRefusal.wrongKind }
            try found.scan?.requireUninfected()
            // A lock doesn't stop its holder's browser, which saves whatever others have typed.
            var preflight = UploadPreflightQuery(for: 0, at: path, in: file.drive, by: subject)
            preflight.now = drives.clusterTime
            if try await drives.query(preflight, deadline: deadline).refusal == .locked {
                throw DriveRefusal.locked
            }
            return found.item
        }
        let item = try await check(self, subject, deadline)
        self.require(of: subject) { _ = try await check($0, $1, $2) }
        return item
    }

    /// Requires that the subject may store files at a path.
    func requireWritePermission(
        at path: ItemPath, in drive: BucketName, for subject: Subject
    ) -> Authorization.Requirement? {
        self.require(of: subject) { drives, subject, deadline in
            let refusal = try await drives.drive(drive, for: subject, deadline: deadline)
                .refusalOfUpload(to: path)
            if let refusal, refusal == .forbidden || refusal == .noSuchItem { throw refusal }
        }
    }

    /// Adds a check to the request's authorization.
    @discardableResult
    func require(
        of subject: Subject, _ check: @escaping ReadPermission.Check
    ) -> Authorization.Requirement? {
        self.authority.require(self.check(of: subject, check))
    }

    /// Returns a check that gets the subject with their current teams. If the drive refuses one of
    /// its queries, the permission counts as revoked.
    func check(of subject: Subject, _ check: @escaping ReadPermission.Check) -> Authorization.Check
    {
        let drives = self.asSystem
        let live = LiveSubject(subject, drives)
        return { lookups in
            try await check(
                drives, try await live.current(deadline: lookups.deadline), lookups.deadline)
        }
    }
}

extension DriveOutcome: ChunkCommitOutcome {
    package var isStored: Bool { if case .itemChanged = self { true } else { false } }

    package var markedChunk: ChunkName? {
        if case .chunkMarkedForDeletion(let name) = self { name } else { nil }
    }
}

extension DriveAccess {
    /// Describes a body as a file, with the size and hashes that were computed while it was
    /// written.
    ///
    /// - Parameter details: Those of the original, if the body is from another drive or a backup.
    func describe(
        _ body: WrittenBody, attributes: ObjectAttributes, details original: FileDetails
    ) -> NewFile {
        var details = original
        details.contentHash = original.contentHash ?? body.contentHash
        details.partListHash = nil
        details.hashState = .sound
        // A copy keeps a wrong hash. With the right one, it would pass for an ordinary file.
        if original.hashState == .damaged || details.contentHash != body.contentHash {
            details.hashState = .damaged
        }
        return NewFile(
            size: body.sizeBytes, etag: body.etag,
            sha256: details.hashState == .damaged ? nil : body.sha256, checksums: body.checksums,
            attributes: attributes, details: details)
    }
}
