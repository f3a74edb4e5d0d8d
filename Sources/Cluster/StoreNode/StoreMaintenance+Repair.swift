import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// Repair. The store verifies the pending copies that it has, fetches the others from their
/// holders, and confirms a copy only after reading it back.
extension StoreMaintenance {
    /// The longest that finished copies wait for their confirmation while others are running.
    private static let confirmationDelay = Duration.seconds(1)

    private typealias Finished = (batch: RepairPass.Batch, attempt: Attempt, latency: Duration)

    /// The result of repairing copies.
    private struct Attempt {
        var made: [ChunkKey] = []
        /// The bytes read or fetched, even if the attempt failed.
        var bytes = 0
        var silent: Set<NodeID> = []
    }

    /// Continues a pass, or starts one over `groups`. It stops after `repairRoundDuration`, which
    /// keeps deletions from waiting long, and returns whether the next round should follow at once.
    func makeCopies(
        for groups: [GroupID], _ pass: inout RepairPass, _ window: inout RepairWindow
    ) async -> Bool {
        let environment = self.environment
        let end = environment.now + self.settings.repairRoundDuration
        if pass.next == nil && pass.batches.isEmpty || pass.end <= environment.now {
            pass = RepairPass(
                over: groups, until: environment.now + self.settings.repairPassDuration)
        }
        window.limit(
            disks: self.store.onlineDisks.count { !$0.isDraining },
            bytesPerSecondEach: Int(self.rates.withLock { $0.repair }))
        return await withTaskGroup(of: Finished.self) { running in
            var finished: [Finished] = []
            var (confirmedAt, confirmed) = (environment.now, 0)
            while true {
                let isOpen = environment.now < end && !Task.isCancelled
                let next = isOpen && pass.batches.isEmpty ? pass.next : nil
                if next != nil || environment.now - confirmedAt >= Self.confirmationDelay {
                    confirmed += await self.confirm(finished)
                    (finished, confirmedAt) = ([], environment.now)
                }
                if let next {
                    await self.list(next.group, after: next.after, &pass)
                } else if isOpen, let batch = pass.batches.first, window.admit(cost: batch.cost) {
                    pass.batches.removeFirst()
                    _ = await self.wait(until: window.notBefore)
                    let (silent, begun) = (pass.silent, environment.now)
                    running.addTask {
                        let attempt = await self.make(batch, avoiding: silent)
                        return (batch, attempt, environment.now - begun)
                    }
                } else if let done = await running.next() {
                    window.finished(
                        cost: done.batch.cost, bytes: done.attempt.bytes, after: done.latency,
                        at: environment.now)
                    pass.silent.formUnion(done.attempt.silent)
                    finished.append(done)
                } else {
                    confirmed += await self.confirm(finished)
                    return !isOpen || confirmed > 0
                }
            }
        }
    }

    private func list(_ group: GroupID, after: PendingCopyCursor?, _ pass: inout RepairPass) async {
        // A stale list is harmless: existing copies are only verified, and the group ignores
        // confirmations of unwanted ones.
        let list = ListPendingCopies(
            node: self.node, after: after, limit: self.settings.copiesPerPage)
        do throws(MaintenanceError) {
            let page = try await self.query(PendingCopiesQuery(list), in: group, .leaderLocal)
            pass.listed(page, of: group, isLive: self.cluster.isLive)
        } catch {
            pass.passed(group, through: nil)
            self.failed("repair postponed", "\(error)")
        }
    }

    /// Confirms copies with as few commands as possible, and returns how many were accepted.
    private func confirm(_ finished: [Finished]) async -> Int {
        var rest = finished.filter { !$0.attempt.made.isEmpty }
        var count = 0
        while let page = rest.first?.batch {
            var chunks: [ChunkKey] = []
            rest = rest.filter { done in
                guard done.batch.group == page.group, done.batch.asOf == page.asOf,
                    chunks.count + done.attempt.made.count <= CatalogLimits.chunksPerSweep
                else { return true }
                chunks += done.attempt.made
                return false
            }
            do throws(MaintenanceError) {
                let confirm = ConfirmCopies(
                    node: self.node, asOf: page.asOf, chunks: chunks.sorted())
                count += try await self.propose(confirm, in: page.group).verdicts.count {
                    $0 == .done
                }
            } catch { self.failed("repair postponed", "\(error)") }
        }
        return count
    }

    /// Repairs a batch. Whatever its source doesn't supply intact is repaired chunk by chunk.
    private func make(_ batch: RepairPass.Batch, avoiding silent: Set<NodeID>) async -> Attempt {
        let stored = await self.storedTimes(of: batch.copies.map(\.key.name))
        var total = Attempt(silent: silent)
        var rest: [PendingCopy] = []
        for copy in batch.copies {
            switch (stored[copy.key.name], copy.heldUntil) {
            // This record was verified before the node was away.
            case (let time?, let until?) where time < until: total.made.append(copy.key)
            // It is probably on a disk that is still opening.
            case (nil, _?) where self.store.awaitedDisk != nil: break
            default: rest.append(copy)
            }
        }
        let absent = rest.map(\.key.name).filter { stored[$0] == nil }
        var fetched: [ChunkName: Fetched] = [:]
        if absent.count > 1, let source = batch.source, !silent.contains(source),
            await self.store.hasFreeSpace(forBytes: UInt64(batch.bytes))
        {
            let found = await self.fetch(absent, from: source)
            if let found { fetched = found } else { total.silent.insert(source) }
        }
        return await withTaskGroup(of: Attempt.self) { group in
            for copy in rest {
                let (found, silent) = (fetched[copy.key.name], total.silent)
                group.addTask {
                    guard let found else {
                        return await self.make(
                            copy, isStored: stored[copy.key.name] != nil, avoiding: silent)
                    }
                    let put = PutChunkRequest(
                        name: copy.key.name, slot: copy.key.slot, frames: found.frames)
                    let isMade = await self.store(put, [found.sealed], inPlaceOfUnreadable: false)
                    return Attempt(made: isMade ? [copy.key] : [], bytes: found.sealed.count)
                }
            }
            for await attempt in group {
                total.made += attempt.made
                total.bytes += attempt.bytes
                total.silent.formUnion(attempt.silent)
            }
            return total
        }
    }

    /// Returns when the chunks that the disks have were written. It reads only the indexes.
    private func storedTimes(of names: [ChunkName]) async -> [ChunkName: Timestamp] {
        var times: [ChunkName: Timestamp] = [:]
        for disk in self.store.onlineDisks {
            do throws(ChunkStoreError) {
                let rows = try await disk.attempt { store throws(ChunkStoreError) in
                    try await store.inventory(among: names)
                }
                times.merge(rows.map { ($0.name, $0.storedAt) }) { max($0, $1) }
            } catch { self.failed("cannot look up copies", "\(error)") }
        }
        return times
    }

    /// Verifies the local copy, and replaces it if necessary.
    private func make(_ copy: PendingCopy, isStored: Bool, avoiding silent: Set<NodeID>) async
        -> Attempt
    {
        let name = copy.key.name
        var attempt = Attempt()
        var reassembly = ChunkReassembly()
        var (isUnreadable, isCorrupt) = (false, false)
        switch isStored ? await self.store.copy(of: name, fromDevice: true) : (.missing, []) {
        case (.found(_, let bad), let body) where bad.isEmpty:
            self.counters.copiesVerified.add()
            return Attempt(made: [copy.key], bytes: body.count)
        // Keep the intact frames, since every other copy may be damaged too.
        case (.found(let frames, let bad), let body):
            _ = reassembly.add(frames, bad: bad, body: [body])
            isCorrupt = true
        // A record with a corrupt header reads as missing.
        case (.missing, _): isCorrupt = isStored
        case (.device, _): isUnreadable = true
        }
        // Don't fetch a chunk that cannot be stored.
        guard await self.store.hasFreeSpace(forBytes: UInt64(copy.sealedLength)) else {
            return attempt
        }
        let live = copy.sources.filter(self.cluster.isLive)
        for source in live + copy.sources.filter({ !live.contains($0) })
        where !silent.contains(source) {
            let answer: (head: CopyChunkResponse, body: [[UInt8]])? = await self.call(
                source, StoreCallKind.copyChunk, CopyChunkRequest(name: name).encoded)
            guard let answer else {
                attempt.silent.insert(source)
                continue
            }
            guard case .found(let frames, let bad) = answer.head else { continue }
            attempt.bytes += answer.body.reduce(0) { $0 + $1.count }
            guard let whole = reassembly.add(frames, bad: bad, body: answer.body) else { continue }
            let put = PutChunkRequest(name: name, slot: copy.key.slot, frames: reassembly.frames)
            guard await self.store(put, whole, inPlaceOfUnreadable: isUnreadable) else {
                return attempt
            }
            attempt.made = [copy.key]
            if isCorrupt || isUnreadable {
                self.logger.info("repaired a bad chunk", ["chunk": "\(name)", "source": source])
            }
            return attempt
        }
        self.failed("no holder could supply the chunk", "\(name) from \(copy.sources)")
        return attempt
    }

    /// Stores a chunk and reads it back.
    private func store(
        _ put: PutChunkRequest, _ body: [[UInt8]], inPlaceOfUnreadable isUnreadable: Bool
    ) async -> Bool {
        do throws(ChunkStoreError) {
            // A put fails if it cannot read the existing record, so delete that first.
            if isUnreadable { try await self.store.delete([put.name]) }
        } catch {
            self.failed("cannot replace an unreadable copy", "\(error)")
            return false
        }
        let answer = await self.store.put(put, body)
        guard answer == .stored else {
            self.failed("cannot store a copy", "\(answer)")
            return false
        }
        guard case .intact(let sealedBytes) = await self.store.check(put.name) else {
            self.failed("a new copy failed verification", "\(put.name)")
            return false
        }
        self.counters.copiesMade.add()
        self.counters.bytesCopied.add(UInt64(sealedBytes))
        return true
    }

    private typealias Fetched = (frames: [SealedFrame], sealed: [UInt8])

    /// Fetches the small chunks that a node has intact. Returns `nil` if the call fails.
    private func fetch(_ names: [ChunkName], from source: NodeID) async -> [ChunkName: Fetched]? {
        let answer: (head: CopyChunksResponse, body: [[UInt8]])? = await self.call(
            source, StoreCallKind.copyChunks, CopyChunksRequest(names: names).encoded)
        guard let answer else { return nil }
        var rest = answer.body.reduce(into: [UInt8]()) { $0 += $1 }[...]
        var fetched: [ChunkName: Fetched] = [:]
        for case (let name, .found(let frames, _)) in zip(names, answer.head.chunks)
        where !frames.isEmpty {
            // The put verifies the length and the checksums.
            fetched[name] = (frames, Array(rest.prefix(frames.sealedBytes)))
            rest = rest.dropFirst(frames.sealedBytes)
        }
        return fetched
    }

    /// Calls another store. Returns `nil` if that fails.
    private func call<Head: WireMessage>(
        _ source: NodeID, _ kind: UInt16, _ head: [UInt8]
    ) async -> (head: Head, body: [[UInt8]])? {
        let request = PeerRequest(kind: kind, head: head)
        let response: PeerResponse
        do throws(CallError) {
            response = try await self.cluster.peers.call(
                source, request, lane: .bulk, deadline: self.deadline)
        } catch { return nil }
        do throws(FormatError) {
            return (try Head(decoding: response.head), response.body)
        } catch { return nil }
    }
}
