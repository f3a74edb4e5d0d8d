import OrderedStorage
import Primitives
import Wire

/// Returns a user's sessions that are neither expired nor revoked.
@Wire public struct UserSessionsQuery: Query {
    public static let rules = QueryRules(tag: 51, mayAnswerFromMemory: false)

    @Label("of") public let user: UserName

    public var slot: Slot? { self.user.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[UserSession]> {
        guard let user = try view.users.user(self.user) else { return .absent }
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        return .found(
            try view.users.sessions(of: self.user).filter {
                $0.epoch == user.sessionEpoch && $0.expires > now
            })
    }
}
