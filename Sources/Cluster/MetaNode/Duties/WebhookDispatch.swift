import Catalog
import ClusterClient
import Cryptography
import HTTPSyntax
import HTTPTransport
import IORuntime
import OrderedStorage
import Primitives
import Synchronization
import Telemetry

/// Serves the group's due webhooks, each in a task of its own. See Design/webhooks.md.
struct WebhookDispatch: LeaderDuty {
    static let name = "webhooks"
    private static let busyPause: Duration = .milliseconds(100)
    private static let webhooksPerStep = 4_096
    /// A webhook gives up its slot after so many messages.
    private static let roundsPerTurn = 16
    private static let lookupTimeout: Duration = .seconds(5)
    private static let sendTimeout: Duration = .seconds(15)
    /// The pause after the cluster itself has failed, which counts as no attempt.
    private static let errorPause: Duration = .milliseconds(500)

    private let lead: LeaderContext
    private let slots = WebhookSlots()
    private var last: (id: WebhookID, creator: UserName)?

    init(_ lead: LeaderContext) { self.lead = lead }

    func defaultPause() -> Duration { .milliseconds(500) }

    mutating func step() async throws(StoreError) -> Duration? {
        let last = self.last
        let due =
            try await self.lead.read { (view) throws(StoreError) in
                try AdvanceWebhook.due(after: last, limit: Self.webhooksPerStep, in: view)
            } ?? []
        self.last = due.count == Self.webhooksPerStep ? due.last : nil
        guard !due.isEmpty else { return nil }
        // From a random place, so that none waits for a slot indefinitely.
        let start = self.lead.environment.randomBytes(2).reduce(0) { $0 << 8 | Int($1) } % due.count
        for (id, creator) in due[start...] + due[..<start] where self.slots.take(id, of: creator) {
            self.lead.meta.loop.spawn { [self] in
                await TenantContext(.user(creator.text)).run { await self.serve(id, of: creator) }
                self.slots.release(id)
            }
        }
        return Self.busyPause
    }

    private func serve(_ id: WebhookID, of creator: UserName) async {
        do {
            for _ in 0..<Self.roundsPerTurn {
                guard await self.lead.isLeading, try await self.advance(id, of: creator) else {
                    return
                }
            }
        } catch {
            self.lead.logger.debug(
                "cannot advance a webhook; will retry", ["webhook": "\(id)", "reason": "\(error)"])
            _ = await self.lead.isLeading(after: Self.errorPause)
        }
    }

    /// Makes at most one attempt, and returns whether more may be due.
    private func advance(_ id: WebhookID, of creator: UserName) async throws -> Bool {
        let deadline = self.lead.now + Self.lookupTimeout
        let meta = self.lead.meta
        let settings = try await meta.config.unlock(.webhooks, on: meta, deadline: deadline)
        let user = try await self.lead.cluster.query(UserQuery(creator), deadline: deadline).found
        let advance = AdvanceWebhook(
            id, for: Subject(creator, teams: user?.teams ?? []),
            epoch: user.flatMap { $0.isRemoved ? nil : $0.keyEpoch },
            isSuspended: user?.isActive != true || !settings.values.flag("enabled"))
        switch try await self.propose(advance) {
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
            _ = try await self.propose(record)
            return true
        }
    }

    private func propose<C: Command>(_ command: C) async throws -> C.Outcome {
        guard let result = await self.lead.propose([AnyCommand(command)], isUrgent: true)?.first
        else { throw ClusterError.unavailable("the command's outcome is unknown") }
        return try result.outcome(of: C.self)
    }

    /// Sends a message, signed as Standard Webhooks 1.0 specifies, and returns the status.
    private func send(
        _ message: WebhookMessage, of webhook: Webhook, _ outbound: OutboundClient
    ) async throws -> UInt16 {
        guard let url = HTTPURL(webhook.url) else { throw OutboundError.unknownHost(webhook.host) }
        let secret = try self.lead.meta.secrets.masterKeys.unwrap(
            webhook.wrappedSecret, context: MetaSecrets.Context.of(.webhook(webhook.id)))
        let name = WebhookMessage.name(message.id)
        let time = (self.lead.time ?? self.lead.environment.wallClock).seconds
        let signature = HMACSHA256.authenticate(
            Array("\(name).\(time).".utf8) + message.body, key: secret)
        var headers = HeaderBlock()
        try headers.add("Content-Type", "application/json")
        try headers.add("webhook-id", name)
        try headers.add("webhook-timestamp", "\(time)")
        try headers.add("webhook-signature", "v1," + Base64.encode(signature))
        return try await outbound.send(
            .post, url, headers: headers, body: message.body, maxResponseBytes: 0,
            deadline: self.lead.now + Self.sendTimeout
        ).status.rawValue
    }
}

/// The webhooks that a group's leader is serving. Each has one request at a time.
package final class WebhookSlots: Sendable {
    package static let capacity = 64
    /// Further slots, for users who have none.
    package static let reserve = 64

    private let creators = Mutex<[WebhookID: UserName]>([:])

    package init() {}

    /// Takes a slot, unless the webhook has one already or must wait.
    package func take(_ id: WebhookID, of creator: UserName) -> Bool {
        self.creators.withLock { creators in
            let held = creators.values.count { $0 == creator }
            let limit = Self.capacity + (held == 0 ? Self.reserve : 0)
            guard creators[id] == nil, creators.count < limit, held < Webhook.maxPerUser else {
                return false
            }
            creators[id] = creator
            return true
        }
    }

    package func release(_ id: WebhookID) { self.creators.withLock { $0[id] = nil } }
}
