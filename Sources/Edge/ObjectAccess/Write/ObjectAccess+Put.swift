import Catalog
import IORuntime
import Primitives
import Telemetry

/// The attributes to store with an object, and the checks to apply to it.
package struct PutOptions: Sendable {
    package var attributes = ObjectAttributes()
    package var declared = DeclaredBody()
    package var precondition = ObjectPrecondition.none
    package var event = BucketEvent.Kind.put

    package init() {}
}

/// The version that a put, a copy or a multipart upload created.
@Memberwise package struct StoredObject: Equatable, Sendable {
    package let version: VersionID
    package let modified: Timestamp
    package let etag: ObjectETag
    package var sha256: [UInt8]?
    package let checksums: [ObjectChecksum]
    package let sizeBytes: UInt64
}

extension ObjectAccess {
    /// Stores a body as the current version of an object. Returns once every chunk is durable on
    /// enough stores and the metadata is committed. Nothing is visible before that.
    ///
    /// - Parameter loop: The caller's event loop.
    /// - Throws: `.bodyMismatch`, `.bodyIncomplete` or `.bodyTooLarge` for a bad body;
    ///   `OverloadError`, `.diskFull` or `.quotaExceeded` for lack of resources;
    ///   `.preconditionFailed` or `.noSuchKey` if the precondition fails; `.noSuchBucket`.
    package func put(
        _ key: ObjectKey, in bucket: BucketName, _ source: any BodySource,
        _ options: PutOptions, on loop: any EventLoop, deadline: Instant
    ) async throws -> StoredObject {
        try self.bodies.checkSize(options.declared)
        let open = try await self.buckets.open(bucket, deadline: deadline)
        let destination = BodyDestination(key: key, bucket: open, attributes: options.attributes)
        let body = try await self.bodies.write(
            source, options.declared, for: destination, on: loop, deadline: deadline)
        let stored = try await self.commit(body, options, to: key, in: open, on: loop)
        self.counters.writes.objectsPut.add()
        self.counters.writes.bytesPut.add(body.sizeBytes)
        return StoredObject(
            version: stored.version, modified: stored.modified, etag: body.etag,
            sha256: body.sha256, checksums: body.checksums, sizeBytes: body.sizeBytes)
    }

    typealias StoredVersion = (version: VersionID, modified: Timestamp)

    /// Makes a written body the key's current version.
    ///
    /// A body whose manifest fits one row is committed with a single command. A larger one was
    /// stored as the parts of an *implicit upload*, a multipart upload that the client never sees,
    /// which is completed here.
    private func commit(
        _ body: WrittenBody, _ options: PutOptions, to key: ObjectKey, in bucket: OpenBucket,
        on loop: any EventLoop
    ) async throws -> StoredVersion {
        let name = bucket.bucket.name
        switch body.content {
        case .row(let row):
            let outcome = try await self.bodies.submit(
                referencing: row, in: bucket, on: loop, deadline: body.commitDeadline
            ) { content in
                PutObject(
                    bucket: name, key: key, size: body.sizeBytes, etag: body.etag,
                    sha256: body.sha256, checksums: body.checksums,
                    attributes: options.attributes, content: content,
                    precondition: options.precondition, event: options.event)
            }
            return try self.version(storedBy: outcome, in: bucket)
        case .upload(let upload):
            let complete = CompleteUpload(
                upload: upload.name, key: key, revision: upload.revision, parts: upload.parts,
                etag: body.etag, sha256: body.sha256, checksums: body.checksums,
                precondition: options.precondition, event: options.event)
            return try await self.bodies.submit(
                complete, referencing: upload, on: loop, deadline: body.commitDeadline
            ) { outcome in try self.version(storedBy: outcome, in: name) }
        }
    }

    private func version(
        storedBy outcome: PutObject.Outcome, in bucket: OpenBucket
    ) throws -> StoredVersion {
        switch outcome {
        case .stored(let version, let modified): return (version, modified)
        case .preconditionFailed: throw AccessError.preconditionFailed
        case .noSuchKey: throw AccessError.noSuchKey
        case .quotaExceeded: throw AccessError.quotaExceeded
        case .tooManyFiles: throw AccessError.tooManyFiles
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket.bucket.name)
        case .bucketRefused(let refusal): throw refusal
        case .bucketReplaced: throw self.buckets.bucketReplaced(bucket)
        case .chunkMarkedForDeletion: throw self.bodies.lateCommit()
        }
    }

    /// Returns the version that completing an upload created, or throws the error for its refusal.
    func version(
        storedBy outcome: CompleteUpload.Outcome, in bucket: BucketName
    ) throws -> StoredVersion {
        switch outcome {
        case .stored(let version, let modified): return (version, modified)
        case .preconditionFailed: throw AccessError.preconditionFailed
        case .noSuchKey: throw AccessError.noSuchKey
        case .quotaExceeded: throw AccessError.quotaExceeded
        case .tooManyFiles: throw AccessError.tooManyFiles
        case .noSuchBucket: throw AccessError.noSuchBucket(bucket)
        case .bucketRefused(let refusal): throw refusal
        case .noSuchUpload: throw AccessError.noSuchUpload
        case .uploadChanged, .uploadAlreadyCompleted:
            throw AccessError.broken("another edge modified the implicit upload")
        }
    }
}
