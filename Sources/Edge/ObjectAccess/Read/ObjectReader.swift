import CachePolicy
import Catalog
import ChunkProtocol
import IORuntime
import Primitives
import Telemetry

/// Reads a byte range of one version sequentially. The caller pulls at most one slice at a time,
/// and all bytes are authenticated before they are returned.
///
/// A *slice* is 1 MiB of a chunk, the unit of the caches. For a short range or a slow client, the
/// reader fetches only some of a slice's frames. A *load* (`SliceLoad`) fetches a slice, or such
/// frames, once for all readers that want them. From its start to its end, it has a *permit*: its
/// share of the node's read memory, which is 96 MiB by default.
///
/// The problem is that a fast download needs megabytes fetched ahead, but a client can stop reading
/// at any time. If readers owned their buffers, a few dozen stalled clients would use up the read
/// memory and stop all other downloads. So a reader refers to its slice only weakly, and fetches it
/// again if it is gone. Four things can keep a slice in memory, each for another need:
///
/// - The slice cache, for later requests. It evicts without asking the reader.
/// - `held`, for this reader's next calls. A timer empties it if the client is slow.
/// - `whileFilled`, while the caller waits for the cluster, which has deadlines.
/// - `lent`, for a caller of `next`. That can't be taken back, so all such *loans* together have a
///   small budget of their own.
///
/// Invariants:
///
/// - What the caller has yet to get is `rest`, whichever buffers exist. Losing one costs a second
///   fetch, but never skips or repeats a byte.
/// - A reader never waits for memory while it holds loads that have some.
/// - A reader isn't refused because another reader of the same slice has lost access.
///
/// For example, ada downloads 100 MiB that aren't cached. `fill` fetches slice 0 and starts on
/// slices 1 and 2, so `held` has 3 MiB. The caller sends 200 KiB of `available` and calls
/// `advance`. Then ada's laptop sleeps. After 10 s, or 250 ms if memory is low, the timer drops the
/// three loads, and `slice` becomes `nil`. When she returns, `available` is empty, and `fill`
/// fetches only the frame from 192 to 256 KiB. The steps grow again if she keeps up.
///
/// One task uses a reader at a time.
package final class ObjectReader {
    /// The number of slices that `warm` fetches at a time, enough for 400 Mbit/s at 80 ms.
    private static let warmWindow = 4
    /// The largest read-ahead windows in slices. Stores are nearer than a cache node's edge.
    private static let maxWindow = (cached: 8, streamed: 3)

    package let head: ObjectHead
    package let content: ReadableContent
    /// Whether caches may keep what is read.
    package var mayStore = true
    /// Whether the content is likely to be read here again. Otherwise it bypasses the slice cache.
    package var usesCache: Bool
    /// The tier that served the last slice, or `nil` if it had to be fetched. It is `.memory`
    /// before the first slice, and for inline content.
    package private(set) var tier: CacheTier? = .memory
    /// That of the services that have opened the reader. `next` fails once it has ended.
    var authority = Authority.system
    /// A check that only this reader depends on, which `next` repeats too.
    @_spi(Unrestricted) public var ownCheck: Authorization?
    let slices: SliceReader
    private let loop: any EventLoop
    /// The unread remainder of the range, as offsets in the object.
    private var rest: Range<UInt64>
    /// The cursor over the current run of chunks, or `nil` before the first run is loaded.
    private var cursor: SliceCursor?
    /// The fetched frames of the current slice. A strong reference would let a stalled client keep
    /// them after their permit was released, so that no budget would count them.
    private weak var slice: CachedSlice?
    /// The range of those frames in the object, and the means to fetch them. It outlives `slice`.
    private var current: (range: Range<UInt64>, fetch: SliceFetch)?
    /// The offset up to which slices have been counted as hits or misses. Bytes that are fetched
    /// again for a slow client must not look like a second request, which would admit them to the
    /// disk tier.
    private var countedEnd: UInt64 = 0
    /// Tells the loads that this reader has started from those that it has joined.
    private let id: UInt64
    /// The loads of the current slice and of the prefetched ones, between calls of `fill`.
    private let held = HeldLoads()
    /// The load whose bytes the caller of `next` has.
    private var lent: SliceLoad?
    private var ahead: ReadAhead

    package init(
        head: ObjectHead, content: ReadableContent, slices: SliceReader, loop: any EventLoop
    ) {
        self.head = head
        self.content = content
        self.slices = slices
        self.loop = loop
        self.id = slices.budget.newPermit()
        self.usesCache = slices.disk != nil
        self.rest = 0..<head.size
        self.ahead = ReadAhead(self.rest, of: head.size)
    }

    /// Restricts the reader to a byte range, clamped to the object. It may be called before or
    /// between calls to `next`, and replaces any earlier range.
    package func restrict(to range: Range<UInt64>) {
        self.rest = range.clamped(to: 0..<self.head.size)
        self.ahead = ReadAhead(self.rest, of: self.head.size)
        (self.current, self.countedEnd) = (nil, 0)
        // The current slice may also hold the new range.
        self.held.keep(Array(self.held.take().prefix(1)), of: self.slices, on: self.loop)
    }

    /// Sets `usesCache` if the content is a single slice that was recently opened this way before.
    /// So a popular file is read and decrypted twice, and a scan of many files evicts nothing.
    package func useCacheIfRepeated() {
        guard !self.usesCache, self.head.size <= SliceCache.sliceBytes,
            case .chunks(let source) = self.content, let chunks = source.onlyRun?.chunks,
            chunks.count == 1
        else { return }
        self.usesCache = self.slices.memory.isRepeated(
            SliceKey(chunk: chunks[0].name, slice: 0), sizeBytes: Int(self.head.size))
    }

    package var remainingBytes: UInt64 { UInt64(self.rest.count) }

    /// Returns the next bytes, or `nil` at the end. The caller must be done with the previous ones.
    ///
    /// - Throws: `.unreadable` if no copy of a chunk can be read or the version was deleted;
    ///   `OverloadError` if no memory becomes available in time; the errors of
    ///   `Authorization.validate`.
    package func next() async throws -> ArraySlice<UInt8>? {
        self.lent = nil
        // Also at the end, since the last bytes may have arrived long after the previous check.
        try await self.ownCheck?.validate()
        guard !self.rest.isEmpty else {
            self.held.take()
            return nil
        }
        // Not for the first slice, or the 32 small files that an archive reads at once would each
        // repeat the request's checks. Its response validates them before it sends a byte.
        if self.current != nil { try await self.authority.validate() }
        var bytes = try await self.fill()
        if let (range, fetch) = self.current {
            // The caller may keep the bytes for long, and an `ArraySlice` retains its whole slice.
            // So the slice must count as a loan, and have a permit even if it came from the cache,
            // which may evict it meanwhile.
            let frames = fetch.location.frames(covering: range)
            let load = self.slices.memory.load(frames, of: fetch.location)
            if !self.slices.isLowOnMemory, load.hasStarted || fetch.cachedSlice != nil,
                load.lend(fetch.location.bytes(of: load.key.frames).count, from: self.slices.loans),
                fetch.startNow(load)
            {
                self.lent = load
            } else {
                // Without a loan, the caller gets a copy of at most 64 KiB, which retains nothing
                // else.
                bytes = bytes.prefix(SealedLayout.frameBytes).withUnsafeBytes { Array($0) }[...]
            }
        }
        self.advance(by: bytes.count)
        return bytes
    }

    /// Like `next`, for bytes that the edge hashes or copies instead of sending them. No response
    /// counts those, so they are charged to the tenant here: a request of 60 KB can cause 4 GiB.
    package func nextCharged() async throws -> ArraySlice<UInt8>? {
        guard let bytes = try await self.next() else { return nil }
        let context = TenantContext.current
        context.meter?.record(requests: 0, bytes: UInt64(bytes.count), by: context.tenant)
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
        guard let range = self.current?.range, let slice = self.slice else { return [] }
        return slice.plain.dropFirst(Int(self.rest.lowerBound - range.lowerBound))
            .prefix(self.rest.count)
    }

    /// Consumes bytes of `available`.
    package func advance(by count: Int) {
        self.rest = self.rest.dropFirst(count)
        self.slices.counters.bytesRead.add(UInt64(count))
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
        self.ahead.asked(at: began, isRepeat: self.current?.range.contains(position) == true)
        // Slices from the page cache never suspend the reader, which must not keep the loop.
        if self.current != nil { await LoopAccount.awaitTurn() }
        let fetch = self.fetch(try await self.location(at: position, in: source), source)
        // Take the loads away from the timer, since it isn't the client that is slow now. Those
        // that have been read to their end release their memory.
        var loads = self.held.take().filter { $0.end > position }
        let (slice, range) = try await self.load(fetch, &loads)
        // Offsets come from the manifest. With another size, the client would get bytes at the
        // wrong positions, or too few.
        guard slice.plain.count == range.count else {
            throw AccessError.broken(
                "chunk \(fetch.location.key.chunk) differs in size from its manifest")
        }
        let (wanted, wait) = (self.rest.clamped(to: range), self.loop.now - began)
        if position >= self.countedEnd { await self.noteRequest(for: wanted, of: slice, fetch) }
        self.ahead.arrived(
            wanted.count, after: wait, at: self.loop.now,
            maxSlices: self.usesCache ? Self.maxWindow.cached : Self.maxWindow.streamed)
        self.held.keep(loads, of: self.slices, on: self.loop)
        (self.slice, self.current) = (slice, (range, fetch))
        // `available` reads the weak reference. If an eviction freed the slice first, the result
        // would be empty although the range hasn't ended.
        return withExtendedLifetime(slice) { self.available }
    }

    /// Like `fill`, but the bytes stay `available` until `body` returns, however low memory is. So
    /// `body` may wait for the cluster, but not for a client.
    package func whileFilled<Value>(_ body: () async throws -> Value) async throws -> Value {
        try await self.fill()
        // The slice keeps the bytes, and its load keeps them charged to the read memory.
        let kept = (self.slice, self.held.load(endingAt: self.current?.range.upperBound))
        defer { withExtendedLifetime(kept) {} }
        return try await body()
    }

    /// Puts the slices of the rest of the range on the disk tier, instead of returning them.
    ///
    /// - Returns: `false` if there is no disk tier, if it fails or is smaller than the range, or if
    ///   the content must not be stored.
    /// - Throws: The errors of `next`.
    @discardableResult
    package func warm() async throws -> Bool {
        guard self.mayStore, let disk = self.slices.disk, self.rest.count <= disk.capacityBytes
        else { return false }
        guard case .chunks(let source) = self.content else { return true }
        let (slices, loop) = (self.slices, self.loop)
        return try await withThrowingTaskGroup(of: Bool.self) { group in
            defer { group.cancelAll() }
            var running = 0
            while !self.rest.isEmpty || running > 0 {
                if !self.rest.isEmpty, running < Self.warmWindow {
                    let next = try await self.location(at: self.rest.lowerBound, in: source)
                    let end = self.rest.upperBound
                    self.rest = min(next.range.upperBound, end)..<end
                    running += 1
                    group.addTask { try await slices.warm(next, from: source, on: loop) }
                    continue
                }
                guard try await group.next() == true else { return false }
                running -= 1
            }
            return true
        }
    }

    /// Returns the slice that contains a byte.
    private func location(
        at position: UInt64, in source: any ChunkSource
    ) async throws -> SliceCursor.Location {
        if let location = self.cursor?.location(at: position) { return location }
        // A run covers half a gigabyte or more, so the pause between runs is negligible.
        var cursor = SliceCursor(try await source.run(at: position, deadline: self.slices.deadline))
        let location = cursor.location(at: position)
        self.cursor = cursor
        guard let location else {
            throw AccessError.broken("version \(self.head.version) has too few chunks for its size")
        }
        return location
    }

    // MARK: Slices

    private func fetch(_ location: SliceCursor.Location, _ source: any ChunkSource) -> SliceFetch {
        SliceFetch(
            location: location, source: source, isCaching: self.usesCache && self.mayStore,
            reader: self.id, slices: self.slices, loop: self.loop)
    }

    /// Returns the next slice, or some of its frames, with their range in the object. A cache hit
    /// needs no read memory.
    private func load(
        _ fetch: SliceFetch, _ loads: inout HeldLoads.Loads
    ) async throws -> (CachedSlice, Range<UInt64>) {
        while true {
            if let slice = self.cachedSlice(fetch, &loads) {
                self.prefetch(after: fetch, into: &loads)
                return (slice, fetch.location.range)
            }
            let load = self.plan(fetch)
            let (range, isJoining) = (fetch.location.bytes(of: load.key.frames), load.hasStarted)
            if !loads.contains(where: { $0.load === load }) {
                if isJoining { self.slices.counters.slicesCoalesced.add() }
                // If this load must wait for memory, give up the prefetched ones. Otherwise readers
                // could fill the budget with later slices, and each wait for the others to release
                // some.
                loads = [(range.upperBound, load)] + (fetch.startNow(load) ? loads : [])
            }
            if load.hasStarted { self.prefetch(after: fetch, into: &loads) }
            do { return (try await fetch.slice(of: load), range) } catch {
                // A shared load fetches with the access of the reader that started it. If ben
                // started it and his link is revoked, ada must not fail too. The failed load is no
                // longer shared, so the next round gets a new one.
                guard error is Denial, load.starter != fetch.reader else {
                    throw error
                }
            }
        }
    }

    /// Also shares the slice's load if it still has one, which protects it from eviction for free.
    private func cachedSlice(_ fetch: SliceFetch, _ loads: inout HeldLoads.Loads) -> CachedSlice? {
        guard let slice = fetch.cachedSlice else { return nil }
        let load = self.slices.memory.load(fetch.location.allFrames, of: fetch.location)
        if load.hasStarted { loads.append((fetch.location.range.upperBound, load)) }
        return slice
    }

    /// Returns a load for the first unread bytes in a slice.
    private func plan(_ fetch: SliceFetch) -> SliceLoad {
        let (location, hasStalled) = (fetch.location, self.ahead.hasStalled)
        var wanted = self.rest.clamped(to: location.range)
        // Fetch no more than the client is likely to read before it is dropped. The exception is a
        // whole slice that the cache will keep for a stalled client, at no cost in read memory.
        if !(fetch.isCaching && hasStalled && wanted == location.range) {
            wanted = wanted.prefix(self.ahead.stepBytes)
        }
        return self.slices.memory.load(
            location.frames(covering: wanted), of: location,
            mayWiden: fetch.isCaching && !hasStalled)
    }

    /// Starts loading the next slices of the range, as far as the window and the budget allow.
    private func prefetch(after current: SliceFetch, into loads: inout HeldLoads.Loads) {
        var (cursor, end) = (self.cursor, current.location.range.upperBound)
        for _ in 0..<self.ahead.window {
            guard end < self.rest.upperBound, let next = cursor?.location(at: end) else { return }
            end = next.range.upperBound
            let fetch = self.fetch(next, current.source)
            // A chunk in the page cache is best decrypted just before it is sent.
            let isNeedless = loads.contains {
                $0.load.key.slice == next.key
                    || $0.load.key.slice.chunk == next.key.chunk && $0.load.isImmediate
            }
            guard !isNeedless, self.cachedSlice(fetch, &loads) == nil else { continue }
            let load = self.plan(fetch)
            // Prefetching never waits for memory, because this reader already holds some.
            guard fetch.startNow(load) else { return }
            loads.append((end, load))
        }
    }

    /// Counts a read of a slice as a hit or a miss, and offers the slice to the disk tier.
    private func noteRequest(
        for wanted: Range<UInt64>, of slice: CachedSlice, _ fetch: SliceFetch
    ) async {
        (self.tier, self.countedEnd) = (slice.noteRead(), wanted.upperBound)
        self.slices.counters.count(wanted.count, from: self.tier)
        let (key, frame) = (fetch.location.key, fetch.location.frames(covering: wanted).lowerBound)
        guard self.mayStore,
            self.slices.disk?.noteRequest(for: key, frame: frame, sizeBytes: wanted.count) == true
        else { return }
        await self.slices.admit(slice, key, on: self.loop)
    }
}
