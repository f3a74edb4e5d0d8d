import OrderedStorage
import Primitives

/// Looks up in the audit log who made a change, so that items and versions needn't store devices.
struct ChangeAuthors {
    private static let maxRowsPerTime = 1_000

    private let drive: DriveView
    private let subject: Subject
    private let readsAuditLog: Bool
    /// The log's entries at the times that had to be scanned, newest first.
    private var scanned: [Timestamp: [(position: UInt64, entry: AuditEntry)]] = [:]

    init(in drive: DriveView, for subject: Subject) throws(StoreError) {
        self.drive = drive
        self.subject = subject
        let root = try drive.find(ItemPath()).items
        self.readsAuditLog = try drive.access(of: subject, to: root)?.allows(.manager) ?? false
    }

    /// - Parameter action: What happened, or `nil` for an item that left its place.
    mutating func action(
        _ action: AuditAction?, _ change: VersionID, at time: Timestamp
    ) throws(StoreError) -> RewindActivity.Action? {
        guard let entry = try self.entry(of: change, at: time) else { return nil }
        let isOwn = entry.user == self.subject.user && self.subject.scope == nil
        let isExit = [.deleted, .renamed, .restored].contains(entry.action)
        return RewindActivity.Action(
            kind: action ?? (isExit ? entry.action : .moved), user: entry.user,
            device: isOwn || self.readsAuditLog ? entry.origin.device : "")
    }

    private mutating func entry(
        of change: VersionID, at time: Timestamp
    ) throws(StoreError) -> AuditEntry? {
        if self.scanned[time] == nil {
            let (view, name) = (self.drive.view, self.drive.name)
            if let own = try view.get(Tables.audit[name, time, (change.position, 0)]) { return own }
            // A batch of files is logged with its last one.
            let cursor = view.scan(Tables.audit.prefix(name, time))
            var rows: [(position: UInt64, entry: AuditEntry)] = []
            while rows.count < Self.maxRowsPerTime, let row = try cursor.next() {
                rows.append((try row.fields().2.0, try row.value()))
            }
            self.scanned[time] = rows.count < Self.maxRowsPerTime ? rows : []
        }
        return self.scanned[time]?.last { $0.position >= change.position }?.entry
    }
}
