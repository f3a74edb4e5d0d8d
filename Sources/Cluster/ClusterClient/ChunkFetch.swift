import Catalog
import ChunkProtocol
import Cryptography
import IORuntime
import PeerTransport
import Placement
import Primitives
import Wire

/// Obtains encrypted chunks from their copies or fragments, for a repair or a backup.
///
/// It asks one source after another, and stops as soon as the pieces make a verified chunk. Next it
/// searches all stores, if the caller allows that. Last, it tries again without each node in turn.
///
/// A result of `nil` doesn't prove that the chunk is lost: a store may have been down. Check
/// `isConclusive` before acting on that.
package struct ChunkFetch: Sendable {
    /// What asking one store counts for. Otherwise no rate would limit searches that find nothing.
    private static let searchCostBytes = 16 << 10

    private let cluster: ClusterClient
    private let timeout: Duration
    /// The nodes that haven't answered. They aren't asked again.
    package var silent: Set<NodeID>
    /// Whether every store that was asked could tell what it has. Only then does a failed search
    /// mean that the chunk is lost.
    package var isConclusive: Bool { self.silent.isEmpty && !self.hasMissedDisk }
    private var hasMissedDisk = false
    /// The bytes received, even in vain, and the cost of searches.
    package private(set) var sizeBytes = 0

    /// - Parameter timeout: How long each call may go without progress.
    package init(_ cluster: ClusterClient, timeout: Duration, avoiding silent: Set<NodeID> = []) {
        (self.cluster, self.timeout, self.silent) = (cluster, timeout, silent)
    }

    /// Returns a chunk that matches its checksum, or `nil` if the sources don't suffice.
    ///
    /// - Parameters:
    ///   - sources: They are asked in order, but those known to be down last.
    ///   - coding: The digests that the chunk must match too.
    ///   - local: What the caller has of the chunk already.
    ///   - slot: The chunk's slot, to search all stores if the sources don't suffice.
    package mutating func chunk(
        _ name: ChunkName, checksum: UInt32, from sources: [RecordLocation],
        coding: ChunkCoding? = nil, local: StoredCopy? = nil, searching slot: Slot? = nil
    ) async -> StoredRecord? {
        let cluster = self.cluster
        var copies: [(node: NodeID, copy: StoredCopy)] = local.map { [(cluster.node, $0)] } ?? []
        func recover(from copies: [StoredCopy]) async -> StoredRecord? {
            await cluster.environment.blocking(.compute) { () -> StoredRecord? in
                var reassembly = ChunkReassembly(name, checksum: checksum)
                for copy in copies { reassembly.add(copy) }
                return reassembly.chunk().flatMap { coding?.matches($0) == false ? nil : $0 }
            }
        }
        let live = sources.filter { cluster.isLive($0.node) }
        var rest = (live + sources.filter { !live.contains($0) })[...]
        var unsearched = slot.map { ChunkKey(slot: $0, name: name) }
        while true {
            if rest.isEmpty, let key = unsearched.take() {
                let found = await self.search(for: key)
                rest = ArraySlice(found.filter { !sources.contains($0) })
            }
            guard let source = rest.popFirst() else { break }
            guard let copy = await self.copy(of: name.with(source.fragment), from: source.node)
            else { continue }
            copies.append((source.node, copy))
            if let chunk = await recover(from: copies.map(\.copy)) { return chunk }
        }
        // A checksum can be forged. One node's false frame may then have passed `ChunkReassembly`
        // in place of the true one, and failed only at the digests. So leave out each node in turn.
        for suspect in Set(copies.map(\.node)).sorted() {
            let others = copies.filter { $0.node != suspect }.map(\.copy)
            if let chunk = await recover(from: others) { return chunk }
        }
        return nil
    }

    /// Asks every store for any copy or fragment of a chunk. Its row doesn't list them all if the
    /// metadata is older than the disks, or if a disk has come from another node.
    private mutating func search(for key: ChunkKey) async -> [RecordLocation] {
        let records = key.name.recordNames.map { ChunkKey(slot: key.slot, name: $0) }
        let head = HoldingsBatch(group: .system, after: nil, next: nil, chunks: records).encoded
        let (cluster, deadline) = (self.cluster, self.cluster.environment.now + self.timeout)
        let members = cluster.nodes.filter { $0.roles.contains(.store) && !$0.isRemoved }
        let stores = Set(members.map(\.id)).subtracting(self.silent).sorted()
        let answers = await stores.concurrentMap { node -> [UInt8]? in
            let request = PeerRequest(kind: StoreCallKind.hasRecords, head: head)
            do { return try await cluster.peers.call(node, request, deadline: deadline).head } catch
            { return nil }
        }
        self.sizeBytes += stores.count * Self.searchCostBytes
        var found: [RecordLocation] = []
        for (node, answer) in zip(stores, answers) {
            guard let answer else {
                self.silent.insert(node)
                continue
            }
            // The store couldn't look on all its disks, so it may have the chunk after all.
            if answer.count != records.count || answer.contains(RecordPresence.unknown) {
                self.hasMissedDisk = true
            }
            for (record, presence) in zip(records, answer) where presence == RecordPresence.present
            {
                found.append(RecordLocation(node: node, fragment: record.name.fragment))
            }
        }
        return found
    }

    /// Returns what one node has of a record, unverified.
    package mutating func copy(of name: ChunkName, from node: NodeID) async -> StoredCopy? {
        let request = CopyChunkRequest(name: name).encoded
        let answer: (head: CopyChunkResponse, body: [UInt8])? = await self.call(
            node, StoreCallKind.copyChunk, request)
        if case .device? = answer?.head { self.hasMissedDisk = true }
        guard let answer, case .found(let frames, let bad) = answer.head else { return nil }
        return StoredCopy(name, frames: frames, bad: bad, body: answer.body)
    }

    /// Returns the small chunks that one node has intact, unverified.
    package mutating func copies(of names: [ChunkName], from node: NodeID) async -> [StoredRecord] {
        let answer: (head: CopyChunksResponse, body: [UInt8])? = await self.call(
            node, StoreCallKind.copyChunks, CopyChunksRequest(names: names).encoded)
        var (rest, records) = ((answer?.body ?? [])[...], [StoredRecord]())
        for case (let name, .found(let frames, _)) in zip(names, answer?.head.chunks ?? []) {
            let copy = StoredCopy(
                name, frames: frames, body: Array(rest.prefix(frames.sealedBytes)))
            if let record = copy.record { records.append(record) }
            rest = rest.dropFirst(frames.sealedBytes)
        }
        return records
    }

    private mutating func call<Head: WireMessage>(
        _ node: NodeID, _ kind: UInt16, _ head: [UInt8]
    ) async -> (head: Head, body: [UInt8])? {
        guard !self.silent.contains(node) else { return nil }
        do {
            let response = try await self.cluster.peers.call(
                node, PeerRequest(kind: kind, head: head), lane: .bulk,
                deadline: self.cluster.environment.now + self.timeout)
            let body = response.body.concatenated
            self.sizeBytes += body.count
            return (try Head(decoding: response.head), body)
        } catch {
            self.silent.insert(node)
            return nil
        }
    }
}

extension FragmentDigest {
    /// Hashes each frame's length and bytes.
    package init(of fragment: StoredRecord) {
        var (digest, lengths) = (SHA256Digest(), ByteWriter())
        lengths.writeArray(fragment.body) { $0.write(UInt32($1.count)) }
        digest.update(lengths.bytes)
        for frame in fragment.body { digest.update(frame) }
        let bytes = digest.finish()
        func word(_ part: ArraySlice<UInt8>) -> UInt64 { part.reduce(0) { $0 << 8 | UInt64($1) } }
        self.init(high: word(bytes[..<8]), low: word(bytes[8..<16]))
    }
}

extension ChunkCoding {
    /// Returns whether a fragment, or the data fragments of a whole chunk, have these digests.
    package func matches(_ record: StoredRecord) -> Bool {
        guard let id = record.name.fragment else {
            return self.code.fragments.allSatisfy {
                $0.isParity || self.matches(record.fragment($0))
            }
        }
        return id.code == self.code
            && self.digests.dropFirst(id.index).first == FragmentDigest(of: record)
    }
}
