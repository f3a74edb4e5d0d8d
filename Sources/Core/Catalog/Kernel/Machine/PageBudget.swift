import OrderedStorage
import Wire

/// Ends a page at a count, a size or a number of rows read, whichever comes first.
///
/// A listing takes steps, each of which advances its cursor and yields at most one element. The
/// step that spends the budget is still part of the page, so a page always makes progress.
struct PageBudget {
    /// After each so many steps, a page also ends if its caller would otherwise time out.
    private static let stepsPerCheck = 64

    private let view: CatalogView
    private var stepCount = 0
    /// A plain scan is quick, and some callers rely on its whole page.
    private var isPlainScan = false
    private var elementsLeft: Int
    private var bytesLeft: Int
    private var rowsLeft: Int
    /// `CatalogView.rowsRead` after the last step. Finding the start costs nothing, since every
    /// page repeats it.
    private var rowsRead: Int?
    /// The size of what an API repeats for each element.
    var extraBytesPerElement = 0

    init(
        _ count: Int, bytes: Int = CatalogLimits.pageBytes, rows: Int = CatalogLimits.rowsPerPage,
        in view: CatalogView
    ) {
        self.view = view
        (self.elementsLeft, self.bytesLeft, self.rowsLeft) = (count, bytes, rows)
    }

    var isSpent: Bool { min(self.elementsLeft, self.bytesLeft, self.rowsLeft) <= 0 }

    /// Charges for a step, and appends its element if it has one.
    ///
    /// - Parameter sizeBytes: The element's encoded size, or `nil` to find it by encoding it.
    mutating func step<Element: WireMessage>(
        adding element: Element?, sizeBytes: Int? = nil, to items: inout [Element]
    ) {
        let rowsRead = self.view.rowsRead
        self.rowsLeft -= max(1, rowsRead - (self.rowsRead ?? rowsRead))
        self.rowsRead = rowsRead
        self.stepCount += 1
        if self.stepCount % Self.stepsPerCheck == 0, !self.isPlainScan, self.view.shouldFinish {
            self.rowsLeft = 0
        }
        guard let element else { return }
        self.elementsLeft -= 1
        self.bytesLeft -= (sizeBytes ?? element.row.count) + self.extraBytesPerElement
        items.append(element)
    }

    /// Fills a page, taking a step for each row.
    ///
    /// - Parameters:
    ///   - isVerbatim: Whether each element is its row's unchanged value, and so has its size.
    ///   - read: Returns the row's element, or `nil` to skip it, and the cursor after it.
    func page<Element: WireMessage, Cursor, Key, Value>(
        of rows: TableCursor<Key, Value>, isVerbatim: Bool = false,
        _ read: (ScannedRow<Key, Value>) throws(StoreError) -> (Element?, Cursor)
    ) throws(StoreError) -> Page<Element, Cursor> {
        var (budget, page) = (self, Page<Element, Cursor>())
        budget.isPlainScan = true
        while let row = try rows.next() {
            guard !budget.isSpent else { return page }
            let (element, cursor) = try read(row)
            budget.step(
                adding: element, sizeBytes: isVerbatim ? row.valueBytes : nil, to: &page.items)
            page.next = cursor
        }
        return Page(page.items)
    }

    /// Fills a page from the rows whose keys have a prefix.
    func page<Element: WireMessage, Key, Value>(
        at rows: RowRange<Key, Value>, after: [UInt8]?, isVerbatim: Bool = false,
        _ read: (ScannedRow<Key, Value>) throws(StoreError) -> Element?
    ) throws(StoreError) -> Page<Element, KeySuffix> {
        let cursor = self.view.scan(rows.after(suffix: after))
        let page = try self.page(of: cursor, isVerbatim: isVerbatim) { (row) throws(StoreError) in
            (try read(row), row.key.bytes)
        }
        return Page(page.items, next: page.next.map { KeySuffix(Array($0[rows.prefix.count...])) })
    }
}
