import Consensus
import IORuntime
import OrderedStorage
import Primitives

/// Opens the Raft log's store, and replaces it if it has corrupt blocks.
///
/// Such a store can read its other blocks, but fails permanently when compaction reaches a bad one.
/// So the valid rows are copied to `raft.new`, which is synced before `raft` moves to `damaged/`.
/// After a crash, the replacement restarts if `raft` still exists, and is completed otherwise.
@Memberwise struct RaftLogDirectory {
    @Label("_") private let directory: String
    @Label("_") private let stores: any StoreFactory
    @Label("_") private let files: any FileSystem

    private var path: String { self.directory + "/raft" }
    private var newPath: String { self.directory + "/raft.new" }

    /// Opens the store without verifying its content. Blocking.
    func open() throws -> RaftLogTables {
        if try self.files.status(self.newPath) != nil {
            if try self.files.status(self.path) == nil {
                try self.renameIntoPlace()
            } else {
                try self.files.removeTree(self.newPath)
            }
        }
        return RaftLogTables(
            store: try OpenedMeta.open(self.path, RaftLogTables.options, self.stores, self.files))
    }

    /// Copies the valid rows of all groups into a new store, which replaces the old. Blocking.
    func salvage(
        of groups: [OpenedMeta.Group], _ allMetadata: [GroupID: RaftLogTables.Metadata],
        from tables: RaftLogTables
    ) throws -> (RaftLogTables, [OpenedMeta.Group]) {
        try self.files.removeTree(self.newPath)
        let new = RaftLogTables(
            store: try OpenedMeta.open(
                self.newPath, RaftLogTables.options, self.stores, self.files))
        var moved: [OpenedMeta.Group] = []
        do throws(StoreError) {
            for group in groups { moved.append(try new.move(group)) }
            var batch = WriteBatch()
            for (group, metadata) in allMetadata.sorted(by: { $0.key < $1.key })
            where metadata.isRemoved { RaftLogTables.put(metadata, of: group, to: &batch) }
            if !batch.isEmpty { try new.store.write(batch, .synced) }
        } catch { throw MetaError.store("\(self.newPath): \(error)") }
        new.store.close()
        tables.store.close()
        let aside = self.directory + "/damaged"
        try self.files.makeDirectoryDurably(aside)
        try self.files.removeTree(aside + "/raft")
        try self.files.rename(self.path, to: aside + "/raft")
        try self.files.syncDirectory(aside)
        try self.renameIntoPlace()
        return (try self.open(), moved)
    }

    private func renameIntoPlace() throws(FileError) {
        try self.files.rename(self.newPath, to: self.path)
        try self.files.syncDirectory(self.directory)
    }
}

extension RaftLogTables {
    /// The batch size for copying entries.
    private static let movedBytes = 1 << 20

    /// Durably writes a group's metadata and its unapplied entries. Blocking.
    fileprivate func move(_ group: OpenedMeta.Group) throws(StoreError) -> OpenedMeta.Group {
        let log = RestoredLog(
            truncated: group.log.before, before: group.log.before, entries: group.log.entries)
        var metadata = group.metadata
        metadata.truncated = log.truncated
        var batch = WriteBatch()
        for entry in log.entries {
            Self.put(entry, of: group.state.group, to: &batch)
            guard batch.sizeBytes >= Self.movedBytes else { continue }
            try self.store.write(batch, .synced)
            batch = WriteBatch()
        }
        Self.put(metadata, of: group.state.group, to: &batch)
        try self.store.write(batch, .synced)
        var logSizes = LogSizes()
        logSizes.append(log.entries)
        return OpenedMeta.Group(
            state: group.state, metadata: metadata, log: log, applied: group.applied,
            members: group.members, finding: group.finding, isStoreCorrupt: false,
            logSizes: logSizes, position: group.position)
    }
}
