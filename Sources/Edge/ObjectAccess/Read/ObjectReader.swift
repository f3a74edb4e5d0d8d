import CachePolicy
import Catalog
import ChunkProtocol
import IORuntime
import Primitives
import Telemetry

/// Reads a byte range of one version sequentially. The caller pulls one part at a time, and each
/// part is authenticated before it is returned.
///
/// A part is at most one block. Blocks that the range covers in full go through the cache, and the
/// following ones are prefetched. From a partly covered block only the needed frames are read,
/// unless the cache has or wants the whole block. A part counts against `ReadBudget` until the next
/// one is requested. If the budget can't fit a block, the reader continues one frame at a time.
package final class ObjectReader {
    /// The number of blocks that `warm` fetches at a time, enough for 400 Mbit/s at 80 ms.
    private static let warmWindow = 4

    package let head: ObjectHead
    package let content: ReadableContent
    /// Whether caches may keep what is read.
    package var mayStore = true
    /// The tier that served the last part, or `nil` if it had to be fetched. It is `.memory` before
    /// the first part, and for inline content.
    package private(set) var tier: CacheTier? = .memory
    let blocks: BlockReader
    private let loop: any EventLoop
    /// The range to read and its unread remainder, as offsets in the object.
    private var range: Range<UInt64>
    private var rest: Range<UInt64>
    /// The cursor over the current run of chunks, or `nil` before the first run is loaded.
    private var cursor: BlockCursor?
    /// The memory reserved for the part that was returned last.
    private var reservation: ReadReservation?
    private var ahead: ReadAhead

    package init(
        head: ObjectHead, content: ReadableContent, blocks: BlockReader, loop: any EventLoop
    ) {
        self.head = head
        self.content = content
        self.blocks = blocks
        self.loop = loop
        self.range = 0..<head.size
        self.rest = self.range
        self.ahead = ReadAhead(
            blocks: blocks.memory.blocksAhead, maxBlocks: blocks.memory.maxBlocksAhead)
    }

    /// Restricts the reader to a byte range, clamped to the object. It may be called before or
    /// between calls to `next`, and replaces any earlier range.
    package func restrict(to range: Range<UInt64>) {
        self.range = range.clamped(to: 0..<self.head.size)
        self.rest = self.range
    }

    package var remainingBytes: UInt64 { UInt64(self.rest.count) }

    /// Returns the next bytes, or `nil` at the end. The caller must be done with the previous part.
    ///
    /// - Throws: `.unreadable` if no copy of a chunk can be read or the version was deleted;
    ///   `OverloadError` if no memory becomes available in time.
    package func next() async throws -> ArraySlice<UInt8>? {
        self.reservation = nil
        self.ahead.asked(at: self.loop.now)
        guard !self.rest.isEmpty else { return nil }
        let part: ArraySlice<UInt8>
        switch self.content {
        case .inline(let bytes):
            guard self.rest.upperBound <= UInt64(bytes.count) else {
                throw AccessError.broken(
                    "version \(self.head.version) is shorter than its recorded size")
            }
            part = bytes[Int(self.rest.lowerBound)..<Int(self.rest.upperBound)]
        case .chunks(let source):
            let location = try await self.location(at: self.rest.lowerBound, in: source)
            part = try await self.part(of: location, source)
            self.blocks.counters.count(part.count, from: self.tier)
        }
        self.rest = self.rest.lowerBound + UInt64(part.count)..<self.rest.upperBound
        self.blocks.counters.bytesRead.add(UInt64(part.count))
        self.ahead.handedOut(at: self.loop.now)
        return part
    }

    /// Puts the blocks of the rest of the range on the disk tier, instead of returning them.
    ///
    /// - Returns: `false` if there is no disk tier, if it fails or is smaller than the range, or if
    ///   the content must not be stored.
    /// - Throws: The errors of `next`, or `OverloadError` if readers hold too much memory.
    @discardableResult
    package func warm() async throws -> Bool {
        guard self.mayStore, let disk = self.blocks.disk, self.rest.count <= disk.capacityBytes
        else { return false }
        guard case .chunks(let source) = self.content else { return true }
        let (blocks, loop) = (self.blocks, self.loop)
        return try await withThrowingTaskGroup(of: Bool.self) { group in
            defer { group.cancelAll() }
            var running = 0
            while !self.rest.isEmpty || running > 0 {
                if !self.rest.isEmpty, running < Self.warmWindow,
                    let reservation = blocks.budget.tryAcquire(BlockCache.blockBytes)
                {
                    let next = try await self.location(at: self.rest.lowerBound, in: source)
                    let end = self.rest.upperBound
                    self.rest = min(next.range.upperBound, end)..<end
                    running += 1
                    group.addTask {
                        defer { reservation.release() }
                        return try await blocks.warm(next, from: source, on: loop)
                    }
                    continue
                }
                guard let isStored = try await group.next() else {
                    throw OverloadError(.readMemory)
                }
                guard isStored else { return false }
                running -= 1
            }
            return true
        }
    }

    /// Returns the block that contains a byte.
    private func location(
        at position: UInt64, in source: any ChunkSource
    ) async throws -> BlockCursor.Location {
        if let location = self.cursor?.location(at: position) { return location }
        // A run covers half a gigabyte or more, so the pause between runs is negligible.
        var cursor = BlockCursor(try await source.run(at: position, deadline: self.blocks.deadline))
        let location = cursor.location(at: position)
        self.cursor = cursor
        guard let location else {
            throw AccessError.broken("version \(self.head.version) has too few chunks for its size")
        }
        return location
    }

    // MARK: Parts

    private func part(
        of location: BlockCursor.Location, _ source: any ChunkSource
    ) async throws -> ArraySlice<UInt8> {
        let wanted = self.rest.clamped(to: location.range)
        // False if the start of the block was already sent, and would be fetched again.
        let isCovered = wanted == location.range
        if isCovered || self.blocks.memory.shouldFetchWhole(location.key) {
            if let reservation = self.blocks.budget.tryAcquire(location.range.count) {
                self.reservation = reservation
                if isCovered { self.prefetch(after: location, source) }
                let block = try await self.block(location, source)
                return try await self.cut(wanted, from: block, location)
            }
        } else if let reservation = self.blocks.budget.tryAcquire(
            location.frames(covering: wanted).count * SealedLayout.frameBytes)
        {
            self.reservation = reservation
            return try await self.frames(of: wanted, location, source)
        }
        return try await self.throttledPart(wanted, location, source)
    }

    /// Reads only the next frame, because the read budget is low.
    private func throttledPart(
        _ wanted: Range<UInt64>, _ location: BlockCursor.Location, _ source: any ChunkSource
    ) async throws -> ArraySlice<UInt8> {
        self.blocks.counters.partsThrottled.add()
        guard
            let reservation = await self.blocks.budget.acquireFrame(
                by: self.blocks.deadline, on: self.loop)
        else { throw OverloadError(.readMemory) }
        self.reservation = reservation
        let restOfFrame = SealedLayout.frameBytes - location.offsetInFrame(of: wanted.lowerBound)
        let part = wanted.prefix(restOfFrame)
        guard let block = self.blocks.memory.cachedBlock(location.key) else {
            return try await self.frames(of: part, location, source)
        }
        // Copy, because a slice would retain the whole block.
        return Array(try await self.cut(part, from: block, location))[...]
    }

    /// Returns a range of a block, and decides which tiers keep the block.
    private func cut(
        _ wanted: Range<UInt64>, from block: CachedBlock, _ location: BlockCursor.Location
    ) async throws -> ArraySlice<UInt8> {
        guard block.plain.count == location.range.count else {
            throw AccessError.broken(
                "chunk \(location.key.chunk) differs in size from its manifest")
        }
        self.tier = block.noteRead()
        if !self.mayStore { self.blocks.memory.remove(location.key) }
        if self.noteRequest(for: wanted, location) {
            await self.blocks.admit(block, location.key, on: self.loop)
        }
        let start = Int(wanted.lowerBound - location.range.lowerBound)
        return block.plain[start..<start + wanted.count]
    }

    /// Reads only the frames that cover the range, bypassing the memory tier.
    private func frames(
        of wanted: Range<UInt64>, _ location: BlockCursor.Location, _ source: any ChunkSource
    ) async throws -> ArraySlice<UInt8> {
        let request = try location.request(covering: wanted)
        let (frames, tier) = try await self.blocks.frames(request, from: source, on: self.loop)
        self.tier = tier
        _ = self.noteRequest(for: wanted, location)
        let offset = location.offsetInFrame(of: wanted.lowerBound)
        return frames.plain[offset..<offset + wanted.count]
    }

    /// Returns whether the disk tier wants the block.
    private func noteRequest(for wanted: Range<UInt64>, _ location: BlockCursor.Location) -> Bool {
        guard self.mayStore, let disk = self.blocks.disk else { return false }
        let frame = location.frames(covering: wanted).lowerBound
        return disk.noteRequest(for: location.key, frame: frame, sizeBytes: wanted.count)
    }

    /// Returns a block. Cancelling the caller's task also cancels the prefetches, because the
    /// caller may be waiting for one of them.
    private func block(
        _ location: BlockCursor.Location, _ source: any ChunkSource
    ) async throws -> CachedBlock {
        let (blocks, loop) = (self.blocks, self.loop)
        if let block = blocks.memory.cachedBlock(location.key) { return block }
        let ahead = self.ahead.tasks
        let began = loop.now
        defer { self.ahead.waited(loop.now - began, for: location.range) }
        return try await withTaskCancellationHandler {
            try await blocks.block(location, from: source, on: loop)
        } onCancel: {
            for task in ahead { task.cancel() }
        }
    }

    /// Starts prefetching the next blocks of the range, as far as the window and the budget allow.
    private func prefetch(after location: BlockCursor.Location, _ source: any ChunkSource) {
        guard var cursor = self.cursor else { return }
        let (blocks, loop, mayStore) = (self.blocks, self.loop, self.mayStore)
        var end = location.range.upperBound
        for _ in 0..<self.ahead.window {
            guard end < self.range.upperBound, let next = cursor.location(at: end),
                next.range.upperBound <= self.range.upperBound
            else { return }
            end = next.range.upperBound
            guard self.ahead.isNew(next.range), blocks.memory.cachedBlock(next.key) == nil else {
                continue
            }
            guard let reservation = blocks.budget.tryAcquire(next.range.count) else { return }
            self.ahead.start(next.range) {
                loop.spawn(for: .current.detached) {
                    await blocks.prefetch(
                        next, from: source, mayStore: mayStore, reservation, on: loop)
                }
            }
        }
    }
}
