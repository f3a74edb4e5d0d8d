import ChunkProtocol
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Empties draining and read-only disks, and rids a disk that has returned of the chunks that were
/// restored on the others meanwhile.
///
/// A chunk is deleted only after its copy on another disk has been read back, so a crash leaves one
/// or two. One task does both jobs, or two disks could each rely on the other's copy.
extension DiskSet {
    private static let chunksPerMove = 8
    /// Further unreadable chunks of a disk are reported in later passes.
    private static let maxUnreadable = 65_536
    private static let moveRetryDelay = Duration.seconds(10)

    func moveChunks() async {
        while await self.pause(Self.probePeriod) {
            for disk in self.onlineDisks {
                while let row = disk.state.withLock({
                    $0.isStalled ? nil : $0.possibleDuplicates.popLast()
                }) {
                    do { _ = try await self.move([row], from: disk, copies: false) } catch { break }
                }
                let (isDraining, isSuspect, isReadOnly) = disk.state.withLock {
                    ($0.isDraining, $0.isSuspect, $0.isReadOnly)
                }
                guard isDraining || isSuspect else { continue }
                // With no disk to move to, the layout assigns the chunks to other nodes.
                if isReadOnly, self.onlineDisks.allSatisfy(\.isDraining) { continue }
                let store = disk.state.withLock { $0.store }
                guard await self.clear(disk, isDraining: isDraining) else {
                    _ = await self.pause(Self.moveRetryDelay)
                    continue
                }
                let isCleared = disk.state.withLock { state in
                    // Unless it has failed again.
                    if state.store === store, store != nil, !state.isReadOnly {
                        state.isSuspect = false
                    }
                    return isSuspect && !state.isSuspect
                }
                if isCleared { await self.setFlag(disk.id + Self.suspectSuffix, to: false) }
            }
        }
    }

    /// Passes over a disk's chunks once, and returns whether nothing is left to do.
    private func clear(_ disk: ChunkDisk, isDraining: Bool) async -> Bool {
        guard self.disks.count > 1 else { return true }
        var (last, left): (ChunkName?, Int) = (nil, 0)
        var unreadable: Set<ChunkName> = []
        do throws(ChunkStoreError) {
            while !Task.isCancelled, disk.isDraining == isDraining {
                let rows = try await disk.attempt { [last] store throws(ChunkStoreError) in
                    try await store.inventory(after: last, limit: Self.chunksPerMove)
                }
                guard !rows.isEmpty else {
                    self.report(unreadable, on: disk)
                    guard isDraining, left > 0 else { return self.awaitedDisk == nil }
                    throw .file("\(left) chunks are corrupt, or no other disk takes them")
                }
                last = rows.last?.name
                let stuck = try await self.move(rows, from: disk, copies: isDraining)
                left += stuck.count
                if unreadable.count < Self.maxUnreadable {
                    unreadable.formUnion(await self.unreadableChunks(among: stuck, on: disk))
                }
            }
        } catch {
            self.logger.warning("cannot move chunks", ["path": disk.path, "reason": "\(error)"])
        }
        return false
    }

    /// Returns the chunks that another disk would take, but that a read-only one can't supply.
    private func unreadableChunks(among rows: [InventoryRow], on disk: ChunkDisk) async
        -> [ChunkName]
    {
        guard disk.state.withLock({ $0.isReadOnly }) else { return [] }
        var names: [ChunkName] = []
        for row in rows {
            let needed = self.settings.store.reserveBytes + UInt64(row.sealedBytes)
            guard await !self.hasLessSpace(than: needed),
                let check = await disk.run({ await $0.check(row.name) })
            else { continue }
            switch check {
            case .bad, .device: names.append(row.name)
            case .intact, .missing: break
            }
        }
        return names
    }

    /// Has chunks repaired from other nodes. They stay on the disk, which may have the last copy of
    /// their intact frames.
    private func report(_ unreadable: Set<ChunkName>, on disk: ChunkDisk) {
        let known = disk.state.withLock { exchange(&$0.unreadable, with: unreadable) }
        if !unreadable.isSubset(of: known) { self.noteLoss() }
    }

    /// Deletes the chunks that are safe on another disk, and returns the others.
    private func move(
        _ rows: [InventoryRow], from disk: ChunkDisk, copies: Bool
    ) async throws(ChunkStoreError) -> [InventoryRow] {
        self.state.withLock { $0.moving = Set(rows.map(\.name)) }
        await withTaskGroup(of: Void.self) { group in
            for row in rows {
                group.addTask {
                    if await self.secure(row, from: disk, copies: copies) { return }
                    self.state.withLock { _ = $0.moving.remove(row.name) }
                }
            }
        }
        let safe = self.state.withLock { $0.moving }.sorted()
        try await disk.attempt { store throws(ChunkStoreError) in
            try await store.delete(safe)
        }
        return rows.filter { !safe.contains($0.name) }
    }

    /// Returns whether another disk has an intact copy, after making one if `copies` is set.
    private func secure(_ row: InventoryRow, from disk: ChunkDisk, copies: Bool) async -> Bool {
        let bytes = UInt64(row.sealedBytes)
        let isReserved = copies ? await self.reserve(bytes: bytes) : false
        defer { if isReserved { self.release(bytes: bytes) } }
        if isReserved,
            case (.found(let frames, let bad), let body)? = await disk.run({
                await $0.copy(of: row.name)
            }), bad.isEmpty
        {
            if PlantedBug.deleteBeforeMove.isPlanted {
                await disk.run { do { try await $0.delete([row.name]) } catch {} }
            }
            let request = PutChunkRequest(name: row.name, slot: row.slot, frames: frames)
            guard await self.put(request, [body]) == .stored else { return false }
        }
        for other in await self.holders(of: row.name) where other !== disk && !other.isDraining {
            if case .intact? = await other.run({ await $0.check(row.name) }) { return true }
        }
        return false
    }
}
