import Catalog
import IORuntime
import Primitives

/// Calls to a group that share a `FairBudget` at the node that makes them.
package enum CallClass: Sendable {
    case commands
    /// See `CommandTable.urgentTags`.
    case revocations
    case lookups
    case scans
    case searches
    /// Calls that occupy a leader's event loop for milliseconds.
    case bulk

    /// The calls of one class to a set's groups, which one node may lead. All classes together stay
    /// below `PeerLimits.callsInFlight`.
    private static let maxCallsInAll = 1_280

    init(_ command: CommandRules) {
        self = CommandTable.urgentTags.contains(command.tag) ? .revocations : .commands
    }

    package init(_ query: AnyQuery) {
        let rules = query.rules
        let isSearch = rules.tag == SearchQuery.rules.tag
        self = rules.mayAnswerFromMemory ? .lookups : isSearch ? .searches : .scans
    }

    var resource: SharedResource {
        switch self {
        case .commands, .revocations: .commands
        case .lookups, .scans, .bulk: .queries
        case .searches: .searches
        }
    }

    /// Returns the budget of calls in flight to one group. Commands can't fill a `CommandWindow`.
    func makeBudget(groupCount: Int) -> FairBudget {
        let share = min(256, Self.maxCallsInAll / max(groupCount, 1))
        let capacity =
            switch self {
            case .commands, .lookups: max(share, 8)
            case .scans: max(share / 4, 4)
            case .revocations, .searches: 8
            case .bulk: 2
            }
        return FairBudget(self.resource, capacity: capacity, reserve: max(capacity / 2, 4))
    }
}
