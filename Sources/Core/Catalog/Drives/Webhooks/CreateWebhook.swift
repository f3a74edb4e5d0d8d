import OrderedStorage
import Primitives
import Wire

/// Creates a webhook on a folder that its creator can read. It begins with the next change.
@Wire public struct CreateWebhook: ScopedCommand, DelegatedCommand {
    public static let rules = CommandRules(
        tag: 139, scope: .dataGroups, proposer: .operator, isIdempotent: true, grows: true)

    @Label("_") public let id: WebhookID
    @Label("on") public let folder: ItemNumber
    @Label("by") @Convertible public let subject: Subject
    /// See `Webhook.epoch`.
    public let epoch: UInt32
    @Limit(Webhook.maxURLBytes) public let url: String
    @Limit(CatalogLimits.wrappedBytes) public let wrappedSecret: [UInt8]
    /// See `Webhook.encryptedURL`.
    @Limit(Webhook.maxEncryptedURLBytes) public var encryptedURL: [UInt8]?

    public enum Outcome: UInt8, CommandOutcome, SecretOutcome {
        case webhookCreated = 157
        case noSuchFolder = 158
        case tooManyWebhooks = 159
        case wrongMasterKey = 192
        case limitReached = 5
    }

    public var slot: Slot? { self.id.drive.slot }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome {
        reason == .limitReached ? .tooManyWebhooks : .noSuchFolder
    }

    /// The subject's teams need no proof, since each delivery reads the current ones.
    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        guard case .session(let signedIn, _) = proof else { return false }
        return proof.isRecentlyAuthenticated(as: self.subject.user)
            && signedIn.user.keyEpoch == self.epoch
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if let known = try entry.view.get(self.id.key) {
            return known.creator == self.subject.user ? .webhookCreated : .tooManyWebhooks
        }
        guard let tree = try entry.tree(of: self.id.drive) else { return .noSuchFolder }
        let found = try tree.view.find(ItemPath(from: self.folder))
        guard let folder = found.item, folder.isFolder, found.isPresent,
            try tree.allows(.viewer, to: self.subject, on: found.items)
        else { return .noSuchFolder }
        let others = try entry.view.values(Tables.webhooks.prefix(self.id.drive))
        // Other users may fill only half of the drive's limit, so that they can't keep its managers
        // from creating webhooks.
        let isManager = try tree.allows(.manager, to: self.subject, on: [found.items[0]])
        guard others.count < Webhook.maxPerDrive / (isManager ? 1 : 2),
            others.count(where: { $0.creator == self.subject.user }) < Webhook.maxPerUserAndDrive
        else { return .tooManyWebhooks }
        if let refusal: Outcome = try entry.secrets.refusal(of: self.wrappedSecret) {
            return refusal
        }
        var webhook = Webhook(
            id: self.id, folder: self.folder, creator: self.subject.user, epoch: self.epoch,
            url: self.url, wrappedSecret: self.wrappedSecret, created: entry.now,
            position: WorkPosition(since: entry.version), checked: entry.now)
        webhook.encryptedURL = self.encryptedURL
        try entry.add(self.id.key, webhook)
        tree.drive.hasWebhooks = true
        return .webhookCreated
    }
}

/// Deletes, enables or tests a webhook. Only its creator may, but administrators can delete any.
@Wire public struct ChangeWebhook: DelegatedCommand {
    public static let rules = CommandRules(
        tag: 140, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("_") public let action: Action
    @Label("_") public let id: WebhookID
    @Label("of") public let creator: UserName

    public enum Action: UInt8, WireMessage {
        case delete = 1
        /// Resumes a disabled or paused webhook where it stopped.
        case enable = 2
        case test = 3
    }

    @Wire public enum Outcome: CommandOutcome {
        /// Carries the ID of the test message that awaits its attempt, if any.
        @Tag(160) case webhookChanged(test: VersionID?)
        @Tag(161) case noSuchWebhook
    }

    public var slot: Slot? { self.id.drive.slot }

    public func isAllowed(to proof: VerifiedCredential) -> Bool {
        switch self.action {
        case .delete: proof.isUser(self.creator.owner) || proof.isAdministrator
        case .enable: proof.isRecentlyAuthenticated(as: self.creator)
        case .test: proof.isUser(self.creator.owner)
        }
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard var webhook = try entry.view.get(self.id.key), webhook.creator == self.creator else {
            return .noSuchWebhook
        }
        switch self.action {
        case .delete:
            try webhook.delete(in: entry)
            return .webhookChanged(test: nil)
        case .enable:
            webhook.disabled = nil
            webhook.behindSince = nil
            webhook.pause(seconds: 0, at: entry.now)
        case .test:
            let test = webhook.test ?? .make(nil, of: webhook, in: entry)
            webhook.test = test
            webhook.isDue = true
        }
        try entry.set(self.id.key, to: webhook)
        return .webhookChanged(test: webhook.test?.id)
    }
}
