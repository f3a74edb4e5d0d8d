import Catalog
import ClusterClient
import HTTPSyntax
import MetaNode

/// The URLs of the group's webhooks. These methods throw if the node can't read the drive's key.
extension LeaderContext {
    /// Returns a webhook's whole URL, or `nil` if it is damaged.
    func url(of webhook: Webhook) async throws -> HTTPURL? {
        guard let encrypted = webhook.encryptedURL else { return HTTPURL(webhook.url) }
        return try await self.cipher(for: webhook.id)?.decrypt(encrypted).flatMap { HTTPURL($0) }
    }

    /// Encrypts a URL that release 0.1.0 has stored. Returns `nil` for any other.
    func encryptPlainURL(of id: WebhookID) async throws -> [UInt8]? {
        guard let webhook = try await self.meta.read(WebhookQuery(id), of: self.group),
            webhook.encryptedURL == nil
        else { return nil }
        return try await self.cipher(for: id)?.encrypt(webhook.url)
    }

    private func cipher(for id: WebhookID) async throws -> WebhookCipher? {
        let drive = try await self.meta.read(BucketQuery(id.drive), of: self.group)
        return try drive.map { try WebhookCipher(for: id, driveKey: self.meta.secrets.key(of: $0)) }
    }
}
