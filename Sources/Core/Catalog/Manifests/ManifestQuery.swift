import OrderedStorage
import Primitives
import Wire

/// Returns a manifest.
package struct ManifestQuery: Query {
    package static let rules = QueryRules(
        tag: 2, answerTag: 5, mayAnswerFromMemory: true)

    package let manifest: ManifestID
    package let bucket: BucketName

    package init(_ manifest: ManifestID, in bucket: BucketName) {
        self.manifest = manifest
        self.bucket = bucket
    }

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Manifest> {
        try view.manifest(self.manifest, in: self.bucket).map { .found($0) } ?? .absent
    }
}

extension ManifestQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.manifest.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let bucket = try BucketName(from: &reader)
        self.init(ManifestID(rawValue: try reader.read()), in: bucket)
    }
}
