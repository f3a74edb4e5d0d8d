import ChunkProtocol
import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Moves chunks between the disks of one store. Here "chunk" includes fragments.
///
/// **The problem.** The groups know which store holds a chunk, but not on which disk. So no group
/// notices a move between disks, and nothing but this code keeps it from deleting the store's only
/// copy. There are two jobs:
///
/// - A *draining* disk is emptied onto the others. The operator asked for that, or it has become
///   read-only.
/// - A *suspect* disk has failed, was lost or is newly added, so other disks may have its chunks
///   too. It keeps its chunks, except for those duplicates.
///
/// **Invariants.**
///
/// - A chunk is deleted from a disk only after a copy on another disk, which isn't draining, has
///   been read back from the device. So a crash leaves one copy or two, never none.
/// - One task does both jobs, a batch at a time. Otherwise two disks with the same chunk could each
///   verify the other's copy, and both delete their own.
/// - A chunk that can't be moved stays where it is.
///
/// **Example.** Disk 1 has the chunks A and B, and is unplugged for so long that it counts as lost.
/// Repair restores A on disk 2. Then disk 1 returns, as a suspect. A is intact on disk 2, so it is
/// deleted from disk 1. B is nowhere else, and stays. If the operator now drains disk 1, B is
/// copied to disk 2, read back there, and only then deleted from disk 1.
extension DiskSet {
    private static let chunksPerMove = 8
    /// Further unreadable chunks of a disk are reported in later passes.
    private static let maxUnreadable = 65_536
    private static let moveRetryDelay = Duration.seconds(10)

    /// Runs both jobs for all disks until the task is cancelled.
    func moveChunks() async {
        while await self.pause(Self.probePeriod) {
            for disk in self.onlineDisks {
                // These are single chunks that a put may have left on two disks.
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
                    // If the disk was reopened or has failed during the pass, there may be new
                    // duplicates among the chunks that were already passed.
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
            // `isDraining` is the mode in which the pass began: a drain copies chunks to other
            // disks, while a suspect disk only drops duplicates. If the disk's mode changes, the
            // pass no longer does the right job, so it ends unfinished.
            while !Task.isCancelled, disk.isDraining == isDraining {
                let rows = try await disk.attempt { [last] store throws(ChunkStoreError) in
                    try await store.inventory(after: last, limit: Self.chunksPerMove)
                }
                guard !rows.isEmpty else {
                    self.report(unreadable, on: disk)
                    // Chunks that stay are normal on a suspect disk, and a failure on a draining
                    // one. While a disk is offline but not lost, its duplicates can't be seen, so
                    // the pass must be repeated.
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
            // A chunk that is stuck only for lack of space isn't lost.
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
        // Each loss starts a check of all the store's holdings, so only new chunks count.
        if !unreadable.isSubset(of: known) { self.noteLoss() }
    }

    /// Deletes the chunks that are safe on another disk, and returns the others.
    ///
    /// - Parameter copies: Whether to copy them to another disk first, as a drain does.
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
        // `DiskSet.delete` also removes names from `moving`. It has deleted the copy that was
        // verified, so if the chunk was stored here again since, this is the only one.
        let safe = self.state.withLock { $0.moving }.sorted()
        try await disk.attempt { store throws(ChunkStoreError) in
            try await store.delete(safe)
        }
        return rows.filter { !safe.contains($0.name) }
    }

    /// Returns whether another disk has an intact copy, after making one if `copies` is set.
    private func secure(_ row: InventoryRow, from disk: ChunkDisk, copies: Bool) async -> Bool {
        let bytes = UInt64(row.sealedBytes)
        // The reservation keeps concurrent copies from using up the space that uploads need.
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
        // Even a successful put is read back. The copy on `disk` can't vouch for itself, and one on
        // a draining disk is about to go too.
        for other in await self.holders(of: row.name) where other !== disk && !other.isDraining {
            if case .intact? = await other.run({ await $0.check(row.name) }) { return true }
        }
        return false
    }
}
