import Mail
import Primitives
import Wire

/// A mail that waits in a user's slot for the leader to send it. See `ops/design/mail.md`.
///
/// It says only what the mail is about. Its text, its tokens and the permission to send it follow
/// from the state at the time of sending.
@Wire public struct QueuedMail: WireMessage, Equatable {
    /// Random. The `Message-ID` and any token are derived from it.
    public let id: UInt64
    /// The user whom the mail is for, or who sends a share link.
    public let user: UserName
    public let recipient: EmailAddress
    /// The user's `sessionEpoch`, which changes with the password.
    public let epoch: UInt32
    public internal(set) var queued: Timestamp
    public let content: MailContent

    var key: RowKey<Self> { Tables.outbox[self.user.drive, self.content.queue, self.id] }

    /// How long sending is retried. Whoever asked for a reset has stopped waiting much earlier.
    var lifetime: Duration { .seconds(self.content == .token(.reset) ? 3_600 : 3 * 86_400) }
}

/// What a mail is about.
@Wire public enum MailContent: WireMessage, Equatable {
    /// A link with a new `MailToken`.
    @Tag(1) case token(MailToken.Purpose)
    /// The inbox's entry of this kind on this item, if it is still unread.
    @Tag(2) case notification(UserNotification.Kind, DriveItem)
    /// A change to the user's credentials, with the device, key or host that it concerns.
    @Tag(3) @Limit(MailContent.maxTextBytes) case event(SecurityEvent, detail: String)
    @Tag(4) case shareLink(TokenHash, DriveItem)
    /// The health check of this name, if it still fails.
    @Tag(5) @Limit(MailContent.maxTextBytes) case healthCheck(String)

    static let maxTextBytes = 256
    /// How many addresses a user may send share links to in a day.
    public static let linksPerDay: UInt32 = 250

    /// What the user can turn this mail off with, if anything.
    public var topic: MailTopic? {
        switch self {
        case .notification(let kind, _): kind.mailTopic
        case .event(let event, _): event == .signedIn ? .signIns : nil
        case .healthCheck: .health
        case .token, .shareLink: nil
        }
    }

    /// Whether the mail waits for the user to read the notification, and is combined with others.
    public var isDelayed: Bool { self.topic == .shares || self.topic == .files }

    /// Each of a user's queues has its own limit, so that a flood can't block a password reset.
    var queue: UInt8 {
        switch self {
        case .token(let purpose): purpose.rawValue
        case .notification: self.isDelayed ? 10 : 11
        case .event(let event, _): 20 + event.rawValue
        case .shareLink: 12
        case .healthCheck: 13
        }
    }

    /// How many mails with the same counter a user may get, or send, in a period.
    var rateLimit: (counter: String, count: UInt32, period: Duration) {
        let day = Duration.seconds(86_400)
        return switch self {
        // A stranger can use these up, but the links that they cause last as long as the period.
        case .token(.reset): ("reset", 3, MailToken.Purpose.reset.lifetime)
        case .token(let purpose): ("token \(purpose.rawValue)", 10, day)
        case .notification(let kind, _): ("inbox \(kind.rawValue)", self.isDelayed ? 500 : 20, day)
        case .event(let event, _): ("event \(event.rawValue)", 20, day)
        case .shareLink: ("link", Self.linksPerDay, day)
        case .healthCheck(let name): ("health \(name)", 1, day)
        }
    }
}

/// Raw values are stored and never change.
public enum SecurityEvent: UInt8, CaseIterable, WireMessage {
    case signedIn = 1
    case passwordChanged = 2
    case twoFactorEnabled = 3
    case twoFactorDisabled = 4
    case accessKeyCreated = 5
    /// It goes to the address that the user no longer has.
    case addressReplaced = 6
    case webhookCreated = 7
}

/// The mail that a user can turn off. Raw values are stored and never change.
public enum MailTopic: UInt8, CaseIterable, WireMessage {
    case shares = 1
    case files = 2
    case signIns = 3
    case health = 4
}

extension UserNotification.Kind {
    /// Any other kind concerns the account's security, and is always mailed at once.
    var mailTopic: MailTopic? {
        [.shared, .addedToTeam, .memberAdded].contains(self)
            ? .shares : [.filesReceived, .fileBlocked, .fileReleased].contains(self) ? .files : nil
    }
}

extension EmailAddress {
    /// The address as SMTP takes it, or `nil` if mail can't be sent to it.
    public var mailbox: Mailbox? { Mailbox(self.text) }
}

extension User {
    /// Returns whether the account, as it is now, allows a mail.
    public func allows(_ content: MailContent, to recipient: EmailAddress) -> Bool {
        guard !self.isRemoved, recipient.mailbox != nil else { return false }
        // Disabling the account first must not hide it.
        if case .event(.addressReplaced, _) = content { return true }
        guard !self.isDisabled, !self.mutedMail.contains(where: { $0 == content.topic }) else {
            return false
        }
        let isOwn = recipient == self.confirmedEmail
        return switch content {
        case .token(.confirmation): recipient == EmailAddress(self.email)
        case .token(.invitation): isOwn && self.invitation != nil
        case .token(.reset): isOwn && self.password != nil
        // A suspended user may have left the organization, so only account mail is sent.
        case .notification(let kind, _): isOwn && (self.isActive || !kind.concernsItem)
        case .event: isOwn
        case .healthCheck: isOwn && self.isAdministrator && self.isActive
        case .shareLink: self.isActive
        }
    }
}
