import APIDocuments
import HTTPSyntax

extension DriveClient {
    /// Returns the user's webhooks, or for an administrator those of all users.
    package func webhooks(ofAllUsers: Bool) async throws(FileClientError) -> [WebhookDocument] {
        try await self.pagedList(
            Self.webhooksPath(ofAllUsers), hasLimit: ofAllUsers, about: "list of webhooks")
    }

    package func createWebhook(on folder: FileDocument, url: String) async throws(FileClientError)
        -> NewWebhookDocument
    {
        try await self.send(
            .post, ["webhooks"], Requests.NewWebhook(folderID: folder.id, url: url),
            about: folder.path
        ).decode()
    }

    package func deleteWebhook(_ id: String, ofAnyUser: Bool) async throws(FileClientError) {
        _ = try await self.send(
            .delete, Self.webhooksPath(ofAnyUser) + [id], about: "webhook \(id)")
    }

    package func enableWebhook(_ id: String) async throws(FileClientError) {
        _ = try await self.send(.post, ["webhooks", id, "enable"], about: "webhook \(id)")
    }

    /// Has a test message sent, and returns how that went.
    package func testWebhook(_ id: String) async throws(FileClientError) -> WebhookDeliveryDocument
    {
        try await self.send(.post, ["webhooks", id, "test"], about: "webhook \(id)").decode()
    }

    private static func webhooksPath(_ ofAllUsers: Bool) -> [String] {
        ofAllUsers ? ["cluster", "webhooks"] : ["webhooks"]
    }
}
