import OrderedStorage
import Primitives
import Wire

/// Returns one page of a drive's audit log, newest first. Requires the manager role on the root.
@Wire package struct AuditQuery: Query {
    package static let rules = QueryRules(tag: 80, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    /// The previous page's `next`, or `nil` for the first page.
    package let after: KeySuffix?
    @Limit(CatalogLimits.listPage) package let limit: Int

    /// The size of every cursor.
    package static let cursorBytes = 18

    package init(
        of drive: BucketName, for subject: some SubjectConvertible, after: KeySuffix? = nil,
        limit: Int = CatalogLimits.listPage
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.after = after
        self.limit = limit
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<AuditPage> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner(), let root = try drive.item(.root) else {
            return .noSuchBucket
        }
        let access = try drive.access(of: self.subject, to: [root], ownedBy: owner)
        guard let access, access.role >= .manager else { return .absent }
        let prefix = CatalogKeys.audit(of: self.drive)
        return .found(
            try PageBudget(self.limit, in: view).page(at: prefix, after: self.after?.bytes) {
                (row) throws(StoreError) in try row.decoded(as: AuditEntry.self)
            })
    }
}

package typealias AuditPage = Page<AuditEntry, KeySuffix>
