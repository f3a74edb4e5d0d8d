import OrderedStorage
import Primitives
import Wire

/// Returns a webhook.
@Wire public struct WebhookQuery: Query {
    public static let rules = QueryRules(tag: 137, mayAnswerFromMemory: true)

    @Label("_") public let id: WebhookID

    public var slot: Slot? { self.id.drive.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Webhook> {
        QueryResult(try view.get(self.id.key))
    }

    public static func withoutSecrets(_ answer: Webhook) -> Webhook {
        answer.with(\.wrappedSecret, [])
    }
}

/// Returns one page of the group's webhooks.
@Wire public struct WebhooksQuery: Query {
    public static let rules = QueryRules(tag: 138, mayAnswerFromMemory: false)
    public typealias Answer = GroupPage<Webhook, WebhookID>

    /// Whose webhooks to list, or `nil` for everybody's.
    @Label("of") public let creator: UserName?
    public private(set) var after: WebhookID?

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Answer> {
        let rows = view.scan(Tables.webhooks.all.after(self.after.map { ($0.drive, $0.number) }))
        let page = try PageBudget(CatalogLimits.listPage, in: view).page(of: rows) {
            (row) throws(StoreError) -> (Webhook?, WebhookID) in
            let webhook = try row.value()
            let isWanted = self.creator.map { $0 == webhook.creator } ?? true
            guard isWanted, try view.owns(webhook.id.drive.slot) else { return (nil, webhook.id) }
            return (webhook, webhook.id)
        }
        return .found(Answer(page, of: try view.ownedSlots()))
    }

    public static func withoutSecrets(_ answer: Answer) -> Answer {
        answer.map(WebhookQuery.withoutSecrets)
    }
}
