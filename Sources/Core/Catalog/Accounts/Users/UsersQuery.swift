import OrderedStorage
import Primitives
import Wire

/// Returns one page of the users in this Raft group, ordered by slot and name.
@Wire public struct UsersQuery: Query {
    public static let rules = QueryRules(tag: 49, mayAnswerFromMemory: false)

    public private(set) var after: UserName?
    @Limit(CatalogLimits.usersPage) public private(set) var limit: Int = CatalogLimits.usersPage

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<UsersPage> {
        let rows = view.scan(Tables.users.all.after(self.after))
        let users = try PageBudget(self.limit, in: view).page(of: rows) {
            (pair) throws(StoreError) -> (ListedUser?, UserName) in
            let user = try pair.value()
            return (try view.owns(user.name.slot) ? view.users.listed(user) : nil, user.name)
        }
        return .found(UsersPage(users, of: try view.ownedSlots()))
    }

    public static func withoutSecrets(_ answer: UsersPage) -> UsersPage {
        answer.map(ListedUserQuery.withoutSecrets)
    }
}

/// Returns one user as `UsersQuery` lists them.
@Wire public struct ListedUserQuery: Query {
    public static let rules = QueryRules(tag: 62, mayAnswerFromMemory: true)

    @Label("_") public let name: UserName

    public var slot: Slot? { self.name.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ListedUser> {
        QueryResult(try view.users.user(self.name).map(view.users.listed))
    }

    public static func withoutSecrets(_ answer: ListedUser) -> ListedUser {
        answer.with(\.user, answer.user.withoutSecrets)
    }
}

extension UsersView {
    fileprivate func listed(_ user: User) throws(StoreError) -> ListedUser {
        let drive = self.view.drive(user.name.drive)
        let row = try drive.row()
        return ListedUser(
            user: user, hasTwoFactor: try self.twoFactor(of: user.name) != nil,
            usedBytes: (try drive.item(.root)?.bytes ?? 0) &+ (row?.reservedBytes ?? 0),
            quotaBytes: row?.quotaBytes,
            isUninvited: user.password == nil && user.sessionEpoch == 0 && user.invitation == nil
                && user.lastSignIn == nil)
    }
}

/// A user, and what administrators see of their other rows.
@Wire public struct ListedUser: WireMessage, Equatable {
    public var user: User
    public let hasTwoFactor: Bool
    /// The bytes that count against the quota of the user's drive.
    public let usedBytes: UInt64
    public let quotaBytes: UInt64?
    /// Whether the user has never had a way to sign in, because their creation was interrupted.
    public var isUninvited = false
}

public typealias UsersPage = GroupPage<ListedUser, UserName>
