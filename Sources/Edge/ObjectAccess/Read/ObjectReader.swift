import Catalog
import ChunkProtocol
import ClusterClient
import Cryptography
import IORuntime
import Primitives
import Telemetry

/// Reads a range of one version, in order. The caller pulls it part by part, and each part is
/// authenticated before the caller gets it.
///
/// A part is at most a block. If the range covers a block, the block comes through the cache, and
/// the reader fetches the next blocks ahead. If the range covers only some frames of a block, the
/// reader fetches only those frames, unless the cache has or wants the whole block. A part counts
/// against `ReadBudget` until the caller asks for the next one. If there is no room for a block,
/// the reader continues frame by frame.
package final class ObjectReader {
    package let head: ObjectHead
    /// The places of the parts that the version was written in; nil if it was written whole.
    package private(set) var parts: PartTable?
    private let access: ObjectAccess
    private let bucket: OpenBucketKey
    private let loop: any EventLoop
    private let source: any ChunkSource
    private var inline: [UInt8]?
    /// The range to read, and the rest of it that the caller has not got yet; positions in the
    /// object.
    private var range: Range<UInt64>
    private var rest: Range<UInt64>
    /// Finds the block of the next byte; nil until a run of chunks is known.
    private var walk: BlockWalk?
    /// The memory of the part that the caller got last.
    private var share: ReadShare?
    private var ahead: ReadAhead

    /// Opens the chunks of a version.
    package struct OpenBucketKey: Sendable {
        let name: BucketName
        let key: SymmetricKey

        package init(name: BucketName, key: SymmetricKey) {
            self.name = name
            self.key = key
        }
    }

    /// Reads a version whose chunks come from `source`.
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
        self.ahead = ReadAhead(blocks: access.cache.blocksAhead, most: access.cache.maxBlocksAhead)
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
                throw .broken("version \(head.version) has another size than its parts")
            }
            source = PartedChunks(
                head.manifest, parts, in: bucket.name, startingAt: 0, metadata: access.metadata)
            table = parts
        case .unknown, .manifest(.inline):
            throw .broken("version \(head.version) came without its manifest")
        }
        self.init(head: head, source: source, access: access, bucket: bucket, loop: loop)
        self.inline = inline
        self.parts = table
    }

    /// Restricts the reader to a range of the object. May be called before the first `next` or
    /// between two, and replaces an earlier range.
    package func restrict(to range: Range<UInt64>) {
        self.range = range.clamped(to: 0..<self.head.size)
        self.rest = self.range
    }

    package var remainingBytes: UInt64 { UInt64(self.rest.count) }

    /// The parts that the version was written in, by ascending number; none if it was written
    /// whole.
    ///
    /// - Parameters:
    ///   - first: the lowest number to return.
    ///   - limit: the most parts to return.
    package func listParts(
        from first: PartNumber, limit: Int, deadline: Instant
    ) async throws(AccessError) -> [ListedPart] {
        guard let table = self.parts else { return [] }
        var parts: [ListedPart] = []
        var next: PartNumber? = first
        while let number = next, parts.count < limit {
            let rows = try await self.access.metadata.parts(
                of: self.head.manifest, in: self.bucket.name, from: number, deadline: deadline)
            // The client may have left parts out of the object.
            parts += rows.filter { table.part($0.number) != nil }.map { ListedPart($0) }
            next = rows.last?.number.next
        }
        return Array(parts.prefix(limit))
    }

    /// Returns the next bytes, or nil at the end. The caller must have sent the part before.
    package func next() async throws(AccessError) -> ArraySlice<UInt8>? {
        self.share = nil
        self.ahead.asked(at: self.loop.now)
        guard !self.rest.isEmpty else { return nil }
        let part: ArraySlice<UInt8>
        if let inline = self.inline {
            guard self.rest.upperBound <= UInt64(inline.count) else {
                throw .broken("version \(self.head.version) is shorter than its head says")
            }
            part = inline[Int(self.rest.lowerBound)..<Int(self.rest.upperBound)]
        } else {
            part = try await self.part(of: try await self.place())
        }
        self.rest = self.rest.lowerBound + UInt64(part.count)..<self.rest.upperBound
        self.access.counters.reads.bytesRead.add(UInt64(part.count))
        self.ahead.handedOut(at: self.loop.now)
        return part
    }

    private var deadline: Instant { self.access.callDeadline }

    /// The block of the next byte.
    private func place() async throws(AccessError) -> BlockWalk.Place {
        let position = self.rest.lowerBound
        if let place = self.walk?.place(at: position) { return place }
        // A run has half a gigabyte or more, so the pause between two runs does not matter.
        var walk = BlockWalk(try await self.source.run(at: position, deadline: self.deadline))
        let place = walk.place(at: position)
        self.walk = walk
        guard let place else {
            throw .broken("version \(self.head.version) has fewer chunks than its head says")
        }
        return place
    }

    // MARK: Parts

    private func part(of place: BlockWalk.Place) async throws(AccessError) -> ArraySlice<UInt8> {
        let wanted = self.rest.clamped(to: place.range)
        let cache = self.access.cache
        // False if the beginning of the block was sent already. It would be fetched a second time.
        let isCovered = wanted == place.range
        if isCovered || cache.isWorthWhole(place.key) {
            if let share = self.access.readBudget.takeNow(place.range.count) {
                self.share = share
                if isCovered { self.bringAhead(from: place) }
                let block = try await self.block(place)
                return try self.cut(wanted, from: block, place)
            }
        } else if let share = self.access.readBudget.takeNow(self.frameBytes(of: wanted, place)) {
            self.share = share
            self.access.counters.reads.partsFetched.add()
            return try await self.frames(of: wanted, place)
        }
        return try await self.pressedPart(wanted, place)
    }

    /// Reads only the next frame, because other readers hold much memory.
    private func pressedPart(
        _ wanted: Range<UInt64>, _ place: BlockWalk.Place
    ) async throws(AccessError) -> ArraySlice<UInt8> {
        self.access.counters.reads.partsPressed.add()
        guard
            let share = await self.access.readBudget.takeFrame(by: self.deadline, on: self.loop)
        else { throw .unavailable("too much is being read at once") }
        self.share = share
        let frameBytes = UInt64(SealedLayout.frameBytes)
        let offset = wanted.lowerBound - place.range.lowerBound
        let frameEnd = place.range.lowerBound + (offset / frameBytes + 1) * frameBytes
        let part = wanted.lowerBound..<min(wanted.upperBound, frameEnd)
        guard let block = self.access.cache.blockNow(place.key) else {
            return try await self.frames(of: part, place)
        }
        // A copy, because a slice would keep the whole block.
        return Array(try self.cut(part, from: block, place))[...]
    }

    private func cut(
        _ wanted: Range<UInt64>, from block: [UInt8], _ place: BlockWalk.Place
    ) throws(AccessError) -> ArraySlice<UInt8> {
        guard block.count == place.range.count else {
            throw .broken("chunk \(place.chunk.name) is not as long as its manifest says")
        }
        let start = Int(wanted.lowerBound - place.range.lowerBound)
        return block[start..<start + wanted.count]
    }

    private func frameBytes(of wanted: Range<UInt64>, _ place: BlockWalk.Place) -> Int {
        let (frames, _) = place.frames(covering: wanted)
        return frames.count * SealedLayout.frameBytes
    }

    /// Fetches only the frames that hold the range, without the cache.
    private func frames(
        of wanted: Range<UInt64>, _ place: BlockWalk.Place
    ) async throws(AccessError) -> ArraySlice<UInt8> {
        let (frames, offset) = place.frames(covering: wanted)
        let plain = try await self.access.chunkReader.read(
            .init(
                frames: frames, chunk: place.chunk, slot: self.bucket.name.slot,
                bucketKey: self.bucket.key),
            on: self.loop, deadline: self.deadline)
        return plain[offset..<offset + wanted.count]
    }

    /// Returns a block. If the caller's task is cancelled, cancels the fetches ahead too, because
    /// the caller may be waiting for one of them.
    private func block(_ place: BlockWalk.Place) async throws(AccessError) -> [UInt8] {
        let (access, bucket, loop) = (self.access, self.bucket, self.loop)
        if let block = access.cache.blockNow(place.key) { return block }
        let ahead = self.ahead.tasks
        let began = loop.now
        let result: Result<[UInt8], AccessError> = await withTaskCancellationHandler {
            do throws(AccessError) {
                return .success(
                    try await access.cache.block(place.key) {
                        () async throws(AccessError) -> [UInt8] in
                        try await Self.fetch(place, bucket, through: access, on: loop)
                    })
            } catch { return .failure(error) }
        } onCancel: {
            for task in ahead { task.cancel() }
        }
        self.ahead.waited(loop.now - began, for: place.range)
        return try result.get()
    }

    /// Reads one block of a chunk from the stores.
    private static func fetch(
        _ place: BlockWalk.Place, _ bucket: OpenBucketKey, through access: ObjectAccess,
        on loop: any EventLoop
    ) async throws(AccessError) -> [UInt8] {
        try await access.chunkReader.read(
            .init(
                frames: place.frames(covering: place.range).frames, chunk: place.chunk,
                slot: bucket.name.slot, bucketKey: bucket.key),
            on: loop, deadline: access.callDeadline)
    }

    // MARK: Reading ahead

    /// Begins to fetch the next blocks of the range, as far as the window and the memory allow.
    private func bringAhead(from place: BlockWalk.Place) {
        guard var walk = self.walk else { return }
        var end = place.range.upperBound
        for _ in 0..<self.ahead.window {
            guard end < self.range.upperBound, let next = walk.place(at: end),
                next.range.upperBound <= self.range.upperBound
            else { return }
            end = next.range.upperBound
            guard self.ahead.isNew(next.range) else { continue }
            guard let share = self.access.readBudget.takeNow(next.range.count) else { return }
            let (access, bucket, loop) = (self.access, self.bucket, self.loop)
            self.ahead.bring(next.range) {
                loop.spawn {
                    await access.cache.fetchAhead(next.key) {
                        () async throws(AccessError) -> [UInt8] in
                        // The share counts the block until the cache does.
                        defer { withExtendedLifetime(share) {} }
                        return try await Self.fetch(next, bucket, through: access, on: loop)
                    }
                }
            }
        }
    }
}

extension BlockWalk.Place {
    /// The frames of the chunk that hold a range of the object, and the offset of the range in the
    /// first of them.
    fileprivate func frames(covering wanted: Range<UInt64>) -> (frames: Range<Int>, offset: Int) {
        let blockStart = self.block * BlockCache.blockBytes
        let start = blockStart + Int(wanted.lowerBound - self.range.lowerBound)
        let first = start / SealedLayout.frameBytes
        let end = (start + wanted.count + SealedLayout.frameBytes - 1) / SealedLayout.frameBytes
        return (first..<end, start - first * SealedLayout.frameBytes)
    }
}
