import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import PeerTransport
import Primitives
import Telemetry
import Wire

/// Repair. The store verifies the pending copies that it has, fetches the others from their
/// holders, and confirms a copy only after reading it back.
extension StoreMaintenance {
    /// Continues a pass, or starts one over `groups`. Returns `true` if it stopped after
    /// `repairRoundDuration`, which keeps deletions from waiting long.
    func makeCopies(for groups: [GroupID], _ pass: inout RepairPass) async -> Bool {
        let end = self.environment.now + self.settings.repairRoundDuration
        if pass.next == nil || pass.end <= self.environment.now {
            pass = RepairPass(
                over: groups, until: self.environment.now + self.settings.repairPassDuration)
        }
        while let (group, after) = pass.next {
            guard self.environment.now < end else { return true }
            do throws(MaintenanceError) {
                pass.passed(group, through: try await self.makeCopies(in: group, after, &pass))
            } catch {
                pass.passed(group, through: nil)
                self.failed("repair postponed", "\(error)")
            }
        }
        return false
    }

    /// Repairs one page of copies and returns the next cursor.
    private func makeCopies(
        in group: GroupID, _ after: PendingCopyCursor?, _ pass: inout RepairPass
    ) async throws(MaintenanceError) -> PendingCopyCursor? {
        // A stale list is harmless: existing copies are only verified, and the group ignores
        // confirmations of unwanted ones.
        let list = ListPendingCopies(
            node: self.node, after: after, limit: self.settings.copiesPerPage)
        let page = try await self.query(PendingCopiesQuery(list), in: group, .leaderLocal)
        let made = await self.make(page.copies.items, &pass)
        if !made.isEmpty {
            let confirm = ConfirmCopies(node: self.node, asOf: page.asOf, chunks: made)
            _ = try await self.propose(confirm, in: group)
        }
        return page.copies.next
    }

    /// The result of repairing one copy.
    private struct Attempt {
        var isMade = false
        /// The bytes read or fetched, even if the attempt failed.
        var bytes = 0
        var silent: Set<NodeID> = []
    }

    /// Repairs copies with bounded concurrency and rate, and returns those that are now intact.
    private func make(_ copies: [PendingCopy], _ pass: inout RepairPass) async -> [ChunkKey] {
        var made: [ChunkKey] = []
        var rest = copies[...]
        while !rest.isEmpty {
            let some = rest.prefix(self.settings.maxConcurrentCopies)
            rest = rest.dropFirst(some.count)
            let begun = self.environment.now
            let known = pass
            let attempts = await withTaskGroup(of: (ChunkKey, Attempt).self) { group in
                for copy in some {
                    group.addTask { (copy.key, await self.make(copy, known)) }
                }
                return await group.reduce(into: []) { $0.append($1) }
            }
            made += attempts.filter(\.1.isMade).map(\.0)
            pass.silent.formUnion(attempts.flatMap(\.1.silent))
            let bytes = attempts.reduce(0) { $0 + $1.1.bytes }
            let share = Duration.seconds(1) * bytes / max(1, self.settings.copyBytesPerSecond)
            do {
                try await self.loop.sleep(for: max(.zero, begun + share - self.environment.now))
            } catch { break }
        }
        return made.sorted()
    }

    /// Verifies the local copy, and replaces it if necessary.
    private func make(_ copy: PendingCopy, _ pass: RepairPass) async -> Attempt {
        let name = copy.key.name
        var attempt = Attempt()
        var reassembly = ChunkReassembly()
        var (isUnreadable, isCorrupt) = (false, false)
        switch await self.store.copy(of: name, fromDevice: true) {
        case (.found(_, let bad), let body) where bad.isEmpty:
            self.counters.copiesVerified.add()
            attempt.isMade = true
            attempt.bytes = body.count
            return attempt
        // Keep the intact frames, since every other copy may be damaged too.
        case (.found(let frames, let bad), let body):
            _ = reassembly.add(frames, bad: bad, body: [body])
            isCorrupt = true
        // A record with a corrupt header reads as missing.
        case (.missing, _): isCorrupt = await self.store.check(name) != .missing
        case (.device, _): isUnreadable = true
        }
        // Don't fetch a chunk that cannot be stored.
        guard await self.store.hasFreeSpace(forBytes: UInt64(copy.sealedLength)) else {
            return attempt
        }
        let live = copy.sources.filter(self.cluster.isLive)
        for source in live + copy.sources.filter({ !live.contains($0) })
        where !pass.silent.contains(source) {
            guard let answer = await self.fetch(name, from: source) else {
                attempt.silent.insert(source)
                continue
            }
            guard case .found(let frames, let bad) = answer.head else { continue }
            attempt.bytes += answer.body.reduce(0) { $0 + $1.count }
            guard let whole = reassembly.add(frames, bad: bad, body: answer.body) else { continue }
            let put = PutChunkRequest(name: name, slot: copy.key.slot, frames: reassembly.frames)
            attempt.isMade = await self.store(put, whole, inPlaceOfUnreadable: isUnreadable)
            if attempt.isMade, isCorrupt || isUnreadable {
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

    /// Fetches another node's copy of a chunk. Returns `nil` if the call fails.
    private func fetch(
        _ name: ChunkName, from source: NodeID
    ) async -> (head: CopyChunkResponse, body: [[UInt8]])? {
        let request = PeerRequest(
            kind: StoreCallKind.copyChunk, head: CopyChunkRequest(name: name).encoded)
        let response: PeerResponse
        do throws(CallError) {
            response = try await self.cluster.peers.call(
                source, request, lane: .bulk, deadline: self.deadline)
        } catch { return nil }
        do throws(FormatError) {
            return (try CopyChunkResponse(decoding: response.head), response.body)
        } catch { return nil }
    }
}
