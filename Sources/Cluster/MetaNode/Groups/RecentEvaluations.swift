import Catalog
import Primitives
import Synchronization

/// The evaluations of a leader's latest entries, until they are applied. They save decoding the
/// rows that it has just encoded, once for the `LogOverlay` and once to apply them.
///
/// An evaluation may never reach the log, or another leader may overwrite its entry. That does no
/// harm, because `Catalog` uses it only for the very payload that it has produced.
package final class RecentEvaluations: Sendable {
    /// Entries beyond these are decoded. `MetaLogSettings.overlayBytes` bounds their size.
    private static let maxCount = 8

    /// In the order of their indices.
    private let kept = Mutex<[(index: LogIndex, evaluation: Evaluation)]>([])

    package init() {}

    package subscript(index: LogIndex) -> Evaluation? {
        self.kept.withLock { $0.first { $0.index == index }?.evaluation }
    }

    /// Keeps the evaluation for the log's next index, in place of any from that index on.
    package func add(_ evaluation: Evaluation, at index: LogIndex) {
        self.kept.withLock { kept in
            kept.removeAll { $0.index >= index }
            if kept.count < Self.maxCount { kept.append((index, evaluation)) }
        }
    }

    package func remove(through index: LogIndex) {
        self.kept.withLock { $0.removeAll { $0.index <= index } }
    }
}
