import Catalog
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing

/// Tests the correction of wrong reference counts.
@Suite struct CorrectionTests {
    @discardableResult
    private func correct(
        _ group: CatalogGroup, by delta: Int64, asOf: LogIndex? = nil
    ) throws -> CommandResult? {
        try group.apply(
            operation: CorrectReferences(
                asOf: asOf ?? group.index,
                chunks: [.init(key: chunkKey(1), delta: delta, sealedLength: 116)]))
    }

    private func lifecycle(_ group: CatalogGroup) throws -> ChunkLifecycle? {
        try group.view.chunk(chunk(1).name, in: photos.slot)?.lifecycle
    }

    @Test func `a repeated correction is applied once`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", chunks: [chunk(1)]))
        let recounted = group.index
        try expectEqual(
            self.correct(group, by: 2, asOf: recounted), CommandResult(ChunkOutcome.chunks([.done]))
        )
        try expectEqual(
            self.correct(group, by: 2, asOf: recounted),
            CommandResult(ChunkOutcome.chunks([.outdated])))
        try expectEqual(self.lifecycle(group), .referenced(3))
        // A later recount has seen the first correction.
        try expectEqual(self.correct(group, by: -1), CommandResult(ChunkOutcome.chunks([.done])))
        try expectEqual(self.lifecycle(group), .referenced(2))
    }

    @Test func `a correction commutes with changes made since the recount`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", chunks: [chunk(1)]))
        let recounted = group.index
        try group.send(put("b", chunks: [chunk(1)]))
        try self.correct(group, by: 1, asOf: recounted)
        try expectEqual(self.lifecycle(group), .referenced(3))
    }

    @Test func `a chunk corrected to zero references is queued as unreferenced`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", chunks: [chunk(1)]))
        try expectEqual(self.correct(group, by: -1), CommandResult(ChunkOutcome.chunks([.done])))
        try expectEqual(
            self.lifecycle(group), .unreferenced(.init(index: group.index, time: group.time)))
        try expectEqual(
            group.view.oldest(in: .unreferenced, through: group.time, limit: 1), [chunkKey(1)])
        try expectEqual(
            self.correct(group, by: -1), CommandResult(ChunkOutcome.chunks([.outdated])))
    }

    @Test func `an object can be deleted even if its chunk's count is already zero`() throws {
        let group = try CatalogGroup.withBucket()
        for name in ["a", "b", "c"] { try group.send(put(name, chunks: [chunk(1)])) }
        try self.correct(group, by: -3)
        let gone = try self.lifecycle(group)
        group.pass(.seconds(1))
        try expectEqual(group.send(delete("a")), .objectDeleted(existed: true))
        try expectEqual(self.lifecycle(group), gone)
        try group.apply(operation: MarkChunksForDeletion(chunks: [chunkKey(1)]))
        let marked = try self.lifecycle(group)
        try expectEqual(group.send(delete("b")), .objectDeleted(existed: true))
        try expectEqual(self.lifecycle(group), marked)
        try group.deleteAndForget(1)
        try expectEqual(group.send(delete("c")), .objectDeleted(existed: true))
        try expectNil(self.lifecycle(group))
        for queue in ChunkQueue.allCases {
            try expectEqual(group.view.oldest(in: queue, through: group.time, limit: 1), [])
        }
    }

    @Test func `an object whose manifest is gone can be deleted`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", chunks: [chunk(1)]))
        var loss = WriteBatch()
        loss.delete(CatalogFamilies.manifests, in: .all)
        try group.store.write(loss, .unlogged)
        try expectEqual(group.send(delete("a")), .objectDeleted(existed: true))
        try expectNil(group.view.head(key("a"), in: photos))
        // The remaining error is left for the recount to find.
        try expectEqual(self.lifecycle(group), .referenced(1))
        try expectEqual(self.correct(group, by: -1), CommandResult(ChunkOutcome.chunks([.done])))
    }

    @Test func `a chunk marked for deletion because of a wrong count is restored`() throws {
        let group = try CatalogGroup.withBucket()
        try group.send(put("a", chunks: [chunk(1)]))
        try self.correct(group, by: -1)
        try group.apply(operation: MarkChunksForDeletion(chunks: [chunkKey(1)]))
        try expectEqual(self.correct(group, by: 1), CommandResult(ChunkOutcome.chunks([.done])))
        try expectEqual(self.lifecycle(group), .referenced(1))
        try expectEqual(
            group.view.oldest(in: .markedForDeletion, through: group.time, limit: 1), [])
    }

    @Test func `a correction recreates the missing row of a referenced chunk`() throws {
        let group = try CatalogGroup.withBucket()
        try self.correct(group, by: 2)
        // The holders are unknown, so the leader must check the homes.
        var repair = ChunkRepair(since: group.time)
        repair.isUnplaced = true
        try expectEqual(
            group.view.chunk(chunk(1).name, in: photos.slot),
            ChunkRow(
                lifecycle: .referenced(2), sealedLength: 116, holders: [], repair: repair,
                corrected: group.index))
    }
}
