import Catalog
import ClusterClient
import Gateway
import Wire

/// The page of a list that a request asks for with `limit` and `cursor`.
struct RequestedPage<Element, Cursor: WireMessage> {
    /// A read can come back short or empty, and so can the page after this many.
    private static var maxReads: Int { 10 }

    var items: [Element] = []
    /// Where the next page begins, or `nil` if this is the last one.
    var next: Cursor?
    /// Whether the request has `limit` or `cursor`, and so expects that more may follow.
    let isExpected: Bool

    /// - Parameter read: Returns up to `limit` elements after a cursor.
    init(
        _ request: FilesRequest,
        read: (_ after: Cursor?, _ limit: Int) async throws -> Page<Element, Cursor>
    ) async throws {
        let maxLimit = CatalogLimits.listPage
        let limit = try request.number("limit", in: 1...maxLimit, default: maxLimit)
        self.isExpected = request.parameter("limit") != nil || request.parameter("cursor") != nil
        let start = try request.parameter("cursor").map { try Cursor(cursor: $0) }
        let whole = try await PageCollection.read(by: request.deadline) {
            var whole = Page<Element, Cursor>(next: start)
            for _ in 0..<Self.maxReads {
                let page = try await read(whole.next, limit - whole.count)
                whole.items += page.items
                whole.next = page.next
                if whole.next == nil || whole.count >= limit { break }
            }
            return whole
        }
        (self.items, self.next) = (whole.items, whole.next)
    }

    var nextCursor: String? { self.next?.cursorText }

    /// Throws 400 if the client would take this page for the whole list.
    ///
    /// A script that expects all users, teams or webhooks at once would conclude that whatever
    /// isn't on the first page doesn't exist.
    func requireWholeOrExpected() throws {
        guard self.next != nil, !self.isExpected else { return }
        throw Refusal.invalid(
            "limit", "This list has pages. Update your client, or set limit and follow next_cursor")
    }
}
