import Catalog
import OrderedStorage
import Primitives
import Synchronization

/// One group's state machine and its store: everything needed to apply entries and answer queries
/// in the blocking pool.
package struct GroupState: Sendable {
    package let group: GroupID
    /// A number that increases whenever the group's state is replaced, as by a snapshot.
    package let generation: UInt64
    package let store: WatchedStore
    /// The store as evaluating and applying read it. See `RowCache`.
    let cachedRows: any OrderedReader
    let catalog: Catalog
    let evaluations = RecentEvaluations()
    let feed: InvalidationFeed
    let watch = SlotWatch()
    let soleVoter = SoleVoter()
    let follower = FollowerStanding()
    let slotChanges = SlotChanges()

    /// - Parameter invalidationsKept: The capacity of the invalidation feed, in names.
    init(
        group: GroupID, generation: UInt64, store: any OrderedStore, invalidationsKept: Int
    ) {
        self.feed = InvalidationFeed(capacity: invalidationsKept)
        self.group = group
        self.generation = generation
        self.store = WatchedStore(store)
        self.cachedRows = self.store.cachedReader()
        self.catalog = Catalog(group: group)
    }

    /// Returns a state's directory, relative to the meta directory.
    static func directory(of group: GroupID, _ generation: UInt64) -> String {
        "state/\(Self.name(of: group, generation))"
    }

    static func name(of group: GroupID, _ generation: UInt64) -> String {
        "\(group)-\(generation)"
    }

    /// Parses the name of a state's directory.
    package static func parse(name: String) -> (group: GroupID, generation: UInt64)? {
        let parts = name.splitBytes(separator: "-")
        guard parts.count == 2, let group = UInt32(parts[0]), let generation = UInt64(parts[1])
        else { return nil }
        return (GroupID(group), generation)
    }
}

/// Thread-safe access to the states of a node's groups. A state can be replaced or removed at any
/// time; reads from it succeed until its store is closed, and then throw.
package final class GroupStates: Sendable {
    private let states: Mutex<[GroupID: GroupState]>
    /// Group 0's table as of an applied index. Every group's leader reads it each second.
    let groupTable = Mutex<(applied: LogIndex?, table: GroupTable?)>((nil, nil))
    /// Whether the states are from a copy of the data directory, and the drives may have yet to be
    /// marked as restored.
    package let mayBeRolledBack = Atomic(false)
    private let rowCacheBytes: Int

    /// - Parameter rowCacheBytes: The memory that the states' caches of rows share equally.
    init(_ states: [GroupState], rowCacheBytes: Int) {
        self.rowCacheBytes = rowCacheBytes
        self.states = Mutex(
            Dictionary(uniqueKeysWithValues: states.map { ($0.group, $0) }))
        self.divideMemory()
    }

    /// The groups that have a state on this node, sorted.
    package var groups: [GroupID] { self.states.withLock { $0.keys.sorted() } }

    /// All states, sorted by group.
    package var all: [GroupState] {
        self.states.withLock { states in states.values.sorted { $0.group < $1.group } }
    }

    package subscript(group: GroupID) -> GroupState? { self.states.withLock { $0[group] } }

    /// Adds or replaces a group's state.
    func put(_ state: GroupState) {
        self.states.withLock { $0[state.group] = state }
        self.divideMemory()
    }

    func remove(_ group: GroupID) {
        self.states.withLock { $0[group] = nil }
        self.divideMemory()
    }

    private func divideMemory() {
        let states = self.all
        for state in states { state.store.cache.limit(toBytes: self.rowCacheBytes / states.count) }
    }
}
