import Catalog
import ChunkProtocol
import ClusterClient
import IORuntime
import PeerTransport
import Placement
import Primitives
import Telemetry
import Wire

/// Sends chunks to stores. This is the I/O shell of the `ChunkWrite` state machine.
package final class ChunkWriter: Sendable {
    private let environment: any Environment
    private let cluster: ClusterClient
    private let counters: StoreCounters
    /// The write latency of each store, per size class. With a single estimate, large chunks would
    /// hide a store that is slow with small ones, and small chunks would make every large one seem
    /// late.
    private let scores = SizeClass.allCases.map { _ in StoreScores() }

    private enum SizeClass: Int, CaseIterable {
        case small
        case medium
        case large

        init(sealedBytes: Int) {
            self =
                switch sealedBytes {
                case ..<(256 << 10): .small
                case ..<(2 << 20): .medium
                case _: .large
                }
        }
    }

    private func scores(of chunk: PutChunkRequest) -> StoreScores {
        self.scores[SizeClass(sealedBytes: chunk.sealedBytes).rawValue]
    }

    package init(
        environment: any Environment, cluster: ClusterClient, counters: StoreCounters
    ) {
        self.environment = environment
        self.cluster = cluster
        self.counters = counters
    }

    private enum SendOutcome: Sendable {
        case stored(NodeID)
        case failed(NodeID, String)
        case full(NodeID)
        case late(NodeID)
    }

    /// Writes a chunk to as many stores as the layout requires, and returns once it is durable on
    /// all of them. `placedBy` is the layout version, or `.none` if a home has no copy yet.
    func write(
        _ chunk: SealedChunk, slot: Slot, on loop: any EventLoop, deadline: Instant
    ) async throws -> (reference: ChunkReference, placedBy: LayoutVersion) {
        let put = PutChunkRequest(name: chunk.name, slot: slot, frames: chunk.frames)
        let stored = try await self.store(put, chunk.sealed, on: loop, deadline: deadline)
        let reference = ChunkReference(
            name: chunk.name, plainLength: UInt32(chunk.plainBytes),
            sealedLength: UInt32(chunk.sealedBytes), checksum: chunk.frames.checksum,
            holders: stored.holders)
        return (reference, stored.placedBy)
    }

    /// Like `write`, for a chunk of which only the sealed frames are known.
    package func store(
        _ chunk: PutChunkRequest, _ sealed: [[UInt8]], on loop: any EventLoop, deadline: Instant
    ) async throws -> (holders: [NodeID], placedBy: LayoutVersion) {
        let (layout, partition, set) = try self.place(chunk)
        let homes = layout.homes(of: partition)
        let scores = self.scores(of: chunk)
        var write = ChunkWrite(set, homes: homes)
        var (holders, reasons) = ([NodeID](), [String]())
        await withTaskGroup(of: SendOutcome.self) { group in
            func send(to nodes: [NodeID]) {
                for node in nodes {
                    if !homes.contains(node) { self.counters.handoffWrites.add() }
                    group.addTask { await self.send(chunk, sealed, to: node, deadline: deadline) }
                    let timeout =
                        self.cluster.isSuspect(node) || RarePath.lateChunkWrite.isForced
                        ? .zero : scores.timeout(with: node, at: self.environment.now)
                    group.addTask {
                        do { try await loop.sleep(for: timeout) } catch {}
                        return .late(node)
                    }
                }
            }
            send(to: write.start())
            while Self.isOpen(write, holderCount: holders.count, in: layout),
                let outcome = await group.next()
            {
                switch outcome {
                case .stored(let node):
                    holders.append(node)
                    send(to: write.stored(by: node))
                case .failed(let node, let reason):
                    reasons.append("node \(node): \(reason)")
                    send(to: write.failed(node))
                case .full(let node):
                    reasons.append("node \(node): disk full")
                    send(to: write.refusedFull(node))
                case .late(let node):
                    guard write.waiting.contains(node) else { continue }
                    scores.markSuspect(by: node, at: self.environment.now)
                    send(to: write.markLate(node))
                }
            }
            // Stores that haven't responded may end up with a surplus copy, which is harmless.
            group.cancelAll()
        }
        let reason = reasons.joined(separator: "; ")
        switch write.outcome {
        case .durable(let holders, let exceptions):
            let isAtHome = exceptions.isEmpty && holders.count == layout.replicaCount
            return (holders, isAtHome ? layout.version : .none)
        case .diskFull:
            self.counters.refusedFull.add()
            throw AccessError.diskFull("too few stores have free space for a chunk: \(reason)")
        case .unavailable, .undecided:
            if holders.count >= layout.minCopies { return (holders.sorted(), .none) }
            throw AccessError.unavailable("too few stores accepted a chunk: \(reason)")
        }
    }

    /// Returns whether more responses can change a write's result.
    ///
    /// A store that lost power or is cut off counts as live, so a cluster of three finds out only
    /// during the write that it must settle for `Layout.minCopies`.
    private static func isOpen(_ write: ChunkWrite, holderCount: Int, in layout: Layout) -> Bool {
        switch write.outcome {
        case .undecided: true
        case .durable, .diskFull: false
        case .unavailable:
            !write.waiting.isEmpty && holderCount + write.waiting.count >= layout.minCopies
        }
    }

    /// Chooses a chunk's stores. Fails early if they are too few, or nothing could be committed.
    private func place(_ chunk: PutChunkRequest) throws -> (Layout, Partition, WriteSet) {
        guard let layout = self.cluster.layout else {
            throw AccessError.unavailable("this node has not loaded the layout yet")
        }
        if let group = self.cluster.group(owning: chunk.slot), self.cluster.isCutOff(from: group) {
            throw AccessError.unavailable("cannot reach a leader of group \(group)")
        }
        let partition = chunk.name.partition(partitionBits: layout.partitionBits)
        switch layout.chooseWriteSet(for: partition, isLive: self.cluster.isLive) {
        case .write(let set): return (layout, partition, set)
        case .refused(let live, let needed):
            throw AccessError.unavailable(
                "only \(live) stores are reachable; \(needed) are required")
        }
    }

    private func send(
        _ chunk: PutChunkRequest, _ sealed: [[UInt8]], to node: NodeID, deadline: Instant
    ) async -> SendOutcome {
        let request = PeerRequest(
            kind: StoreCallKind.putChunk, head: chunk.encoded, body: sealed, isSealed: true)
        let begun = self.environment.now
        let response: PeerResponse
        do throws(CallError) {
            response = try await self.cluster.peers.call(
                node, request, lane: .bulk, deadline: deadline)
        } catch {
            return .failed(node, "\(error)")
        }
        do throws(FormatError) {
            let answer = try PutChunkResponse(decoding: response.head)
            switch answer {
            case .stored: break
            case .full: return .full(node)
            case .overloaded: return .failed(node, "overloaded")
            case .checksumMismatch: return .failed(node, "checksum mismatch in transit")
            case .device(let reason): return .failed(node, "device error: \(reason)")
            }
        } catch {
            return .failed(node, "malformed response: \(error)")
        }
        let now = self.environment.now
        self.scores(of: chunk).observe(node, now - begun, at: now)
        return .stored(node)
    }
}
