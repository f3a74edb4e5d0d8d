import Primitives

/// A webhook, without its secret. An administrator's list omits `url` and `path`.
@Memberwise public struct WebhookDocument: ListedDocument {
    public static let listName = "webhooks"
    public let id: String
    public let host: String
    public let url: String?
    public let folderID: String
    public let path: String?
    public let createdBy: String
    public let createdAt: String
    public let status: String
    public let detail: String?
    public let deliveries: [WebhookDeliveryDocument]
}

/// One attempt to send a webhook's message.
@Memberwise public struct WebhookDeliveryDocument: APIDocument {
    public let id: String
    public let test: Bool
    public let time: String
    public let succeeded: Bool
    public let status: Int?
    public let detail: String
}

/// A new webhook and its signing secret.
@Memberwise public struct NewWebhookDocument: APIDocument {
    public let id: String
    public let secret: String
}
