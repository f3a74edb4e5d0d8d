import OrderedStorage
import Primitives

/// The rows of users and teams. A key that begins with a bucket names their own drive.
extension Tables {
    static let users = Table<ByName<UserName>, User>(
        0x4e, section: 22, paidBy: .perUser(1), restore: .withListedTeams,
        observer: .listed { $0.globalEntries })
    static let teams = Table<ByName<UserName>, Team>(
        0x69, section: 31, paidBy: .perUser(1), restore: .withConfirmedMembers,
        observer: .listed { $0.globalEntries })
    static let accountPolicy = Table<Slot, AccountPolicy>(
        0x84, section: 46, paidBy: .cluster, restore: .unchanged)
    /// The one row is in `AccountPolicy.slot`.
    static let branding = Table<Slot, Branding>(
        0xb8, section: 51, paidBy: .cluster, restore: .unchanged)
    /// The user who last claimed each email address. A claim counts only while that user's row has
    /// the address as its `confirmedEmail`, so it is never deleted, only replaced.
    static let emailClaims = Table<ByName<EmailAddress>, UserName>(
        0x83, section: 45, paidBy: .rateLimit, restore: .unchanged)

    // MARK: Credentials

    static let accessKeys = Table<ByName<AccessKeyID>, AccessKey>(
        0x42, section: 2, paidBy: .perUser(CatalogLimits.accessKeysPerUser),
        restore: .rewrapped { $0.with(\.wrappedSecret, $1) },
        matches: { $0 == $1.id }, observer: .listed { [$0.globalEntry] },
        secret: { StoredSecret(place: .accessKey($0), envelope: $1.wrappedSecret) })
    static let twoFactors = Table<ByName<UserName>, TwoFactor>(
        0x6c, section: 30, paidBy: .perUser(1),
        restore: .rewrapped { $0.with(\.wrappedSecret, $1) },
        secret: { StoredSecret(place: .twoFactor($0), envelope: $1.wrappedSecret) })
    /// The sessions of users, by token hash.
    static let userSessions = Table<Key2<Slot, HashBytes>, UserSession>(
        0x4f, section: 23, paidBy: .perUser(CatalogLimits.sessionsPerUser), restore: .omitted,
        matches: { $0 == ($1.user.slot, $1.token.sha256) },
        indexes: { IndexEntries(keys: [Self.sessionsByUser[$1.user.drive, $0.1]]) },
        lifespan: { $0.lifespan }, restamp: UserSession.restamp)
    static let sessionsByUser: IndexTable<Key2<InBucket, HashBytes>> = Table(
        0x66, paidBy: .each(userSessions))
    /// The users of the provider's identities, by `LinkedIdentity.id`.
    static let identityClaims = Table<Key2<Slot, HashBytes>, IdentityClaim>(
        0xc0, section: 58, paidBy: .perUser(1), restore: .unchanged,
        indexes: { key, claim in
            let sessions = claim.signIns.compactMap(\.session)
            return IndexEntries(
                keys: sessions.map { Self.identitiesBySession[key.0, $0.sha256, key.1] })
        })
    static let identitiesBySession: IndexTable<Key3<Slot, HashBytes, HashBytes>> = Table(
        0xc1, paidBy: .each(identityClaims, IdentityClaim.maxSignIns))
    /// The approvals of sign-ins, by ID.
    static let loginApprovals = Table<Key2<Slot, HashBytes>, LoginApproval>(
        0x73, section: 38, paidBy: .rateLimit, restore: .omitted,
        lifespan: { Lifespan(until: $0.expires, for: .seconds(LoginApproval.lifetimeSeconds)) })

    // MARK: Mail

    /// The mail that hasn't been sent yet, by user, queue and ID.
    static let outbox = Table<Key3<InBucket, UInt8, UInt64>, QueuedMail>(
        0xc8, section: 55, paidBy: .perUser(MailOutbox.maxQueues * MailOutbox.maxPerQueue),
        restore: .omitted,
        lifespan: { Lifespan(from: $0.queued, for: $0.lifetime).stamped() },
        restamp: { (mail, key, entry) throws(StoreError) in
            try entry.set(key, to: mail.with(\.queued, entry.now))
        })
    static let mailCounts = Table<Key2<InBucket, EscapedBytes>, MailCount>(
        0xc9, section: 56, paidBy: .perUser(MailOutbox.maxCounters), restore: .omitted,
        lifespan: { Lifespan(start: $0.start, end: $0.end).stamped() })
    /// The tokens that were sent by mail, by hash.
    static let mailTokens = Table<Key2<Slot, HashBytes>, MailToken>(
        0xca, section: 57, paidBy: .perUser(MailToken.maxPerUser), restore: .omitted,
        lifespan: { Lifespan(until: $0.expires, for: $0.purpose.lifetime).stamped() })

    // MARK: Notifications

    /// The notifications that haven't reached all their recipients yet, by origin and recipient.
    static let notifications = Table<Key3<InBucket, Escaped<UserName>, Topic>, UserNotification>(
        0x80, section: 43, paidBy: [.changes, .audit], restore: .unchanged)
    typealias Topic = Key3<UserNotification.Kind, Escaped<BucketName>, ItemNumber>
}

extension UserSession {
    fileprivate var lifespan: Lifespan {
        let used = self.lastUsed ?? self.created
        return Lifespan(start: used, end: self.expires, stamp: max(used, self.authenticated))
    }

    /// Cuts the session to its lifetime. Its sign-in must not become recent when that date comes.
    fileprivate static func restamp(_ old: Self, at key: RowKey<Self>, in entry: OpenEntry)
        throws(StoreError)
    {
        var session = old
        if session.lastUsed ?? session.created > entry.now { session.use(at: entry.now) }
        if session.authenticated > entry.now { session.authenticated = Timestamp(milliseconds: 0) }
        try entry.set(key, to: session)
    }
}
