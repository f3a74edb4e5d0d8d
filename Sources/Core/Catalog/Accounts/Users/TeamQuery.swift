import OrderedStorage
import Primitives
import Wire

/// Returns a team and its members.
@Wire public struct TeamQuery: Query {
    public static let rules = QueryRules(tag: 53, mayAnswerFromMemory: true)

    @Label("_") public let name: UserName

    public var slot: Slot? { self.name.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Team> {
        QueryResult(try view.users.team(self.name))
    }
}

/// Returns one page of the teams in this Raft group, ordered by slot and name. Only the previous
/// release sends it, while the global index is incomplete.
@Wire public struct TeamsQuery: Query {
    public static let rules = QueryRules(tag: 54, mayAnswerFromMemory: false)

    public private(set) var after: UserName?
    @Limit(CatalogLimits.usersPage) public private(set) var limit: Int = CatalogLimits.usersPage

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<TeamsPage> {
        let teams = try view.ownedPage(of: Tables.teams, after: self.after, limit: self.limit)
        return .found(TeamsPage(teams, of: try view.ownedSlots()))
    }
}

public typealias TeamsPage = GroupPage<Team, UserName>
