import Backup
import Catalog
import ChunkProtocol
import IORuntime
import OrderedStorage
import Primitives
import Synchronization

/// Presents a `BackupReader` like stopped nodes. The rows are copied to temporary stores, because
/// an export looks them up in no particular order, and would fetch a page for each file.
final class BackupSource: ExportSource {
    let groups: [GroupID: any OrderedReader]
    var expectsAllGroups: Bool { true }
    private let reader: BackupReader
    private let report: FileExport.Report
    private let consecutiveFailures = Atomic(0)

    /// The number of failed reads in a row at which the storage counts as unreachable.
    private static let maxFailures = 32

    init(
        _ reader: BackupReader, scratch target: ExportTarget, in environment: any Environment,
        report: @escaping FileExport.Report
    ) async throws {
        let ids = reader.backup.groups.map(\.id)
        let stores = try await environment.blocking(.disk) {
            try ids.map { id in
                try target.scratchStore("group-\(id)", families: CatalogFamilies.all)
            }
        }
        self.groups = Dictionary(zip(ids, stores)) { first, _ in first }
        self.reader = reader
        self.report = report
        for (group, store) in zip(reader.backup.groups, stores) {
            for family in CatalogFamilies.all {
                try await self.load(family, of: group, into: store, environment)
            }
        }
    }

    private func load(
        _ family: Family, of group: BackupRecord.Group, into store: any OrderedStore,
        _ environment: any Environment
    ) async throws {
        try await self.reader.scan(family, of: group) { page in
            self.report(.reading("the rows of group \(group.id)"))
            var batch = WriteBatch()
            do {
                for row in try page.get() { batch.put(family, row.key, row.value) }
                self.consecutiveFailures.store(0, ordering: .relaxed)
            } catch { try self.skip("some rows of group \(group.id)", after: error) }
            guard !batch.isEmpty else { return }
            do {
                try await environment.blocking(.disk) { [batch] in try store.write(batch, .unlogged)
                }
            } catch let error as StoreError { throw ExportError.scratch(error) }
        }
    }

    func copy(_ number: Int, of chunk: ChunkReference) async throws -> StoredCopy? {
        // A backup offers one copy of each chunk. The reader already tries every pack that has it.
        guard number == 0 else { return nil }
        do {
            let sealed = try await self.reader.chunk(chunk.name, checksum: chunk.checksum)
            self.consecutiveFailures.store(0, ordering: .relaxed)
            return StoredCopy(chunk.name, frames: sealed.frames, body: sealed.bytes)
        } catch {
            try self.skip("chunk \(chunk.name)", after: error)
            return nil
        }
    }

    /// Reports something as unreadable, or throws if the storage seems to be unreachable.
    ///
    /// Damage never ends the export. But without the limit, an outage of the storage would report
    /// every remaining file as unreadable, one failed read at a time.
    private func skip(_ what: String, after error: any Error) throws {
        if case BackupError.storage = error,
            self.consecutiveFailures.add(1, ordering: .relaxed).newValue >= Self.maxFailures
        {
            throw error
        }
        self.report(.unreadable(what, reason: "\(error)"))
    }
}
