import Catalog
import IORuntime
import Primitives
import Telemetry

/// The state of a multipart upload.
package enum UploadState: Equatable, Sendable {
    case open(Upload, UploadProgress)
    /// The upload was completed recently.
    case completed(CompletedUpload)
}

/// A part that was stored.
package struct StoredPart: Equatable, Sendable {
    package let number: PartNumber
    package let modified: Timestamp
    package let etag: ObjectETag
    package let sha256: [UInt8]?
    package let checksums: [ObjectChecksum]
    package let sizeBytes: UInt64
}

/// An upload and all of its parts, at one revision.
package struct UploadContents: Equatable, Sendable {
    package let upload: Upload
    package let revision: UInt64
    /// The parts, in ascending order.
    package let parts: [ListedPart]
}

/// The parts and attributes with which to complete an upload.
@Memberwise package struct UploadCompletion: Equatable, Sendable {
    /// The parts to keep, in ascending order. All others are deleted.
    package var parts: [PartNumber]
    package var etag: ObjectETag
    package var checksums: [ObjectChecksum] = []
    package var precondition: ObjectPrecondition = .none
}

/// Multipart uploads. Every call that takes a key checks that the upload belongs to it.
extension ObjectAccess {
    /// The maximum number of attempts to complete an upload while parts keep arriving.
    private static let maxCompleteAttempts = 8

    /// Opens a multipart upload. Its parts may be sent in any order, concurrently, to any edge.
    ///
    /// - Throws: `.noSuchBucket` if the bucket doesn't exist.
    package func openUpload(
        of key: ObjectKey, in bucket: BucketName, attributes: ObjectAttributes,
        checksum: UploadChecksum? = nil, deadline: Instant
    ) async throws -> UploadID {
        try await self.openUpload(
            of: key, in: bucket, attributes: attributes, checksum: checksum, by: nil,
            deadline: deadline)
    }

    /// - Parameter sender: See `OpenUpload.sender`.
    package func openUpload(
        of key: ObjectKey, in bucket: BucketName, attributes: ObjectAttributes,
        checksum: UploadChecksum?, by sender: UserName?, deadline: Instant
    ) async throws -> UploadID {
        let known = try await self.buckets.open(bucket, deadline: deadline)
        let open = OpenUpload(
            bucket: bucket, key: key, sealedFor: known.bucket.version, attributes: attributes,
            checksum: checksum, sender: sender)
        return try await self.bodies.openUpload(open, of: known, deadline: deadline)
    }

    /// Returns the state of an upload.
    ///
    /// - Throws: `.noSuchUpload` if it never existed, was aborted, or was completed so long ago
    ///   that its record expired.
    package func upload(
        _ id: UploadID, of key: ObjectKey, in bucket: BucketName, deadline: Instant
    ) async throws -> UploadState {
        let name = UploadName(bucket: bucket, id: id)
        switch try await self.metadata.query(UploadQuery(name), deadline: deadline) {
        case .found(.open(let upload, let progress)) where upload.key == key && !upload.isImplicit:
            return .open(upload, progress)
        case .found(.completed(let completed)) where completed.key == key:
            return .completed(completed)
        case .found, .absent: throw AccessError.noSuchUpload
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        }
    }

    /// Stores a body as a part, replacing any part with the same number. Returns once it is durable
    /// on enough stores and the metadata is committed.
    ///
    /// - Parameters:
    ///   - freeBytes: The free quota, if it is known. A body that can't fit is cut off.
    ///   - creditBytes: See `PutPart.creditBytes`.
    ///   - label: See `ManifestPart.label`.
    ///   - offset: See `PutPart.offset`.
    ///   - isAligned: Whether the part begins with a block of its file, if that is known.
    ///   - didRead: Receives the body's SHA-256 once the source is used up, before the commit.
    /// - Throws: `.noSuchUpload` if the upload isn't open; `.preconditionFailed` if the part
    ///   conflicts with its label or doesn't fit its plan; or the errors of `put`.
    package func putPart(
        _ number: PartNumber, of id: UploadID, of key: ObjectKey, in bucket: BucketName,
        _ source: any BodySource, declared: DeclaredBody,
        freeBytes: UInt64? = nil, creditBytes: UInt64 = 0, label: UInt64? = nil,
        offset: UInt64? = nil, isAligned: Bool? = nil, on loop: any EventLoop, deadline: Instant,
        didRead: ([UInt8]?) -> Void = { _ in }
    ) async throws -> StoredPart {
        try self.bodies.checkSize(declared)
        // Check before reading the body, so that the client is refused immediately.
        let state = try await self.upload(id, of: key, in: bucket, deadline: deadline)
        guard case .open(_, let progress) = state else { throw AccessError.noSuchUpload }
        // The part may replace one that the upload holds.
        let quotaBytes = max(
            creditBytes, min(freeBytes ?? .max, .max - progress.heldBytes) + progress.heldBytes)
        guard declared.sizeBytes ?? 0 <= quotaBytes else { throw AccessError.quotaExceeded }
        let open = try await self.buckets.open(bucket, deadline: deadline)
        var destination = BodyDestination(
            key: key, bucket: open, allowsInline: false, quotaBytes: quotaBytes)
        destination.creditBytes = creditBytes
        if offset != nil {
            destination.position = .provisional
        } else if !(isAligned ?? Self.looksAligned(declared.sizeBytes ?? 0)) {
            destination.position = .unknown
        }
        let body = try await self.bodies.write(
            source, declared, for: destination, on: loop, deadline: deadline)
        didRead(body.sha256)
        func part(_ source: PartSource) -> PutPart {
            PutPart(
                upload: UploadName(bucket: bucket, id: id), number: number, size: body.sizeBytes,
                etag: body.etag, sha256: body.sha256, checksums: body.checksums,
                source: source, label: label, creditBytes: creditBytes, offset: offset)
        }
        func time(of outcome: PutPart.Outcome) throws -> Timestamp {
            if case .malformed = outcome {
                guard offset != nil else { throw AccessError.preconditionFailed }
                throw AccessError.unavailable("another request has extended the chunk")
            }
            return try self.partTime(of: outcome, in: open)
        }
        let modified: Timestamp
        switch body.content {
        case .row(let row):
            let outcome = try await self.bodies.submit(
                referencing: row, in: open, on: loop, deadline: body.commitDeadline
            ) { part(.content($0)) }
            modified = try time(of: outcome)
        case .upload(let upload):
            let source = PartSource.upload(upload.name.id, revision: upload.revision, upload.parts)
            modified = try await self.bodies.submit(
                part(source), referencing: upload, on: loop, deadline: body.commitDeadline
            ) { outcome in try time(of: outcome) }
        }
        if offset == nil {
            self.bodies.meter.notePart(number, of: id, bytes: body.sizeBytes, in: open.bucket)
        }
        self.counters.writes.partsPut.add()
        self.counters.writes.bytesPut.add(body.sizeBytes)
        return StoredPart(
            number: number, modified: modified, etag: body.etag,
            sha256: body.sha256, checksums: body.checksums, sizeBytes: body.sizeBytes)
    }

    package func putPart(
        _ number: PartNumber, of id: UploadID, of object: ObjectName, _ source: any BodySource,
        _ options: PutOptions, on loop: any EventLoop, deadline: Instant
    ) async throws -> StoredPart {
        try await self.putPart(
            number, of: id, of: object.key, in: object.bucket, source, declared: options.declared,
            on: loop, deadline: deadline)
    }

    /// Guesses whether a part begins with a block. Clients give all parts but the last one size,
    /// and completion reads only so many blocks.
    private static func looksAligned(_ sizeBytes: UInt64) -> Bool {
        sizeBytes.isMultiple(of: CatalogLimits.blockBytes)
            || sizeBytes / CatalogLimits.blockBytes >= SpanningBlocks.maxCount
    }

    /// Returns the time at which a part was stored, or throws the error for its refusal.
    private func partTime(of outcome: PutPart.Outcome, in bucket: OpenBucket) throws -> Timestamp {
        switch outcome {
        case .partStored(_, let modified): return modified
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket.bucket.name)
        case .bucketReplaced: throw self.buckets.bucketReplaced(bucket)
        case .noSuchUpload: throw AccessError.noSuchUpload
        case .quotaExceeded: throw AccessError.quotaExceeded
        case .tooManyFiles: throw AccessError.tooManyFiles
        case .chunkMarkedForDeletion: throw self.bodies.lateCommit()
        case .uploadChanged, .malformed:
            throw AccessError.broken("another edge modified the implicit upload of a part")
        }
    }

    /// Returns a page of at most `CatalogLimits.listPage` parts that follow `last`.
    ///
    /// - Throws: `.noSuchUpload` or `.noSuchBucket`.
    package func listParts(
        of id: UploadID, in bucket: BucketName, after last: PartNumber? = nil,
        limit: Int = CatalogLimits.listPage, deadline: Instant
    ) async throws -> UploadPartPage {
        let query = UploadPartsQuery(
            UploadName(bucket: bucket, id: id), after: last, limit: limit)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .found(let page): return page
        case .absent: throw AccessError.noSuchUpload
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        }
    }

    /// Returns a page of a bucket's incomplete uploads.
    package func listUploads(_ list: ListUploads, deadline: Instant) async throws -> UploadPage {
        try await self.metadata.query(UploadsQuery(list), about: list.bucket, deadline: deadline)
    }

    /// Makes an upload the current version of its object, writing a constant number of rows however
    /// many parts it has. Repeating the call returns the same result.
    ///
    /// - Parameters:
    ///   - store: Commits the upload, if the bucket is not a plain one.
    ///   - choose: Returns the parts to keep, or throws. It is called again if another part
    ///     arrives before the commit.
    /// - Throws: `.noSuchUpload` or `.quotaExceeded`; `.preconditionFailed` or `.noSuchKey` if the
    ///   precondition fails.
    package func completeUpload(
        _ id: UploadID, of key: ObjectKey, in bucket: BucketName,
        through store: (any ObjectStore)? = nil, on loop: any EventLoop, deadline: Instant,
        choose: (UploadContents) throws -> UploadCompletion
    ) async throws -> StoredObject {
        for _ in 0..<Self.maxCompleteAttempts {
            let upload: Upload
            switch try await self.upload(id, of: key, in: bucket, deadline: deadline) {
            case .open(let opened, _): upload = opened
            case .completed(let completed):
                return StoredObject(
                    version: completed.version, modified: completed.completed, etag: completed.etag,
                    checksums: completed.checksums, sizeBytes: completed.size)
            }
            let all = try await self.allParts(of: id, in: bucket, deadline: deadline)
            if all.hasChanged { continue }
            let contents = UploadContents(upload: upload, revision: all.revision, parts: all.parts)
            let complete = try CompleteUpload(contents, choose(contents), in: bucket)
            let object = try await (store ?? self).commit(
                complete, of: contents, on: loop, deadline: deadline)
            guard let object else { continue }
            self.counters.writes.uploadsCompleted.add()
            return object
        }
        throw AccessError.unavailable("parts arrived during every attempt to complete the upload")
    }

    package func commit(
        _ complete: CompleteUpload, of contents: UploadContents, on loop: any EventLoop,
        deadline: Instant
    ) async throws -> StoredObject? {
        let outcome = try await self.metadata.submit(complete, deadline: deadline)
        if case .uploadChanged = outcome { return nil }
        if case .uploadAlreadyCompleted = outcome { return nil }
        let stored = try self.version(storedBy: outcome, in: complete.upload.bucket)
        return StoredObject(
            version: stored.version, modified: stored.modified, etag: complete.etag,
            checksums: complete.checksums, sizeBytes: complete.parts.sizeBytes)
    }

    /// Returns all parts, the revision before they were listed, and whether one arrived meanwhile.
    package func allParts(
        of id: UploadID, in bucket: BucketName, deadline: Instant
    ) async throws -> (parts: [ListedPart], revision: UInt64, hasChanged: Bool) {
        var page = try await self.listParts(of: id, in: bucket, deadline: deadline)
        var parts = page.parts.items
        let revision = page.revision
        while page.parts.hasMore {
            page = try await self.listParts(
                of: id, in: bucket, after: parts.last?.number, deadline: deadline)
            parts += page.parts
        }
        return (parts, revision, page.revision != revision)
    }

    /// Charges the current tenant for the parts of its own upload, before it aborts that.
    package func discardParts(of name: UploadName, deadline: Instant) async throws {
        do {
            let parts = try await self.allParts(of: name.id, in: name.bucket, deadline: deadline)
                .parts
            let open = try await self.buckets.open(name.bucket, deadline: deadline)
            self.bodies.discard(parts.reduce(0) { $0 + $1.size }, sentTo: open.bucket)
        } catch AccessError.noSuchUpload {}
    }

    /// Aborts an upload and deletes its parts.
    ///
    /// - Throws: `.noSuchUpload` if the upload isn't open.
    package func abortUpload(
        _ id: UploadID, of key: ObjectKey, in bucket: BucketName, deadline: Instant
    ) async throws {
        guard case .open = try await self.upload(id, of: key, in: bucket, deadline: deadline) else {
            throw AccessError.noSuchUpload
        }
        let abort = AbortUpload(upload: UploadName(bucket: bucket, id: id))
        switch try await self.metadata.submit(abort, deadline: deadline) {
        case .uploadAborted:
            self.bodies.meter.noteAbort(of: abort.upload)
            self.counters.writes.uploadsAborted.add()
        case .noSuchUpload: throw AccessError.noSuchUpload
        case .uploadActive:
            throw AccessError.broken("an unconditional abort was refused for an active upload")
        }
    }
}

extension CompleteUpload {
    /// - Throws: `.broken` if the chosen parts don't exist or are out of order.
    fileprivate init(
        _ contents: UploadContents, _ completion: UploadCompletion, in bucket: BucketName
    ) throws {
        var table = PartTable()
        var leftOut = PartSet()
        var chosen = completion.parts[...]
        for part in contents.parts {
            if chosen.first == part.number {
                chosen.removeFirst()
                guard table.append(part.number, sizeBytes: part.size) else {
                    throw AccessError.bodyTooLarge(limitBytes: CatalogLimits.objectBytes)
                }
            } else {
                invariant(leftOut.append(part.number), "parts are listed by ascending number")
            }
        }
        guard chosen.isEmpty else {
            throw AccessError.broken("part \(chosen[chosen.startIndex]) is missing or out of order")
        }
        self.init(
            upload: UploadName(bucket: bucket, id: contents.upload.id), key: contents.upload.key,
            revision: contents.revision, parts: table, leftOut: leftOut,
            etag: completion.etag, checksums: completion.checksums,
            precondition: completion.precondition)
    }
}
