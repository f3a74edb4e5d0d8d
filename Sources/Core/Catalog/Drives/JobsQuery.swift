import OrderedStorage
import Primitives
import Wire

/// Returns a user's jobs, including those that finished within the last day.
@Wire package struct JobsQuery: Query {
    package static let rules = QueryRules(tag: 55, mayAnswerFromMemory: false)

    @Label("of") package let user: UserName

    package var slot: Slot? { self.user.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[DriveJob]> {
        .found(try view.jobs(of: self.user))
    }
}
