import HTTPSyntax
import OrderedStorage
import Primitives
import Wire

/// A cursor in a folder's changes, and the URL to which they are sent. See ops/design/webhooks.md.
@Wire public struct Webhook: WireMessage, Equatable {
    public static let maxURLBytes = 1_024
    /// Includes the authentication tag.
    public static let maxEncryptedURLBytes = Webhook.maxURLBytes + 16
    public static let maxPerUser = 20
    /// Users who don't manage the drive may fill only half of this.
    public static let maxPerDrive = 60
    public static let maxPerUserAndDrive = 10
    static let maxDeliveries = 20
    /// How long a change may remain undelivered before the webhook is disabled.
    static let maxLag = Duration.seconds(3 * 86_400)

    public let id: WebhookID
    public let folder: ItemNumber
    public let creator: UserName
    /// The creator's `User.keyEpoch`. Any other revokes the webhook.
    public let epoch: UInt32
    /// The URL, or only its scheme, host and port if there is an `encryptedURL`.
    @Limit(Self.maxURLBytes) public internal(set) var url: String
    @Limit(CatalogLimits.wrappedBytes) public internal(set) var wrappedSecret: [UInt8]
    public let created: Timestamp
    /// The end of the changes that have been put into messages.
    var position: WorkPosition
    /// When the pause began, or else when the creator's access was last checked.
    var checked: Timestamp
    /// Whether the receiver was last told that the folder itself is in the trash.
    var isTrashed = false
    /// Whether the leader must look at the webhook: it may have changes, or its access may be gone.
    var isDue = false
    /// The length of the pause before the next attempt, or 0 if there is none.
    var pauseSeconds: UInt16 = 0
    /// The number of failed attempts since the last success.
    public internal(set) var failures: UInt8 = 0
    /// When the receiver fell behind, or `nil` if it has everything.
    var behindSince: Timestamp?
    public internal(set) var disabled: DisableReason?
    /// A test message that awaits its only attempt.
    var test: WebhookMessage?
    /// The latest attempts, newest first.
    @Limit(Self.maxDeliveries) public internal(set) var deliveries: [WebhookDelivery] = []
    /// The whole URL, encrypted by `WebhookCipher`.
    @Limit(Self.maxEncryptedURLBytes) public internal(set) var encryptedURL: [UInt8]?

    public enum DisableReason: UInt8, WireMessage {
        /// The receiver answered 410.
        case gone = 1
        case tooFarBehind = 2
    }

    public var item: DriveItem { DriveItem(self.folder, in: self.id.drive) }

    /// The URL's host and port. Its path may contain a secret, so only the creator sees that.
    public var host: String { Self.host(of: self.url) }

    public static func host(of url: String) -> String {
        (HTTPURL(url)?.authority ?? "").prefix(bytes: CatalogLimits.itemNameBytes.upperBound)
    }

    /// Returns the part of a URL that is stored in plain text.
    public static func origin(of url: String) -> String { HTTPURL(url)?.origin ?? "" }

    /// Replaces the URL's path and query, which may hold a secret, with the encrypted URL.
    mutating func replaceURL(with encrypted: [UInt8]) {
        self.encryptedURL = encrypted
        self.url = Self.origin(of: self.url)
    }

    /// Whether changes are to be sent now.
    var isRunning: Bool { self.disabled == nil && self.pauseSeconds == 0 }

    func indexKeys() -> [RowKey<Void>] {
        let (drive, number) = (self.id.drive, self.id.number)
        if self.isDue { return [Tables.dueWebhooks[drive, self.creator, number]] }
        return self.isRunning ? [Tables.idleWebhooks[drive, self.folder, number]] : []
    }

    /// Without a pause it is checked daily, so that a revoked one on a quiet folder is removed.
    var rest: Lifespan {
        let seconds = self.pauseSeconds == 0 ? 86_400 : Int(self.pauseSeconds)
        return Lifespan(from: self.checked, for: .seconds(seconds)).stamped()
    }

    static func resume(_ old: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        var webhook = old
        webhook.pause(seconds: 0, at: entry.now)
        try entry.set(key, to: webhook)
    }

    /// Begins a pause, or ends it with 0.
    mutating func pause(seconds: UInt16, at now: Timestamp) {
        self.pauseSeconds = seconds
        self.checked = now
        self.isDue = seconds == 0 || self.test != nil
    }

    /// Stops the deliveries, and notifies the creator. The cursor and its message are kept.
    mutating func disable(_ reason: DisableReason, in entry: OpenEntry) throws(StoreError) {
        self.disabled = reason
        self.pauseSeconds = 0
        self.isDue = self.test != nil
        try entry.notifications.queue(
            .webhookDisabled, for: self.creator, about: self.item,
            named: self.host, by: nil, from: self.id.drive)
    }

    func delete(in entry: OpenEntry) throws(StoreError) {
        try entry.set(self.id.key, to: nil)
        try entry.set(self.id.messageKey, to: nil)
        let remains = try entry.view.contains(Tables.webhooks.prefix(self.id.drive))
        try entry.tree(of: self.id.drive)?.drive.hasWebhooks = remains
    }

    /// Returns the webhook for a restored cluster, with nothing to send up to `change`.
    func restored(after change: VersionID) -> Webhook {
        var webhook = self
        webhook.position = WorkPosition(since: change)
        webhook.behindSince = nil
        webhook.test = nil
        webhook.pauseSeconds = 0
        webhook.failures = 0
        return webhook
    }
}

/// One attempt to send a message.
@Wire public struct WebhookDelivery: WireMessage, Equatable {
    public static let maxProblemBytes = 300

    public let message: VersionID
    public let isTest: Bool
    public let time: Timestamp
    /// The response's status, or `nil` if there was none.
    public let status: UInt16?
    /// Why there was no response. It never has anything that the receiver sent.
    @Limit(Self.maxProblemBytes) public let problem: String?

    public var succeeded: Bool { self.status.map { (200..<300).contains($0) } ?? false }
}

extension DriveTree {
    /// Makes the idle webhooks on these folders due. One that is due already costs nothing.
    func wakeWebhooks(on folders: Set<ItemNumber>) throws(StoreError) {
        let view = self.entry.view
        let idle: [Webhook] = try view.collect(Tables.idleWebhooks.prefix(self.name)) {
            (row) throws(StoreError) in
            let (drive, folder, number) = try row.fields()
            return folders.contains(folder) ? try view.get(Tables.webhooks[drive, number]) : nil
        }
        try self.wake(idle)
    }

    /// Makes all webhooks due, because they may have lost their folder or their access to it.
    func wakeAllWebhooks() throws(StoreError) {
        guard self.drive.hasWebhooks else { return }
        try self.wake(try self.entry.view.values(Tables.webhooks.prefix(self.name)))
    }

    private func wake(_ webhooks: [Webhook]) throws(StoreError) {
        for var webhook in webhooks where !webhook.isDue {
            webhook.isDue = true
            try self.entry.set(webhook.id.key, to: webhook)
        }
    }
}

extension WebhookID {
    var key: RowKey<Webhook> { Tables.webhooks[self.drive, self.number] }
    var messageKey: RowKey<WebhookMessage> { Tables.webhookMessages[self.drive, self.number] }
}
