import Catalog
import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Placement
import Primitives
import Telemetry
import Wire

/// A meta node's stores, opened and verified in the blocking pool.
struct OpenedMeta: Sendable {
    struct Group: Sendable {
        let state: GroupState
        let standing: RaftLogTables.Standing
        let log: RestoredLog
        let applied: LogIndex
        /// The configuration at the applied index.
        let members: Configuration
        /// What was found of the replica.
        let finding: ReplicaFinding
        /// The log's store cannot read all of its blocks.
        let isStoreCorrupt: Bool
        let logSizes: LogSizes
        /// See `AppliedPosition.digest`.
        let digest: UInt64
    }

    let tables: RaftLogTables
    let groups: [Group]
    let disk: DiskSpaceRule
    let ballast: Ballast
}

extension OpenedMeta.Group {
    /// Opens the state that the group's row names, or an empty one, and verifies the log. Blocking.
    init(
        _ group: GroupID, _ tables: RaftLogTables, _ settings: MetaSettings,
        _ stores: any StoreFactory, _ files: any FileSystem
    ) throws(MetaError) {
        let row = try MetaError.of { () throws(RaftLogTables.Failure) in
            try tables.standing(of: group)
        }
        let generation = row?.stateGeneration ?? 0
        // A replica that was removed is added again without a state. Its directory can contain only
        // a state that was never installed.
        if row?.isRemoved == true {
            try FoundState.clear(group, generation, settings, files)
        }
        let found = try FoundState(group, generation, settings, stores, files)
        let restored: RaftLogTables.Restored
        do throws(StoreError) {
            restored = try tables.restore(
                group, applied: found.applied, stateError: found.error)
        } catch { throw .store("group \(group): \(error)") }
        guard restored.finding.verdict != .dead else {
            throw .damaged("group \(group): \(restored.finding)")
        }
        if restored.standing.stateGeneration != generation {
            // A snapshot that was not installed may have left a state there. It must go before a
            // row names the directory.
            try FoundState.clear(group, restored.standing.stateGeneration, settings, files)
        }
        do throws(StoreError) {
            if !restored.repairs.isEmpty { try tables.store.write(restored.repairs, .synced) }
        } catch { throw .store("group \(group): \(error)") }
        var standing = restored.standing
        // The first write of the replica records that it was added again.
        standing.isRemoved = false
        let (state, applied) = try found.going(
            on: group, standing.stateGeneration, settings, stores, files)
        let members = try MetaError.of { () throws(RaftLogTables.Failure) in
            try state.configuration() ?? settings.firstConfiguration
        }
        let digest = try MetaError.of { () throws(RaftLogTables.Failure) in
            try state.durablePosition()?.digest ?? 0
        }
        self.init(
            state: state, standing: standing, log: restored.log, applied: applied,
            members: members, finding: restored.finding, isStoreCorrupt: restored.isStoreCorrupt,
            logSizes: restored.logSizes, digest: digest)
    }
}

/// A state as it was found in its directory.
private struct FoundState {
    /// Nil when the store does not open.
    let state: GroupState?
    /// The last entry that the state holds durably. Zero when that cannot be read.
    let applied: LogIndex
    /// Why the state cannot be read. Nil when it can.
    let error: String?

    init(
        _ group: GroupID, _ generation: UInt64, _ settings: MetaSettings,
        _ stores: any StoreFactory, _ files: any FileSystem
    ) throws(MetaError) {
        let state: GroupState
        do throws(MetaError) {
            state = try GroupState(opening: group, generation, settings, stores, files)
        } catch {
            switch error {
            case .damaged(let reason):
                (self.state, self.applied, self.error) = (nil, .zero, reason)
                return
            case .store: throw error
            }
        }
        do throws(RaftLogTables.Failure) {
            let applied = try state.durablyApplied()
            (self.state, self.applied, self.error) = (state, applied, nil)
        } catch {
            switch error {
            case .damaged(_, let reason), .store(.corrupt(let reason)):
                (self.state, self.applied, self.error) = (state, .zero, reason)
            case .store(let failure): throw .store("group \(group): \(failure)")
            }
        }
    }

    /// The state with which the group continues, and its last applied entry: this state, or an
    /// empty one of a later generation. A state that cannot be read is moved aside, so that an
    /// operator can examine it.
    func going(
        on group: GroupID, _ generation: UInt64, _ settings: MetaSettings,
        _ stores: any StoreFactory, _ files: any FileSystem
    ) throws(MetaError) -> (GroupState, LogIndex) {
        if let state = self.state, state.generation == generation { return (state, self.applied) }
        self.state?.store.close()
        if self.error != nil { try Self.setAside(group, before: generation, settings, files) }
        return (try GroupState(opening: group, generation, settings, stores, files), .zero)
    }

    static func clear(
        _ group: GroupID, _ generation: UInt64, _ settings: MetaSettings, _ files: any FileSystem
    ) throws(MetaError) {
        let path = "\(settings.directory)/\(GroupState.directory(of: group, generation))"
        do throws(FileError) {
            guard try files.status(path) != nil else { return }
            try files.removeTree(path)
            try files.syncDirectory(settings.directory + "/state")
        } catch { throw .store("\(error)") }
    }

    private static func setAside(
        _ group: GroupID, before generation: UInt64, _ settings: MetaSettings,
        _ files: any FileSystem
    ) throws(MetaError) {
        let name = GroupState.name(of: group, generation - 1)
        let aside = settings.directory + "/damaged"
        do throws(FileError) {
            try files.makeDirectoryDurably(aside)
            try files.removeTree("\(aside)/\(name)")
            try files.rename("\(settings.directory)/state/\(name)", to: "\(aside)/\(name)")
            try files.syncDirectory(aside)
            try files.syncDirectory(settings.directory + "/state")
        } catch { throw .store("\(error)") }
    }
}

extension GroupState {
    /// Opens the state of this generation, or makes it. Blocking.
    init(
        opening group: GroupID, _ generation: UInt64, _ settings: MetaSettings,
        _ stores: any StoreFactory, _ files: any FileSystem
    ) throws(MetaError) {
        let store = try OpenedMeta.open(
            "\(settings.directory)/\(Self.directory(of: group, generation))", Self.options,
            stores, files)
        self.init(
            group: group, generation: generation, store: store,
            invalidationsKept: settings.log.invalidationsKept)
    }

    static let options = StoreOptions(
        families: CatalogFamilies.all, isLogged: false, cacheBytes: MetaSettings.cacheBytes)
}

/// Why the meta role cannot start.
package enum MetaError: Error, Equatable, Sendable {
    /// The log or the state differs from what the disk had confirmed.
    case damaged(String)
    case store(String)

    fileprivate static func of<Value>(
        _ body: () throws(RaftLogTables.Failure) -> Value
    ) throws(MetaError) -> Value {
        do throws(RaftLogTables.Failure) { return try body() } catch {
            switch error {
            case .store(let failure): throw .store("\(failure)")
            case .damaged(let group, let reason): throw .damaged("group \(group): \(reason)")
            }
        }
    }
}

extension OpenedMeta {
    /// Opens `raft/` and `state/<group>-<generation>/`, and verifies every log. Blocking.
    init(
        _ settings: MetaSettings, stores: any StoreFactory, _ files: any FileSystem
    ) throws(MetaError) {
        self.ballast = Ballast(
            files: files, directory: settings.directory, bytes: settings.disk.ballastBytes)
        do throws(FileError) {
            try files.makeDirectoryDurably(settings.directory)
            // This comes first, because opening the stores needs room.
            self.disk = try DiskSpaceRule(settings.disk, self.ballast)
        } catch { throw .store("\(error)") }
        let directory = RaftLogDirectory(settings.directory, stores, files)
        let tables = try directory.open()
        // Everything that is read from now on counts as durable, and is acknowledged as such. But
        // after a process died between a write and its sync, the data may be only in the system's
        // memory. After a failed sync the disk may never get it, because the pages count as clean
        // (Rebello et al., ATC '20). RocksDB writes the content of its log into tables and syncs
        // them as new files. This flush makes sure of the rest.
        do throws(StoreError) { try tables.store.flush() } catch { throw .store("raft: \(error)") }
        let standings = try MetaError.of { () throws(RaftLogTables.Failure) in
            try tables.standings()
        }
        // Replicas that were added while the node ran have rows, and removed ones keep theirs. A
        // node that voted from the beginning also has replicas without rows. A node that joined
        // later learns from group 0's table which replicas it should have.
        let first = settings.firstConfiguration == .unknown ? [] : settings.groups
        let groups = try Set(first).union(standings.keys)
            .filter { standings[$0]?.isRemoved != true }.sorted()
            .map { group throws(MetaError) in
                try Group(group, tables, settings, stores, files)
            }
        if groups.contains(where: \.isStoreCorrupt) {
            (self.tables, self.groups) = try directory.moveWhatIsGood(
                of: groups, standings, from: tables)
        } else {
            (self.tables, self.groups) = (tables, groups)
        }
        try Self.removeRemains(besides: self.groups.map(\.state), settings, files)
    }

    /// Removes what earlier exchanges of states left: states that no row names, copies for other
    /// nodes, and files that were fetched for a generation that is not the next one. The next fetch
    /// continues with the files for the next generation.
    private static func removeRemains(
        besides states: [GroupState], _ settings: MetaSettings, _ files: any FileSystem
    ) throws(MetaError) {
        let named = Set(states.map { GroupState.name(of: $0.group, $0.generation) })
        let coming = Set(states.map { GroupState.name(of: $0.group, $0.generation + 1) })
        do throws(FileError) {
            try files.removeTree("\(settings.directory)/\(SnapshotDirectories.outgoing)")
            for (name, kept) in [("state", named), (SnapshotDirectories.incoming, coming)] {
                let directory = "\(settings.directory)/\(name)"
                guard try files.status(directory) != nil else { continue }
                for name in try files.list(directory) where !kept.contains(name) {
                    try files.removeTree("\(directory)/\(name)")
                }
            }
        } catch { throw .store("\(error)") }
    }

    /// Reports replicas whose disk did not return what it had stored.
    func reportDamage(to counters: MetaCounters, _ logger: Logger) {
        for group in self.groups where !group.finding.isOrdinary {
            counters.damagesFound.add()
            logger.warning(
                "the disk did not give back what it held",
                ["group": group.state.group, "found": "\(group.finding)"])
        }
    }

    static func open(
        _ directory: String, _ options: StoreOptions, _ stores: any StoreFactory,
        _ files: any FileSystem
    ) throws(MetaError) -> any OrderedStore {
        // After a power cut a store would lose even synced data if its directory were gone.
        do throws(FileError) { try files.makeDirectoryDurably(directory) } catch {
            throw .store("\(error)")
        }
        do throws(StoreError) { return try stores.open(directory, options) } catch {
            switch error {
            case .corrupt(let reason): throw .damaged("\(directory): \(reason)")
            case .device(let reason), .full(let reason), .misuse(let reason):
                throw .store("\(directory): \(reason)")
            case .aborted: throw .store("\(directory): \(error)")
            }
        }
    }
}

extension GroupState {
    /// The configuration at the applied index. Nil while it is the first one. Blocking.
    func configuration() throws(RaftLogTables.Failure) -> Configuration? {
        let row: [UInt8]?
        do throws(StoreError) { row = try CatalogView(self.store).configuration() } catch {
            throw .store(error)
        }
        guard let row else { return nil }
        do throws(FormatError) { return try Configuration(decoding: row) } catch {
            throw .damaged(group: self.group, "the configuration cannot be read: \(error)")
        }
    }

    /// The last entry that the state holds durably. Blocking.
    func durablyApplied() throws(RaftLogTables.Failure) -> LogIndex {
        try self.durablePosition()?.index ?? .zero
    }

    /// The applied position that the state holds durably. Blocking.
    func durablePosition() throws(RaftLogTables.Failure) -> AppliedPosition? {
        let row: [UInt8]?
        do throws(StoreError) {
            row = try self.store.getDurable(CatalogFamilies.rows, CatalogKeys.applied)
        } catch { throw .store(error) }
        guard let row else { return nil }
        do throws(FormatError) { return try AppliedPosition(decoding: row) } catch {
            throw .damaged(group: self.group, "the applied position cannot be read: \(error)")
        }
    }

    /// Makes the state durable. Returns the last entry that the log may drop: the state holds it
    /// durably and, within the bounds, no other replica needs it. Nil when the log has to keep all.
    /// Blocking.
    ///
    /// - Parameter applied: the last entry that the replica knows to be applied. The state may be
    ///   further, by entries that the pool has just applied, and the replica still needs those.
    func makeDurable(
        applied: LogIndex, _ bounds: TruncationBounds, _ tables: RaftLogTables
    ) -> Result<LogAnchor?, RaftLogTables.Failure> {
        do throws(RaftLogTables.Failure) {
            do throws(StoreError) { try self.store.flush() } catch { throw .store(error) }
            let durable = try self.durablyApplied()
            let last = bounds.lastNeedless(durable: min(durable, applied))
            guard last > .zero else { return .success(nil) }
            return .success(try tables.anchor(of: last, in: self.group))
        } catch {
            return .failure(error)
        }
    }
}
