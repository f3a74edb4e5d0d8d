import OrderedStorage
import Primitives
import Wire

/// Returns one page of a drive's audit log, newest first. Requires the manager role on the root.
@Wire public struct AuditQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 80, mayAnswerFromMemory: false)

    @Label("of") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject
    /// The previous page's `next`, or `nil` for the first page.
    public private(set) var after: KeySuffix?
    @Limit(CatalogLimits.listPage) public private(set) var limit: Int = CatalogLimits.listPage

    /// The size of every cursor.
    public static let cursorBytes = 18

    /// Returns the cursor that is followed by the entries older than `time`.
    public static func cursor(before time: Timestamp, in drive: BucketName) -> KeySuffix {
        let key = Tables.audit[drive, time, (UInt64.min, UInt16.max)]
        return KeySuffix(Array(key.bytes.suffix(Self.cursorBytes)))
    }

    public func answer(in drive: DriveView, from view: CatalogView) throws -> AuditPage {
        _ = try drive.require(ItemPath(), for: self.subject, as: .manager)
        let prefix = Tables.audit.prefix(self.drive)
        return try PageBudget(self.limit, in: view).page(at: prefix, after: self.after?.bytes) {
            (row) throws(StoreError) in try row.value()
        }
    }
}

public typealias AuditPage = Page<AuditEntry, KeySuffix>
