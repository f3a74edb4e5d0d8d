import OrderedStorage
import Primitives

/// Computes a bucket's size from a snapshot, in steps of a bounded number of rows.
package struct BucketCount: Sendable {
    private static let maxRowsPerStep = 2_000

    private enum Part: CaseIterable { case heads, versions, uploads }

    private let view: CatalogView
    private let bucket: BucketName
    private var parts = Part.allCases[...]
    /// The last key counted in the first of `parts`.
    private var last: [UInt8]?
    /// The actual size minus the size recorded in `BucketUsage`, valid once `isDone`. Later
    /// commands don't change the difference, so it can be applied at any time.
    package private(set) var correctionBytes: Int64

    package var isDone: Bool { self.parts.isEmpty }

    package init(
        of bucket: BucketName, ownedBy owner: OwnerID, in snapshot: CatalogView
    ) throws(StoreError) {
        self.view = snapshot
        self.bucket = bucket
        self.correctionBytes = try 0 &- snapshot.usage(of: bucket, ownedBy: owner).balance
    }

    /// Returns the count after one more step.
    ///
    /// - Throws: `StoreError` if the store fails or a row is corrupt.
    package func advanced() throws(StoreError) -> Self {
        guard let part = self.parts.first else { return self }
        let family = part == .heads ? CatalogFamilies.heads : CatalogFamilies.rows
        let prefix =
            switch part {
            case .heads: CatalogKeys.bucketPrefix(of: self.bucket)
            case .versions: CatalogKeys.versions(of: self.bucket)
            case .uploads: CatalogKeys.key(.uploadProgress) { $0.write(bucketPrefix: self.bucket) }
            }
        let cursor = self.view.scan(family, KeyRange(prefix: prefix))
        if let last { cursor.seek(last + [0]) }
        var next = self
        for _ in 0..<Self.maxRowsPerStep {
            guard let row = try cursor.next() else {
                (next.parts, next.last) = (self.parts.dropFirst(), nil)
                break
            }
            next.last = row.key
            let size = try Self.size(in: row.value, of: part, family, row.key)
            next.correctionBytes &+= Int64(clamping: size)
        }
        return next
    }

    private static func size(
        in value: [UInt8], of part: Part, _ family: Family, _ key: [UInt8]
    ) throws(StoreError) -> UInt64 {
        switch part {
        case .heads: return try CatalogView.decode(value, of: family, key, as: ObjectHead.self).size
        case .versions:
            let version: ObjectVersion = try CatalogView.decode(value, of: family, key)
            if case .object(let head) = version { return head.size }
            return 0
        case .uploads:
            let progress: UploadProgress = try CatalogView.decode(value, of: family, key)
            return progress.heldBytes ?? 0
        }
    }
}
