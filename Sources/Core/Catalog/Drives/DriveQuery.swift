import OrderedStorage
import Primitives
import Wire

/// Returns a drive's usage and quota. Requires a role on the root.
@Wire public struct DriveQuery: SubjectQuery {
    public static let rules = QueryRules(tag: 69, mayAnswerFromMemory: true)

    @Label("_") public let drive: BucketName
    @Label("for") @Convertible public let subject: Subject

    public func answer(in drive: DriveView, from view: CatalogView) throws -> DriveUsage {
        guard let row = try drive.row() else { throw DriveRefusal.noSuchDrive }
        let root = try drive.require(ItemPath(), for: self.subject)
        let buckets = try view.bucketCharges(of: self.drive)
        let cursor = try view.get(DriveWork(.thumbnails, in: self.drive).key)
        return DriveUsage(
            row: row, root: root.item, role: root.access.role, buckets: buckets,
            owner: root.located.owner, thumbnails: cursor?.backlog ?? WorkBacklog())
    }
}

/// A drive, its storage usage, and the caller's role in it.
@Wire public struct DriveUsage: WireMessage, Equatable {
    public let row: Drive
    public let root: Item
    public let role: DriveRole
    public let buckets: BucketCharges
    public let owner: OwnerID
    public let thumbnails: WorkBacklog

    /// The unused quota, or `nil` if it is unlimited.
    public var freeBytes: UInt64? { self.row.freeBytes(beside: self.root) }

    /// Returns what all unfinished uploads may hold if one replaces a file of `sizeBytes`.
    public func creditBytes(replacing sizeBytes: UInt64) -> UInt64 {
        let used = self.root.bytes.adding(Int64(clamping: self.buckets.totalBytes))
        return (self.row.quotaBytes ?? .max).adding(-Int64(clamping: used)).adding(
            Int64(clamping: sizeBytes))
    }

    /// The quota reserved by unfinished uploads, in bytes.
    public var uploadBytes: UInt64 {
        self.row.reservedBytes.adding(-Int64(clamping: self.buckets.totalBytes))
    }
}
