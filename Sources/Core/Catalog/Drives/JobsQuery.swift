import OrderedStorage
import Primitives
import Wire

/// Returns a user's jobs, including the latest that finished within the last day.
@Wire public struct JobsQuery: Query {
    public static let rules = QueryRules(tag: 55, mayAnswerFromMemory: false)

    @Label("of") public let user: UserName
    /// The only job to return, or `nil` for all.
    public private(set) var id: UInt64?

    public var slot: Slot? { self.user.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[DriveJob]> {
        guard let id else { return .found(try view.jobs(of: self.user)) }
        return .found(try view.get(Tables.jobs[self.user.drive, id]).map { [$0] } ?? [])
    }
}
