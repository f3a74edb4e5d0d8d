import OrderedStorage
import Primitives
import Wire

/// Names the user who approved an app's sign-in in a browser.
///
/// The app polls without knowing its user, so this row is in the slot of the sign-in's ID. It only
/// leads to the user's pending session, which has the same ID, and grants nothing itself.
@Wire public struct LoginApproval: WireMessage, Equatable {
    /// How long an approval and its pending session wait for the app.
    public static let lifetimeSeconds: UInt32 = 20 * 60

    public let user: UserName
    public let expires: Timestamp

    fileprivate static func slot(of login: TokenHash) -> Slot {
        Slot(rawValue: UInt16(login.sha256[0]) << 8 | UInt16(login.sha256[1]))
    }
}

/// Records who approved an app's sign-in. The first approval wins.
@Wire public struct ApproveLogin: Command {
    public static let rules = CommandRules(tag: 206, scope: .dataGroups, proposer: .edge)

    @Label("_") public let login: TokenHash
    @Label("by") public let user: UserName

    public enum Outcome: UInt8, CommandOutcome {
        case loginApproved = 206
        case approvedByAnotherUser = 207
    }

    public var slot: Slot? { LoginApproval.slot(of: self.login) }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = Tables.loginApprovals[LoginApproval.slot(of: self.login), self.login.sha256]
        if let first = try entry.view.get(key) {
            return first.user == self.user ? .loginApproved : .approvedByAnotherUser
        }
        let approval = LoginApproval(
            user: self.user, expires: entry.now + .seconds(Int64(LoginApproval.lifetimeSeconds)))
        try entry.set(key, to: approval)
        return .loginApproved
    }
}

/// Looks up the approval of a sign-in.
@Wire public struct LoginApprovalQuery: Query {
    public static let rules = QueryRules(tag: 206, mayAnswerFromMemory: true)

    @Label("_") public let login: TokenHash

    public var slot: Slot? { LoginApproval.slot(of: self.login) }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<LoginApproval> {
        let key = Tables.loginApprovals[LoginApproval.slot(of: self.login), self.login.sha256]
        return QueryResult(try view.get(key))
    }
}
