import OrderedStorage
import Primitives
import Wire

/// Returns one page of a drive's audit log, newest first. Requires the manager role on the root.
@Wire package struct AuditQuery: SubjectQuery {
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

    package func answer(in drive: DriveView, from view: CatalogView) throws -> AuditPage {
        _ = try drive.require(ItemPath(), for: self.subject, as: .manager)
        let prefix = Tables.audit.prefix(self.drive)
        return try PageBudget(self.limit, in: view).page(at: prefix, after: self.after?.bytes) {
            (row) throws(StoreError) in try row.value()
        }
    }
}

package typealias AuditPage = Page<AuditEntry, KeySuffix>
