import ChunkProtocol
import Health
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// The interface of `ChunkStore`, over all online disks.
extension DiskSet {
    /// Returns the online disks that may have a chunk, responsive ones first. Reads only indexes.
    func holders(of name: ChunkName) async -> [ChunkDisk] {
        let disks = self.onlineDisks
        guard disks.count > 1 else { return disks }
        let holders = await self.environment.blocking(.disk) {
            disks.filter { disk in
                let index = disk.state.withLock { $0.store?.index }
                do { return try index?.location(of: name) != nil } catch { return true }
            }
        }
        let stalled = holders.filter { $0.state.withLock { $0.isStalled } }
        return holders.filter { disk in !stalled.contains { $0 === disk } } + stalled
    }

    // MARK: Writing

    /// Stores chunks concurrently, so that those on one disk share a sync.
    package func put(
        all requests: [PutChunkRequest], _ bodies: [[[UInt8]]]
    ) async -> [PutChunkResponse] {
        await self.put(all: requests, bodies.map { .pieces($0) }, isSealedHere: false)
    }

    private func put(
        all requests: [PutChunkRequest], _ bodies: [ChunkBody], isSealedHere: Bool
    ) async -> [PutChunkResponse] {
        let put: @Sendable (Int) async -> PutChunkResponse = {
            await self.put(requests[$0], body: bodies[$0], isSealedHere: isSealedHere)
        }
        if requests.count == 1 { return [await put(0)] }
        return await requests.indices.concurrentMap(put)
    }

    /// Starts storing chunks that the edge in this process has sealed. The puts can't be
    /// interrupted, so they run in a task of their own, which the caller may leave behind.
    package func startPuts(
        _ requests: [PutChunkRequest], _ bodies: [ChunkBody]
    ) -> OneShot<[PutChunkResponse]> {
        let answers = OneShot<[PutChunkResponse]>()
        self.loop.spawn { answers.send(await self.put(all: requests, bodies, isSealedHere: true)) }
        return answers
    }

    /// Stores a chunk on one disk, and tries the others if that one is full, busy, slow or failing.
    package func put(_ request: PutChunkRequest, _ body: [[UInt8]]) async -> PutChunkResponse {
        await self.put(request, body: .pieces(body))
    }

    /// Like `put(_:_:)`, for a body in either form. See `ChunkStore.put` for `isSealedHere`.
    package func put(_ request: PutChunkRequest, body: ChunkBody, isSealedHere: Bool = false) async
        -> PutChunkResponse
    {
        self.state.withLock { state in
            let others = state.puts[request.name]?.count ?? 0
            state.puts[request.name] = (others + 1, others > 0)
        }
        let holder = await self.holders(of: request.name).first { !$0.isDraining }
        var rest = self.onlineDisks.filter { !$0.isDraining }
        var refusal = PutChunkResponse.device("no chunk disk takes writes")
        // The disks that may have the chunk too, perhaps corrupt, if it is stored elsewhere.
        var left = self.disks.filter { !$0.isOnline }
        defer {
            let isShared = self.state.withLock { state -> Bool in
                guard let puts = state.puts[request.name] else { return false }
                state.puts[request.name] = puts.count > 1 ? (puts.count - 1, true) : nil
                return puts.isShared
            }
            // An upload and a repair of one chunk may have chosen different disks.
            for disk in isShared ? self.disks : left {
                let row = InventoryRow(
                    name: request.name, slot: request.slot, storedAt: self.clock(),
                    sealedBytes: UInt32(request.sealedBytes))
                disk.deleteIfDuplicate(row)
            }
        }
        var first = holder
        while let disk = first.take() ?? self.choose(among: rest) {
            rest.removeAll { $0 === disk }
            let hasAlternative = rest.contains { self.weight(of: $0) > 1 }
            let isAccepted = disk.state.withLock { state in
                state.puts += 1
                return !state.isDraining
            }
            defer { disk.state.withLock { $0.puts -= 1 } }
            guard isAccepted,
                let answer = await disk.run(
                    leavesOnStall: hasAlternative,
                    { await $0.put(request, body: body, isSealedHere: isSealedHere) })
            else {
                left.append(disk)
                continue
            }
            switch answer {
            case .stored, .checksumMismatch: return answer
            // The name is taken by other content. Trying another disk would store both under it.
            case .device(SegmentWriter.conflict(request.name)): return answer
            case .device: disk.state.withLock { $0.needsWriteProbe = true }
            case .full, .overloaded: break
            }
            if disk === holder, !rest.isEmpty { left.append(disk) }
            // A store with a busy disk isn't full.
            if refusal != .overloaded { refusal = answer }
        }
        return refusal
    }

    /// Returns a disk's usable bytes, plus 1 to try a full disk before a stalled one.
    private func weight(of disk: ChunkDisk) -> UInt64 {
        let reserve = self.settings.store.reserveBytes
        return disk.state.withLock { state in
            guard state.isOnline, !state.isStalled else { return 0 }
            return max(state.status?.freeBytes ?? 0, reserve) - reserve + 1
        }
    }

    /// Draws a disk by its free space, so that all fill up together. Each queued call divides its
    /// chance by four, which keeps all disks busy under load.
    private func choose(among disks: [ChunkDisk]) -> ChunkDisk? {
        guard disks.count > 1 else { return disks.first }
        let loads = disks.map {
            (weight: self.weight(of: $0), calls: $0.state.withLock { $0.calls })
        }
        let shortest = loads.filter { $0.weight > 1 }.map(\.calls).min() ?? 0
        // The cap keeps the sum for `DiskList.maxDisks` disks from overflowing.
        let weights = loads.map { min($0.weight, 1 << 56) >> (2 * max(0, $0.calls - shortest)) }
        var point = self.environment.randomNumber() % max(1, weights.reduce(0, +))
        for (disk, weight) in zip(disks, weights) {
            if point < weight { return disk }
            point -= weight
        }
        return disks.first
    }

    private func space() async -> ChunkSpace {
        var (used, usable): (UInt64, UInt64) = (0, 0)
        for disk in self.onlineDisks where !disk.isDraining {
            guard let status = await disk.status() else { continue }
            used += status.sealedBytes
            usable += status.freeBytes - min(status.freeBytes, self.settings.store.reserveBytes)
        }
        return ChunkSpace(usedBytes: used, usableBytes: usable)
    }

    /// Returns whether a repair can add this much, and still leave the headroom for uploads.
    package func hasSpareSpace(forBytes bytes: UInt64) async -> Bool {
        let reserved = self.state.withLock { $0.reservedBytes }
        return await self.space().spareBytes >= reserved + bytes
    }

    /// Reserves space for a repair or a drain, so that concurrent copies don't count on the same
    /// bytes. If it returns `true`, call `release` after the put.
    package func reserve(bytes: UInt64, mayUseHeadroom: Bool = false) async -> Bool {
        guard self.disks.contains(where: { !$0.isDraining && self.weight(of: $0) > bytes }) else {
            return false
        }
        let reserved = self.state.withLock { state -> UInt64 in
            state.reservedBytes += bytes
            return state.reservedBytes
        }
        guard !mayUseHeadroom, await self.space().spareBytes < reserved else { return true }
        self.release(bytes: bytes)
        return false
    }

    package func release(bytes: UInt64) { self.state.withLock { $0.reservedBytes -= bytes } }

    /// Returns whether less than `bytes` are free besides the headroom. A store isn't short of
    /// space just because its disks are unavailable.
    package func hasLessSpace(than bytes: UInt64) async -> Bool {
        let status = await self.status()
        let headroom = await self.space().headroomBytes
        let free = status.freeBytes - min(status.freeBytes, headroom)
        return self.awaitedDisk == nil && status.diskBytes > 0 && free < bytes
    }

    /// Deletes chunks from all online disks. The orphan scan finds those on a disk that returns.
    ///
    /// - Throws: The first error of any disk, after all have been tried.
    package func delete(_ names: [ChunkName]) async throws(ChunkStoreError) {
        defer { self.state.withLock { $0.moving.subtract(names) } }
        let disks = self.onlineDisks
        var failure =
            disks.isEmpty ? self.awaitedDisk.map { ChunkStoreError.offline($0.path) } : nil
        for disk in disks {
            do throws(ChunkStoreError) {
                try await disk.attempt { store throws(ChunkStoreError) in
                    try await store.delete(names)
                }
            } catch { failure = failure ?? error }
        }
        if let failure { throw failure }
    }

    // MARK: Reading

    private enum Quality { case missing, bad, intact }

    /// Returns an intact answer if any disk has one, or else a bad one.
    private func best<Value: Sendable>(
        of name: ChunkName, likelyOn likely: ChunkDisk? = nil,
        _ read: (ChunkDisk) async -> Value?, quality: (Value) -> Quality
    ) async -> Value? {
        if let likely, let answer = await read(likely), quality(answer) == .intact { return answer }
        var bad: Value?
        // The chunk may move to another disk between the lookup and the read.
        for _ in 0..<min(2, self.disks.count) where bad == nil {
            for disk in await self.holders(of: name) {
                guard let answer = await read(disk) else { continue }
                switch quality(answer) {
                case .intact: return answer
                case .bad: bad = bad ?? answer
                case .missing: break
                }
            }
        }
        return bad
    }

    /// Why a chunk that wasn't found must not be reported as missing yet.
    private var doubt: String? { self.awaitedDisk.map { "\(ChunkStoreError.offline($0.path))" } }

    package func read(all requests: [ReadChunkRequest]) async -> [(ReadChunkResponse, [UInt8])] {
        if requests.count == 1 { return [await self.read(requests[0])] }
        return await requests.concurrentMap { await self.read($0) }
    }

    /// Reads for the edge in this process.
    package func read(local reads: [LocalReadRequest]) async -> [LocalReadResult] {
        if reads.count == 1 { return [await self.read(reads[0])] }
        return await reads.concurrentMap { await self.read($0) }
    }

    /// Offers frames that are in the page cache to `reader`, and returns its result. It doesn't
    /// block. `nil` says nothing about the copy: only `read` does.
    package func readCached(
        _ request: ReadChunkRequest, with reader: StoredFrames.Reader
    ) -> [UInt8]? {
        self.disk(withOpen: request.name)?.runNow { $0.readCached(request, with: reader) }
    }

    private func disk(withOpen name: ChunkName) -> ChunkDisk? {
        self.disks.first { disk in disk.runNow { $0.openRecords[name] } != nil }
    }

    package func read(_ request: ReadChunkRequest) async -> (ReadChunkResponse, [UInt8]) {
        let found = await self.read(LocalReadRequest(request))
        return (found.head, found.sealed)
    }

    private func read(_ local: LocalReadRequest) async -> LocalReadResult {
        if let intact = self.readIfCached(local) { return intact }
        let name = local.request.name
        let likely = self.disks.count > 1 ? self.disk(withOpen: name) : nil
        let found = await self.best(of: name, likelyOn: likely) {
            await $0.runBlocking { $0.readBlocking(local) }
        } quality: {
            if case .found(_, let lengths) = $0.head, !lengths.contains(0) { return .intact }
            return $0.head == .missing ? .missing : .bad
        }
        return found ?? LocalReadResult(self.doubt.map { .device($0) } ?? .missing)
    }

    /// Answers a read without blocking, if its frames are in the page cache and intact.
    private func readIfCached(_ local: LocalReadRequest) -> LocalReadResult? {
        var (chunkBytes, lengths): (UInt32, [UInt32]) = (0, [])
        let intact = self.readCached(local.request) { cached -> [UInt8]? in
            chunkBytes = cached.chunkSealedBytes
            if let decrypt = local.decrypt { return decrypt(cached) }
            let size = cached.frames.sealedBytes
            let sealed = [UInt8](unsafeUninitializedCapacity: size) { buffer, count in
                let bytes = UnsafeMutableRawBufferPointer(start: buffer.baseAddress, count: size)
                let isFilled =
                    cached.read(bytes)?.baseAddress == UnsafeRawPointer(bytes.baseAddress)
                count = isFilled ? size : 0
            }
            guard !sealed.isEmpty else { return nil }
            self.counters.bytesChecksummed.add(UInt64(size))
            lengths = cached.frames.map(\.sealedBytes)
            return FrameChecksums.check([sealed], cached.frames).contains(false) ? nil : sealed
        }
        guard let intact else { return nil }
        guard local.decrypt == nil else {
            return LocalReadResult(plain: intact, chunkSealedBytes: chunkBytes)
        }
        return LocalReadResult(
            .found(chunkSealedBytes: chunkBytes, frameLengths: lengths), sealed: intact)
    }

    /// - Parameter fromDevice: Verifies the copy for a repair, which needs it on an online disk.
    package func copy(
        of name: ChunkName, fromDevice: Bool = false
    ) async -> (CopyChunkResponse, [UInt8]) {
        let found = await self.best(of: name) {
            await $0.run { await $0.copy(of: name, fromDevice: fromDevice) }
        } quality: {
            if case .found(_, let bad) = $0.0, bad.isEmpty { return .intact }
            return $0.0 == .missing ? .missing : .bad
        }
        return found ?? ((fromDevice ? nil : self.doubt).map { .device($0) } ?? .missing, [])
    }

    package func check(_ name: ChunkName) async -> ChunkCheck {
        let found = await self.best(of: name) {
            await $0.run { await $0.check(name) }
        } quality: {
            if case .intact = $0 { return .intact }
            return $0 == .missing ? .missing : .bad
        }
        return found ?? .missing
    }

    /// Returns up to `limit` chunks after `name`, in name order, each with its newest time.
    package func inventory(
        after name: ChunkName?, limit: Int
    ) async throws(ChunkStoreError) -> [InventoryRow] {
        var rows: [InventoryRow] = []
        for disk in self.onlineDisks {
            rows += try await disk.attempt { store throws(ChunkStoreError) in
                try await store.inventory(after: name, limit: limit)
            }
        }
        rows.sort { ($0.name, $1.storedAt) < ($1.name, $0.storedAt) }
        var seen: Set<ChunkName> = []
        return Array(rows.filter { seen.insert($0.name).inserted }.prefix(limit))
    }

    /// Returns the chunks that no online disk has, or that one is known to be unable to read.
    ///
    /// - Parameter orUnreadable: `false` for a search, to which even a part of a chunk is of use.
    /// - Throws: `ChunkStoreError.offline` if they may be on a disk that isn't lost yet.
    package func missing(
        among names: [ChunkName], orUnreadable: Bool = true
    ) async throws(ChunkStoreError) -> Set<ChunkName> {
        var missing = Set(names)
        let (awaited, disks) = (self.awaitedDisk, self.onlineDisks)
        // In the direction in which chunks move, so that none slips through.
        for disk in disks.filter(\.isDraining) + disks.filter({ !$0.isDraining })
        where !missing.isEmpty {
            let rest = names.filter(missing.contains)
            missing = try await disk.attempt { store throws(ChunkStoreError) in
                try await store.missing(among: rest)
            }
            let unreadable = disk.state.withLock { $0.unreadable }
            if orUnreadable { missing.formUnion(unreadable.intersection(rest)) }
        }
        if let awaited, !missing.isEmpty { throw .offline(awaited.path) }
        return missing
    }
}

extension ChunkDisk {
    /// Like `run`, for calls that throw.
    package func attempt<Value: Sendable>(
        _ work: @escaping @Sendable (ChunkStore) async throws(ChunkStoreError) -> Value
    ) async throws(ChunkStoreError) -> Value {
        let result = await self.run { store -> Result<Value, ChunkStoreError> in
            do throws(ChunkStoreError) { return .success(try await work(store)) } catch {
                return .failure(error)
            }
        }
        return try (result ?? .failure(.offline(self.path))).get()
    }
}
