import Catalog
import OrderedStorage

/// Reads the rows of a `DeliveryQueue` a page at a time, and begins again after the last page.
///
/// Rows stay in the queue until they are delivered. If every step read the first page, a page of
/// rows whose target is unavailable would block all the rows behind it.
struct QueueScan<Row: Sendable>: Sendable {
    private let rowsPerPage: Int
    /// The last row of the previous page, or `nil` if the next page is the first.
    private var last: Row?

    init(rowsPerPage: Int) { self.rowsPerPage = rowsPerPage }

    /// Whether the previous page was full, so that more rows may follow it.
    var isMidway: Bool { self.last != nil }

    /// Returns the next page, which is empty if the leadership has ended.
    ///
    /// - Parameter read: Returns up to so many rows after the given one.
    mutating func next(
        on lead: LeaderContext,
        read: @escaping @Sendable (CatalogView, Row?, Int) throws(StoreError) -> [Row]
    ) async throws(StoreError) -> DeliveryPage<Row> {
        let (last, limit) = (self.last, self.rowsPerPage)
        let rows =
            try await lead.read { (view) throws(StoreError) in try read(view, last, limit) } ?? []
        self.last = rows.count == limit ? rows.last : nil
        // A last page that isn't also the first says nothing about the rows before it.
        return DeliveryPage(items: rows, hasMore: last != nil || self.last != nil)
    }
}

extension DeliveryPage {
    /// Joins the rows that have the same ID into one item, in which they keep their order.
    func batched(by id: (Item) -> String) -> DeliveryPage<[Item]> {
        let batches = Dictionary(grouping: self.items, by: id).sorted { $0.key < $1.key }
        return DeliveryPage<[Item]>(
            items: batches.map(\.value), hasMore: self.hasMore, pause: self.pause)
    }
}
