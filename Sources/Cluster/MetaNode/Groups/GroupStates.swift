import Catalog
import OrderedStorage
import Primitives
import Synchronization

/// The state machine of one group on its store: what the pool needs to apply entries and to answer
/// queries.
package struct GroupState: Sendable {
    package let group: GroupID
    /// The number of this state among the group's states. A state that comes with a snapshot has a
    /// higher number.
    package let generation: UInt64
    package let store: any OrderedStore
    let catalog: Catalog
    let feed: InvalidationFeed
    /// Records the rows that are written here, for a mover of slots.
    let watch = SlotWatch()

    /// - Parameter invalidationsKept: how many invalidated names the feed keeps.
    init(
        group: GroupID, generation: UInt64, store: any OrderedStore, invalidationsKept: Int
    ) {
        self.feed = InvalidationFeed(capacity: invalidationsKept)
        self.group = group
        self.generation = generation
        self.store = store
        self.catalog = Catalog(group: group)
    }

    /// The state's directory, below the directory of the meta role.
    static func directory(of group: GroupID, _ generation: UInt64) -> String {
        "state/\(Self.name(of: group, generation))"
    }

    static func name(of group: GroupID, _ generation: UInt64) -> String {
        "\(group)-\(generation)"
    }
}

/// The states of a node's groups, for callers that don't wait for a turn. A state can be exchanged
/// or removed at any time. A caller that has one can continue to read it, and gets a fault once its
/// store is closed.
package final class GroupStates: Sendable {
    private let states: Mutex<[GroupID: GroupState]>

    init(_ states: [GroupState]) {
        self.states = Mutex(
            Dictionary(uniqueKeysWithValues: states.map { ($0.group, $0) }))
    }

    /// The groups that have a state here, in order.
    package var groups: [GroupID] { self.states.withLock { $0.keys.sorted() } }

    /// All states, in the order of their groups.
    package var all: [GroupState] {
        self.states.withLock { states in states.values.sorted { $0.group < $1.group } }
    }

    package subscript(group: GroupID) -> GroupState? { self.states.withLock { $0[group] } }

    /// Adds a state, or replaces the one that the group had.
    func put(_ state: GroupState) { self.states.withLock { $0[state.group] = state } }

    func remove(_ group: GroupID) { self.states.withLock { $0[group] = nil } }
}
