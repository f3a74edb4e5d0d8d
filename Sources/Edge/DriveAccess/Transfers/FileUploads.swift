import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Resumable uploads, whose parts may arrive at any edge, in any order, over several days.
///
/// Methods throw a `DriveRefusal` if the drive rejects the operation, and an `AccessError` if the
/// cluster fails it.
///
/// A *planned* upload declares the file's size in advance, and can complete when its last part
/// arrives. An *open-ended* one takes parts of any size until the client completes it.
package struct FileUploads: Sendable {
    /// The maximum size of a file, and of a part.
    package static let maxBytes: UInt64 = 40 << 40
    /// The smallest part size. Smaller files are sent sooner than their parts are found.
    package static let minPartBytes: UInt64 = 256 << 10

    let drives: DriveAccess
    /// Whether the last part to arrive completes its upload.
    package var completesWithLastPart = true
    /// A condition on opening and on completing a planned upload.
    package var plannedMove: PlannedMove?

    package init(_ drives: DriveAccess) { self.drives = drives }

    /// Returns the smallest part size with which a file fits into one upload.
    package static func partBytes(for sizeBytes: UInt64) -> UInt64 {
        // Divide before adding, since the client-supplied size could overflow.
        let longest = CatalogLimits.blockBytes * UInt64(CatalogLimits.partsPerUpload)
        let (whole, rest) = sizeBytes.quotientAndRemainder(dividingBy: longest)
        return CatalogLimits.blockBytes * max(1, rest == 0 ? whole : whole + 1)
    }

    /// Starts an upload, or returns the user's unfinished upload with the same resume key. The
    /// upload is finished already if the drive has the content that the plan declares.
    package func open(
        _ plan: FileUpload.Plan, to path: ItemPath, in drive: BucketName, by subject: Subject,
        createsParents: Bool, base: FileUpload.Base? = nil, deadline: Instant
    ) async throws -> FileUpload {
        var plan = plan
        plan.details.hashState = .sound
        var open = OpenFileUpload(
            plan, to: path, in: drive, by: subject, createsParents: createsParents)
        (open.base, open.plannedMove) = (base, self.plannedMove)
        switch try await self.drives.submit(open, deadline: deadline) {
        case .fileUploadOpened(let upload): return upload
        case .driveRefused(let refusal): throw refusal
        }
    }

    /// Returns one of the user's uploads that is in progress or was completed within the last day.
    ///
    /// - Parameter label: The label of an open-ended upload, or `nil` for a planned one.
    /// - Throws: `DriveRefusal.noSuchUpload` if there is none, or `.forbidden` if the user
    ///   may no longer write there.
    package func upload(
        _ name: UploadName, label: String? = nil, of subject: Subject, deadline: Instant
    ) async throws -> FileUpload {
        do {
            let upload = try await self.drives.query(FileUploadQuery(name), deadline: deadline)
            let isMatch =
                label.map { upload.plan.has(label: $0) } ?? (upload.plan.mode != .openEnded)
            guard upload.user == subject.user, isMatch else { throw DriveRefusal.noSuchUpload }
            let owner = try await self.owner(of: name.bucket, deadline: deadline)
            guard owner != subject.user.owner || subject.scope != nil else { return upload }
            // The permission may have been revoked since, or the session may be scoped to other
            // folders.
            let drive = self.drives.drive(name.bucket, for: subject, deadline: deadline)
            var refusal = try await drive.refusalOfUpload(to: ItemPath(from: upload.folder))
            // The editor of a single shared file has no permission on its folder.
            if refusal == .noSuchItem || refusal == .forbidden, !upload.isNewItem {
                refusal = try await drive.refusalOfUpload(to: ItemPath(from: upload.item))
            }
            switch refusal {
            // Only the permission matters here. A full drive must not make the upload disappear.
            case nil, .quotaExceeded: return upload
            case .forbidden: throw DriveRefusal.forbidden
            case .some: throw DriveRefusal.noSuchUpload
            }
        } catch DriveRefusal.noSuchItem { throw DriveRefusal.noSuchUpload }
    }

    private func owner(of drive: BucketName, deadline: Instant) async throws -> OwnerID {
        do {
            return try await self.drives.objects.buckets.owner(of: drive, deadline: deadline)
        } catch AccessError.noSuchBucket { throw DriveRefusal.noSuchDrive }
    }

    /// A part that is stored, and the file if that is now complete.
    package typealias ReceivedPart = (etag: ObjectETag, sizeBytes: UInt64, file: LocatedItem?)

    /// Stores a part. The last missing part completes the upload.
    ///
    /// - Parameter upload: What `upload(_:label:of:deadline:)` just returned for this subject.
    /// - Returns: `nil` if the upload was already completed with different content for this part.
    /// - Throws: `AccessError.preconditionFailed` if uneven parts exceed the file's size.
    package func store(
        _ number: PartNumber, of upload: FileUpload, _ name: UploadName, _ source: any BodySource,
        declared: DeclaredBody, by subject: Subject, on loop: any EventLoop, deadline: Instant
    ) async throws -> ReceivedPart? {
        let sender = LiveSubject(subject, self.drives)
        guard let sizes = upload.plan.sizes(of: number),
            declared.sizeBytes.map(sizes.contains) ?? true
        else { throw AccessError.bodyIncomplete }
        let size = sizes.upperBound
        guard upload.finished == nil else {
            let sha256 = try await Self.sha256(of: source, maxBytes: size)
            return try await self.repeated(
                number, sha256, upload, name, by: subject, loop, deadline)
        }
        self.requirePermission(for: name, of: subject)
        var declared = declared
        declared.sizeBytes = upload.plan.size(of: number) ?? declared.sizeBytes
        // A client that resumes compares it with its file.
        declared.wantsSHA256 = true
        // A part without an MD5 is a new format, since the file's ETag is derived from its parts'.
        let isConfirmed = self.drives.objects.metadata.cluster.isKnownToHave(.release04)
        declared.wantsMD5 = declared.wantsMD5 || !isConfirmed
        let start = UInt64(number.rawValue - 1) * upload.plan.partBytes
        // Where an uneven part starts is known only once all before it have arrived.
        let isAligned =
            upload.plan.mode == .uneven && number != .min
            ? nil : start.isMultiple(of: CatalogLimits.blockBytes)
        let stored: StoredPart
        var received: [UInt8]?
        do {
            stored = try await self.drives.objects.putPart(
                number, of: name.id, of: OpenFileUpload.key, in: name.bucket, source,
                declared: declared, freeBytes: size, isAligned: isAligned,
                on: loop, deadline: deadline
            ) { received = $0 }
        } catch AccessError.noSuchUpload {
            // Another request may have completed the upload, before or after this body was read.
            let deadline = max(deadline, self.drives.objects.callDeadline)
            let now = try await self.upload(name, of: subject, deadline: deadline)
            guard now.finished != nil else { throw DriveRefusal.noSuchUpload }
            let sha256 =
                if let received { received } else {
                    try await Self.sha256(of: source, maxBytes: size)
                }
            return try await self.repeated(number, sha256, now, name, by: subject, loop, deadline)
        }
        guard self.completesWithLastPart else { return (stored.etag, stored.sizeBytes, nil) }
        let deadline = max(deadline, self.drives.stepDeadline)
        let now = try await self.drives.query(FileUploadQuery(name), deadline: deadline)
        guard now.isComplete else { return (stored.etag, stored.sizeBytes, nil) }
        let subject = try await sender.current(deadline: deadline)
        let file = try await self.complete(now, name, by: subject, on: loop, deadline: deadline)
        return (stored.etag, stored.sizeBytes, file)
    }

    /// Stops the request if the subject loses the permission to continue an upload.
    func requirePermission(for name: UploadName, label: String? = nil, of subject: Subject) {
        guard name.bucket != subject.user.drive else { return }
        self.drives.require(of: subject) { drives, subject, deadline in
            _ = try await FileUploads(drives).upload(
                name, label: label, of: subject, deadline: deadline)
        }
    }

    /// Handles a part that is retried after the upload was completed. Returns `nil` if its content
    /// differs.
    private func repeated(
        _ number: PartNumber, _ sha256: [UInt8], _ upload: FileUpload, _ name: UploadName,
        by subject: Subject, _ loop: any EventLoop, _ deadline: Instant
    ) async throws -> ReceivedPart? {
        // Receiving the body took its own time.
        let deadline = max(deadline, self.drives.objects.callDeadline)
        // The part rows last as long as the file version that they became.
        let query = ManifestPartsQuery(upload.id.manifest, in: name.bucket, from: number, limit: 1)
        guard let part = try await self.drives.query(query, deadline: deadline).first,
            part.number == number, part.sha256 == sha256
        else { return nil }
        let file = try await self.complete(upload, name, by: subject, on: loop, deadline: deadline)
        return (part.etag, part.size, file)
    }

    /// Hashes a body, and stops reading once it is longer than `maxBytes`.
    static func sha256(
        of source: any BodySource, maxBytes: UInt64
    ) async throws -> [UInt8] {
        var digest = SHA256Digest()
        var receivedBytes: UInt64 = 0
        while receivedBytes <= maxBytes {
            let bytes = try await source.next(upTo: 256 << 10)
            if bytes.isEmpty { break }
            digest.update(bytes)
            receivedBytes += UInt64(bytes.count)
        }
        return digest.finish()
    }

    /// The number of attempts to complete an upload while its parts are being replaced.
    private static let maxCompletions = 8

    /// Turns an upload whose parts have all arrived into a file. It is idempotent.
    ///
    /// - Parameter path: A new destination, or `nil` for the original one.
    /// - Throws: `DriveRefusal.changed` if parts are missing, or the file to be replaced has
    ///   changed; `DriveRefusal.contentMismatch` if the parts don't have the declared hash.
    package func complete(
        _ upload: FileUpload, _ name: UploadName, to path: ItemPath? = nil, by subject: Subject,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> LocatedItem {
        guard upload.isComplete else { throw DriveRefusal.changed }
        self.requirePermission(for: name, of: subject)
        for _ in 0..<Self.maxCompletions {
            let complete = try await self.completion(
                of: upload, name, to: path, by: subject, on: loop, deadline: deadline)
            // Hashing a large file takes its own time.
            let deadline = max(deadline, self.drives.objects.callDeadline)
            do {
                let item = try await self.drives.change(complete, deadline: deadline)
                return item.maskingName(as: path?.names.last ?? upload.name)
            } catch {
                if error as? DriveRefusal == .contentMismatch {
                    let drive = try await self.drives.open(name.bucket, deadline: deadline).bucket
                    self.drives.objects.bodies.discard(upload.plan.sizeBytes, sentTo: drive)
                }
                guard error as? DriveRefusal == .changed else { throw error }
                // If no part was replaced, then the target file has changed.
                let revision = try await self.parts(of: name, deadline: deadline)?.revision
                guard revision != complete.revision else { throw error }
            }
        }
        throw AccessError.unavailable("chunks of the upload keep being replaced")
    }

    /// Cancels an upload and deletes its parts.
    ///
    /// - Throws: `DriveRefusal.noSuchUpload` if it doesn't exist or is complete.
    package func cancel(_ name: UploadName, by subject: Subject, deadline: Instant) async throws {
        let upload: FileUpload?
        do {
            upload = try await self.all(in: name.bucket, for: subject, deadline: deadline)
                .first { $0.id == name.id }
        } catch is DriveRefusal {
            upload = try await self.upload(name, of: subject, deadline: deadline)
        }
        guard let upload, upload.finished == nil else { throw DriveRefusal.noSuchUpload }
        // An owner doesn't pay for cleaning up after other users, or after a link's visitors.
        if upload.user == subject.user, upload.plan.details.sender == nil || subject.link != nil {
            try await self.drives.objects.discardParts(of: name, deadline: deadline)
        }
        _ = try await self.drives.submit(AbortUpload(upload: name), deadline: deadline)
    }

    /// Remembers that an upload is about to be canceled by its file's ID. See `Cancellations`.
    package func recordCancellation(of name: UploadName, deadline: Instant) async throws {
        guard self.drives.objects.metadata.cluster.isSupportedByAllNodes(.release04) else { return }
        _ = try await self.drives.submit(RecordCancellation(of: name), deadline: deadline)
    }

    /// Returns whether a user has just canceled an upload by its file's ID.
    package func wasCanceled(_ file: DriveItem, by user: UserName, deadline: Instant) async throws
        -> Bool
    {
        let metadata = self.drives.objects.metadata
        guard metadata.cluster.isSupportedByAllNodes(.release04),
            let row = try await metadata.query(CancellationsQuery(of: file), deadline: deadline)
                .found
        else { return false }
        return row.users.contains(user) && row.expires > self.drives.clusterTime
    }

    /// Returns all users' unfinished uploads to a drive.
    ///
    /// - Throws: `DriveRefusal.forbidden` unless the subject manages the drive.
    package func all(
        in drive: BucketName, for subject: Subject, deadline: Instant
    ) async throws -> [FileUpload] {
        let usage = try await self.drives.drive(drive, for: subject, deadline: deadline).usage()
        guard usage.role == .manager else { throw DriveRefusal.forbidden }
        return try await self.drives.all(
            FileUploadsQuery(of: nil, in: drive), limit: CatalogLimits.claimsPerDrive,
            deadline: deadline)
    }

    // MARK: Open-ended uploads (see `FileUpload.Plan.Mode`)

    /// Stores a part of any size, which is cut off at the drive's free quota.
    ///
    /// - Parameters:
    ///   - partLabel: See `ManifestPart.label`.
    ///   - label: The label of the upload's plan.
    ///   - mounts: Other possible destinations. The drive's uploads may together hold as much as
    ///     any of them can take.
    package func store(
        _ part: PartNumber, labeled partLabel: UInt64? = nil, of name: UploadName, label: String,
        mounts: [DriveItem] = [], _ source: any BodySource,
        declared: DeclaredBody, by subject: Subject, on loop: any EventLoop, deadline: Instant
    ) async throws -> ObjectETag {
        let upload = try await self.upload(name, label: label, of: subject, deadline: deadline)
        self.requirePermission(for: name, label: label, of: subject)
        let target = DriveAccess.Upload(
            to: ItemPath(from: upload.item), in: name.bucket, by: subject)
        let free = try await self.drives.quotaBytes(for: target, deadline: deadline)
        let credits = await (free == .max ? [] : mounts).concurrentResults(
            limit: DriveAccess.maxCalls
        ) {
            mount -> UInt64 in
            let there = DriveAccess.Upload(
                to: ItemPath(from: mount.number), in: mount.drive, by: subject)
            let drive = self.drives.drive(mount.drive, for: subject, deadline: deadline)
            guard try await drive.refusalOfUpload(to: there.path) == nil else { return 0 }
            return try await self.drives.quotaBytes(for: there, deadline: deadline)
        }
        // An unavailable drive must not stop uploads to the others.
        let credit = credits.compactMap { try? $0.get() }.max() ?? 0
        return try await self.drives.objects.putPart(
            part, of: name.id, of: OpenFileUpload.key, in: name.bucket, source, declared: declared,
            freeBytes: free, creditBytes: credit, label: partLabel, on: loop, deadline: deadline
        ).etag
    }

    /// Turns parts into a file in their own drive, and ends their upload.
    ///
    /// - Parameter checksums: Checksums of the whole file that the caller has verified.
    package func complete(
        _ parts: UploadParts, as target: DriveAccess.Upload, checksums: [ObjectChecksum] = [],
        on loop: any EventLoop
    ) async throws -> LocatedItem {
        var target = target
        let (table, drive) = (try parts.table(), parts.name.bucket)
        let sender = LiveSubject(target.subject, self.drives)
        // Hashing may read gigabytes. The parts count against the quota already.
        target.declared.sizeBytes = nil
        try await self.drives.preflight(for: &target, deadline: self.drives.objects.callDeadline)
        let permission = self.drives.requireWritePermission(
            at: target.path, in: drive, for: target.subject)
        defer { self.drives.authority.release(permission) }
        var details = target.details
        // These parts were all sent. Only a planned upload can reuse any.
        details.hashState = .sound
        let (file, blocks) = try await parts.describe(
            attributes: target.attributes, details: details, verified: checksums, self.drives,
            on: loop)
        let subject = try await sender.current(deadline: self.drives.objects.callDeadline)
        while true {
            var put = PutFile(
                file,
                .upload(parts.name.id, revision: parts.revision, table, leftOut: parts.leftOut),
                to: target.path, in: drive, by: subject, missingFolders: target.missingFolders,
                precondition: target.precondition)
            put.blocks = blocks
            do {
                return try await self.drives.change(put, deadline: self.drives.objects.callDeadline)
            } catch {
                guard let refusal = error as? DriveRefusal, target.divert(after: refusal) else {
                    throw error
                }
            }
        }
    }

    // MARK: Combining parts

    /// Returns the SHA-256 of each stored part by number, or `nil` if the upload is no longer
    /// open.
    package func hashes(of name: UploadName, deadline: Instant) async throws -> [Int: [UInt8]]? {
        try await self.parts(of: name, deadline: deadline).map {
            $0.kept.reduce(into: [:]) { $0[Int($1.number.rawValue)] = $1.sha256 }
        }
    }

    /// The ETags of parts by their SHA-256s. The set is empty for content that wasn't sent as one.
    package typealias PartETags = [[UInt8]: Set<String>]

    /// Returns the parts that a file was uploaded in. A file sent in one request
    /// is one part.
    package func hashes(
        of file: StoredFile, in drive: BucketName, deadline: Instant
    ) async throws -> PartETags {
        var hashes = PartETags()
        if let sha256 = file.head.sha256 {
            hashes[sha256] = file.head.etag.isMultipart ? [] : [file.head.etag.text]
        }
        var next: PartNumber? = .min
        while let first = next {
            let query = ManifestPartsQuery(
                file.head.manifest, in: drive, from: first, limit: CatalogLimits.partRowsPerPage)
            let parts = try await self.drives.query(query, deadline: deadline)
            for part in parts { hashes[part.sha256 ?? [], default: []].insert(part.etag.text) }
            next = parts.next?.next
        }
        return hashes
    }

    /// Returns all parts, or `nil` if the upload isn't open.
    package func parts(of name: UploadName, deadline: Instant) async throws -> UploadParts? {
        do {
            let all = try await self.drives.objects.allParts(
                of: name.id, in: name.bucket, deadline: deadline)
            return UploadParts(name: name, revision: all.revision, kept: all.parts)
        } catch AccessError.noSuchUpload { return nil }
    }

    /// Returns the command that completes an upload with the parts that it has now.
    private func completion(
        of upload: FileUpload, _ name: UploadName, to path: ItemPath?, by subject: Subject,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> CompleteFileUpload {
        // If another edge has already completed the upload, the group returns the file anyway.
        let parts = try await self.parts(of: name, deadline: deadline) ?? UploadParts(name: name)
        let plan = upload.plan
        let (file, spanning) = try await parts.describe(
            attributes: plan.attributes, details: plan.details, namesParts: plan.namesParts,
            self.drives, on: loop)
        // The group has the plan, so the command carries only what follows from the parts.
        var complete = CompleteFileUpload(
            name.id, try parts.table(), revision: parts.revision, etag: file.etag,
            contentHash: file.details.contentHash, checksums: file.checksums, to: path,
            in: name.bucket, by: subject)
        (complete.blocks, complete.plannedMove) = (spanning, self.plannedMove)
        complete.partListHash = file.details.partListHash
        // A small file records no hash of its parts, but the group must still see a wrong one.
        let listed = SHA256.hash(parts.kept.compactMap(\.sha256).flatMap { $0 })
        if plan.namesParts, plan.details.contentHash == nil, listed != plan.resumeKey,
            parts.kept.allSatisfy({ $0.sha256 != nil })
        {
            complete.partListHash = listed
        }
        if plan.details.hashState == .sound { complete.sha256 = file.sha256 }
        if !parts.kept.isEmpty, upload.baseItem == upload.item,
            let base = try await UploadBase(of: upload, name, for: subject, self.drives, on: loop)
        {
            let blocks = FileBlocks(try await parts.read(from: self.drives.objects, on: loop))
            complete.shared = try await base.bytesShared(with: blocks)
        }
        return complete
    }
}

extension FileUpload.Plan {
    /// Creates an open-ended plan.
    ///
    /// - Parameters:
    ///   - label: The name by which the client's later requests refer to the upload.
    ///   - sizeBytes: The size that the client has announced, or 0. It isn't enforced.
    ///   - partBytes: The smallest part that the API expects. It isn't enforced.
    package init(label: String, sizeBytes: UInt64 = 0, partBytes: UInt64 = 1) {
        self.init(
            sizeBytes: min(sizeBytes, CatalogLimits.objectBytes), partBytes: partBytes,
            resumeKey: SHA256.hash(Array(label.utf8)),
            isOpenEnded: true)
    }

    package func has(label: String) -> Bool {
        self.mode == .openEnded && self.resumeKey == SHA256.hash(Array(label.utf8))
    }
}
