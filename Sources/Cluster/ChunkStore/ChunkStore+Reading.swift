import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives
import Telemetry

/// One chunk of a store, as a walk over all of them shows it.
package struct InventoryRow: Equatable, Sendable {
    package let name: ChunkName
    package let slot: Slot
    /// By the store's wall clock.
    package let storedAt: Timestamp
    package let sealedBytes: UInt32
}

/// What a re-read of a chunk's record found, by its checksums alone.
package enum ChunkCheck: Equatable, Sendable {
    /// Every frame is what was written.
    case sound(sealedBytes: UInt32)
    /// These frames are not; all of them where the record's header is not.
    case bad(frames: [Int])
    case missing
    case device(String)
}

extension ChunkStore {
    /// How often a read looks the chunk up again, because its record was moved or deleted meanwhile.
    private static let maxLookups = 4

    /// Reads a run of a chunk's sealed frames, each checked by its checksum at rest.
    package nonisolated func read(
        _ request: ReadChunkRequest
    ) async -> (ReadChunkAnswer, [UInt8]) {
        let (answer, frames) = await self.look(request.name) {
            reader, place throws(SegmentReader.Failure) -> (ReadChunkAnswer, [UInt8]) in
            guard request.frames.upperBound <= Int(place.frameCount) else {
                return (.device("the chunk has \(place.frameCount) frames"), [])
            }
            let (lengths, frames) = try reader.frames(
                request.frames, of: request.name, at: place)
            return (.found(chunkSealedBytes: place.sealedBytes, frameLengths: lengths), frames)
        } isBad: {
            guard case .found(_, let lengths) = $0.0 else { return false }
            return lengths.contains(0)
        } onError: { error in
            switch error {
            case .none: (.missing, [])
            case .unreadable(let place):
                (
                    .found(
                        chunkSealedBytes: place.sealedBytes,
                        frameLengths: [UInt32](repeating: 0, count: request.frames.count)), []
                )
            case .device(let reason): (.device(reason), [])
            }
        }
        switch answer {
        case .found(_, let lengths):
            let bad = lengths.count { $0 == 0 }
            self.counters.framesRead.add(UInt64(lengths.count - bad))
            self.counters.badFrames.add(UInt64(bad))
        case .missing, .device: break
        }
        return (answer, frames)
    }

    /// Re-reads a chunk's whole record by its checksums, from the device: what the system's cache holds
    /// proves nothing.
    package nonisolated func check(_ name: ChunkName) async -> ChunkCheck {
        await self.look(name, fromDevice: true) {
            reader, place throws(SegmentReader.Failure) -> ChunkCheck in
            let frames = try reader.frames(0..<Int(place.frameCount), of: name, at: place)
            let bad = frames.lengths.indices.filter { frames.lengths[$0] == 0 }
            return bad.isEmpty ? .sound(sealedBytes: place.sealedBytes) : .bad(frames: bad)
        } isBad: {
            if case .bad = $0 { true } else { false }
        } onError: { error in
            switch error {
            case .none: .missing
            case .unreadable(let place): .bad(frames: Array(0..<Int(place.frameCount)))
            case .device(let reason): .device(reason)
            }
        }
    }

    /// Reads a whole chunk as it rests, with what it was written as.
    ///
    /// - Parameter fromDevice: past the system's cache, so that a sound answer proves the copy.
    package nonisolated func copy(
        of name: ChunkName, fromDevice: Bool = false
    ) async -> (CopyChunkAnswer, [UInt8]) {
        await self.look(name, fromDevice: fromDevice) {
            reader, place throws(SegmentReader.Failure) -> (CopyChunkAnswer, [UInt8]) in
            let record = try reader.record(of: name, at: place)
            let (lengths, sealed) = try reader.frames(
                0..<record.frames.count, of: name, at: place)
            let bad = lengths.indices.filter { lengths[$0] == 0 }.map { UInt16($0) }
            return (.found(frames: record.frames, bad: bad), sealed)
        } isBad: {
            if case .found(_, let bad) = $0.0 { !bad.isEmpty } else { false }
        } onError: { error in
            switch error {
            // Without its header nobody knows what it was written as.
            case .none, .unreadable: (.missing, [])
            case .device(let reason): (.device(reason), [])
            }
        }
    }

    /// What the store holds behind a name, in the order of names, at most `limit`.
    package nonisolated func inventory(
        after name: ChunkName?, limit: Int
    ) async throws(ChunkStoreError) -> [InventoryRow] {
        let index = self.index
        do throws(StoreError) {
            return try await self.environment.blocking(.disk) { () throws(StoreError) in
                try index.places(behind: name, limit: limit).map {
                    InventoryRow(
                        name: $0.name, slot: $0.place.slot, storedAt: $0.place.storedAt,
                        sealedBytes: $0.place.sealedBytes)
                }
            }
        } catch { throw .index("\(error)") }
    }

    /// Those of some names that the store does not have.
    package nonisolated func missing(
        among names: [ChunkName]
    ) async throws(ChunkStoreError) -> Set<ChunkName> {
        let index = self.index
        do throws(StoreError) {
            return try await self.environment.blocking(.disk) { () throws(StoreError) in
                var missing: Set<ChunkName> = []
                for name in names where try index.place(of: name) == nil { missing.insert(name) }
                return missing
            }
        } catch { throw .index("\(error)") }
    }

    /// What of each segment is wanted, in the order of their numbers.
    package nonisolated func usages() async throws(ChunkStoreError) -> [SegmentUsage] {
        let index = self.index
        do throws(StoreError) {
            return try await self.environment.blocking(.disk) { () throws(StoreError) in
                try index.usages()
            }
        } catch { throw .index("\(error)") }
    }

    private enum LookError {
        case none
        /// Its header is not what was written, or the segment is not there.
        case unreadable(ChunkIndex.Place)
        case device(String)
    }

    /// Reads at the place of a chunk. Where nothing of it stands there, or something bad, the chunk
    /// is looked up again: between the two it may have been deleted, or moved out of a sparse
    /// segment.
    private nonisolated func look<Value: Sendable>(
        _ name: ChunkName, fromDevice: Bool = false,
        _ read:
            @escaping @Sendable (SegmentReader, ChunkIndex.Place) throws(SegmentReader.Failure)
            -> Value,
        isBad: @escaping @Sendable (Value) -> Bool,
        onError: @escaping @Sendable (LookError) -> Value
    ) async -> Value {
        let index = self.index
        let reader = SegmentReader(files: self.files, readsDevice: fromDevice)
        return await self.environment.blocking(.disk) {
            do throws(StoreError) {
                var last: (place: ChunkIndex.Place, found: Value)?
                for _ in 0..<Self.maxLookups {
                    guard let place = try index.place(of: name) else { return onError(.none) }
                    if let last, last.place == place { return last.found }
                    do throws(SegmentReader.Failure) {
                        let value = try read(reader, place)
                        guard isBad(value) else { return value }
                        last = (place, value)
                    } catch {
                        switch error {
                        case .noRecord, .file(.notFound):
                            last = (place, onError(.unreadable(place)))
                        case .file(let failure): return onError(.device("\(failure)"))
                        }
                    }
                }
                return onError(.device("the chunk is moved faster than it can be read"))
            } catch {
                return onError(.device("\(error)"))
            }
        }
    }
}
