import Catalog
import IORuntime
import OrderedStorage
import Primitives

/// Measures the disk space of the chunks that wait out their grace period before deletion.
struct DeletionBacklog: LeaderDuty {
    static let name = "deletion backlog"
    /// The chunks counted in each queue. With more than these, the result is a lower bound.
    private static let maxChunks = 20_000
    private let lead: LeaderContext

    init(_ lead: LeaderContext) { self.lead = lead }

    func defaultPause() -> Duration { .seconds(60) }

    func step() async throws(StoreError) -> Duration? {
        guard let state = self.lead.state else { return nil }
        let view = CatalogView(state.store.snapshot())
        let bytes = try await self.lead.blocking(.scan) { () throws(StoreError) in
            try Self.bytes(in: view)
        }
        self.lead.reports.noteDeletionBacklog(bytes, of: self.lead.group)
        return nil
    }

    func end() async { self.lead.reports.noteDeletionBacklog(nil, of: self.lead.group) }

    private static func bytes(in view: CatalogView) throws(StoreError) -> UInt64 {
        var bytes: UInt64 = 0
        for queue in [ChunkQueue.unreferenced, .markedForDeletion] {
            for key in try view.oldest(
                in: queue, through: Timestamp(milliseconds: .max), limit: Self.maxChunks)
            {
                guard let row = try view.chunk(key.name, in: key.slot) else { continue }
                for record in row.records {
                    bytes += row.sizeBytes(of: record.fragment) * UInt64(record.holders.count)
                }
            }
        }
        return bytes
    }
}
