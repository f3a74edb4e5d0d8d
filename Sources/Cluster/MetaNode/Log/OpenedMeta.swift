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

/// A meta node's stores, opened and verified at startup.
///
/// Each group has a Raft log in the shared store `raft/`, and a *state*: its rows, in a store of
/// its own. A state that is replaced, as by a snapshot, gets the next *generation* and with it a
/// new directory. The log's metadata names the current generation.
struct OpenedMeta: Sendable {
    struct Group: Sendable {
        let state: GroupState
        let metadata: RaftLogTables.Metadata
        let log: RestoredLog
        let applied: LogIndex
        /// The configuration at the applied index.
        var members: Configuration
        let finding: ReplicaFinding
        /// Whether the log's store has corrupt blocks.
        let isStoreCorrupt: Bool
        let logSizes: LogSizes
        let position: AppliedPosition
    }

    let tables: RaftLogTables
    let groups: [Group]
    let disk: DiskSpaceRule
    let ballast: Ballast
}

extension OpenedMeta.Group {
    /// Opens the group's current state, or an empty one, and verifies its log. Blocking.
    init(
        _ group: GroupID, _ tables: RaftLogTables, _ settings: MetaSettings,
        _ stores: any StoreFactory, _ files: any FileSystem
    ) throws {
        let row = try tables.metadata(of: group)
        let generation = row?.stateGeneration ?? 0
        // A re-added replica starts without a state. Its directory can only hold one that was never
        // installed.
        if row?.isRemoved == true {
            try FoundState.clear(group, generation, settings, files)
        }
        let found = try FoundState(group, generation, settings, stores, files)
        // A store that stayed open after an error would make every retry fail.
        var openStore = found.state?.store
        defer { openStore?.close() }
        let restored: RaftLogTables.Restored
        do throws(StoreError) {
            restored = try tables.restore(
                group, applied: found.applied, stateError: found.error)
        } catch { throw MetaError.store("group \(group): \(error)") }
        guard restored.finding.verdict != .dead else {
            throw MetaError.damaged("group \(group): \(restored.finding)")
        }
        if restored.metadata.stateGeneration != generation {
            // An uninstalled snapshot may occupy the new generation's directory. Remove it before
            // the metadata points there.
            try FoundState.clear(group, restored.metadata.stateGeneration, settings, files)
        }
        do throws(StoreError) {
            if !restored.repairs.isEmpty { try tables.store.write(restored.repairs, .synced) }
        } catch { throw MetaError.store("group \(group): \(error)") }
        var metadata = restored.metadata
        // The replica's first write persists this.
        metadata.isRemoved = false
        let (state, applied) = try found.resolved(
            on: group, metadata.stateGeneration, settings, stores, files)
        openStore = state.store
        let members = try state.configuration() ?? settings.firstConfiguration(of: group)
        let position = try state.durablePosition() ?? .start
        self.init(
            state: state, metadata: metadata, log: restored.log, applied: applied,
            members: members, finding: restored.finding, isStoreCorrupt: restored.isStoreCorrupt,
            logSizes: restored.logSizes, position: position)
        openStore = nil
    }
}

/// A state as found on disk at startup.
private struct FoundState {
    /// `nil` if the store could not be opened.
    let state: GroupState?
    /// The durable applied index, or zero if it is unreadable.
    let applied: LogIndex
    /// Why the state is unreadable, if it is.
    let error: String?

    init(
        _ group: GroupID, _ generation: UInt64, _ settings: MetaSettings,
        _ stores: any StoreFactory, _ files: any FileSystem
    ) throws {
        let state: GroupState
        do {
            state = try GroupState(opening: group, generation, settings, stores, files)
        } catch MetaError.damaged(let reason) {
            (self.state, self.applied, self.error) = (nil, .zero, reason)
            return
        }
        do throws(RaftLogTables.Failure) {
            let applied = try state.durablyApplied()
            let members = try state.configuration() ?? settings.firstConfiguration(of: group)
            // Otherwise the replay would stop at the same corrupt block as the last process. A sole
            // voter keeps its state, because nothing could replace it.
            if settings.isAfterDiskFailure, members.voters != [settings.node] {
                let found: String?
                do throws(StoreError) { found = try state.store.findCorruption() } catch {
                    throw .store(error)
                }
                if let found { throw .damaged(group: group, found) }
            }
            (self.state, self.applied, self.error) = (state, applied, nil)
        } catch {
            switch error {
            case .damaged(_, let reason), .store(.corrupt(let reason)):
                (self.state, self.applied, self.error) = (state, .zero, reason)
            case .store(let failure):
                state.store.close()
                throw MetaError.store("group \(group): \(failure)")
            }
        }
    }

    /// Returns the state to continue with and its applied index: this one, or an empty one of a
    /// later generation. An unreadable state is moved to `damaged/` for inspection.
    func resolved(
        on group: GroupID, _ generation: UInt64, _ settings: MetaSettings,
        _ stores: any StoreFactory, _ files: any FileSystem
    ) throws -> (GroupState, LogIndex) {
        if let state = self.state, state.generation == generation { return (state, self.applied) }
        self.state?.store.close()
        if self.error != nil { try Self.setAside(group, before: generation, settings, files) }
        return (try GroupState(opening: group, generation, settings, stores, files), .zero)
    }

    static func clear(
        _ group: GroupID, _ generation: UInt64, _ settings: MetaSettings, _ files: any FileSystem
    ) throws {
        let path = "\(settings.directory)/\(GroupState.directory(of: group, generation))"
        guard try files.status(path) != nil else { return }
        try files.removeTree(path)
        try files.syncDirectory(settings.directory + "/state")
    }

    private static func setAside(
        _ group: GroupID, before generation: UInt64, _ settings: MetaSettings,
        _ files: any FileSystem
    ) throws {
        let name = GroupState.name(of: group, generation - 1)
        let aside = settings.directory + "/damaged"
        try files.makeDirectoryDurably(aside)
        try files.removeTree("\(aside)/\(name)")
        try files.rename("\(settings.directory)/state/\(name)", to: "\(aside)/\(name)")
        try files.syncDirectory(aside)
        try files.syncDirectory(settings.directory + "/state")
    }
}

extension GroupState {
    /// Opens or creates the state of a generation. Blocking.
    init(
        opening group: GroupID, _ generation: UInt64, _ settings: MetaSettings,
        _ stores: any StoreFactory, _ files: any FileSystem
    ) throws {
        let store = try OpenedMeta.open(
            "\(settings.directory)/\(Self.directory(of: group, generation))", Self.options,
            stores, files)
        self.init(
            group: group, generation: generation, store: store,
            invalidationsKept: settings.log.invalidationsKept)
    }

    package static let options = StoreOptions(families: CatalogFamilies.all, isLogged: false)
}

/// An error that prevents a replica or the meta role from starting.
package enum MetaError: Error, Equatable, Sendable, CustomStringConvertible {
    /// The log or state does not match what the disk had acknowledged.
    case damaged(String)
    case store(String)

    package var description: String {
        switch self {
        case .damaged(let reason): "damaged metadata: \(reason)"
        case .store(let reason): reason
        }
    }

    /// Classifies an error from opening the stores.
    init(_ error: any Error) {
        switch error {
        case let error as MetaError: self = error
        case RaftLogTables.Failure.damaged: self = .damaged("\(error)")
        default: self = .store("\(error)")
        }
    }
}

extension OpenedMeta {
    /// Opens `raft/` and `state/<group>-<generation>/`, and verifies every log. Blocking.
    init(_ settings: MetaSettings, stores: any StoreFactory, _ files: any FileSystem) throws {
        self.ballast = Ballast(
            files: files, directory: settings.directory, bytes: settings.disk.ballastBytes)
        try files.makeDirectoryDurably(settings.directory)
        // Do this first, because opening the stores needs free space.
        self.disk = try DiskSpaceRule(settings.disk, self.ballast)
        let directory = RaftLogDirectory(settings.directory, stores, files)
        let tables = try directory.open()
        // Everything read from here on is treated as durable. But after a crash between a write and
        // its sync, the data may be only in the page cache, and after a failed sync it may never be
        // written (Rebello et al., ATC '20). RocksDB's recovery rewrites its log into new, synced
        // tables; this flush covers the rest.
        do throws(StoreError) { try tables.store.flush() } catch {
            throw MetaError.store("raft: \(error)")
        }
        let allMetadata = try tables.allMetadata()
        // Replicas that were added or removed have metadata rows. A founding voter also has
        // replicas without one. A node that joined later learns its replicas from group 0.
        let first = settings.voters.contains(settings.node) ? settings.groups : []
        let groups = try Self.openGroups(
            Set(first).union(allMetadata.keys).filter { allMetadata[$0]?.isRemoved != true },
            tables, settings, stores, files)
        if groups.contains(where: \.isStoreCorrupt) {
            (self.tables, self.groups) = try directory.salvage(
                of: groups, allMetadata, from: tables)
        } else {
            (self.tables, self.groups) = (tables, groups)
        }
        try Self.removeLeftovers(besides: self.groups.map(\.state), settings, files)
    }

    /// Opens the replicas. If one is damaged, the other states are read in full too. Followers
    /// hardly read theirs, so damage would stay hidden until one of them leads.
    private static func openGroups(
        _ ids: Set<GroupID>, _ tables: RaftLogTables, _ settings: MetaSettings,
        _ stores: any StoreFactory, _ files: any FileSystem
    ) throws -> [Group] {
        let groups = try ids.sorted().map { try Group($0, tables, settings, stores, files) }
        guard !settings.isAfterDiskFailure, groups.contains(where: { !$0.finding.isHealthy })
        else { return groups }
        var thorough = settings
        thorough.isAfterDiskFailure = true
        return try groups.map { group in
            guard group.finding.isHealthy else { return group }
            group.state.store.close()
            return try Group(group.state.group, tables, thorough, stores, files)
        }
    }

    /// Removes obsolete states, outgoing snapshots and stale incoming ones. An incoming snapshot
    /// for the next generation is kept, so that its transfer can resume.
    private static func removeLeftovers(
        besides states: [GroupState], _ settings: MetaSettings, _ files: any FileSystem
    ) throws {
        let named = Set(states.map { GroupState.name(of: $0.group, $0.generation) })
        let coming = Set(states.map { GroupState.name(of: $0.group, $0.generation + 1) })
        try files.removeTree("\(settings.directory)/\(SnapshotDirectories.outgoing)")
        for (name, kept) in [("state", named), (SnapshotDirectories.incoming, coming)] {
            let directory = "\(settings.directory)/\(name)"
            guard try files.status(directory) != nil else { continue }
            for name in try files.list(directory) where !kept.contains(name) {
                try files.removeTree("\(directory)/\(name)")
            }
        }
    }

    /// Logs and counts the replicas that were found damaged.
    func reportDamage(to counters: MetaCounters, _ logger: Logger) {
        for group in self.groups where !group.finding.isHealthy {
            counters.damagedReplicas.add()
            logger.warning(
                "found a damaged replica at startup",
                ["group": group.state.group, "reason": "\(group.finding)"])
        }
    }

    static func open(
        _ directory: String, _ options: StoreOptions, _ stores: any StoreFactory,
        _ files: any FileSystem
    ) throws -> any OrderedStore {
        // Without a durable directory entry, a power failure would lose even synced data.
        try files.makeDirectoryDurably(directory)
        do throws(StoreError) { return try stores.open(directory, options) } catch {
            switch error {
            case .corrupt(let reason): throw MetaError.damaged("\(directory): \(reason)")
            case .device, .full, .misuse, .aborted: throw MetaError.store("\(directory): \(error)")
            }
        }
    }
}

extension GroupState {
    /// Returns the configuration at the applied index, or `nil` if it never changed. Blocking.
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

    /// Returns the durable applied index. Blocking.
    func durablyApplied() throws(RaftLogTables.Failure) -> LogIndex {
        try self.durablePosition()?.index ?? .zero
    }

    /// Returns the durable applied position. Blocking.
    func durablePosition() throws(RaftLogTables.Failure) -> AppliedPosition? {
        let row: [UInt8]?
        do throws(StoreError) {
            row = try self.store.getDurable(CatalogFamilies.rows, RowSchema.appliedKey)
        } catch { throw .store(error) }
        guard let row else { return nil }
        do throws(FormatError) { return try AppliedPosition(decoding: row) } catch {
            throw .damaged(group: self.group, "the applied position cannot be read: \(error)")
        }
    }

    /// Flushes the state. Returns the last entry that the log may drop within `bounds`, or `nil` if
    /// there is none. Blocking.
    ///
    /// - Parameter applied: The applied index that the replica knows of. The state may be further
    ///   ahead, but the replica still needs those entries.
    func makeDurable(
        applied: LogIndex, _ bounds: TruncationBounds, _ tables: RaftLogTables
    ) throws(RaftLogTables.Failure) -> LogAnchor? {
        do throws(StoreError) { try self.store.flush() } catch { throw .store(error) }
        let durable = try self.durablyApplied()
        let last = bounds.lastTruncatable(durable: min(durable, applied))
        guard last > .zero else { return nil }
        return try tables.anchor(of: last, in: self.group)
    }
}
