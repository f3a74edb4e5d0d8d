import Catalog
import Consensus
import IORuntime
import OrderedStorage
import Primitives

/// A completely fetched snapshot, ready to be moved into `state/` and opened.
struct FetchedSnapshot: Sendable {
    let group: GroupID
    let generation: UInt64
    let manifest: SnapshotManifest
    let settings: MetaSettings
    let stores: any StoreFactory
    let files: any FileSystem

    /// The state's final directory.
    var place: String {
        "\(self.settings.directory)/\(GroupState.directory(of: self.group, self.generation))"
    }

    /// Moves and opens the state. Returns it with its applied position and members. Blocking.
    func open() throws -> (GroupState, AppliedPosition, Configuration) {
        try self.moveToPlace()
        let state = try GroupState(
            opening: self.group, self.generation, self.settings, self.stores, self.files)
        do {
            guard let applied = try state.durablePosition(),
                LogPosition(term: applied.term, index: applied.index)
                    == self.manifest.anchor.position
            else { throw SnapshotError.otherState }
            let first = self.settings.firstConfiguration(of: self.group)
            return (state, applied, try state.configuration() ?? first)
        } catch {
            state.store.close()
            throw error
        }
    }

    private func moveToPlace() throws {
        let name = GroupState.name(of: self.group, self.generation)
        let incoming = "\(self.settings.directory)/\(SnapshotDirectories.incoming)"
        // An earlier attempt may have left a state here.
        try self.files.removeTree(self.place)
        try self.files.rename("\(incoming)/\(name)", to: self.place)
        try self.files.syncDirectory("\(self.settings.directory)/state")
        try self.files.syncDirectory(incoming)
    }
}

/// The Raft state with which a replica continues after its state machine is replaced.
struct StateExchange {
    let rows: LogRowChange.Kind
    let hardState: HardState
    let log: RestoredLog
    let applied: LogIndex
    let logSizes: LogSizes
}

extension GroupDriver {
    func resume(
        from exchange: StateExchange, with state: GroupState, _ members: Configuration,
        _ settings: MetaSettings, _ environment: any Environment
    ) {
        self.replica.replace(
            with: Self.makeReplica(
                of: state, exchange.hardState, exchange.log, exchange.applied, members, settings,
                environment))
        self.state = state
        self.applied = exchange.applied
        self.flushing.unflushedBytes = 0
        self.logSizes = exchange.logSizes
        // Resume waiters now, since the next entry may be a long time coming.
        state.feed.begin(at: exchange.applied)
        // The snapshot may or may not contain the pending proposals.
        self.waiters.endProposals()
        self.waiters.answerReads(applied: self.applied)
    }
}
