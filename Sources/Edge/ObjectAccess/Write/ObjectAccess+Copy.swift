import Catalog
import IORuntime
import Primitives
import Telemetry

/// A bucket and a key, which together identify an object.
@Memberwise package struct ObjectName: Equatable, Hashable, Sendable {
    package let bucket: BucketName
    package let key: ObjectKey
}

/// The source of a copy.
@Memberwise package struct CopySource: Equatable, Sendable {
    @Label("_") package let name: ObjectName
    /// The version to copy, or `nil` for the current one.
    package private(set) var version: VersionName?

    var hashed: HashedObject { HashedObject(self.name.key, in: self.name.bucket) }
}

/// The attributes and precondition of a copy.
package struct CopyOptions: Sendable {
    /// The copy's attributes, or `nil` to keep those of the source.
    package var attributes: ObjectAttributes?
    /// The precondition on the object that the copy replaces.
    package var precondition = ObjectPrecondition.none

    package init() {}
}

/// The version that a copy or a multipart upload created.
@Memberwise package struct CompletedObject: Equatable, Sendable {
    package let version: VersionID
    package let modified: Timestamp
    package let etag: ObjectETag
    package let checksums: [ObjectChecksum]
    package let sizeBytes: UInt64
}

extension ObjectAccess {
    package func copy(
        _ head: ObjectHead, of source: ObjectKey, to target: ObjectName, _ options: CopyOptions,
        deadline: Instant
    ) async throws(AccessError) -> CompletedObject? {
        let copy = CopyObject(
            bucket: target.bucket, source: source, version: head.version, key: target.key,
            attributes: options.attributes, precondition: options.precondition)
        switch try await self.metadata.submit(copy, deadline: deadline) {
        case .stored(let version, let modified):
            self.counters.writes.objectsCopied.add()
            return CompletedObject(
                version: version, modified: modified, etag: head.etag, checksums: head.checksums,
                sizeBytes: head.size)
        case .sourceChanged: return nil
        case .quotaExceeded: throw .quotaExceeded
        case .preconditionFailed: throw .preconditionFailed
        case .noSuchKey: throw .noSuchKey
        case .noSuchBucket: throw .noSuchBucket(target.bucket)
        }
    }
}

/// Copies into this store. `origin` is the store of the source, if that is another one.
extension ObjectStore {
    /// The maximum number of attempts to copy a source that keeps changing.
    private static var maxCopyAttempts: Int { 8 }

    /// Copies an object.
    ///
    /// Within a bucket no data moves, whatever the size: both objects share a manifest, and the
    /// copy keeps the ETag and checksums. Buckets have different keys, so a copy between them reads
    /// and stores the data again.
    ///
    /// - Parameter check: Returns a refusal if the source version must not be copied, or `nil`. It
    ///   is called once per attempt.
    /// - Throws: The errors of `read` for the source, and those of `put` for the target.
    package func copy<Refusal: Error>(
        _ source: CopySource, in origin: (any ObjectStore)? = nil, to target: ObjectName,
        _ options: CopyOptions,
        on loop: any EventLoop, deadline: Instant, check: (ObjectHead) -> Refusal?
    ) async throws(AccessError) -> Result<CompletedObject, Refusal> {
        guard source.name.bucket == target.bucket else {
            return try await self.copyAcrossBuckets(
                source, in: origin ?? self, to: target, options, on: loop, deadline: deadline,
                check: check)
        }
        for _ in 0..<Self.maxCopyAttempts {
            let head = try await self.head(
                source.hashed, version: source.version, age: .current, deadline: deadline)
            if let refusal = check(head) { return .failure(refusal) }
            let copy = try await self.copy(
                head, of: source.name.key, to: target, options, deadline: deadline)
            if let copy { return .success(copy) }
        }
        throw .unavailable("the source changed during every attempt to copy it")
    }

    /// Copies between buckets by streaming the data through this node, within its upload budget.
    private func copyAcrossBuckets<Refusal: Error>(
        _ source: CopySource, in origin: any ObjectStore, to target: ObjectName,
        _ options: CopyOptions,
        on loop: any EventLoop, deadline: Instant, check: (ObjectHead) -> Refusal?
    ) async throws(AccessError) -> Result<CompletedObject, Refusal> {
        let reader = try await origin.read(
            source.hashed, version: source.version, age: .current, on: loop, deadline: deadline)
        if let refusal = check(reader.head) { return .failure(refusal) }
        let body = ObjectBody(reader)
        var put = PutOptions()
        put.attributes = options.attributes ?? reader.head.attributes
        put.precondition = options.precondition
        put.stated.sizeBytes = reader.head.size
        put.stated.sha256 = reader.head.sha256
        do throws(AccessError) {
            let stored = try await self.put(
                target.key, in: target.bucket, body, put, on: loop, deadline: deadline)
            return .success(
                CompletedObject(
                    version: stored.version, modified: stored.modified,
                    etag: stored.etag, checksums: stored.checksums,
                    sizeBytes: stored.sizeBytes))
        } catch { throw body.error ?? error }
    }

    /// Copies a range of an object into a part of an upload, by reading and storing it again.
    ///
    /// - Parameter choose: Returns the byte range to copy from the source version, or a refusal.
    /// - Throws: The errors of `read` for the source, and those of `putPart` for the target.
    package func copyPart<Refusal: Error>(
        _ number: PartNumber, of id: UploadID, of target: ObjectName, from source: CopySource,
        in origin: (any ObjectStore)? = nil, on loop: any EventLoop, deadline: Instant,
        choose: (ObjectHead) -> Result<Range<UInt64>, Refusal>
    ) async throws(AccessError) -> Result<StoredPart, Refusal> {
        let reader = try await (origin ?? self).read(
            source.hashed, version: source.version, age: .current, on: loop, deadline: deadline)
        let range: Range<UInt64>
        switch choose(reader.head) {
        case .success(let chosen): range = chosen
        case .failure(let refusal): return .failure(refusal)
        }
        reader.restrict(to: range)
        let body = ObjectBody(reader)
        var options = PutOptions()
        options.stated.sizeBytes = UInt64(range.count)
        do throws(AccessError) {
            return .success(
                try await self.putPart(
                    number, of: id, of: target, body, options, on: loop, deadline: deadline))
        } catch { throw body.error ?? error }
    }
}

/// A body source that reads an existing object.
package final class ObjectBody: BodySource {
    private let reader: ObjectReader
    private let isWhole: Bool
    private var rest: ArraySlice<UInt8> = []
    /// The error that ended the read, which a `BodyError` can't express.
    package private(set) var error: AccessError?

    package init(_ reader: ObjectReader) {
        self.reader = reader
        self.isWhole = reader.remainingBytes == reader.head.size
    }

    package func next(upTo limit: Int) async throws(BodyError) -> [UInt8] {
        if self.rest.isEmpty {
            do throws(AccessError) { self.rest = try await self.reader.next() ?? [] } catch {
                self.error = error
                throw .truncated
            }
        }
        let part = self.rest.prefix(limit)
        self.rest = self.rest.dropFirst(limit)
        return Array(part)
    }

    /// The source's checksums if it is copied in full, except for composite ones.
    package var verifiedChecksums: [ObjectChecksum] {
        self.isWhole ? self.reader.head.checksums.filter { $0.partCount == 0 } : []
    }
}
