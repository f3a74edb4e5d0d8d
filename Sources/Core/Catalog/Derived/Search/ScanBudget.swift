/// Bounds the work that a search does in memory, and charges it as rows read.
///
/// The number of entries says little about that work. A name of 83 times U+FDFA has 249 bytes, but
/// 2,739 after folding, and a long search text needs several passes over each name. So a scan
/// counts *steps* of about a nanosecond, such as one folded byte in one pass.
struct ScanBudget {
    private static let stepsPerRow = 4_096
    /// The steps between two looks at the clock. A scan of fewer steps is always complete.
    private static let stepsPerCheck = 16 * Self.stepsPerRow

    private let view: CatalogView
    private let isOverdue: () -> Bool
    private var rowsLeft: Int
    private var unchargedSteps = 0
    /// Whether the scan had to stop.
    private(set) var isSpent = false

    init(rows: Int, in view: CatalogView, isOverdue: @escaping () -> Bool) {
        self.view = view
        self.isOverdue = isOverdue
        self.rowsLeft = rows
    }

    /// Counts steps. Returns whether the scan may go on.
    @inline(__always) @discardableResult
    mutating func spend(_ steps: Int) -> Bool {
        if self.isSpent { return false }
        self.unchargedSteps += steps
        if self.unchargedSteps >= Self.stepsPerCheck {
            self.settle()
            self.isSpent = self.rowsLeft <= 0 || self.isOverdue()
        }
        return !self.isSpent
    }

    /// Charges the view for the steps so far.
    mutating func settle() {
        let rows = self.unchargedSteps / Self.stepsPerRow
        self.view.charge(rows: rows)
        self.rowsLeft -= rows
        self.unchargedSteps %= Self.stepsPerRow
    }
}

/// Bounds the part of an index that one query builds. The next query continues from there.
struct IndexingBudget {
    private let view: CatalogView
    private var rowsLeft: Int

    init(rows: Int, in view: CatalogView) {
        self.view = view
        self.rowsLeft = rows
    }

    var hasRows: Bool { self.rowsLeft > 0 }
    /// Whether the rows or the time have run out. To make progress, ask only after some work.
    var isSpent: Bool { !self.hasRows || self.view.shouldFinish }

    /// Counts reads, which the view has charged already.
    mutating func spend(reading rows: Int) { self.rowsLeft -= rows }

    /// Counts and charges work in memory that takes as long as reading so many rows.
    mutating func spend(computing rows: Int) {
        self.rowsLeft -= rows
        self.view.charge(rows: rows)
    }
}
