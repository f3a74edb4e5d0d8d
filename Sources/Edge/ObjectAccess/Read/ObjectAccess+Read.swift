import Catalog
import ChunkProtocol
import IORuntime
import Primitives
import Telemetry

extension ObjectAccess {
    /// Returns the head of a version.
    ///
    /// - Parameters:
    ///   - version: The version, or `nil` for the current one.
    ///   - age: How stale the current version may be.
    ///   - loop: The caller's event loop. Without it, the local replica's disk isn't read.
    /// - Throws: `.noSuchBucket`, `.noSuchKey`, `.noSuchVersion` or `.isDeleteMarker`.
    package func head(
        _ object: HashedObject, version: VersionName? = nil, age: ReadAge = .current,
        on loop: (any EventLoop)? = nil, deadline: Instant
    ) async throws -> ObjectHead {
        let found = try await self.find(
            object, version, withContent: false, age: age, on: loop, deadline: deadline)
        guard case .present(let head, _) = found else { throw AccessError.noSuchKey }
        return head
    }

    private func find(
        _ object: HashedObject, _ version: VersionName?, withContent: Bool, age: ReadAge,
        on loop: (any EventLoop)?, deadline: Instant
    ) async throws -> CurrentObject {
        guard let version else {
            return try await self.currentObjects.find(
                object, withContent: withContent, age: age, on: loop, deadline: deadline)
        }
        // Only current versions are cached.
        let name = object.name
        let query = VersionQuery(version, of: name.key, in: name.bucket, withManifest: withContent)
        switch try await self.metadata.query(query, deadline: deadline) {
        case .absent: throw AccessError.noSuchVersion
        case .noSuchBucket: throw AccessError.noSuchBucket(name.bucket)
        case .found(.deleteMarker(let marker, let time)):
            throw AccessError.isDeleteMarker(marker, at: time)
        case .found(.object(let found)):
            return try await self.currentObjects.open(found, in: name.bucket, deadline: deadline)
        }
    }

    /// Opens a version for reading.
    ///
    /// - Parameters:
    ///   - version: The version, or `nil` for the current one.
    ///   - age: How stale the current version may be.
    ///   - loop: The caller's event loop.
    /// - Throws: `.noSuchBucket`, `.noSuchKey`, `.noSuchVersion` or `.isDeleteMarker`.
    package func read(
        _ object: HashedObject, version: VersionName? = nil, age: ReadAge = .current,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> ObjectReader {
        let found = try await self.find(
            object, version, withContent: true, age: age, on: loop, deadline: deadline)
        return try await self.read(found, in: object.name.bucket, on: loop, deadline: deadline)
    }

    /// Opens a version whose head and manifest the caller already has. Nothing checks who may read
    /// it, so all others open a drive's content through `ReadPermission`.
    @_spi(Unrestricted) public func read(
        _ version: FoundObject, in bucket: BucketName, on loop: any EventLoop, deadline: Instant
    ) async throws -> ObjectReader {
        let object = try await self.currentObjects.open(version, in: bucket, deadline: deadline)
        return try await self.read(object, in: bucket, on: loop, deadline: deadline)
    }

    /// Reads whole versions of at most 1 MiB together, with one call per store.
    ///
    /// - Returns: Each one's content or error, or `nil` if it needs an `ObjectReader`: it has
    ///   several chunks, the disk tier may have it, or memory is low.
    @_spi(Unrestricted) public func read(
        small versions: [FoundObject?], in bucket: BucketName, on loop: any EventLoop
    ) async -> [Result<[UInt8], any Error>?] {
        let deadline = self.callDeadline
        var results = [Result<[UInt8], any Error>?](repeating: nil, count: versions.count)
        var wanted: [(index: Int, request: FrameRequest)] = []
        for (index, version) in versions.enumerated() {
            guard let version else { continue }
            do {
                let reader = try await self.read(version, in: bucket, on: loop, deadline: deadline)
                switch reader.content {
                case .inline(let bytes): results[index] = .success(bytes)
                case .chunks(let source):
                    guard !reader.usesCache, wanted.count < ReadChunksRequest.maxChunks,
                        var request = source.onlyRun?.wholeRequest,
                        UInt64(request.chunk.plainLength) == version.head.size
                    else { continue }
                    request.needsSealed = false
                    wanted.append((index, request))
                }
            } catch { results[index] = .failure(error) }
        }
        let size = wanted.reduce(0) { $0 + Int($1.request.chunk.plainLength) }
        if size > 0, let permit = self.slices.budget.takeNow(size) {
            defer { self.slices.budget.release(permit) }
            let found = await self.chunkReader.read(
                all: wanted.map { $0.request }, in: bucket.slot, on: loop, deadline: deadline)
            for (chunk, frames) in zip(wanted, found) {
                results[chunk.index] = frames.map { $0.plain }
                self.slices.counters.sliceMisses.add()
                self.slices.counters.count(Int(chunk.request.chunk.plainLength), from: nil)
            }
        }
        for case .success(let bytes)? in results {
            self.slices.counters.bytesRead.add(UInt64(bytes.count))
        }
        return results
    }

    /// Opens parts of an upload for reading, as the object that they would make.
    package func read(
        _ parts: PartTable, of upload: UploadName, on loop: any EventLoop, deadline: Instant
    ) async throws -> ObjectReader {
        let bucket = try await self.buckets.cachedBucket(upload.bucket, deadline: deadline)
        let head = ObjectHead(
            version: bucket.version, manifest: upload.id.manifest, isInline: false,
            sealedFor: bucket.version, size: parts.sizeBytes, modified: bucket.created,
            etag: .empty, sha256: nil, checksums: [], attributes: ObjectAttributes())
        return try await self.read(
            .present(head, .manifest(.parts(parts))), in: upload.bucket, on: loop,
            deadline: deadline)
    }

    private func read(
        _ object: CurrentObject, in bucket: BucketName, on loop: any EventLoop, deadline: Instant
    ) async throws -> ObjectReader {
        guard case .present(let head, let content) = object else { throw AccessError.noSuchKey }
        let open = try await self.buckets.open(bucket, deadline: deadline, sealing: head.sealedFor)
        let opened: ReadableContent
        switch content {
        case .plain(let bytes): opened = .inline(bytes)
        case .manifest(.chunks(let chunks)):
            let run = ChunkRun(start: 0, chunks: chunks, bucketKey: open.key)
            opened = .chunks(ListedChunks(run: run, bucket: bucket, stores: self.chunkReader))
        case .manifest(.parts(let parts)):
            guard parts.sizeBytes == head.size else {
                throw AccessError.broken("version \(head.version) and its parts differ in size")
            }
            // The content may outlive the request, so it must not retain the request's
            // authorization.
            opened = .chunks(
                MultipartChunks(
                    metadata: Metadata.system(self.metadata.cluster), stores: self.chunkReader,
                    bucket: bucket, bucketKey: open.key, manifest: head.manifest, parts: parts,
                    start: 0))
        case .unknown, .manifest(.inline):
            throw AccessError.broken("version \(head.version) was loaded without its manifest")
        }
        let reader = ObjectReader(head: head, content: opened, slices: self.slices, loop: loop)
        reader.authority = self.metadata.authority
        return reader
    }

    /// Returns the head of a key's current version, without a precomputed `HashedObject`.
    package func head(
        _ key: ObjectKey, in bucket: BucketName, age: ReadAge = .current, deadline: Instant
    ) async throws -> ObjectHead {
        try await self.head(HashedObject(key, in: bucket), age: age, deadline: deadline)
    }

    /// Opens a key's current version, without a precomputed `HashedObject`.
    package func read(
        _ key: ObjectKey, in bucket: BucketName, age: ReadAge = .current,
        on loop: any EventLoop, deadline: Instant
    ) async throws -> ObjectReader {
        try await self.read(HashedObject(key, in: bucket), age: age, on: loop, deadline: deadline)
    }
}
