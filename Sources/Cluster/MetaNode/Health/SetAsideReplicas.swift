import Catalog
import Consensus
import IORuntime
import OrderedStorage
import Placement
import Primitives
import Synchronization
import Telemetry

/// The copies of this node's replicas that a majority has contradicted.
///
/// The majority wins, but it isn't always right: the replica may have the only record of writes
/// that the others have forgotten (`HistoryCheck`). So it is copied before it is rebuilt. The copy
/// is a state in `set-aside/<group>-<generation>-<last index>/`, to which the whole log is applied,
/// since the last entries may have been acknowledged too. It shares its files with the original.
///
/// Until the operator dismisses a copy, `replica_set_aside` fails, no store deletes a chunk that it
/// references, and `holdfast export` can read it.
package final class SetAsideReplicas: Sendable {
    /// The directory's name within the meta directory.
    package static let directoryName = "set-aside"
    /// Marks a copy that is being made or deleted. The next start removes it.
    private static let partial = ".partial"

    private struct Copy {
        /// `nil` if it can't be read, so that it may reference any chunk.
        let store: (any OrderedStore)?
    }

    private let copies = Mutex<[String: Copy]>([:])
    private let groupsInProgress = Mutex<Set<GroupID>>([])
    private let directory: String
    private let stores: any StoreFactory
    private let environment: any Environment
    private let logger: Logger

    /// Opens the existing copies. Blocking.
    init(
        _ settings: MetaSettings, _ stores: any StoreFactory, _ environment: any Environment,
        _ logger: Logger
    ) throws {
        self.directory = "\(settings.directory)/\(Self.directoryName)"
        self.stores = stores
        self.environment = environment
        self.logger = logger
        guard try environment.files.status(self.directory) != nil else { return }
        for name in try environment.files.list(self.directory) {
            if Self.group(of: name) != nil {
                self.open(name)
            } else if name.hasSuffix(Self.partial) {
                try environment.files.removeTree("\(self.directory)/\(name)")
            }
        }
    }

    /// The names of the copies, sorted.
    package var names: [String] { self.copies.withLock { $0.keys.sorted() } }

    /// Returns the group of a copy, or `nil` if that isn't a copy's name.
    package static func group(of name: String) -> GroupID? {
        let parts = name.splitBytes(separator: "-")
        guard parts.count == 3, parts.allSatisfy({ UInt64($0) != nil }) else { return nil }
        return UInt32(parts[0]).map { GroupID($0) }
    }

    private func open(_ name: String) {
        var store: (any OrderedStore)?
        do throws(StoreError) {
            store = try self.stores.open("\(self.directory)/\(name)", GroupState.options)
        } catch {
            self.logger.error(
                "cannot read a replica that was set aside; no chunks are deleted meanwhile",
                ["name": name, "reason": "\(error)"])
        }
        let copy = Copy(store: store)
        self.copies.withLock { $0[name] = copy }
    }

    // MARK: Setting aside

    /// Returns `true` once a durable copy of the replica exists. Otherwise the caller must keep the
    /// replica, and try again later.
    func keep(_ driver: GroupDriver, on meta: isolated MetaNode) async -> Bool {
        let (state, entries) = (driver.state, driver.replica.unappliedEntries)
        let last = driver.replica.status.last.index
        let name = "\(GroupState.name(of: state.group, state.generation))-\(last)"
        if self.names.contains(name) { return true }
        // A checkpoint flushes the state, and a failed flush would end the process.
        guard meta.disk.space == .ample,
            self.groupsInProgress.withLock({ $0.insert(state.group).inserted })
        else { return false }
        defer { self.groupsInProgress.withLock { _ = $0.remove(state.group) } }
        do {
            try await self.environment.blocking(.metadata) {
                try self.write(state, entries, as: name)
            }
        } catch {
            self.logger.error("cannot set a replica aside", ["name": name, "reason": "\(error)"])
            return false
        }
        self.logger.error(
            "replica set aside; see runbooks.md#replica_set_aside", ["name": name])
        return true
    }

    private func write(_ state: GroupState, _ entries: [Entry], as name: String) throws {
        let files = self.environment.files
        let (path, partial) = (
            "\(self.directory)/\(name)", "\(self.directory)/\(state.group)" + Self.partial
        )
        try files.makeDirectoryDurably(self.directory)
        try files.removeTree(partial)
        try state.store.checkpoint(into: partial)
        do {
            let store = try self.stores.open(partial, GroupState.options)
            defer { store.close() }
            let copy = GroupState(
                group: state.group, generation: state.generation, store: store,
                invalidationsKept: MetaLogSettings().invalidationsKept)
            let applied = try copy.durablyApplied()
            let run = copy.apply(
                entries.filter { $0.index > applied }, after: applied, pinsViews: false)
            if let error = run.error { throw error }
            try store.flush()
        } catch StoreError.corrupt, RaftLogTables.Failure.store(.corrupt),
            RaftLogTables.Failure.damaged
        {
            // No retry would help, and the replica must be rebuilt. The copy keeps what is
            // readable.
        }
        // An earlier attempt may have failed after the rename.
        try files.removeTree(path)
        try files.rename(partial, to: path)
        try files.syncDirectory(self.directory)
        self.open(name)
    }

    // MARK: Calls

    /// Answers `MetaCallKind.keptChunks`.
    ///
    /// A replica that has yet to pass its `HistoryCheck` counts like a copy. Otherwise the store of
    /// a node that returns would carry out its pending deletions before the replica is set aside.
    func answer(_ batch: HoldingsBatch, on meta: isolated MetaNode) async -> [UInt8] {
        let copies = self.copies.withLock { $0.sorted { $0.key < $1.key }.map(\.value) }
        var doubted: [Copy] = []
        for group in meta.groupOrder {
            guard let driver = meta.groups[group], !driver.metadata.isStateRejected,
                driver.hasLogDiverged || !driver.membership.isHistoryConfirmed
            else { continue }
            let isReplaying = driver.applied < driver.replica.commit
            doubted.append(Copy(store: isReplaying ? nil : driver.state.store))
        }
        let (all, hasCopies): ([Copy], [UInt8]) = (copies + doubted, [copies.isEmpty ? 0 : 1])
        guard !all.isEmpty else { return hasCopies + batch.chunks.map { _ in 0 } }
        let kept = await self.environment.blocking(.metadata) { () -> [UInt8] in
            batch.chunks.map { key in all.contains { Self.references(key, in: $0) } ? 1 : 0 }
        }
        return hasCopies + kept
    }

    private static func references(_ key: ChunkKey, in copy: Copy) -> Bool {
        guard let store = copy.store else { return true }
        do throws(StoreError) {
            let row = try CatalogView(store).chunk(key.name.whole, in: key.slot)
            return (row?.references ?? 0) > 0
        } catch { return true }
    }

    /// Deletes a copy permanently. Returns `false` if there is none of that name.
    func dismiss(_ requested: [UInt8]) async throws -> Bool {
        guard let name = self.names.first(where: { $0.utf8.elementsEqual(requested) }) else {
            return false
        }
        let path = "\(self.directory)/\(name)"
        try await self.environment.withFiles { files in
            self.copies.withLock { $0[name] }?.store?.close()
            // Half a copy must not pass for one after a crash.
            if try files.status(path) != nil { try files.rename(path, to: path + Self.partial) }
            try files.syncDirectory(self.directory)
            self.copies.withLock { $0[name] = nil }
            try files.removeTree(path + Self.partial)
        }
        self.logger.warning("dismissed a replica that was set aside", ["name": name])
        return true
    }
}
