import Synchronization

/// A reader that counts rows against a budget, and throws `StoreError.aborted` once it is spent.
///
/// A lookup and a step of a cursor each cost one row, whether they find anything or not. So the
/// count depends on the data alone, never on time or on what is cached.
public final class MeteredReader: OrderedReader {
    /// What the reader's owner wants of the work in progress.
    public enum Advice: Sendable {
        case proceed
        /// Work that can be resumed should return what it has.
        case finish
        case abort
    }

    private static let rowsPerAdvice = 64

    private let base: any OrderedReader
    private let advise: (@Sendable (_ rowsRead: Int) -> Advice)?
    private let remaining = Atomic<Int>(.max)
    private let failed = Atomic<Bool>(false)

    /// Creates a reader with an unlimited budget.
    ///
    /// - Parameter advise: Is asked every few rows, in place of a budget.
    public init(
        over base: any OrderedReader, advise: (@Sendable (_ rowsRead: Int) -> Advice)? = nil
    ) {
        self.base = base
        self.advise = advise
    }

    /// The number of rows counted, if no budget was set.
    public var rowsRead: Int { .max - self.remainingRows }
    public var advice: Advice { self.advise?(self.rowsRead) ?? .proceed }

    /// The rows left in the budget. Negative once it has been exceeded.
    public var remainingRows: Int {
        get { self.remaining.load(ordering: .relaxed) }
        set { self.remaining.store(newValue, ordering: .relaxed) }
    }

    /// Whether the base has thrown. If not, a caller's error came from interpreting a row.
    public var hasBaseFailed: Bool { self.failed.load(ordering: .relaxed) }

    /// Counts one row. Callers use this for rows that they read from a cache of their own.
    ///
    /// - Throws: `StoreError.aborted` if the budget is exceeded.
    public func countRow() throws(StoreError) {
        self.remainingRows -= 1
        if self.remainingRows < 0 { throw .aborted }
        if self.remainingRows % Self.rowsPerAdvice == 0, self.advice == .abort { throw .aborted }
    }

    public func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.countRow()
        do throws(StoreError) { return try self.base.get(family, key) } catch {
            throw self.noting(error)
        }
    }

    private func noting(_ error: StoreError) -> StoreError {
        self.failed.store(true, ordering: .relaxed)
        return error
    }

    public func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        Cursor(self.base.scan(family, range), meter: self)
    }

    private final class Cursor: OrderedCursor {
        private let base: any OrderedCursor
        private let meter: MeteredReader

        init(_ base: any OrderedCursor, meter: MeteredReader) {
            self.base = base
            self.meter = meter
        }

        func next() throws(StoreError) -> KeyValue? {
            try self.meter.countRow()
            do throws(StoreError) { return try self.base.next() } catch {
                throw self.meter.noting(error)
            }
        }

        func seek(_ key: [UInt8]) { self.base.seek(key) }
    }
}
