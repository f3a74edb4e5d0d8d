import OrderedStorage
import Primitives
import Wire

/// Returns one page of a drive's audit log, newest first. Requires the manager role on the root.
@Wire package struct AuditQuery: SubjectQuery {
    package static let rules = QueryRules(tag: 80, mayAnswerFromMemory: false)

    @Label("of") package let drive: BucketName
    @Label("for") @Convertible package let subject: Subject
    /// The previous page's `next`, or `nil` for the first page.
    package private(set) var after: KeySuffix?
    @Limit(CatalogLimits.listPage) package private(set) var limit: Int = CatalogLimits.listPage

    /// The size of every cursor.
    package static let cursorBytes = 18

    package func answer(in drive: DriveView, from view: CatalogView) throws -> AuditPage {
        _ = try drive.require(ItemPath(), for: self.subject, as: .manager)
        let prefix = Tables.audit.prefix(self.drive)
        return try PageBudget(self.limit, in: view).page(at: prefix, after: self.after?.bytes) {
            (row) throws(StoreError) in try row.value()
        }
    }
}

package typealias AuditPage = Page<AuditEntry, KeySuffix>
