import OrderedStorage
import Primitives
import Wire

/// An entry in a user's list of items shared with them. It is informational: the drive's group
/// authorizes all access.
@Wire package struct Share: WireMessage, Equatable {
    /// The most recent notice.
    package let notice: ShareNotice
    package let recorded: Timestamp
    /// When the user lost access. The row is kept for 90 days, so that sync clients learn to remove
    /// their copies.
    package let revoked: Timestamp?
    /// The recipient's answer. In a team's row it applies to the members who haven't answered.
    package var state: ShareState
    /// The answers of a team's members, oldest first.
    @Limit(Self.maxAnswers) var answers: [Answer] = []

    @Wire struct Answer: WireMessage, Equatable {
        let member: UserName
        let isDeclined: Bool
    }

    /// Leaves space for former members. Beyond it, the oldest answer is forgotten.
    static let maxAnswers = 2 * CatalogLimits.usersPerTeam

    /// Returns the share with one user's answer as its state.
    fileprivate func resolved(for user: UserName) -> Share {
        var share = self
        if let answer = self.answers.last(where: { $0.member == user }) {
            share.state = answer.isDeclined ? .declined : .accepted
        }
        share.answers = []
        return share
    }
}

/// Whether a user wants a share on their devices. It doesn't affect their access.
///
/// Raw values are stored and never change. The files API exposes the case names.
package enum ShareState: UInt8, CaseIterable, WireMessage {
    case accepted = 0
    case declined = 1
    /// The user hasn't answered yet.
    case pending = 2
}

/// Returns one page of the items shared with a user, including recently revoked ones.
@Wire package struct SharesQuery: PagedQuery {
    package static let rules = QueryRules(tag: 71, mayAnswerFromMemory: false)

    /// The user or team that the items are shared with.
    package let user: UserName
    /// The user whose answers determine the shares' states.
    package let member: UserName
    package var after: KeySuffix?
    @Limit(CatalogLimits.listPage) package let limit: Int

    package init(
        with user: UserName, for member: UserName? = nil, after: KeySuffix? = nil,
        limit: Int = CatalogLimits.listPage
    ) {
        self.user = user
        self.member = member ?? user
        self.after = after
        self.limit = limit
    }

    package var slot: Slot? { self.user.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<Share, KeySuffix>> {
        let prefix = Tables.shares.prefix(self.user.drive)
        return .found(
            try PageBudget(self.limit, in: view).page(at: prefix, after: self.after?.bytes) {
                (row) throws(StoreError) in
                try row.value().resolved(for: self.member)
            })
    }
}
