import OrderedStorage
import Primitives
import Wire

/// Returns a drive's usage and quota. Requires a role on the root.
@Wire package struct DriveQuery: Query {
    package static let rules = QueryRules(tag: 69, mayAnswerFromMemory: true)

    package let drive: BucketName
    package let subject: Subject

    package init(_ drive: BucketName, for subject: some SubjectConvertible) {
        self.drive = drive
        self.subject = subject.subject
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<DriveUsage> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner(), let row = try drive.row(),
            let root = try drive.item(.root)
        else { return .noSuchBucket }
        guard let access = try drive.access(of: self.subject, to: [root], ownedBy: owner) else {
            return .absent
        }
        let buckets = try view.bucketCharges(of: self.drive)
        return .found(DriveUsage(row: row, root: root, role: access.role, buckets: buckets))
    }
}

/// A drive, its storage usage, and the caller's role in it.
@Wire package struct DriveUsage: WireMessage, Equatable {
    package let row: Drive
    package let root: Item
    package let role: DriveRole
    package let buckets: BucketCharges

    /// The quota reserved by unfinished uploads, in bytes.
    package var uploadBytes: UInt64 {
        self.row.reservedBytes.adding(-Int64(clamping: self.buckets.totalBytes))
    }
}
