import OrderedStorage
import Primitives
import Wire

/// Returns a team and its members.
@Wire package struct TeamQuery: Query {
    package static let rules = QueryRules(tag: 53, mayAnswerFromMemory: true)

    @Label("_") package let name: UserName

    package var slot: Slot? { self.name.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Team> {
        try view.users.team(self.name).map { .found($0) } ?? .absent
    }
}

/// Returns one page of the teams in this Raft group, ordered by slot and name.
@Wire package struct TeamsQuery: Query {
    package static let rules = QueryRules(tag: 54, mayAnswerFromMemory: false)

    package private(set) var after: UserName?
    @Limit(CatalogLimits.usersPage) package private(set) var limit: Int = CatalogLimits.usersPage

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<TeamsPage> {
        let teams = try view.ownedPage(of: Tables.teams, after: self.after, limit: self.limit)
        return .found(TeamsPage(teams, of: try view.ownedSlots()))
    }
}

package typealias TeamsPage = GroupPage<Team, UserName>
