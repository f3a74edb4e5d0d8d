import OrderedStorage
import Primitives
import Wire

/// Returns a manifest's part rows, starting at a part number. The answer has at least one row if
/// any exists, but fewer than `limit` if they are large. If a listed part's row is missing, the
/// manifest is being swept.
package struct ManifestPartsQuery: Query {
    package static let rules = QueryRules(tag: 16, answerTag: 16, mayAnswerFromMemory: false)

    package let bucket: BucketName
    package let manifest: ManifestID
    package let first: PartNumber
    /// At most `CatalogLimits.partRowsPerPage`.
    package let limit: Int

    package init(
        _ manifest: ManifestID, in bucket: BucketName, from first: PartNumber, limit: Int
    ) {
        self.bucket = bucket
        self.manifest = manifest
        self.first = first
        self.limit = limit
    }

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<ManifestPart, PartNumber>> {
        .found(
            try view.parts(
                of: self.manifest, in: self.bucket, from: self.first, limit: self.limit))
    }

}

extension ManifestPartsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.manifest.rawValue)
        writer.write(self.first)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let bucket = try BucketName(from: &reader)
        self.init(
            ManifestID(rawValue: try reader.read()), in: bucket,
            from: try PartNumber(from: &reader),
            limit: try reader.readPageLimit(CatalogLimits.partRowsPerPage))
    }
}
