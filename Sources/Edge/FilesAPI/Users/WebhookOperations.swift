import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Webhooks on drives and folders. The drive's leader sends their messages, also those of a test.
enum WebhookOperations {
    /// How often, and how many times, a test looks for its result.
    private static let testPause: Duration = .milliseconds(250)
    private static let maxTestLookups = 80
    private static let turnedOff = "An administrator has turned webhooks off"

    static func list(_ request: FilesRequest) async throws -> DocumentList<WebhookDocument> {
        let webhooks = try await request.accounts.webhooks(of: try request.user)
        let folders = try await request.userDrives.locatedItems(of: webhooks.map(\.webhook.item))
        var urls: [WebhookID: String] = [:]
        for (webhook, _) in webhooks {
            urls[webhook.id] = try await request.accounts.url(of: webhook)
        }
        let documents = try await self.documents(of: webhooks, folders, urls, request)
        return DocumentList(documents)
    }

    static func listAll(_ request: FilesRequest) async throws -> DocumentPage<WebhookDocument> {
        let page = try await RequestedPage<(webhook: Webhook, creator: User), WebhookID>(request) {
            try await request.accounts.allWebhooks(after: $0, limit: $1)
        }
        try page.requireWholeOrExpected()
        // An administrator learns neither the names of folders, nor secrets in the URLs.
        let documents = try await self.documents(of: page.items, [:], [:], request)
        return DocumentPage(documents, nextCursor: page.nextCursor)
    }

    private static func documents(
        of webhooks: [(webhook: Webhook, creator: User)], _ folders: [DriveItem: LocatedItem],
        _ urls: [WebhookID: String], _ request: FilesRequest
    ) async throws -> [WebhookDocument] {
        let isOn = try await self.isOn(request)
        return webhooks.map { webhook, creator in
            let (status, detail) = self.status(of: webhook, by: creator, isOn: isOn)
            let folder = folders[webhook.item]
            return WebhookDocument(
                id: "\(webhook.id)", host: webhook.host, url: urls[webhook.id],
                folderID: webhook.item.fileID,
                path: folder.map { FileDocument.path(ofFolder: $0, in: webhook.id.drive) },
                createdBy: creator.name.text, createdAt: ISOTime.text(webhook.created),
                status: status, detail: detail, deliveries: webhook.deliveries.map(self.describe))
        }
    }

    private static func status(of webhook: Webhook, by creator: User, isOn: Bool) -> (
        String, detail: String?
    ) {
        switch webhook.disabled {
        case .gone: ("disabled", "The receiver responded with status 410")
        case .tooFarBehind: ("disabled", "Changes were undelivered for three days")
        case nil where !isOn: ("suspended", Self.turnedOff)
        case nil where !creator.isActive: ("suspended", "Its creator's account is suspended")
        case nil where webhook.failures > 0:
            (
                "retrying",
                webhook.deliveries.first { !$0.succeeded }.map { self.describe($0).detail }
            )
        case nil: ("active", nil)
        }
    }

    private static func describe(_ delivery: WebhookDelivery) -> WebhookDeliveryDocument {
        let detail = delivery.status.map {
            "The receiver responded with status \($0)"
                + ($0 / 100 == 3 ? ". Redirects aren't followed, so use the final URL" : "")
        }
        return WebhookDeliveryDocument(
            id: WebhookMessage.name(delivery.message), test: delivery.isTest,
            time: ISOTime.text(delivery.time), succeeded: delivery.succeeded,
            status: delivery.status.map { Int($0) }, detail: detail ?? delivery.problem ?? "")
    }

    static func create(_ request: FilesRequest, _ body: Requests.NewWebhook) async throws
        -> NewWebhookDocument
    {
        let url = body.url
        try RequestValue.check(url, "url", maxBytes: Webhook.maxURLBytes)
        guard HTTPURL(url) != nil else { throw Refusal.invalid("url", "Enter \(HTTPURL.rule)") }
        let file = try FileReference(id: body.folderID, field: "folder_id")
        let folder = try await request.findPresent(file).item
        guard folder.isFolder else {
            throw Refusal.invalid("folder_id", "A webhook needs a drive or a folder, not a file")
        }
        try await self.requireOn(request)
        let created = try await request.accounts.createWebhook(
            on: DriveItem(folder.number, in: file.drive), url: url, by: try request.subject)
        return NewWebhookDocument(id: "\(created.id)", secret: created.secret)
    }

    static func delete(_ request: FilesRequest) async throws {
        try await request.accounts.change(try await self.own(request), .delete)
    }

    static func revoke(_ request: FilesRequest) async throws {
        let webhook = try await request.accounts.webhook(try self.id(request), of: nil)
        try await request.accounts.change(webhook, .delete)
    }

    static func enable(_ request: FilesRequest) async throws {
        try await request.accounts.change(try await self.own(request), .enable)
    }

    /// Queues a test message, and responds with the result of its attempt.
    static func test(_ request: FilesRequest) async throws -> WebhookDeliveryDocument {
        let webhook = try await self.own(request)
        try await self.requireOn(request)
        let test = try await request.accounts.change(webhook, .test)
        for _ in 0..<Self.maxTestLookups {
            try await request.exchange.loop.sleep(for: Self.testPause)
            let deliveries = try await self.own(request).deliveries
            if let delivery = deliveries.first(where: { $0.message == test }) {
                return self.describe(delivery)
            }
        }
        throw Refusal(
            .conflict, code: "test-pending",
            "The test waits behind a slow delivery. Look at the recent deliveries in a minute")
    }

    private static func own(_ request: FilesRequest) async throws -> Webhook {
        try await request.accounts.webhook(try self.id(request), of: try request.user)
    }

    private static func id(_ request: FilesRequest) throws -> WebhookID {
        let words = request.captures[0].splitBytes(separator: ":")
        guard words.count == 2, let drive = BucketName(String(words[0])),
            let number = UInt64(words[1], radix: 16)
        else { throw AccountError.noSuchWebhook }
        return WebhookID(number, in: drive)
    }

    private static func isOn(_ request: FilesRequest) async throws -> Bool {
        try await request.accounts.config()[.webhooks].flag("enabled")
    }

    private static func requireOn(_ request: FilesRequest) async throws {
        guard try await self.isOn(request) else {
            throw Refusal(.setting("webhooks enabled"), code: "webhooks-off", Self.turnedOff)
        }
    }
}
