import Catalog
import ClusterClient
import IORuntime
import Primitives

/// Webhooks, which are credentials of the users who create them.
///
/// A webhook stores its creator's `User.keyEpoch`. It is *revoked* once the two differ, as after a
/// password change. Its row remains, so every lookup must compare them.
extension Accounts {
    private static let webhookSecretBytes = 32

    /// Returns a user's webhooks, each with that user. Revoked ones are omitted.
    package func webhooks(of name: UserName) async throws -> [(webhook: Webhook, creator: User)] {
        // Read the webhooks first: one that is newer than the user's row would look revoked.
        let webhooks = try await self.index.webhooks(of: name)
        return try await self.withCreators(webhooks)
    }

    /// Returns a page of all users' webhooks, with their creators. Revoked ones are omitted.
    package func allWebhooks(after: WebhookID?, limit: Int) async throws
        -> Page<(webhook: Webhook, creator: User), WebhookID>
    {
        let page = try await ClusterReport(self.cluster, deadline: self.deadline)
            .webhooks(after: after, limit: limit)
        return Page(try await self.withCreators(page.items), next: page.next)
    }

    private func withCreators(_ webhooks: [Webhook]) async throws
        -> [(webhook: Webhook, creator: User)]
    {
        let users = try await ClusterReport(self.cluster, deadline: self.deadline)
            .users(named: Set(webhooks.map(\.creator)))
        return webhooks.compactMap { webhook in
            users[webhook.creator].flatMap { $0.keyEpoch == webhook.epoch ? (webhook, $0) : nil }
        }
    }

    /// Creates a webhook. Its secret can't be retrieved later.
    ///
    /// - Throws: `.tooManyWebhooks`, or `DriveRefusal.noSuchItem` unless the user can read it.
    package func createWebhook(
        on folder: DriveItem, url: String, by subject: Subject
    ) async throws -> (id: WebhookID, secret: String) {
        let stored = try await self.index.webhooks(of: subject.user)
        let epoch = try await self.find(UserQuery(subject.user))?.keyEpoch ?? 0
        // Deleting revoked webhooks here bounds the rows of one user.
        for revoked in stored where revoked.epoch != epoch {
            _ = try await self.submit(ChangeWebhook(.delete, revoked.id, of: subject.user))
        }
        guard stored.count(where: { $0.epoch == epoch }) < Webhook.maxPerUser else {
            throw AccountError.tooManyWebhooks
        }
        let number = self.environment.randomBytes(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
        let id = WebhookID(number, in: folder.drive)
        let secret = self.environment.randomBytes(Self.webhookSecretBytes)
        guard let cipher = try await self.cipher(for: id) else { throw DriveRefusal.noSuchItem }
        // A URL's path or query may contain a secret, so only its origin is stored in plain text.
        let encrypted = cipher.encrypt(url)
        // A secret is stored wrapped by the master key. If that key is rotated in between, the
        // command answers `.wrongMasterKey`, and the secret must be wrapped again.
        for _ in 0..<Self.wrappingAttempts {
            let wrapped = try await self.cluster.generate(
                .existing(.webhook(id), secret: secret), deadline: self.deadline
            ).wrapped
            let create = CreateWebhook(
                id, on: folder.number, by: subject, epoch: epoch,
                url: Webhook.origin(of: url), wrappedSecret: wrapped,
                encryptedURL: encrypted)
            let events = self.events(.webhookCreated, of: id, to: url, by: subject.user)
            switch try await self.submit(create, recording: events, on: .webhookCreated) {
            case .webhookCreated:
                await self.index.expedite([id.globalEntry(of: subject.user)])
                return (id, "whsec_" + Base64.encode(secret))
            case .wrongMasterKey: continue
            case .noSuchFolder: throw DriveRefusal.noSuchItem
            case .tooManyWebhooks: throw AccountError.tooManyWebhooks
            case .limitReached: throw AccountError.masterKeyRotating
            }
        }
        throw AccountError.masterKeyRotating
    }

    /// Returns the whole URL, which only the webhook's creator may see, or `nil` if its drive is
    /// gone.
    package func url(of webhook: Webhook) async throws -> String? {
        guard let encrypted = webhook.encryptedURL else { return webhook.url }
        return try await self.cipher(for: webhook.id)?.decrypt(encrypted)
    }

    private func cipher(for id: WebhookID) async throws -> WebhookCipher? {
        let drive = try await self.cluster.bucketWithKey(id.drive, deadline: self.deadline)
        return try drive.map { try WebhookCipher(for: id, driveKey: $0.key) }
    }

    /// Returns a webhook that isn't revoked.
    ///
    /// - Parameter creator: Whose it must be, or `nil` for anybody's.
    /// - Throws: `.noSuchWebhook`.
    package func webhook(_ id: WebhookID, of creator: UserName?) async throws -> Webhook {
        guard let webhook = try await self.find(WebhookQuery(id)),
            webhook.creator == creator ?? webhook.creator,
            try await self.find(UserQuery(webhook.creator))?.keyEpoch == webhook.epoch
        else { throw AccountError.noSuchWebhook }
        return webhook
    }

    /// Deletes, enables or tests a webhook. Returns the ID of its pending test message, if any.
    @discardableResult
    package func change(_ webhook: Webhook, _ action: ChangeWebhook.Action) async throws
        -> VersionID?
    {
        let change = ChangeWebhook(action, webhook.id, of: webhook.creator)
        if action == .delete {
            let events = self.events(
                .webhookDeleted, of: webhook.id, to: webhook.url, by: webhook.creator)
            // A repeated command finds nothing to delete.
            _ = try await self.submit(change, recording: events, on: nil)
            return nil
        }
        let outcome = try await self.submit(change)
        guard case .webhookChanged(let test) = outcome else { throw AccountError.noSuchWebhook }
        return test
    }

    private func events(
        _ action: AuditAction, of id: WebhookID, to url: String, by creator: UserName
    ) -> [Event] {
        self.events(
            action, name: Webhook.host(of: url), in: Set([creator.drive, id.drive]).sorted())
    }
}
