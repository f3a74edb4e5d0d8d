import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// One chunk in a listing of a store's contents.
package struct InventoryRow: Equatable, Sendable {
    package let name: ChunkName
    package let slot: Slot
    /// When the chunk was written, by the store's clock.
    package let storedAt: Timestamp
    package let sealedBytes: UInt32
    package internal(set) var position = ChunkIndex.Position.start
}

extension InventoryRow {
    /// Creates a row that is older than any grace period.
    package init(undated name: ChunkName, slot: Slot) {
        self.init(name: name, slot: slot, storedAt: Timestamp(milliseconds: 0), sealedBytes: 0)
    }
}

/// The result of verifying a chunk's checksums.
package enum ChunkCheck: Equatable, Sendable {
    case intact(sealedBytes: UInt32)
    /// The listed frames are corrupt. If the header is corrupt, all frames are listed.
    case bad(frames: [Int])
    case missing
    case device(String)
}

extension ChunkStore {
    /// The maximum number of index lookups for one read, whose record may move meanwhile.
    private static let maxLookups = 4

    /// Reads a range of a chunk's encrypted frames and verifies their checksums.
    ///
    /// - Returns: The answer, in which a corrupt frame has length 0, and the intact frames.
    package nonisolated func read(
        _ request: ReadChunkRequest
    ) async -> (ReadChunkResponse, [UInt8]) {
        let found = await self.lane.run { self.readBlocking(LocalReadRequest(request)) }
        return (found.head, found.sealed)
    }

    /// Does the same on this thread, unless the request can decrypt the frames here. Their tags
    /// prove more than checksums, which are then needed only to tell what is wrong with a copy.
    nonisolated func readBlocking(_ local: LocalReadRequest) -> LocalReadResult {
        let (name, run) = (local.request.name, local.request.frames)
        let found = self.withLocation(name, mayBeOpen: true) {
            reader, location throws(SegmentReader.Failure) -> LocalReadResult in
            guard run.upperBound <= Int(location.frameCount) else {
                return LocalReadResult(.device("the chunk has \(location.frameCount) frames"))
            }
            if self.unread.take(name), run.count == location.frameCount,
                let decrypt = local.decrypt,
                let plain = try reader.offerDirectly(name, at: location, to: decrypt)
            {
                self.counters.directReads.add()
                return LocalReadResult(plain: plain, chunkSealedBytes: location.sealedBytes)
            }
            let record = try self.openRecords.open(name, at: location, with: reader)
            if let decrypt = local.decrypt,
                let plain = try reader.offer(run, of: record, to: decrypt)
            {
                return LocalReadResult(plain: plain, chunkSealedBytes: location.sealedBytes)
            }
            let (lengths, frames) = try reader.frames(run, of: record)
            self.counters.bytesChecksummed.add(UInt64(record.range(of: run).count))
            return LocalReadResult(
                .found(chunkSealedBytes: location.sealedBytes, frameLengths: lengths),
                sealed: frames)
        } isBad: {
            guard case .found(_, let lengths) = $0.head else { return false }
            return lengths.contains(0)
        } onError: { error in
            switch error {
            case .none: LocalReadResult(.missing)
            case .unreadable(let location):
                LocalReadResult(
                    .found(
                        chunkSealedBytes: location.sealedBytes,
                        frameLengths: [UInt32](repeating: 0, count: run.count)))
            case .device(let reason): LocalReadResult(.device(reason))
            }
        }
        switch found.head {
        case .found(_, let lengths):
            let bad = lengths.count { $0 == 0 }
            self.counters.framesRead.add(UInt64(run.count - bad))
            self.counters.badFrames.add(UInt64(bad))
        case .missing, .device: break
        }
        return found
    }

    /// See `DiskSet.readCached`.
    nonisolated func readCached(
        _ request: ReadChunkRequest, with reader: StoredFrames.Reader
    ) -> [UInt8]? {
        guard let record = self.openRecords[request.name],
            request.frames.upperBound <= record.frames.count,
            let file = self.files.fileIfOpen(record.location.segment)
        else { return nil }
        let range = record.range(of: request.frames)
        guard !range.isEmpty, file.mayBeCached(range) else { return nil }
        let cached = record.offer(request.frames) { file.readCached(into: $0, at: $1) }
        guard let bytes = reader(cached) else { return nil }
        self.counters.cachedReads.add()
        self.counters.framesRead.add(UInt64(request.frames.count))
        return bytes
    }

    /// Verifies all checksums of a chunk. Bypasses the page cache, which could hide corruption.
    package nonisolated func check(_ name: ChunkName) async -> ChunkCheck {
        await self.lane.run { self.checkBlocking(name) }
    }

    private nonisolated func checkBlocking(_ name: ChunkName) -> ChunkCheck {
        self.withLocation(name, fromDevice: true) {
            reader, location throws(SegmentReader.Failure) -> ChunkCheck in
            let bad = try reader.whole(name, at: location).bad
            return bad.isEmpty ? .intact(sealedBytes: location.sealedBytes) : .bad(frames: bad)
        } isBad: {
            if case .bad = $0 { true } else { false }
        } onError: { error in
            switch error {
            case .none: .missing
            case .unreadable(let location): .bad(frames: Array(0..<Int(location.frameCount)))
            case .device(let reason): .device(reason)
            }
        }
    }

    /// Reads a whole chunk with its frame table, so that it can be stored elsewhere.
    ///
    /// - Parameter fromDevice: Whether to bypass the page cache, which verifies the copy on disk.
    package nonisolated func copy(
        of name: ChunkName, fromDevice: Bool = false
    ) async -> (CopyChunkResponse, [UInt8]) {
        await self.lane.run { self.copyBlocking(of: name, fromDevice: fromDevice) }
    }

    private nonisolated func copyBlocking(
        of name: ChunkName, fromDevice: Bool
    ) -> (CopyChunkResponse, [UInt8]) {
        self.withLocation(name, fromDevice: fromDevice) {
            reader, location throws(SegmentReader.Failure) -> (CopyChunkResponse, [UInt8]) in
            let (frames, bad, sealed) = try reader.whole(name, at: location)
            return (.found(frames: frames, bad: bad.map { UInt16($0) }), sealed)
        } isBad: {
            if case .found(_, let bad) = $0.0 { !bad.isEmpty } else { false }
        } onError: { error in
            switch error {
            // Without the header there is no frame table.
            case .none, .unreadable: (.missing, [])
            case .device(let reason): (.device(reason), [])
            }
        }
    }

    /// Returns up to `limit` chunks after `name`, in name order.
    ///
    /// - Throws: `ChunkStoreError.index` if the index cannot be read.
    package nonisolated func inventory(
        after name: ChunkName?, limit: Int
    ) async throws(ChunkStoreError) -> [InventoryRow] {
        try await self.rows { index throws(StoreError) in
            try index.locations(after: name, limit: limit)
        }
    }

    /// Returns up to `limit` chunks after `position`, in the order in which they lie on the disk.
    package nonisolated func inventory(
        following position: ChunkIndex.Position, limit: Int
    ) async throws(ChunkStoreError) -> [InventoryRow] {
        try await self.rows { index throws(StoreError) in
            try index.locations(following: position, limit: limit)
        }
    }

    /// Returns the chunks among `names` that the store has.
    package nonisolated func inventory(
        among names: [ChunkName]
    ) async throws(ChunkStoreError) -> [InventoryRow] {
        try await self.rows { index throws(StoreError) in
            var found: Locations = []
            for name in names {
                if let location = try index.location(of: name) { found.append((name, location)) }
            }
            return found
        }
    }

    private typealias Locations = [(name: ChunkName, location: ChunkIndex.Location)]

    private nonisolated func rows(
        _ find: @escaping @Sendable (ChunkIndex) throws(StoreError) -> Locations
    ) async throws(ChunkStoreError) -> [InventoryRow] {
        let index = self.index
        do throws(StoreError) {
            return try await self.environment.blocking(.disk) { () throws(StoreError) in
                try find(index).map {
                    InventoryRow(
                        name: $0.name, slot: $0.location.slot, storedAt: $0.location.storedAt,
                        sealedBytes: $0.location.sealedBytes, position: $0.location.position)
                }
            }
        } catch {
            // Scrubs and scans would never get past this block. Reopening rebuilds the index.
            if case .corrupt = error { await self.diskFailed(error) }
            throw .index("\(error)")
        }
    }

    /// Returns the chunks among `names` that the store does not have.
    ///
    /// - Throws: `ChunkStoreError.index` if the index cannot be read.
    package nonisolated func missing(
        among names: [ChunkName]
    ) async throws(ChunkStoreError) -> Set<ChunkName> {
        Set(names).subtracting(try await self.inventory(among: names).map(\.name))
    }

    /// Returns the usage of every segment, in segment order.
    package nonisolated func usages() async throws -> [SegmentUsage] {
        try await self.environment.blocking(.disk) { try self.index.usages() }
    }

    private enum LookupError {
        case none
        /// The header is corrupt or the segment is missing.
        case unreadable(ChunkIndex.Location)
        case device(String)
    }

    /// Looks up a chunk and reads its record. If the record is missing or bad, looks it up again,
    /// because the chunk may have been deleted or compacted in between. Blocking.
    ///
    /// - Parameter mayBeOpen: Whether to try `openRecords` before the index.
    private nonisolated func withLocation<Value>(
        _ name: ChunkName, fromDevice: Bool = false, mayBeOpen: Bool = false,
        _ read: (SegmentReader, ChunkIndex.Location) throws(SegmentReader.Failure) -> Value,
        isBad: (Value) -> Bool, onError: (LookupError) -> Value
    ) -> Value {
        let reader = SegmentReader(files: self.files, bypassesPageCache: fromDevice)
        // Reopening a segment that is being removed would keep its space in use.
        if mayBeOpen, let location = self.openRecords[name]?.location,
            self.files.fileIfOpen(location.segment) != nil
        {
            do throws(SegmentReader.Failure) {
                let value = try read(reader, location)
                if !isBad(value) { return value }
            } catch {
                // An error counts only at the location that the index confirms.
            }
            self.openRecords.forget(name)
        }
        do throws(StoreError) {
            var last: (location: ChunkIndex.Location, found: Value)?
            for _ in 0..<Self.maxLookups {
                self.counters.lookups.add()
                guard let location = try self.index.location(of: name) else {
                    return onError(.none)
                }
                if let last, last.location == location { return last.found }
                do throws(SegmentReader.Failure) {
                    let value = try read(reader, location)
                    guard isBad(value) else { return value }
                    last = (location, value)
                } catch {
                    switch error {
                    case .noRecord, .file(.notFound):
                        last = (location, onError(.unreadable(location)))
                    case .file(let failure): return onError(.device("\(failure)"))
                    }
                }
            }
            return onError(.device("the chunk kept moving while it was being read"))
        } catch {
            return onError(.device("\(error)"))
        }
    }
}
