import OrderedStorage
import Primitives
import Wire

/// Checks a due webhook against its creator's current rights, and returns the message to send.
///
/// Every attempt begins with it, so a deposed leader sends nothing on the basis of old rights.
@Wire public struct AdvanceWebhook: ScopedCommand {
    public static let rules = CommandRules(
        tag: 141, scope: .dataGroups, proposer: .leader, isIdempotent: true)
    private static let suspensionPauseSeconds: UInt16 = 30

    @Label("_") public let id: WebhookID
    /// The creator, with their current teams.
    @Label("for") @Convertible public let subject: Subject
    /// The creator's `User.keyEpoch`, or `nil` if they were deleted.
    public let epoch: UInt32?
    /// Whether messages must wait, because of the creator's account or the cluster's settings.
    public let isSuspended: Bool
    /// The `Webhook.encryptedURL` for a webhook that was created without one.
    @Limit(Webhook.maxEncryptedURLBytes) public var encryptedURL: [UInt8]?
    /// Whether the creator is notified of a deletion.
    public var notifies: Bool = false

    @Wire public enum Outcome: CommandOutcome {
        @Tag(162) case messageReady(WebhookMessage, Webhook)
        /// The cursor has moved without finding a change to report, and has more to read.
        @Tag(163) case cursorAdvanced
        @Tag(164) case nothingToSend
    }

    public var slot: Slot? { self.id.drive.slot }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .nothingToSend }

    /// Returns the webhooks that are due. It begins after `last`, and doesn't wrap around.
    ///
    /// - Throws: `StoreError` if the store fails or holds a corrupt row.
    public static func due(
        after last: (id: WebhookID, creator: UserName)?, limit: Int, in view: CatalogView
    ) throws(StoreError) -> [(id: WebhookID, creator: UserName)] {
        let rows = Tables.dueWebhooks.all.after(
            last.map { ($0.id.drive, $0.creator, $0.id.number) })
        return try view.collect(rows, limit: limit) { (row) throws(StoreError) in
            let (drive, creator, number) = try row.fields()
            return try view.owns(drive.slot) ? (WebhookID(number, in: drive), creator) : nil
        }
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var webhook = try entry.view.get(self.id.key) else { return .nothingToSend }
        let (before, drive) = (webhook, entry.view.drive(self.id.drive))
        let found = try drive.find(ItemPath(from: webhook.folder))
        guard webhook.epoch == self.epoch, let folder = found.item,
            let access = try drive.access(of: self.subject, to: found.items),
            found.isVisible(with: access)
        else {
            try webhook.delete(in: entry)
            if self.notifies {
                try entry.notifications.queue(
                    .webhookDeleted, for: webhook.creator, about: webhook.item,
                    named: webhook.host, by: nil, from: self.id.drive)
            }
            return .nothingToSend
        }
        // A test goes first, even during a pause, and stays in the row until its attempt is
        // recorded. While messages are suspended, it is dropped below instead of kept for later.
        if let test = webhook.test, !self.isSuspended { return .messageReady(test, webhook) }
        if let encryptedURL { webhook.replaceURL(with: encryptedURL) }
        webhook.test = nil
        webhook.isDue = false
        // `checked` starts the wait for the next daily check. During a pause it is the pause's
        // start instead, so setting it would prolong the pause.
        if webhook.pauseSeconds == 0 { webhook.checked = entry.now }
        let top = AuthorizedItem(item: folder, path: found, subject: self.subject, access: access)
        let outcome =
            webhook.isRunning ? try self.advance(&webhook, top, in: drive, entry) : .nothingToSend
        if webhook != before { try entry.set(self.id.key, to: webhook) }
        return outcome
    }

    private func advance(
        _ webhook: inout Webhook, _ top: AuthorizedItem, in drive: DriveView, _ entry: OpenEntry
    ) throws(StoreError) -> Outcome {
        var message = try entry.view.get(self.id.messageKey)
        if message == nil {
            let changes = try WebhookMessage.readChanges(of: &webhook, below: top, in: drive)
            guard !changes.isEmpty else {
                // `folders` is where an unfinished walk through the changes continues. A read has a
                // limited number of steps, so it may find nothing although more changes follow.
                webhook.isDue = !webhook.position.folders.isEmpty
                if !webhook.isDue { webhook.behindSince = nil }
                return webhook.isDue ? .cursorAdvanced : .nothingToSend
            }
            message = .make(changes, of: webhook, in: entry)
            try entry.set(self.id.messageKey, to: message)
        }
        let behindSince = min(webhook.behindSince ?? entry.now, entry.now)
        webhook.behindSince = behindSince
        if entry.clock.age(of: behindSince) > Webhook.maxLag {
            try webhook.disable(.tooFarBehind, in: entry)
        } else if let message, !self.isSuspended {
            webhook.isDue = true
            return .messageReady(message, webhook)
        } else {
            webhook.pause(seconds: Self.suspensionPauseSeconds, at: entry.now)
        }
        return .nothingToSend
    }
}

/// Records an attempt. Success ends the message, and failure begins a pause.
@Wire public struct RecordWebhookDelivery: Command {
    public static let rules = CommandRules(
        tag: 142, scope: .dataGroups, proposer: .leader, isIdempotent: true)
    private static let firstPauseSeconds = 5
    private static let maxPauseSeconds = 3_600

    @Label("_") public let message: VersionID
    @Label("of") public let id: WebhookID
    /// See `WebhookDelivery`.
    public var status: UInt16?
    @Limit(WebhookDelivery.maxProblemBytes) public var problem: String?

    public enum Outcome: UInt8, CommandOutcome {
        case deliveryRecorded = 165
    }

    public var slot: Slot? { self.id.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var webhook = try entry.view.get(self.id.key) else { return .deliveryRecorded }
        let delivery = WebhookDelivery(
            message: self.message, isTest: webhook.test?.id == self.message, time: entry.now,
            status: self.status, problem: self.problem)
        if delivery.isTest {
            webhook.test = nil
            if delivery.succeeded { webhook.pause(seconds: 0, at: entry.now) }
        } else if try entry.view.get(self.id.messageKey)?.id != self.message {
            return .deliveryRecorded
        } else if delivery.succeeded {
            try entry.set(self.id.messageKey, to: nil)
            // The receiver has caught up only if this message ended the walk through the changes.
            if webhook.position.folders.isEmpty { webhook.behindSince = nil }
            webhook.failures = 0
        } else if self.status == 410 {
            try webhook.disable(.gone, in: entry)
        } else {
            let seconds = Self.firstPauseSeconds << Int(min(webhook.failures, 16))
            webhook.pause(seconds: UInt16(min(seconds, Self.maxPauseSeconds)), at: entry.now)
            webhook.failures = UInt8(clamping: Int(webhook.failures) + 1)
        }
        webhook.deliveries = [delivery] + webhook.deliveries.prefix(Webhook.maxDeliveries - 1)
        try entry.set(self.id.key, to: webhook)
        return .deliveryRecorded
    }
}
