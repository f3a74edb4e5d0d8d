import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import Placement
import Primitives
import Telemetry

/// Verifies or creates one pending copy or fragment. A conversion, a move and a rebuild differ
/// only in their sources.
struct RecordRepair {
    private let copy: PendingCopy
    private let maintenance: StoreMaintenance
    private(set) var fetch: ChunkFetch
    /// What the confirmation must carry, if the chunk is coded.
    private(set) var evidence: CodingEvidence?
    /// The bytes read from the local disk.
    private(set) var readBytes = 0

    private var name: ChunkName { self.copy.key.name }
    private var store: DiskSet { self.maintenance.store }
    private var environment: any Environment { self.maintenance.environment }

    init(_ copy: PendingCopy, for maintenance: StoreMaintenance, avoiding silent: Set<NodeID>) {
        self.copy = copy
        self.maintenance = maintenance
        self.fetch = ChunkFetch(
            maintenance.cluster, timeout: maintenance.settings.callTimeout, avoiding: silent)
        self.evidence = copy.coded?.verifiedCoding.map { CodingEvidence(digests: $0.digests) }
    }

    /// Returns whether the store now has the record, durable and verified.
    ///
    /// - Parameters:
    ///   - storedAt: When the store wrote the record that it has, if any.
    ///   - fetched: The record, if it came with others.
    ///   - isUrgent: Whether the chunk has no margin left, and so may fill the disk.
    mutating func run(storedAt: Timestamp?, fetched: StoredRecord?, isUrgent: Bool) async -> Bool {
        // While a chunk is first encoded, its row has no verified digests to check a fragment
        // against. So even a fragment that the store already has is cut again from a whole copy.
        let isEncoding = self.name.fragment != nil && self.evidence == nil
        if let until = self.copy.heldUntil, !isEncoding {
            // This record was verified before the node was away.
            if let storedAt, storedAt < until { return true }
            // It is probably on a disk that is still opening.
            if storedAt == nil, self.store.awaitedDisk != nil { return false }
        }
        let local = storedAt == nil ? nil : await self.readLocal()
        if !isEncoding, let record = local?.record, await self.isRight(record) {
            self.maintenance.counters.copiesVerified.add()
            return true
        }
        // Don't fetch a chunk that cannot be stored. Replacing a bad record and encoding a chunk
        // both give back the space that they take.
        let mayUseHeadroom = isUrgent || isEncoding || storedAt != nil
        let (store, bytes) = (self.store, UInt64(self.copy.sealedLength))
        let isGranted = await store.reserve(bytes: bytes, mayUseHeadroom: mayUseHeadroom)
        // A copy that fits into the headroom doesn't show that the others will find space.
        if !self.copy.isConversion, !(isGranted && mayUseHeadroom) {
            self.maintenance.noteReservation(isGranted: isGranted)
        }
        guard isGranted else { return false }
        defer { store.release(bytes: bytes) }
        let record = isEncoding ? await self.encode() : await self.obtain(fetched, local)
        guard let record else {
            self.maintenance.failed("no store could supply the chunk", "\(self.name)")
            return false
        }
        if record == local?.record { return true }
        // A put replaces only corrupt frames. Any other record of this name must go first.
        let isInTheWay = storedAt != nil && (local?.record != nil || local?.frames != record.frames)
        guard await self.put(record, deletingFirst: isInTheWay) else { return false }
        if storedAt != nil {
            self.maintenance.logger.info("repaired a bad chunk", ["chunk": "\(self.name)"])
        }
        return true
    }

    /// Returns whether a record is the one that the chunk's row describes.
    private func isRight(_ record: StoredRecord) async -> Bool {
        let (coding, checksum) = (self.copy.coded?.verifiedCoding, self.copy.checksum)
        @Sendable func check() -> Bool {
            StoredRecord(record.name, body: record.body).frames == record.frames
                && (coding?.matches(record) ?? (record.frames.checksum == checksum))
        }
        return record.frames.count == 1
            ? check() : await self.environment.blocking(.compute) { check() }
    }

    /// Copies the record from another node if it can, or else recovers the chunk and cuts it.
    private mutating func obtain(_ fetched: StoredRecord?, _ local: StoredCopy?) async
        -> StoredRecord?
    {
        if let fetched, await self.isRight(fetched) { return fetched }
        let (name, row, cluster) = (self.name, self.copy.coded, self.maintenance.cluster)
        let own = RecordLocation(node: cluster.node, fragment: name.fragment)
        let sources = (row?.locations ?? self.copy.sources.map { RecordLocation(node: $0) }).filter
        { $0 != own }
        for source in sources
        where name.fragment != nil && source.fragment == name.fragment
            && cluster.isLive(source.node)
        {
            let moved = await self.fetch.copy(of: name, from: source.node)?.record
            if let moved, await self.isRight(moved) { return moved }
        }
        // The local frames that are intact count too, since every other copy may be damaged.
        let chunk = await self.fetch.chunk(
            name, checksum: self.copy.checksum, from: sources, coding: row?.verifiedCoding,
            local: local, searching: self.copy.key.slot)
        guard var record = chunk else { return nil }
        if let id = name.fragment {
            record = await self.environment.blocking(.compute) { [record] in record.fragment(id) }
        }
        return await self.isRight(record) ? record : nil
    }

    /// Cuts the fragment from one whole copy, and computes the digests of all fragments. The homes
    /// prefer different copies, so that the group can compare them.
    private mutating func encode() async -> StoredRecord? {
        guard let id = self.name.fragment, let holders = self.copy.coded?.holders, !holders.isEmpty
        else { return nil }
        let turn = holders.firstIndex(of: self.maintenance.node) ?? id.index % holders.count
        for source in holders[turn...] + holders[..<turn] {
            let found = await self.fetch.chunk(
                self.name, checksum: self.copy.checksum, from: [RecordLocation(node: source)])
            guard var chunk = found else {
                // Unreported, two bad copies would make every attempt at this chunk fail.
                guard source == self.maintenance.node, !self.fetch.silent.contains(source) else {
                    continue
                }
                do { try await self.maintenance.reportBadCopy(self.copy.key.with(nil)) } catch {
                    return nil
                }
                continue
            }
            if PlantedBug.trustLyingSource.isPlanted, source == holders[0] {
                chunk = StoredRecord(chunk.name, body: chunk.body.map { ArraySlice($0.reversed()) })
            }
            let cut = await self.environment.blocking(.compute) { [chunk] in
                chunk.fragments(id.code).map { ($0[id.index], $0.map { FragmentDigest(of: $0) }) }
            }
            self.evidence = cut.map { CodingEvidence(digests: $0.1, source: source) }
            return cut?.0
        }
        return nil
    }

    /// Stores the record and reads it back.
    private func put(_ record: StoredRecord, deletingFirst: Bool) async -> Bool {
        do throws(ChunkStoreError) {
            if deletingFirst { try await self.store.delete([self.name]) }
        } catch {
            self.maintenance.failed("cannot replace a bad copy", "\(error)")
            return false
        }
        let put = PutChunkRequest(name: self.name, slot: self.copy.key.slot, frames: record.frames)
        let answer = await self.store.put(put, [record.bytes])
        guard answer == .stored, case .intact(let sealedBytes) = await self.store.check(self.name)
        else {
            self.maintenance.failed("cannot store and verify a copy", "\(self.name): \(answer)")
            return false
        }
        self.maintenance.counters.copiesMade.add()
        self.maintenance.counters.bytesCopied.add(UInt64(sealedBytes))
        return true
    }

    private mutating func readLocal() async -> StoredCopy? {
        guard
            case (.found(let frames, let bad), let body) = await self.store.copy(
                of: self.name, fromDevice: true)
        else { return nil }
        self.readBytes += body.count
        return StoredCopy(self.name, frames: frames, bad: bad, body: body)
    }
}
