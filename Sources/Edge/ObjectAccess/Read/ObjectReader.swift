import Catalog
import ChunkProtocol
import ClusterClient
import Cryptography
import IORuntime
import Primitives
import Telemetry

/// Reads a byte range of one version sequentially. The caller pulls one part at a time, and each
/// part is authenticated before it is returned.
///
/// A part is at most one block. Blocks that the range covers in full go through the cache, and the
/// following ones are prefetched. From a partly covered block only the needed frames are fetched,
/// unless the cache has or wants the whole block. A part counts against `ReadBudget` until the next
/// one is requested. If the budget can't fit a block, the reader continues one frame at a time.
package final class ObjectReader {
    package let head: ObjectHead
    /// The layout of the version's parts, or `nil` if it was not written in parts.
    package private(set) var parts: PartTable?
    let access: ObjectAccess
    private let bucket: OpenBucketKey
    private let loop: any EventLoop
    let source: any ChunkSource
    private var inline: [UInt8]?
    /// The range to read and its unread remainder, as offsets in the object.
    private var range: Range<UInt64>
    private var rest: Range<UInt64>
    /// The cursor over the current run of chunks, or `nil` before the first run is loaded.
    private var cursor: BlockCursor?
    /// The memory reserved for the part that was returned last.
    private var reservation: ReadReservation?
    private var ahead: ReadAhead

    /// The bucket's name and the key that decrypts its chunks.
    package struct OpenBucketKey: Sendable {
        let name: BucketName
        let key: SymmetricKey

        package init(name: BucketName, key: SymmetricKey) {
            self.name = name
            self.key = key
        }
    }

    /// Creates a reader for a version whose chunks come from `source`.
    package init(
        head: ObjectHead, source: any ChunkSource, access: ObjectAccess, bucket: OpenBucketKey,
        loop: any EventLoop
    ) {
        self.head = head
        self.access = access
        self.bucket = bucket
        self.loop = loop
        self.source = source
        self.range = 0..<head.size
        self.rest = self.range
        self.ahead = ReadAhead(
            blocks: access.cache.blocksAhead, maxBlocks: access.cache.maxBlocksAhead)
    }

    convenience init(
        head: ObjectHead, content: CurrentObject.Content, access: ObjectAccess,
        bucket: OpenBucketKey, loop: any EventLoop
    ) throws(AccessError) {
        let source: any ChunkSource
        var inline: [UInt8]?
        var table: PartTable?
        switch content {
        case .plain(let bytes):
            source = ListedChunks(chunks: [])
            inline = bytes
        case .manifest(.chunks(let chunks)): source = ListedChunks(chunks: chunks)
        case .manifest(.parts(let parts)):
            guard parts.sizeBytes == head.size else {
                throw .broken("version \(head.version) and its parts differ in size")
            }
            source = MultipartChunks(
                head.manifest, parts, in: bucket.name, startingAt: 0, metadata: access.metadata)
            table = parts
        case .unknown, .manifest(.inline):
            throw .broken("version \(head.version) was loaded without its manifest")
        }
        self.init(head: head, source: source, access: access, bucket: bucket, loop: loop)
        self.inline = inline
        self.parts = table
    }

    /// Restricts the reader to a byte range, clamped to the object. It may be called before or
    /// between calls to `next`, and replaces any earlier range.
    package func restrict(to range: Range<UInt64>) {
        self.range = range.clamped(to: 0..<self.head.size)
        self.rest = self.range
    }

    package var remainingBytes: UInt64 { UInt64(self.rest.count) }

    /// Returns the version's parts in ascending order, or none if it was not written in parts.
    ///
    /// - Parameters:
    ///   - first: The lowest part number to return.
    ///   - limit: The maximum number of parts to return.
    /// - Throws: `AccessError` if the manifest can't be read.
    package func listParts(
        from first: PartNumber, limit: Int, deadline: Instant
    ) async throws(AccessError) -> [ListedPart] {
        guard let table = self.parts else { return [] }
        var parts: [ListedPart] = []
        var next: PartNumber? = first
        while let number = next, parts.count < limit {
            let rows = try await self.access.metadata.parts(
                of: self.head.manifest, in: self.bucket.name, from: number, deadline: deadline)
            // The client may have omitted parts when it completed the upload.
            parts += rows.filter { table.part($0.number) != nil }.map { ListedPart($0) }
            next = rows.last?.number.next
        }
        return Array(parts.prefix(limit))
    }

    /// Returns the next bytes, or `nil` at the end. The caller must be done with the previous part.
    ///
    /// - Throws: `.unreadable` if no copy of a chunk can be read or the version was deleted;
    ///   `.unavailable` if no memory becomes available in time.
    package func next() async throws(AccessError) -> ArraySlice<UInt8>? {
        self.reservation = nil
        self.ahead.asked(at: self.loop.now)
        guard !self.rest.isEmpty else { return nil }
        let part: ArraySlice<UInt8>
        if let inline = self.inline {
            guard self.rest.upperBound <= UInt64(inline.count) else {
                throw .broken("version \(self.head.version) is shorter than its recorded size")
            }
            part = inline[Int(self.rest.lowerBound)..<Int(self.rest.upperBound)]
        } else {
            part = try await self.part(of: try await self.location())
        }
        self.rest = self.rest.lowerBound + UInt64(part.count)..<self.rest.upperBound
        self.access.counters.reads.bytesRead.add(UInt64(part.count))
        self.ahead.handedOut(at: self.loop.now)
        return part
    }

    private var deadline: Instant { self.access.callDeadline }

    /// Returns the block that contains the next byte.
    private func location() async throws(AccessError) -> BlockCursor.Location {
        let position = self.rest.lowerBound
        if let location = self.cursor?.location(at: position) { return location }
        // A run covers half a gigabyte or more, so the pause between runs is negligible.
        var cursor = BlockCursor(try await self.source.run(at: position, deadline: self.deadline))
        let location = cursor.location(at: position)
        self.cursor = cursor
        guard let location else {
            throw .broken("version \(self.head.version) has too few chunks for its size")
        }
        return location
    }

    // MARK: Parts

    private func part(of location: BlockCursor.Location) async throws(AccessError) -> ArraySlice<
        UInt8
    > {
        let wanted = self.rest.clamped(to: location.range)
        let cache = self.access.cache
        // False if the start of the block was already sent, and would be fetched again.
        let isCovered = wanted == location.range
        if isCovered || cache.shouldFetchWhole(location.key) {
            if let reservation = self.access.readBudget.tryAcquire(location.range.count) {
                self.reservation = reservation
                if isCovered { self.prefetch(from: location) }
                let block = try await self.block(location)
                return try self.cut(wanted, from: block, location)
            }
        } else if let reservation = self.access.readBudget.tryAcquire(
            self.frameBytes(of: wanted, location))
        {
            self.reservation = reservation
            self.access.counters.reads.partsFetched.add()
            return try await self.frames(of: wanted, location)
        }
        return try await self.throttledPart(wanted, location)
    }

    /// Reads only the next frame, because the read budget is low.
    private func throttledPart(
        _ wanted: Range<UInt64>, _ location: BlockCursor.Location
    ) async throws(AccessError) -> ArraySlice<UInt8> {
        self.access.counters.reads.partsThrottled.add()
        guard
            let reservation = await self.access.readBudget.acquireFrame(
                by: self.deadline, on: self.loop)
        else { throw .unavailable("timed out waiting for read buffer memory") }
        self.reservation = reservation
        let frameBytes = UInt64(SealedLayout.frameBytes)
        let offset = wanted.lowerBound - location.range.lowerBound
        let frameEnd = location.range.lowerBound + (offset / frameBytes + 1) * frameBytes
        let part = wanted.lowerBound..<min(wanted.upperBound, frameEnd)
        guard let block = self.access.cache.cachedBlock(location.key) else {
            return try await self.frames(of: part, location)
        }
        // Copy, because a slice would retain the whole block.
        return Array(try self.cut(part, from: block, location))[...]
    }

    private func cut(
        _ wanted: Range<UInt64>, from block: [UInt8], _ location: BlockCursor.Location
    ) throws(AccessError) -> ArraySlice<UInt8> {
        guard block.count == location.range.count else {
            throw .broken("chunk \(location.chunk.name) differs in size from its manifest")
        }
        let start = Int(wanted.lowerBound - location.range.lowerBound)
        return block[start..<start + wanted.count]
    }

    private func frameBytes(of wanted: Range<UInt64>, _ location: BlockCursor.Location) -> Int {
        let (frames, _) = location.frames(covering: wanted)
        return frames.count * SealedLayout.frameBytes
    }

    /// Fetches only the frames that cover the range, bypassing the cache.
    private func frames(
        of wanted: Range<UInt64>, _ location: BlockCursor.Location
    ) async throws(AccessError) -> ArraySlice<UInt8> {
        let (frames, offset) = location.frames(covering: wanted)
        let plain = try await self.access.chunkReader.read(
            .init(
                frames: frames, chunk: location.chunk, slot: self.bucket.name.slot,
                bucketKey: self.bucket.key),
            on: self.loop, deadline: self.deadline)
        return plain[offset..<offset + wanted.count]
    }

    /// Returns a block. Cancelling the caller's task also cancels the prefetches, because the
    /// caller may be waiting for one of them.
    private func block(_ location: BlockCursor.Location) async throws(AccessError) -> [UInt8] {
        let (access, bucket, loop) = (self.access, self.bucket, self.loop)
        if let block = access.cache.cachedBlock(location.key) { return block }
        let ahead = self.ahead.tasks
        let began = loop.now
        let result: Result<[UInt8], AccessError> = await withTaskCancellationHandler {
            do throws(AccessError) {
                return .success(
                    try await access.cache.block(location.key) {
                        () async throws(AccessError) -> [UInt8] in
                        try await Self.fetch(location, bucket, through: access, on: loop)
                    })
            } catch { return .failure(error) }
        } onCancel: {
            for task in ahead { task.cancel() }
        }
        self.ahead.waited(loop.now - began, for: location.range)
        return try result.get()
    }

    /// Reads one block of a chunk from the stores.
    private static func fetch(
        _ location: BlockCursor.Location, _ bucket: OpenBucketKey, through access: ObjectAccess,
        on loop: any EventLoop
    ) async throws(AccessError) -> [UInt8] {
        try await access.chunkReader.read(
            .init(
                frames: location.frames(covering: location.range).frames, chunk: location.chunk,
                slot: bucket.name.slot, bucketKey: bucket.key),
            on: loop, deadline: access.callDeadline)
    }

    // MARK: Reading ahead

    /// Starts prefetching the next blocks of the range, as far as the window and the budget allow.
    private func prefetch(from location: BlockCursor.Location) {
        guard var cursor = self.cursor else { return }
        var end = location.range.upperBound
        for _ in 0..<self.ahead.window {
            guard end < self.range.upperBound, let next = cursor.location(at: end),
                next.range.upperBound <= self.range.upperBound
            else { return }
            end = next.range.upperBound
            guard self.ahead.isNew(next.range) else { continue }
            guard let reservation = self.access.readBudget.tryAcquire(next.range.count) else {
                return
            }
            let (access, bucket, loop) = (self.access, self.bucket, self.loop)
            self.ahead.start(next.range) {
                loop.spawn {
                    await access.cache.prefetch(next.key) {
                        () async throws(AccessError) -> [UInt8] in
                        // The reservation accounts for the block until the cache does.
                        defer { withExtendedLifetime(reservation) {} }
                        return try await Self.fetch(next, bucket, through: access, on: loop)
                    }
                }
            }
        }
    }
}

extension BlockCursor.Location {
    /// Returns the chunk's frames that cover a range of the object, and the offset of the range
    /// within the first of them.
    fileprivate func frames(covering wanted: Range<UInt64>) -> (frames: Range<Int>, offset: Int) {
        let blockStart = self.block * BlockCache.blockBytes
        let start = blockStart + Int(wanted.lowerBound - self.range.lowerBound)
        let first = start / SealedLayout.frameBytes
        let end = (start + wanted.count + SealedLayout.frameBytes - 1) / SealedLayout.frameBytes
        return (first..<end, start - first * SealedLayout.frameBytes)
    }
}
