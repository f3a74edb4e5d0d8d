import CachePolicy
import Catalog
import ChunkProtocol
import IORuntime
import Primitives
import Telemetry

/// Reads a byte range of one version sequentially. The caller pulls one part at a time, and each
/// part is authenticated before it is returned.
///
/// A part is at most one block. It belongs to the cache or to a `BlockLoad`, and the reader refers
/// to it weakly. So it can be taken from a slow client, and is then fetched again.
package final class ObjectReader {
    /// The number of blocks that `warm` fetches at a time, enough for 400 Mbit/s at 80 ms.
    private static let warmWindow = 4
    /// The largest read-ahead windows in blocks. Stores are nearer than a cache node's edge.
    private static let maxWindow = (cached: 8, streamed: 3)

    package let head: ObjectHead
    package let content: ReadableContent
    /// Whether caches may keep what is read.
    package var mayStore = true
    /// Whether the content is likely to be read here again. Otherwise it bypasses the block cache.
    package var usesCache: Bool
    /// The tier that served the last part, or `nil` if it had to be fetched. It is `.memory` before
    /// the first part, and for inline content.
    package private(set) var tier: CacheTier? = .memory
    let blocks: BlockReader
    private let loop: any EventLoop
    /// The unread remainder of the range, as offsets in the object.
    private var rest: Range<UInt64>
    /// The cursor over the current run of chunks, or `nil` before the first run is loaded.
    private var cursor: BlockCursor?
    /// The current part, and where it is from.
    private weak var block: CachedBlock?
    private var part: (range: Range<UInt64>, fetch: BlockFetch)?
    /// The offset up to which parts have been counted as hits or misses.
    private var countedEnd: UInt64 = 0
    private let id: UInt64
    private let held = HeldLoads()
    /// The load whose bytes the caller of `next` has.
    private var lent: BlockLoad?
    private var ahead: ReadAhead

    package init(
        head: ObjectHead, content: ReadableContent, blocks: BlockReader, loop: any EventLoop
    ) {
        self.head = head
        self.content = content
        self.blocks = blocks
        self.loop = loop
        self.id = blocks.budget.newTicket()
        self.usesCache = blocks.disk != nil
        self.rest = 0..<head.size
        self.ahead = ReadAhead(self.rest, of: head.size)
    }

    /// Restricts the reader to a byte range, clamped to the object. It may be called before or
    /// between calls to `next`, and replaces any earlier range.
    package func restrict(to range: Range<UInt64>) {
        self.rest = range.clamped(to: 0..<self.head.size)
        self.ahead = ReadAhead(self.rest, of: self.head.size)
        (self.part, self.countedEnd) = (nil, 0)
        // The current part may also hold the new range.
        self.held.keep(Array(self.held.take().prefix(1)), of: self.blocks, on: self.loop)
    }

    /// Sets `usesCache` if the content is a single block that was recently opened this way before.
    /// So a popular file is read and decrypted twice, and a scan of many files evicts nothing.
    package func useCacheIfRepeated() {
        guard !self.usesCache, self.head.size <= BlockCache.blockBytes,
            case .chunks(let source) = self.content, let chunks = source.onlyRun?.chunks,
            chunks.count == 1
        else { return }
        self.usesCache = self.blocks.memory.isRepeated(
            BlockKey(chunk: chunks[0].name, block: 0), sizeBytes: Int(self.head.size))
    }

    package var remainingBytes: UInt64 { UInt64(self.rest.count) }

    /// Returns the next bytes, or `nil` at the end. The caller must be done with the previous part.
    ///
    /// - Throws: `.unreadable` if no copy of a chunk can be read or the version was deleted;
    ///   `OverloadError` if no memory becomes available in time.
    package func next() async throws -> ArraySlice<UInt8>? {
        self.lent = nil
        guard !self.rest.isEmpty else {
            self.held.take()
            return nil
        }
        var bytes = try await self.fill()
        if let (range, fetch) = self.part {
            // The caller may keep the bytes for long, and a slice retains its whole block.
            let frames = fetch.location.frames(covering: range)
            let load = self.blocks.memory.load(frames, of: fetch.location)
            if !self.blocks.isLowOnMemory, load.hasStarted || fetch.cachedBlock != nil,
                load.lend(fetch.location.bytes(of: load.key.frames).count, from: self.blocks.loans),
                fetch.startNow(load)
            {
                self.lent = load
            } else {
                bytes = bytes.prefix(SealedLayout.frameBytes).withUnsafeBytes { Array($0) }[...]
            }
        }
        self.advance(by: bytes.count)
        return bytes
    }

    /// Reads a range into memory. It is clamped to the object.
    package func collect(_ range: Range<UInt64>) async throws -> [UInt8] {
        self.restrict(to: range)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(self.rest.count)
        while let next = try await self.next() { bytes += next }
        return bytes
    }

    /// The next bytes if they are in memory, or else none. Don't keep them across a suspension.
    package var available: ArraySlice<UInt8> {
        if case .inline(let bytes) = self.content {
            return bytes.dropFirst(Int(self.rest.lowerBound)).prefix(self.rest.count)
        }
        guard let range = self.part?.range, let block = self.block else { return [] }
        return block.plain.dropFirst(Int(self.rest.lowerBound - range.lowerBound))
            .prefix(self.rest.count)
    }

    /// Consumes bytes of `available`.
    package func advance(by count: Int) {
        self.rest = self.rest.dropFirst(count)
        self.blocks.counters.bytesRead.add(UInt64(count))
    }

    /// Waits until bytes are `available`, unless the range has ended, and returns them.
    ///
    /// - Throws: The errors of `next`.
    @discardableResult
    package func fill() async throws -> ArraySlice<UInt8> {
        if case let bytes = self.available, !bytes.isEmpty || self.rest.isEmpty { return bytes }
        guard case .chunks(let source) = self.content else {
            throw AccessError.broken(
                "version \(self.head.version) is shorter than its recorded size")
        }
        let (position, began) = (self.rest.lowerBound, self.loop.now)
        self.ahead.asked(at: began, isRepeat: self.part?.range.contains(position) == true)
        // Blocks from the page cache never suspend the reader, which must not keep the loop.
        if self.part != nil { await LoopAccount.awaitTurn() }
        let fetch = self.fetch(try await self.location(at: position, in: source), source)
        var loads = self.held.take().filter { $0.end > position }
        let (block, range) = try await self.load(fetch, &loads)
        guard block.plain.count == range.count else {
            throw AccessError.broken(
                "chunk \(fetch.location.key.chunk) differs in size from its manifest")
        }
        let (wanted, wait) = (self.rest.clamped(to: range), self.loop.now - began)
        if position >= self.countedEnd { await self.noteRequest(for: wanted, of: block, fetch) }
        self.ahead.arrived(
            wanted.count, after: wait, at: self.loop.now,
            maxBlocks: self.usesCache ? Self.maxWindow.cached : Self.maxWindow.streamed)
        self.held.keep(loads, of: self.blocks, on: self.loop)
        (self.block, self.part) = (block, (range, fetch))
        return withExtendedLifetime(block) { self.available }
    }

    /// Like `fill`, but the bytes stay `available` until `body` returns, however low memory is. So
    /// `body` may wait for the cluster, but not for a client.
    package func whileFilled<Value>(_ body: () async throws -> Value) async throws -> Value {
        try await self.fill()
        let kept = (self.block, self.held.load(endingAt: self.part?.range.upperBound))
        defer { withExtendedLifetime(kept) {} }
        return try await body()
    }

    /// Puts the blocks of the rest of the range on the disk tier, instead of returning them.
    ///
    /// - Returns: `false` if there is no disk tier, if it fails or is smaller than the range, or if
    ///   the content must not be stored.
    /// - Throws: The errors of `next`.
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
                if !self.rest.isEmpty, running < Self.warmWindow {
                    let next = try await self.location(at: self.rest.lowerBound, in: source)
                    let end = self.rest.upperBound
                    self.rest = min(next.range.upperBound, end)..<end
                    running += 1
                    group.addTask { try await blocks.warm(next, from: source, on: loop) }
                    continue
                }
                guard try await group.next() == true else { return false }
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

    private func fetch(_ location: BlockCursor.Location, _ source: any ChunkSource) -> BlockFetch {
        BlockFetch(
            location: location, source: source, isCaching: self.usesCache && self.mayStore,
            reader: self.id, blocks: self.blocks, loop: self.loop)
    }

    /// Returns the next part and its range. A cache hit needs no read memory.
    private func load(
        _ fetch: BlockFetch, _ loads: inout HeldLoads.Loads
    ) async throws -> (CachedBlock, Range<UInt64>) {
        while true {
            if let block = self.cachedBlock(fetch, &loads) {
                self.prefetch(after: fetch, into: &loads)
                return (block, fetch.location.range)
            }
            let load = self.plan(fetch)
            let (range, isJoining) = (fetch.location.bytes(of: load.key.frames), load.hasStarted)
            if !loads.contains(where: { $0.load === load }) {
                if isJoining { self.blocks.counters.blocksCoalesced.add() }
                // Readers that waited for memory while they held some could deadlock.
                loads = [(range.upperBound, load)] + (fetch.startNow(load) ? loads : [])
            }
            if load.hasStarted { self.prefetch(after: fetch, into: &loads) }
            do { return (try await fetch.block(of: load), range) } catch {
                // Another reader's loss of access says nothing about this one's.
                guard error is Denial, load.starter != fetch.reader else {
                    throw error
                }
            }
        }
    }

    /// Also shares the block's load if it still has one, which protects it from eviction for free.
    private func cachedBlock(_ fetch: BlockFetch, _ loads: inout HeldLoads.Loads) -> CachedBlock? {
        guard let block = fetch.cachedBlock else { return nil }
        let load = self.blocks.memory.load(fetch.location.allFrames, of: fetch.location)
        if load.hasStarted { loads.append((fetch.location.range.upperBound, load)) }
        return block
    }

    /// Returns a load for the first unread bytes in a block.
    private func plan(_ fetch: BlockFetch) -> BlockLoad {
        let (location, hasStalled) = (fetch.location, self.ahead.hasStalled)
        var wanted = self.rest.clamped(to: location.range)
        // The cache keeps a whole block for a slow client.
        if !(fetch.isCaching && hasStalled && wanted == location.range) {
            wanted = wanted.prefix(self.ahead.stepBytes)
        }
        return self.blocks.memory.load(
            location.frames(covering: wanted), of: location,
            mayWiden: fetch.isCaching && !hasStalled)
    }

    /// Starts loading the next blocks of the range, as far as the window and the budget allow.
    private func prefetch(after current: BlockFetch, into loads: inout HeldLoads.Loads) {
        var (cursor, end) = (self.cursor, current.location.range.upperBound)
        for _ in 0..<self.ahead.window {
            guard end < self.rest.upperBound, let next = cursor?.location(at: end) else { return }
            end = next.range.upperBound
            let fetch = self.fetch(next, current.source)
            // A chunk in the page cache is best decrypted just before it is sent.
            let isNeedless = loads.contains {
                $0.load.key.block == next.key
                    || $0.load.key.block.chunk == next.key.chunk && $0.load.isImmediate
            }
            guard !isNeedless, self.cachedBlock(fetch, &loads) == nil else { continue }
            let load = self.plan(fetch)
            guard fetch.startNow(load) else { return }
            loads.append((end, load))
        }
    }

    /// Counts a part as a hit or a miss, and offers its block to the disk tier.
    private func noteRequest(
        for wanted: Range<UInt64>, of block: CachedBlock, _ fetch: BlockFetch
    ) async {
        (self.tier, self.countedEnd) = (block.noteRead(), wanted.upperBound)
        self.blocks.counters.count(wanted.count, from: self.tier)
        let (key, frame) = (fetch.location.key, fetch.location.frames(covering: wanted).lowerBound)
        guard self.mayStore,
            self.blocks.disk?.noteRequest(for: key, frame: frame, sizeBytes: wanted.count) == true
        else { return }
        await self.blocks.admit(block, key, on: self.loop)
    }
}
