import OrderedStorage
import Primitives
import Wire

/// Returns a team and its members.
package struct TeamQuery: Query {
    package static let rules = QueryRules(tag: 53, answerTag: 53, mayAnswerFromMemory: true)

    package let name: UserName
    package init(_ name: UserName) { self.name = name }

    package var slot: Slot? { self.name.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Team> {
        try view.users.team(self.name).map { .found($0) } ?? .absent
    }
}

/// Returns one page of the teams in this Raft group, ordered by slot and name.
package struct TeamsQuery: Query {
    package static let rules = QueryRules(tag: 54, answerTag: 54, mayAnswerFromMemory: false)

    package let after: UserName?
    /// At most `CatalogLimits.usersPage`.
    package let limit: Int

    package init(after: UserName? = nil, limit: Int = CatalogLimits.usersPage) {
        self.after = after
        self.limit = limit
    }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<TeamsPage> {
        let rows = view.scan(CatalogKeys.teams, after: self.after.map { CatalogKeys.team($0) })
        let teams = try PageBudget(self.limit, in: view).page(of: rows) {
            (row) throws(StoreError) -> (Team?, UserName) in
            let team = try row.decoded(as: Team.self)
            return (try view.owns(team.name.slot) ? team : nil, team.name)
        }
        return .found(TeamsPage(teams, of: try view.ownedSlots()))
    }
}

package typealias TeamsPage = GroupPage<Team, UserName>

extension TeamQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.name) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try UserName(from: &reader))
    }
}

extension TeamsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.usersPage))
    }
}
