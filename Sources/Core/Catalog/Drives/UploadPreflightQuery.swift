import OrderedStorage
import Primitives
import Wire

/// Checks permission, destination, locks and quota before a file's content is uploaded. `PutFile`
/// checks them again.
@Wire public struct UploadPreflightQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 79, mayAnswerFromMemory: true)

    @Label("for") public let sizeBytes: UInt64
    @Label("at") public let path: ItemPath
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject
    /// The time at which to check locks, or `nil` to ignore them.
    public var now: Timestamp?
    /// The condition on the file at `path`, or `nil` if `path` may also be a folder to upload to.
    public var precondition: ItemPrecondition?
    /// Whether missing folders will be created. Only used with a `precondition`.
    public var createsParents = false

    public func answer(in drive: DriveView, from view: CatalogView) throws -> UploadPreflight {
        guard let row = try drive.row() else { throw DriveRefusal.noSuchDrive }
        let found = try drive.find(self.path)
        guard let rights = try drive.rights(of: self.subject, to: found.items)
        else { return UploadPreflight(refusal: .noSuchItem) }
        guard rights.mayAdd else { return UploadPreflight(refusal: .forbidden) }
        // An uploader's file never replaces another, and no answer may reveal that one exists.
        let isEditor = rights.role >= .editor
        if let precondition, isEditor || !found.isPresent {
            do throws(DriveRefusal) {
                try found.requireStorable(
                    if: isEditor ? precondition : .none, createsParents: self.createsParents)
                // The content isn't known yet, and a size of 0 may be unknown too.
                if isEditor {
                    try found.requireSpelling(of: self.path) {
                        self.sizeBytes == 0 || self.sizeBytes == $0.head.size
                    }
                }
            } catch { return UploadPreflight(refusal: isEditor ? error : .noSuchItem) }
        }
        if let now, isEditor,
            try !LockView(view, self.drive, row, at: now)
                .allowsChanging(found.items, by: self.subject)
        {
            return UploadPreflight(refusal: .locked)
        }
        guard let quota = row.quotaBytes, let root = found.items.first else {
            return UploadPreflight(refusal: nil)
        }
        let added = isEditor ? found.missing.count : 1
        if self.precondition != nil, added > row.freeItems(beside: root) {
            return UploadPreflight(refusal: .tooManyFiles)
        }
        let used = root.bytes.adding(Int64(clamping: row.reservedBytes))
        let replaced = isEditor ? found.item?.bytes ?? 0 : 0
        let sum = used.adding(Int64(clamping: self.sizeBytes)).adding(-Int64(clamping: replaced))
        // A replacement that doesn't grow is allowed even if the drive is already over its quota.
        let isFull = self.sizeBytes > replaced && sum > quota
        return UploadPreflight(refusal: isFull ? .quotaExceeded : nil)
    }
}

/// The result of an `UploadPreflightQuery`.
@Wire public struct UploadPreflight: WireMessage, Equatable {
    /// Why the file would be refused, or `nil` if it would be accepted.
    public let refusal: DriveRefusal?
}
