import OrderedStorage
import Primitives
import Wire

/// Returns a drive's usage and quota. Requires a role on the root.
@Wire package struct DriveQuery: SubjectQuery {
    package static let rules = QueryRules(tag: 69, mayAnswerFromMemory: true)

    @Label("_") package let drive: BucketName
    @Label("for") @Convertible package let subject: Subject

    package func answer(in drive: DriveView, from view: CatalogView) throws -> DriveUsage {
        guard let row = try drive.row() else { throw DriveRefusal.noSuchDrive }
        let root = try drive.require(ItemPath(), for: self.subject)
        let buckets = try view.bucketCharges(of: self.drive)
        return DriveUsage(row: row, root: root.item, role: root.access.role, buckets: buckets)
    }
}

/// A drive, its storage usage, and the caller's role in it.
@Wire package struct DriveUsage: WireMessage, Equatable {
    package let row: Drive
    package let root: Item
    package let role: DriveRole
    package let buckets: BucketCharges

    /// The unused quota, or `nil` if it is unlimited.
    package var freeBytes: UInt64? { self.row.freeBytes(beside: self.root) }

    /// Returns what all unfinished uploads may hold if one replaces a file of `sizeBytes`.
    package func creditBytes(replacing sizeBytes: UInt64) -> UInt64 {
        let used = self.root.bytes.adding(Int64(clamping: self.buckets.totalBytes))
        return (self.row.quotaBytes ?? .max).adding(-Int64(clamping: used)).adding(
            Int64(clamping: sizeBytes))
    }

    /// The quota reserved by unfinished uploads, in bytes.
    package var uploadBytes: UInt64 {
        self.row.reservedBytes.adding(-Int64(clamping: self.buckets.totalBytes))
    }
}
