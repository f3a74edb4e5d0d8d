import Catalog
import ClusterClient
import Cryptography
import HTTPSyntax
import HTTPTransport
import IORuntime
import MetaNode
import OrderedStorage
import Primitives
import Telemetry

/// Serves the group's due webhooks. See ops/design/webhooks.md.
struct WebhookDispatch: DeliveryQueue {
    static let name = "webhooks"
    /// These pauses follow failures of the cluster. Those of a receiver are in the webhook's row.
    static let policy = DeliveryPolicy(
        capacity: 64, reserve: 64, maxPerHolder: Webhook.maxPerUser,
        retryPauses: .milliseconds(500) ... .seconds(1), rotates: true)
    private static let webhooksPerStep = 4_096
    /// A webhook gives up its permit after so many messages.
    private static let roundsPerTurn = 16
    private static let lookupTimeout: Duration = .seconds(5)

    typealias Item = (id: WebhookID, creator: UserName)

    private let lead: LeaderContext
    private let integrations: Integrations
    private var last: Item?

    init(_ lead: LeaderContext, _ integrations: Integrations) {
        self.lead = lead
        self.integrations = integrations
    }

    mutating func nextPage(errors: [WebhookID: DeliveryError]) async throws(StoreError)
        -> DeliveryPage<Item>
    {
        let last = self.last
        let due =
            try await self.lead.read { (view) throws(StoreError) in
                try AdvanceWebhook.due(after: last, limit: Self.webhooksPerStep, in: view)
            } ?? []
        self.last = due.count == Self.webhooksPerStep ? due.last : nil
        return DeliveryPage(items: due, hasMore: last != nil || self.last != nil)
    }

    func key(of webhook: Item) -> (id: WebhookID, holder: String, target: String) {
        // Users choose the URLs, so all receivers share one set of permits.
        (webhook.id, webhook.creator.text, "")
    }

    func deliver(_ webhook: Item) async throws {
        try await TenantContext(.user(webhook.creator.text)).run {
            for _ in 0..<Self.roundsPerTurn {
                guard await self.lead.isLeading,
                    try await self.advance(webhook.id, of: webhook.creator)
                else { return }
            }
        }
    }

    /// Makes at most one attempt, and returns whether more may be due.
    private func advance(_ id: WebhookID, of creator: UserName) async throws -> Bool {
        let deadline = self.lead.now + Self.lookupTimeout
        let settings = try await self.integrations.unlock(
            .webhooks, on: self.lead.meta, deadline: deadline)
        let user = try await self.lead.cluster.query(UserQuery(creator), deadline: deadline).found
        let advance = AdvanceWebhook(
            id, for: Subject(creator, teams: user?.teams ?? []),
            epoch: user.flatMap { $0.isRemoved ? nil : $0.keyEpoch },
            isSuspended: user?.isActive != true || !settings.values.flag("enabled"),
            encryptedURL: try await self.lead.encryptPlainURL(of: id),
            notifies: true)
        switch try await self.lead.submit(advance) {
        case .nothingToSend: return false
        case .cursorAdvanced: return true
        case .messageReady(let message, let webhook):
            var record = RecordWebhookDelivery(message.id, of: id)
            do {
                record.status = try await self.send(message, of: webhook, settings.outbound)
            } catch { record.problem = "\(error)".prefix(bytes: WebhookDelivery.maxProblemBytes) }
            let counters = self.lead.reports.webhooks
            (record.status.map { $0 / 100 == 2 } == true ? counters.delivered : counters.failed)
                .add()
            _ = try await self.lead.submit(record)
            return true
        }
    }

    /// Sends a message, and returns the status.
    private func send(
        _ message: WebhookMessage, of webhook: Webhook, _ outbound: OutboundClient
    ) async throws -> UInt16 {
        guard let url = try await self.lead.url(of: webhook) else {
            throw OutboundError.unknownHost(webhook.host)
        }
        let secret = try self.lead.meta.secrets.masterKeys.unwrap(
            webhook.wrappedSecret, context: MetaSecrets.Context.of(.webhook(webhook.id)))
        return try await WebhookReceiver(url: url, key: secret, outbound: outbound)
            .post(message.body, id: WebhookMessage.name(message.id), at: self.lead.time)
    }
}
