import Catalog
import Cryptography
import IORuntime
import Primitives
import Telemetry

/// The attributes to store with an object, and the checks to apply to it.
package struct PutOptions: Sendable {
    package var attributes = ObjectAttributes()
    package var stated = DeclaredBody()
    package var precondition = ObjectPrecondition.none
    /// The client's division of the body into chunks, with their hashes, or empty if it stated
    /// none. Chunks that the bucket already has are not stored again.
    package var statedChunks: [DeclaredChunk] = []

    package init() {}
}

/// The version that a put created.
package struct StoredObject: Equatable, Sendable {
    package let version: VersionID
    package let modified: Timestamp
    package let etag: ObjectETag
    package let sha256: [UInt8]
    package let checksums: [ObjectChecksum]
    package let sizeBytes: UInt64
}

extension ObjectAccess {
    /// Stores a body as the current version of an object. Returns once every chunk is durable on
    /// enough stores and the metadata is committed. Nothing is visible before that.
    ///
    /// - Parameter loop: The caller's event loop.
    /// - Throws: `.bodyMismatch`, `.bodyIncomplete`, `.bodyTooLarge` or `.source` for a bad body;
    ///   `.overloaded`, `.diskFull` or `.quotaExceeded` for lack of resources;
    ///   `.preconditionFailed` or `.noSuchKey` if the precondition fails; `.noSuchBucket`.
    package func put(
        _ key: ObjectKey, in bucket: BucketName, _ source: any BodySource,
        _ options: PutOptions, on loop: any EventLoop, deadline: Instant
    ) async throws(AccessError) -> StoredObject {
        try self.bodies.checkSize(options.stated)
        try await self.checkAttributes(of: options.attributes, in: bucket, deadline: deadline)
        let open = try await self.buckets.open(bucket, deadline: deadline)
        let paths = try await self.paths(in: open.bucket, deadline: deadline)
        if let paths, key.utf8.last == UInt8(ascii: "/"), options.stated.sizeBytes == 0 {
            let folder = try await paths.createFolder(key, deadline: deadline)
            return StoredObject(
                version: folder.revision, modified: folder.updated, etag: try Self.emptyETag,
                sha256: SHA256.hash([UInt8]()), checksums: [], sizeBytes: 0)
        }
        // Validate the path before the client sends the body.
        _ = try paths?.place(for: key)
        let destination = BodyDestination(
            key: key, bucket: open, attributes: options.attributes, chunks: options.statedChunks)
        let body = try await self.bodies.write(
            source, options.stated, for: destination, on: loop, deadline: deadline)
        let stored = try await self.commit(body, options, to: key, in: open, on: loop)
        self.counters.writes.objectsPut.add()
        self.counters.writes.bytesPut.add(body.sizeBytes)
        return StoredObject(
            version: stored.version, modified: stored.modified, etag: body.etag,
            sha256: body.sha256, checksums: body.checksums, sizeBytes: body.sizeBytes)
    }

    typealias StoredVersion = (version: VersionID, modified: Timestamp)

    private func commit(
        _ body: WrittenBody, _ options: PutOptions, to key: ObjectKey, in bucket: OpenBucket,
        on loop: any EventLoop
    ) async throws(AccessError) -> StoredVersion {
        let name = bucket.bucket.name
        // Resolve the subject again: the caller's permissions may have changed during the upload.
        if let paths = try await self.paths(in: bucket.bucket, deadline: body.commitDeadline) {
            return try await self.commit(body, options, to: key, paths, in: bucket, on: loop)
        }
        switch body.content {
        case .row(let row):
            let outcome = try await self.bodies.submit(
                referencing: row, in: bucket, on: loop, deadline: body.commitDeadline
            ) { content in
                PutObject(
                    bucket: name, key: key, size: body.sizeBytes, etag: body.etag,
                    sha256: body.sha256, checksums: body.checksums,
                    attributes: options.attributes, content: content,
                    precondition: options.precondition)
            }
            return try self.version(storedBy: outcome, in: bucket)
        case .upload(let upload):
            let complete = CompleteUpload(
                upload: upload.name, key: key, revision: upload.revision, parts: upload.parts,
                etag: body.etag, sha256: body.sha256, checksums: body.checksums,
                precondition: options.precondition)
            return try await self.bodies.submit(
                complete, referencing: upload, on: loop, deadline: body.commitDeadline
            ) { (outcome) throws(AccessError) in try self.version(storedBy: outcome, in: name) }
        }
    }

    /// The MD5 of empty content.
    static var emptyETag: ObjectETag {
        get throws(AccessError) {
            guard let tag = ObjectETag("d41d8cd98f00b204e9800998ecf8427e") else {
                throw .broken("a hexadecimal digest is not a valid ETag")
            }
            return tag
        }
    }

    /// Commits a body as a file in a drive.
    private func commit(
        _ body: WrittenBody, _ options: PutOptions, to key: ObjectKey, _ paths: DrivePaths,
        in bucket: OpenBucket, on loop: any EventLoop
    ) async throws(AccessError) -> StoredVersion {
        let file = NewFile(body, attributes: options.attributes)
        let path = try paths.place(for: key)
        let place: LocatedItem
        switch body.content {
        case .row(let row):
            let outcome = try await self.bodies.submit(
                referencing: row, in: bucket, on: loop, deadline: body.commitDeadline
            ) { content in
                paths.put(file, .object(content), to: path, options.precondition)
            }
            if outcome == .bucketReplaced { throw self.buckets.bucketReplaced(bucket) }
            place = try paths.place(storedBy: outcome)
        case .upload(let upload):
            let command = paths.put(
                file, .upload(upload.name.id, revision: upload.revision, upload.parts), to: path,
                options.precondition)
            place = try await self.bodies.submit(
                command, referencing: upload, on: loop, deadline: body.commitDeadline
            ) { (outcome) throws(AccessError) in try paths.place(storedBy: outcome) }
        }
        self.newFiles.add(place.item, in: bucket.bucket.name)
        let head = try await paths.head(of: place, named: key, deadline: body.commitDeadline)
        return (head.version, head.modified)
    }

    private func version(
        storedBy outcome: PutObject.Outcome, in bucket: OpenBucket
    ) throws(AccessError) -> StoredVersion {
        switch outcome {
        case .stored(let version, let modified): return (version, modified)
        case .preconditionFailed: throw .preconditionFailed
        case .noSuchKey: throw .noSuchKey
        case .quotaExceeded: throw .quotaExceeded
        case .noSuchBucket: throw .noSuchBucket(bucket.bucket.name)
        case .bucketReplaced: throw self.buckets.bucketReplaced(bucket)
        case .chunkMarkedForDeletion: throw self.bodies.lateCommit()
        }
    }

    /// Returns the version that completing an upload created, or throws the error for its refusal.
    func version(
        storedBy outcome: CompleteUpload.Outcome, in bucket: BucketName
    ) throws(AccessError) -> StoredVersion {
        switch outcome {
        case .stored(let version, let modified): return (version, modified)
        case .preconditionFailed: throw .preconditionFailed
        case .noSuchKey: throw .noSuchKey
        case .quotaExceeded: throw .quotaExceeded
        case .noSuchBucket: throw .noSuchBucket(bucket)
        case .noSuchUpload: throw .noSuchUpload
        case .uploadChanged, .uploadAlreadyCompleted:
            throw .broken("another edge modified the implicit upload")
        }
    }
}
