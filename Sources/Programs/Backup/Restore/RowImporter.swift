import Catalog
import ChunkProtocol
import ClusterClient
import Cryptography
import FileClient
import IORuntime
import MetaNode
import ObjectAccess
import PeerTransport
import Placement
import Primitives
import Wire

/// Imports restored rows in batches, each after its chunks are durable.
///
/// Every run of a restore forms the same batches, and the groups count those that they have
/// imported. A later run therefore skips them, with their chunks.
struct RowImporter {
    /// A batch ends with the row that reaches one of these limits. Its chunks and secrets are
    /// handled concurrently, so the limits also bound memory.
    private static let maxRowBytes = 96 << 10
    private static let maxChunkBytes = 32 << 20
    private static let maxCalls = 64

    /// One range of slots, and the rows that wait for its next `ImportRows`.
    private struct Target {
        let range: SlotAssignment
        /// The number of batches that the group had when this run began.
        let imported: UInt64
        /// Batch 0 is empty, and only asks for that number.
        var number: UInt64 = 1
        var rows: [RestoredRow] = []
        var size = (rowBytes: 0, chunkBytes: 0, calls: 0)
    }

    private let run: RestoreRun
    private let epoch: Epoch
    private var space: RestoreSpace
    private var targets: [Target] = []
    private(set) var totals = RestoreRun.Totals()

    /// Makes the groups erase any rows that aren't from this restore.
    init(_ run: RestoreRun, into ranges: [SlotAssignment], _ space: RestoreSpace, epoch: Epoch)
        async throws
    {
        (self.run, self.space, self.epoch) = (run, space, epoch)
        for range in ranges {
            let clear = ClearImport(slots: range.slots, epoch: epoch)
            // Each command erases some rows.
            while true {
                guard case .rowsErased(let isDone) = try await run.propose(clear, in: range.group)
                else { throw BackupError.restoreRefused(.slotsBusy) }
                if isDone { break }
            }
            let imported = try await self.submit([], as: 0, to: range)
            self.targets.append(Target(range: range, imported: imported))
        }
    }

    /// Adds a row to its batch. Returns whether that filled the batch, which was then imported.
    mutating func add(_ row: RestoredRow, in slot: Slot) async throws -> Bool {
        // An earlier run has completed the slots that have no target.
        guard let place = self.targets.firstIndex(where: { $0.range.slots.contains(slot) }) else {
            return false
        }
        var size = self.targets[place].size
        size.rowBytes += ImportedRow(name: row.name, value: nil).sizeBytes + row.valueBytes
        switch row.content {
        case .value: break
        case .secret: size.calls += 1
        case .chunk(_, let chunk, _):
            size.calls += 1
            size.chunkBytes += Int(chunk.sealedLength)
        }
        self.targets[place].size = size
        self.targets[place].rows.append(row)
        guard
            size.rowBytes >= Self.maxRowBytes || size.chunkBytes >= Self.maxChunkBytes
                || size.calls >= Self.maxCalls
                || self.targets[place].rows.count >= CatalogLimits.rowsPerImport
        else { return false }
        try await self.flush(place)
        return true
    }

    /// Imports the remaining rows.
    mutating func flush() async throws {
        for place in self.targets.indices { try await self.flush(place) }
    }

    private mutating func flush(_ place: Int) async throws {
        let target = self.targets[place]
        self.targets[place] = Target(
            range: target.range, imported: target.imported, number: target.number + 1)
        guard target.number >= target.imported else { return }
        var rows: [ImportedRow] = []
        var waiting: [RestoredRow] = []
        for row in target.rows {
            if case .value(let value) = row.content {
                rows.append(ImportedRow(name: row.name, value: value))
            } else {
                waiting.append(row)
            }
        }
        var results = await self.values(of: waiting)
        // A fragment must go to its home, so one failed store would stop the restore, while copies
        // can go to any store. Switch to copies if they fit. If they don't, this run fails, and the
        // next one checks again with the stores that are left.
        if self.space.policy != nil, self.space.fitsAsCopies,
            results.contains(where: {
                if case .failure(BackupError.cluster) = $0 { true } else { false }
            })
        {
            self.run.report("a write failed, so the remaining chunks are restored as copies")
            self.space.policy = nil
            results = await self.values(of: waiting)
        }
        for (row, result) in zip(waiting, results) {
            let found = try result.get()
            rows.append(ImportedRow(name: row.name, value: found.value))
            guard case .chunk = row.content else { continue }
            if found.isDamaged { self.totals.damagedChunks += 1 } else { self.totals.chunks += 1 }
        }
        _ = try await self.submit(rows, as: target.number, to: target.range)
        self.totals.sizeBytes += UInt64(target.size.rowBytes + target.size.chunkBytes)
    }

    private func values(of rows: [RestoredRow]) async -> [Result<RestoreRun.Value, any Error>] {
        await rows.concurrentResults { [run, space] row in try await run.value(of: row, in: space) }
    }

    /// Returns the number of batches that the group has imported.
    private func submit(
        _ rows: [ImportedRow], as number: UInt64, to range: SlotAssignment
    ) async throws -> UInt64 {
        let command = ImportRows(slots: range.slots, epoch: self.epoch, batch: number, rows: rows)
        switch try await self.run.propose(command, in: range.group) {
        case .rowsImported(let batches): return batches
        case .staleEpoch, .slotsNotImported: throw BackupError.restoreRefused(.slotsBusy)
        case .malformed, .limitReached:
            throw BackupError.restoreRefused(.unknownRow("group \(range.group) refused it"))
        }
    }
}

extension RestoreRun {
    /// A store refuses a chunk while it is overloaded or restarting.
    private static let writeAttempts = 10
    private static let writePause: Duration = .seconds(1)

    fileprivate typealias Value = (value: [UInt8], isDamaged: Bool)

    /// Rewraps a row's secret or stores its chunk, and returns the row's value.
    fileprivate func value(of row: RestoredRow, in space: RestoreSpace) async throws -> Value {
        switch row.content {
        case .value(let value): return (value, false)
        case .secret(let secret, let value):
            let envelope = try await self.rewrap(secret)
            return (value(envelope), false)
        case .chunk(let key, let chunk, _):
            let stored = try await self.store(key, chunk, in: space)
            return ((stored ?? chunk).encoded, stored == nil)
        }
    }

    func unwrap(_ secret: StoredSecret) throws -> [UInt8] {
        do {
            return try self.reader.backup.masterKeys.unwrap(
                secret.envelope, context: MetaSecrets.Context.of(secret.place))
        } catch { throw BackupError.damaged("cannot unwrap the \(secret.place): \(error)") }
    }

    /// Has a meta node wrap the secret, so that the old master keys never reach the new cluster.
    private func rewrap(_ secret: StoredSecret) async throws -> [UInt8] {
        let plain = try self.unwrap(secret)
        do {
            return try await self.cluster.generate(
                .existing(secret.place, secret: plain), deadline: self.deadline
            ).wrapped
        } catch { throw BackupError.cluster(error) }
    }

    /// Writes a chunk to the stores. Returns its row with the holders, or `nil` if it is damaged.
    func store(
        _ key: ChunkKey, _ old: ChunkRow, in space: RestoreSpace? = nil
    ) async throws -> ChunkRow? {
        let chunk: ChunkBlob
        do {
            chunk = try await self.reader.chunk(key.name, checksum: old.checksum)
        } catch BackupError.damaged { return nil }
        var row = old
        guard let code = space?.policy?.code, let homes = space?.fragmentHomes(of: key, row),
            !homes.isEmpty
        else {
            let put = PutChunkRequest(name: key.name, slot: key.slot, frames: chunk.frames)
            try await self.retryWrite {
                row.holders = try await self.chunks.store(
                    put, [chunk.bytes], on: self.cluster.loop, deadline: self.deadline
                ).holders.sorted()
            }
            return row
        }
        let cut = await self.environment.blocking(.compute) {
            StoredRecord(key.name, frames: chunk.frames, body: chunk.frames.pieces(of: chunk.bytes))
                .fragments(code)?.map { (record: $0, digest: FragmentDigest(of: $0)) }
        }
        guard let cut else {
            throw BackupError.cluster(.malformed("the fragments of \(key) don't decode"))
        }
        let results = await Array(zip(cut, homes)).concurrentResults { pair in
            try await self.put(pair.0.record, in: key.slot, on: pair.1)
        }
        for result in results { try result.get() }
        row.coding = ChunkCoding(code: code, phase: .coded, digests: cut.map(\.digest))
        for (id, home) in zip(code.fragments, homes) { row[id].holders = [home] }
        return row
    }

    /// Returns once a fragment is durable on its home.
    private func put(_ record: StoredRecord, in slot: Slot, on node: NodeID) async throws {
        let put = PutChunkRequest(name: record.name, slot: slot, frames: record.frames)
        let request = PeerRequest(
            kind: StoreCallKind.putChunks, head: PutChunksRequest(chunks: [put]).encoded,
            body: [record.bytes], isSealed: true)
        try await self.retryWrite {
            let response = try await self.cluster.peers.call(
                node, request, lane: .bulk, deadline: self.deadline)
            let answers = try PutChunksResponse(decoding: response.head).chunks
            if answers == [.full] { throw AccessError.diskFull("node \(node): disk full") }
            if answers != [.stored] { throw AccessError.unavailable("node \(node): \(answers)") }
        }
    }

    private func retryWrite(_ write: () async throws -> Void) async throws {
        var reason = ""
        for _ in 0..<Self.writeAttempts {
            do {
                return try await write()
            } catch {
                if case AccessError.diskFull(let reason) = error {
                    throw BackupError.cluster(.diskFull(reason))
                }
                reason = "\(error)"
            }
            do { try await self.cluster.loop.sleep(for: Self.writePause) } catch { break }
        }
        throw BackupError.cluster(.unavailable(reason))
    }
}
