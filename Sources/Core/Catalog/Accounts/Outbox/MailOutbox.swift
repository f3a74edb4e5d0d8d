import OrderedStorage
import Primitives
import Wire

/// Queues mail while a log entry is evaluated. The user's slot must be the current command's.
public struct MailOutbox {
    /// The most mails in each of a user's queues.
    static let maxPerQueue = 50
    /// The number of values of `MailContent.queue`.
    ///
    /// The other 4 are for delayed and immediate notifications, share links and health checks.
    static let maxQueues = MailToken.Purpose.allCases.count + SecurityEvent.allCases.count + 4
    /// More than the counters of `MailContent.rateLimit`, with one for each health check.
    static let maxCounters = 256
    /// The most mails in a group. Its leader drops those beyond it.
    public static let maxPerGroup = 10_000

    let entry: OpenEntry

    /// Queues a mail to each recipient for whom the same one isn't waiting already.
    ///
    /// - Parameter recipients: By default, the user's confirmed address.
    /// - Returns: Whether they are queued. If the account or a limit forbids one, none is.
    @discardableResult
    func queue(_ content: MailContent, for user: User, to recipients: [EmailAddress]? = nil)
        throws(StoreError) -> Bool
    {
        let recipients = recipients ?? user.confirmedEmail.map { [$0] } ?? []
        guard !recipients.isEmpty, recipients.allSatisfy({ user.allows(content, to: $0) }) else {
            return false
        }
        let (entry, drive) = (self.entry, user.name.drive)
        let waiting = try entry.view.values(Tables.outbox.prefix(drive, content.queue))
        var new: [QueuedMail] = []
        for recipient in recipients {
            let isWaiting = (waiting + new).contains {
                $0.content == content && $0.recipient == recipient && $0.epoch == user.sessionEpoch
            }
            if isWaiting { continue }
            new.append(
                QueuedMail(
                    id: entry.randomNumber(), user: user.name, recipient: recipient,
                    epoch: user.sessionEpoch, queued: entry.now, content: content))
        }
        guard !new.isEmpty else { return true }
        let limit = content.rateLimit
        let key = Tables.mailCounts[drive, Array(limit.counter.utf8)]
        var sent = MailCount(start: entry.now, end: entry.now + limit.period)
        if let old = try entry.view.get(key), old.end > entry.now { sent = old }
        sent.count += UInt32(new.count)
        guard sent.count <= limit.count, waiting.count + new.count <= Self.maxPerQueue else {
            return false
        }
        try entry.set(key, to: sent)
        for mail in new { try entry.set(mail.key, to: mail) }
        return true
    }

    /// Returns the mails to drop so that `limit` remain: reminders of what is in an inbox anyway,
    /// and only then others. Of each, the oldest of the users who have the most go first.
    public static func excess(of queued: [QueuedMail], over limit: Int) -> [QueuedMail] {
        let counts = Dictionary(queued.map { ($0.user, 1) }, uniquingKeysWith: +)
        func rank(_ mail: QueuedMail) -> (Int, Int, Timestamp) {
            (mail.content.isDelayed ? 0 : 1, -counts[mail.user, default: 0], mail.queued)
        }
        return queued.sorted { rank($0) < rank($1) }.dropLast(limit)
    }

    /// Tells a user about a change to their credentials.
    func report(_ event: SecurityEvent, _ detail: String = "", to user: User) throws(StoreError) {
        try self.queue(
            .event(event, detail: detail.prefix(bytes: MailContent.maxTextBytes)), for: user)
    }
}

/// The mails that count against one of a user's rate limits in its current period.
@Wire struct MailCount: WireMessage, Equatable {
    let start: Timestamp
    let end: Timestamp
    var count: UInt32 = 0
}

/// Queues a share link or an address's confirmation for a user, or a health check for the leader.
@Wire public struct QueueMail: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 22, scope: .dataGroups, proposer: .operator, isIdempotent: true)
    public static let maxRecipients = 20

    @Label("_") public let content: MailContent
    @Label("for") public let user: UserName
    @Label("to") @Limit(Self.maxRecipients) public let recipients: [EmailAddress]

    public enum Outcome: UInt8, CommandOutcome {
        case mailQueued = 102
        /// A limit is reached, or the account doesn't allow the mail.
        case mailRefused = 103
    }

    public var slot: Slot? { self.user.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        if case .shareLink = self.content { return proof.isUser(self.user.owner) }
        // A confirmed address can reset the password, so a stolen session must not add one.
        return self.content == .token(.confirmation) && proof.isRecentlyAuthenticated(as: self.user)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let user = try entry.view.users.user(self.user) else { return .mailRefused }
        return try entry.outbox.queue(self.content, for: user, to: self.recipients)
            ? .mailQueued : .mailRefused
    }
}

/// Queues a link with which a user can choose a new password. The account doesn't change.
@Wire public struct RequestPasswordReset: Command {
    public static let rules = CommandRules(
        tag: 23, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("of") public let user: UserName

    public enum Outcome: UInt8, CommandOutcome {
        case resetRequested = 104
    }

    public var slot: Slot? { self.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let user = try entry.view.users.user(self.user) {
            try entry.outbox.queue(.token(.reset), for: user)
        }
        // The outcome is the same for an unknown user or a refused mail, so it reveals no account.
        return .resetRequested
    }
}

/// Removes a mail that was sent, or never will be.
@Wire public struct RemoveMail: Command {
    public static let rules = CommandRules(
        tag: 24, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("_") public let mail: QueuedMail

    public enum Outcome: UInt8, CommandOutcome {
        case mailRemoved = 105
    }

    public var slot: Slot? { self.mail.user.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try entry.set(self.mail.key, to: nil)
        return .mailRemoved
    }
}
