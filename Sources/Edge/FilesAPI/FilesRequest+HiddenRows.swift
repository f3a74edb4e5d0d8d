import Catalog
import Gateway
import Primitives

extension FilesRequest {
    /// Reads a page of a listing that skips rows which the user may not see.
    ///
    /// A read that ends at its `PageBudget` has the cursor of its last row, which may be hidden,
    /// and a cursor at the end would show that hidden rows follow. So this page has a cursor only
    /// if another element follows, and it is that of its last element. All reads share a deadline.
    ///
    /// - Parameter read: Returns up to `limit` elements. With that many, it must end at the last.
    func visiblePage<Element, Cursor>(
        after: Cursor?, limit: Int,
        read: (_ after: Cursor?, _ limit: Int, _ deadline: Instant) async throws
            -> Page<Element, Cursor>
    ) async throws -> Page<Element, Cursor> {
        let deadline = self.deadline
        var page = Page<Element, Cursor>([], next: after)
        while true {
            // Filling a short page could exceed the size of a page, and one more element ends it.
            let wanted = page.isEmpty ? limit : 1
            let more = try await read(page.next, wanted, deadline)
            page.items += more.items
            page.next = more.next
            if more.next == nil || more.count >= wanted { break }
        }
        var ahead = page.next
        while ahead != nil {
            let more = try await read(ahead, 1, deadline)
            guard more.isEmpty else { return page }
            ahead = more.next
        }
        return Page(page.items)
    }
}
