import OrderedStorage
import Primitives
import Wire

/// An entry in a user's list of items shared with them. It is informational: the drive's group
/// authorizes all access.
@Wire public struct Share: WireMessage, Equatable {
    /// The most recent notice.
    public let notice: ShareNotice
    public let recorded: Timestamp
    /// When the user lost access. The row is kept for 90 days, so that sync clients learn to remove
    /// their copies.
    public let revoked: Timestamp?
    /// The recipient's answer. In a team's row it applies to the members who haven't answered.
    public var state: ShareState
    /// The answers of a team's members, oldest first.
    @Limit(Self.maxAnswers) var answers: [Answer] = []

    @Wire struct Answer: WireMessage, Equatable {
        let member: UserName
        let isDeclined: Bool
    }

    /// Leaves space for former members. Beyond it, the oldest answer is forgotten.
    static let maxAnswers = 2 * CatalogLimits.usersPerTeam

    /// Separates the shares that the recipient has dealt with from those that anybody can add.
    enum Stage: UInt8, KeyNumber {
        case answered = 1
        case unanswered = 2
        case revokedUnanswered = 3
    }

    /// Returns the share's keys in the index by stage and sender, and in that by fingerprint.
    ///
    /// That order lets `SharesQuery` skip the rest of one sender's unanswered shares, so that a
    /// flood from one user can't bury those of the others.
    func indexKeys(in recipient: BucketName) -> [RowKey<Void>] {
        var stage: Stage = self.revoked == nil ? .unanswered : .revokedUnanswered
        if self.state != .pending || !self.answers.isEmpty { stage = .answered }
        let item = (self.recorded, self.notice.item.drive, self.notice.item.number)
        var keys = [Tables.sharesBySender[recipient, (stage, self.notice.sharedBy), item]]
        if let hash = self.notice.fingerprint {
            keys.append(Tables.sharesByFingerprint[recipient, hash, item])
        }
        return keys
    }

    /// Returns the share with one user's answer as its state.
    func resolved(for user: UserName) -> Share {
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
public enum ShareState: UInt8, CaseIterable, WireMessage {
    case accepted = 0
    case declined = 1
    /// The user hasn't answered yet.
    case pending = 2
}

/// Returns one page of the items shared with a user, including recently revoked ones.
@Wire public struct SharesQuery: PagedQuery {
    public static let rules = QueryRules(tag: 71, mayAnswerFromMemory: false)

    /// The user or team that the items are shared with.
    public let user: UserName
    /// The user whose answers determine the shares' states.
    public let member: UserName
    public var after: KeySuffix?
    @Limit(CatalogLimits.listPage) public let limit: Int
    public var selection: Selection = .listed

    /// Which shares to return. The others aren't read.
    public enum Selection: UInt8, WireMessage {
        /// Those that the user, or any member of the team, has accepted or declined.
        case answered = 1
        /// Also each sender's newest unanswered ones. See `unansweredSharesPerSender`.
        case listed = 2
        /// Any one share from each drive. It finds the drives in which a user may hold locks and
        /// uploads.
        case onePerDrive = 3
    }

    public init(
        with user: UserName, for member: UserName? = nil, after: KeySuffix? = nil,
        limit: Int = CatalogLimits.listPage
    ) {
        self.user = user
        self.member = member ?? user
        self.after = after
        self.limit = limit
    }

    public var slot: Slot? { self.user.slot }

    public func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<Share, KeySuffix>> {
        let (own, budget) = (self.user.drive, PageBudget(self.limit, in: view))
        guard self.selection == .onePerDrive else { return .found(try self.page(budget, view)) }
        let rows = Tables.shares.prefix(own)
        let cursor = view.scan(rows.after(suffix: self.after?.bytes))
        return .found(
            try budget.page(of: cursor) { (row) throws(StoreError) in
                cursor.seek(past: Tables.shares.prefix(own, try row.fields().1))
                let next = KeySuffix(Array(row.key.bytes[rows.prefix.count...]))
                return (try row.value().resolved(for: self.member), next)
            })
    }

    private func page(
        _ budget: PageBudget, _ view: CatalogView
    ) throws(StoreError) -> Page<Share, KeySuffix> {
        var rows = Tables.sharesBySender.prefix(self.user.drive)
        if self.selection == .answered {
            rows = rows.narrowed { $0.write(Share.Stage.answered.rawValue) }
        }
        let cursor = view.scan(rows.after(suffix: self.after?.bytes))
        // The count restarts with each page, which at worst doubles one sender's part.
        var counts: [[UInt8]: Int] = [:]
        return try budget.page(of: cursor) { (row) throws(StoreError) in
            let (own, sender, (_, drive, item)) = try row.fields()
            if sender.0 != .answered, !PlantedBug.ignoreTenants.isPlanted {
                let sent = Tables.sharesBySender.prefix(own, sender)
                counts[sent.prefix, default: 0] += 1
                if counts[sent.prefix] == CatalogLimits.unansweredSharesPerSender {
                    cursor.seek(past: sent)
                }
            }
            let share = try view.get(Tables.shares[own, drive, item])?.resolved(for: self.member)
            return (share, KeySuffix(Array(row.key.bytes[rows.prefix.count...])))
        }
    }
}
