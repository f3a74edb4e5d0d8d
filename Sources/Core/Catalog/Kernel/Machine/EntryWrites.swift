import OrderedStorage
import Synchronization

/// The writes of an open entry, and a reader of the state with them applied.
///
/// Most of an entry's writes come after its last read. So a write is only appended to a list, and
/// is sorted into the overlay once a read follows it.
final class EntryWrites: OrderedReader {
    private let overlay: OverlayReader
    /// The writes since the last read.
    private let recent = Mutex(WriteBatch())

    init(over base: any OrderedReader) { self.overlay = OverlayReader(over: base) }

    /// All writes, in order.
    var batch: WriteBatch {
        var batch = self.overlay.pending
        self.recent.withLock { batch.append($0) }
        return batch
    }

    var sizeBytes: Int { self.overlay.sizeBytes + self.recent.withLock { $0.sizeBytes } }

    /// Adds one change, and returns the size of its longest key.
    func add(_ change: (inout WriteBatch) -> Void) -> Int {
        self.recent.withLock { recent in
            change(&recent)
            return recent.changes.last?.longestKeyBytes ?? 0
        }
    }

    func get(_ family: Family, _ key: [UInt8]) throws(StoreError) -> [UInt8]? {
        try self.currentOverlay().get(family, key)
    }

    func scan(_ family: Family, _ range: KeyRange) -> any OrderedCursor {
        self.currentOverlay().scan(family, range)
    }

    private func currentOverlay() -> OverlayReader {
        self.recent.withLock { recent in
            if !recent.isEmpty { self.overlay.append(exchange(&recent, with: WriteBatch())) }
        }
        return self.overlay
    }
}
