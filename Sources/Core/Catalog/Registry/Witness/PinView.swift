import OrderedStorage
import Primitives
import Wire

/// Makes every replica keep a view of its rows as of this entry, so that they can be compared.
///
/// Followers see rows, not commands. So the entry deletes the empty key, which no table has. That
/// stores nothing, and a replica that doesn't look for it applies the entry like any other.
@Wire public struct PinView: Command {
    public static let rules = CommandRules(
        tag: 256, scope: .anyGroup, proposer: .leader, isIdempotent: true)

    public enum Outcome: UInt8, CommandOutcome {
        case viewPinned = 1
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        entry.delete(CatalogFamilies.rows, [])
        return .viewPinned
    }
}

extension Applied {
    /// Whether the entry has a `PinView`.
    public var pinsView: Bool {
        self.batch.changes.contains {
            if case .delete(_, let key) = $0 { key.isEmpty } else { false }
        }
    }
}
