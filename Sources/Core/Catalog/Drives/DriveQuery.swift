import OrderedStorage
import Primitives
import Wire

/// Returns a drive's usage and quota. Requires a role on the root.
package struct DriveQuery: Query {
    package static let rules = QueryRules(tag: 69, answerTag: 69, mayAnswerFromMemory: true)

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
package struct DriveUsage: Equatable, Sendable {
    package let row: Drive
    package let root: Item
    package let role: DriveRole
    package let buckets: BucketCharges

    /// The quota reserved by unfinished uploads, in bytes.
    package var uploadBytes: UInt64 {
        self.row.reservedBytes.adding(-Int64(clamping: self.buckets.totalBytes))
    }
}

extension DriveQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        self.init(drive, for: try Subject(from: &reader))
    }
}

extension DriveUsage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.row)
        writer.write(self.root)
        writer.write(self.role.rawValue)
        writer.write(self.buckets)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            row: try Drive(from: &reader), root: try Item(from: &reader),
            role: try DriveRole(from: &reader), buckets: try BucketCharges(from: &reader))
    }
}
