import OrderedStorage
import Primitives
import Wire

/// Names the user who approved an app's sign-in in a browser.
///
/// The app polls without knowing its user, so this row is in the slot of the sign-in's ID. It only
/// leads to the user's pending session, which has the same ID, and grants nothing itself.
@Wire package struct LoginApproval: WireMessage, Equatable {
    /// How long an approval and its pending session wait for the app.
    package static let lifetimeSeconds: UInt32 = 20 * 60

    package let user: UserName
    package let expires: Timestamp
}

/// The approvals of sign-ins, by ID.
enum LoginApprovalRows: SlotRowKind {
    static let section: UInt8 = 38
    static let firstByte: CatalogKeys.Kind? = .loginApproval
    static let isIndexed = true

    static func expiry(of value: [UInt8]) throws(FormatError) -> Lifespan? {
        Lifespan(
            until: try LoginApproval(decoding: value).expires,
            for: .seconds(LoginApproval.lifetimeSeconds))
    }

    static func slot(of login: TokenHash) -> Slot {
        Slot(rawValue: UInt16(login.sha256[0]) << 8 | UInt16(login.sha256[1]))
    }

    static func key(of login: TokenHash) -> [UInt8] {
        CatalogKeys.key(.loginApproval) {
            $0.write(self.slot(of: login).rawValue)
            $0.writeRaw(login.sha256)
        }
    }
}

/// Records who approved an app's sign-in. The first approval wins.
@Wire package struct ApproveLogin: Command {
    package static let rules = CommandRules(tag: 206, scope: .dataGroups, proposer: .edge)

    @Label("_") package let login: TokenHash
    @Label("by") package let user: UserName

    package enum Outcome: UInt8, CommandOutcome {
        case loginApproved = 206
        case approvedByAnotherUser = 207
    }

    package var slot: Slot? { LoginApprovalRows.slot(of: self.login) }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = LoginApprovalRows.key(of: self.login)
        if let first = try entry.view.row(CatalogFamilies.rows, key, as: LoginApproval.self) {
            return first.user == self.user ? .loginApproved : .approvedByAnotherUser
        }
        let approval = LoginApproval(
            user: self.user, expires: entry.now + .seconds(Int64(LoginApproval.lifetimeSeconds)))
        try entry.slotRows.set(LoginApprovalRows.self, key, to: approval.encoded)
        return .loginApproved
    }
}

/// Looks up the approval of a sign-in.
@Wire package struct LoginApprovalQuery: Query {
    package static let rules = QueryRules(tag: 206, mayAnswerFromMemory: true)

    @Label("_") package let login: TokenHash

    package var slot: Slot? { LoginApprovalRows.slot(of: self.login) }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<LoginApproval> {
        let key = LoginApprovalRows.key(of: self.login)
        return try view.row(CatalogFamilies.rows, key, as: LoginApproval.self).map { .found($0) }
            ?? .absent
    }
}
