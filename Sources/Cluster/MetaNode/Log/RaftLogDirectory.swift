import Consensus
import IORuntime
import OrderedStorage
import Primitives

/// The directory of the logs' store, and its replacement when the store has bad blocks.
///
/// Such a store can still read its other blocks, but it fails permanently as soon as it moves a bad
/// block to another file. So all good rows are written into a new store, which then gets the name
/// of the old one. `raft.new` is complete and synced before `raft` is moved to `damaged/`. After a
/// crash there is either `raft`, and the replacement starts again, or only `raft.new`, and the
/// replacement is finished.
struct RaftLogDirectory {
    private let directory: String
    private let stores: any StoreFactory
    private let files: any FileSystem

    init(_ directory: String, _ stores: any StoreFactory, _ files: any FileSystem) {
        self.directory = directory
        self.stores = stores
        self.files = files
    }

    private var path: String { self.directory + "/raft" }
    private var newPath: String { self.directory + "/raft.new" }

    /// Opens the store without verifying its content. Blocking.
    func open() throws(MetaError) -> RaftLogTables {
        do throws(FileError) {
            if try self.files.status(self.newPath) != nil {
                if try self.files.status(self.path) == nil {
                    try self.takeName()
                } else {
                    try self.files.removeTree(self.newPath)
                }
            }
        } catch { throw .store("\(error)") }
        return RaftLogTables(
            store: try OpenedMeta.open(self.path, RaftLogTables.options, self.stores, self.files))
    }

    /// Writes the good rows of all groups into a new store, and replaces the one with bad blocks.
    /// Blocking.
    func moveWhatIsGood(
        of groups: [OpenedMeta.Group], _ standings: [GroupID: RaftLogTables.Standing],
        from tables: RaftLogTables
    ) throws(MetaError) -> (RaftLogTables, [OpenedMeta.Group]) {
        do throws(FileError) { try self.files.removeTree(self.newPath) } catch {
            throw .store("\(error)")
        }
        let new = RaftLogTables(
            store: try OpenedMeta.open(
                self.newPath, RaftLogTables.options, self.stores, self.files))
        var moved: [OpenedMeta.Group] = []
        do throws(StoreError) {
            for group in groups { moved.append(try new.move(group)) }
            var batch = WriteBatch()
            for (group, standing) in standings.sorted(by: { $0.key < $1.key })
            where standing.isRemoved { RaftLogTables.put(standing, of: group, to: &batch) }
            if !batch.isEmpty { try new.store.write(batch, .synced) }
        } catch { throw .store("\(self.newPath): \(error)") }
        new.store.close()
        tables.store.close()
        do throws(FileError) {
            let aside = self.directory + "/damaged"
            try self.files.makeDirectoryDurably(aside)
            try self.files.removeTree(aside + "/raft")
            try self.files.rename(self.path, to: aside + "/raft")
            try self.files.syncDirectory(aside)
            try self.takeName()
        } catch { throw .store("\(error)") }
        return (try self.open(), moved)
    }

    private func takeName() throws(FileError) {
        try self.files.rename(self.newPath, to: self.path)
        try self.files.syncDirectory(self.directory)
    }
}

extension RaftLogTables {
    /// The bytes of one write while entries are moved.
    private static let movedBytes = 1 << 20

    /// Writes a group's row and its entries after the last applied one, synced. Blocking.
    fileprivate func move(_ group: OpenedMeta.Group) throws(StoreError) -> OpenedMeta.Group {
        let log = RestoredLog(
            truncated: group.log.before, before: group.log.before, entries: group.log.entries)
        var standing = group.standing
        standing.truncated = log.truncated
        var batch = WriteBatch()
        for entry in log.entries {
            Self.put(entry, of: group.state.group, to: &batch)
            guard batch.sizeBytes >= Self.movedBytes else { continue }
            try self.store.write(batch, .synced)
            batch = WriteBatch()
        }
        Self.put(standing, of: group.state.group, to: &batch)
        try self.store.write(batch, .synced)
        var logSizes = LogSizes()
        logSizes.append(log.entries)
        return OpenedMeta.Group(
            state: group.state, standing: standing, log: log, applied: group.applied,
            members: group.members, finding: group.finding, isStoreCorrupt: false,
            logSizes: logSizes, digest: group.digest)
    }
}
