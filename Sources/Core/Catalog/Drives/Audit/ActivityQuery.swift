import OrderedStorage
import Primitives
import Wire

/// Returns the latest changes to an item from the audit log, newest first. Anyone who can read the
/// item may ask, and sees the changes since they got access.
@Wire public struct ActivityQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 127, mayAnswerFromMemory: false)

    @Label("of") public let item: DriveItem
    @Label("for") @Convertible public let subject: Subject

    private static let maxEntries = 50
    /// The log has no index by item, so older changes in a busy drive are omitted.
    private static let maxRows = 20_000
    private static let actions: [AuditAction] = [
        .created, .changed, .renamed, .moved, .deleted, .restored,
    ]

    public var drive: BucketName { self.item.drive }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> [AuditEntry] {
        let target = try drive.require(
            ItemPath(from: self.item.number), for: self.subject, trash: .visible)
        let item = target.item
        let cursor = view.scan(Tables.audit.prefix(drive.name))
        cursor.seek(Tables.audit.prefix(drive.name, item.updated))
        var entries: [AuditEntry] = []
        for _ in 0..<Self.maxRows {
            guard entries.count < Self.maxEntries, let row = try cursor.next() else { break }
            let entry = try row.value()
            guard entry.time >= min(item.created, item.updated) else { break }
            // After the time, keys have the change number in descending order.
            let hidden = target.access.since.map {
                Tables.audit[drive.name, entry.time, ($0.change.position, .max)]
            }
            if let hidden, KeyOrder.precedes(hidden.bytes, row.key.bytes) { continue }
            // An entry for a batch of files names their folder.
            let isBatch = item.isFolder && (entry.action == .created || entry.action == .changed)
            guard entry.item == item.number, Self.actions.contains(entry.action),
                !isBatch || entry.time == item.created
            else { continue }
            entries.append(entry)
        }
        return entries
    }
}
