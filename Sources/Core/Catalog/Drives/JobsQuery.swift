import OrderedStorage
import Primitives
import Wire

/// Returns a user's jobs, including those that finished within the last day.
@Wire public struct JobsQuery: Query {
    public static let rules = QueryRules(tag: 55, mayAnswerFromMemory: false)

    @Label("of") public let user: UserName

    public var slot: Slot? { self.user.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[DriveJob]> {
        .found(try view.jobs(of: self.user))
    }
}
