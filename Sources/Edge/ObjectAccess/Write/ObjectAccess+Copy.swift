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
    /// The copy's tags, ACL and lock.
    package var controls = ObjectControls()

    package init() {}
}

extension ObjectAccess {
    package func copy(
        _ head: ObjectHead, of source: ObjectKey, to target: ObjectName, _ options: CopyOptions,
        deadline: Instant
    ) async throws -> StoredObject? {
        let copy = CopyObject(
            bucket: target.bucket, source: source, version: head.version, key: target.key,
            attributes: options.attributes, precondition: options.precondition,
            controls: options.controls)
        switch try await self.metadata.submit(copy, deadline: deadline) {
        case .stored(let version, let modified):
            self.counters.writes.objectsCopied.add()
            return StoredObject(
                version: version, modified: modified, etag: head.etag, checksums: head.checksums,
                sizeBytes: head.size)
        // The version in `head` no longer exists. The caller looks up the source again and retries.
        case .sourceChanged: return nil
        case .bucketRefused(let refusal): throw refusal
        case .quotaExceeded: throw AccessError.quotaExceeded
        case .tooManyFiles: throw AccessError.tooManyFiles
        case .preconditionFailed: throw AccessError.preconditionFailed
        case .noSuchKey: throw AccessError.noSuchKey
        case .noSuchBucket: throw AccessError.noSuchBucket(target.bucket)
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
    /// - Parameter check: Throws if the source version must not be copied. Each attempt calls it.
    /// - Throws: The errors of `read` for the source, and those of `put` for the target.
    package func copy(
        _ source: CopySource, in origin: (any ObjectStore)? = nil, to target: ObjectName,
        _ options: CopyOptions,
        on loop: any EventLoop, deadline: Instant, check: (ObjectHead) throws -> Void
    ) async throws -> StoredObject {
        guard source.name.bucket == target.bucket else {
            return try await self.copyAcrossBuckets(
                source, in: origin ?? self, to: target, options, on: loop, deadline: deadline,
                check: check)
        }
        for _ in 0..<Self.maxCopyAttempts {
            let head = try await self.head(
                source.hashed, version: source.version, age: .current, on: loop, deadline: deadline)
            try check(head)
            let copy = try await self.copy(
                head, of: source.name.key, to: target, options, deadline: deadline)
            if let copy { return copy }
        }
        throw AccessError.unavailable("the source changed during every attempt to copy it")
    }

    /// Copies between buckets by streaming the data through this node, within its upload budget.
    private func copyAcrossBuckets(
        _ source: CopySource, in origin: any ObjectStore, to target: ObjectName,
        _ options: CopyOptions,
        on loop: any EventLoop, deadline: Instant, check: (ObjectHead) throws -> Void
    ) async throws -> StoredObject {
        let reader = try await origin.read(
            source.hashed, version: source.version, age: .current, on: loop, deadline: deadline)
        try check(reader.head)
        let body = ObjectBody(reader)
        var put = PutOptions()
        put.attributes = options.attributes ?? reader.head.attributes
        put.attributes.controls = options.controls
        put.precondition = options.precondition
        put.event = .copy
        put.declared.sizeBytes = reader.head.size
        put.declared.sha256 = reader.head.sha256
        return try await self.put(
            target.key, in: target.bucket, body, put, on: loop, deadline: deadline)
    }

    /// Copies a range of an object into a part of an upload, by reading and storing it again.
    ///
    /// - Parameters:
    ///   - wrap: Returns the body to store, which may add checksums to that of the range.
    ///   - choose: Returns the byte range to copy from the source version.
    /// - Throws: The errors of `read` for the source, and those of `putPart` for the target.
    package func copyPart(
        _ number: PartNumber, of id: UploadID, of target: ObjectName, from source: CopySource,
        in origin: (any ObjectStore)? = nil, on loop: any EventLoop, deadline: Instant,
        wrap: (any BodySource) -> any BodySource,
        choose: (ObjectHead) throws -> Range<UInt64>
    ) async throws -> StoredPart {
        let reader = try await (origin ?? self).read(
            source.hashed, version: source.version, age: .current, on: loop, deadline: deadline)
        let range = try choose(reader.head)
        reader.restrict(to: range)
        let body = wrap(ObjectBody(reader))
        var options = PutOptions()
        options.declared.sizeBytes = UInt64(range.count)
        return try await self.putPart(
            number, of: id, of: target, body, options, on: loop, deadline: deadline)
    }
}

/// A body source that reads an existing object.
package final class ObjectBody: BodySource {
    private let reader: ObjectReader
    private let isWhole: Bool
    private var rest: ArraySlice<UInt8> = []

    package init(_ reader: ObjectReader) {
        self.reader = reader
        self.isWhole = reader.remainingBytes == reader.head.size
    }

    /// Returns up to `limit` bytes, or none at the end.
    ///
    /// - Throws: The errors of `ObjectReader.next`.
    package func next(upTo limit: Int) async throws -> [UInt8] {
        if self.rest.isEmpty { self.rest = try await self.reader.nextCharged() ?? [] }
        let part = self.rest.prefix(limit)
        self.rest = self.rest.dropFirst(limit)
        return Array(part)
    }

    /// The source's checksums if it is copied in full, except for composite ones.
    package var verifiedChecksums: [ObjectChecksum] {
        self.isWhole ? self.reader.head.checksums.filter { $0.partCount == 0 } : []
    }
}
