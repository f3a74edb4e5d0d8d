import OrderedStorage
import Primitives
import Wire

/// Returns an object's current version, optionally with its manifest.
package struct ObjectQuery: Query {
    package static let rules = QueryRules(
        tag: 1, answerTag: 4, mayAnswerFromMemory: true)

    package let key: ObjectKey
    package let bucket: BucketName
    package let withManifest: Bool

    package init(_ key: ObjectKey, in bucket: BucketName, withManifest: Bool) {
        self.key = key
        self.bucket = bucket
        self.withManifest = withManifest
    }

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<FoundObject> {
        guard let head = try view.head(self.key, in: self.bucket) else {
            return try view.hasBucket(self.bucket) ? .absent : .noSuchBucket
        }
        return .found(
            try FoundObject(head, in: self.bucket, withManifest: self.withManifest, view))
    }
}

extension ObjectQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.key)
        writer.write(self.withManifest)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let bucket = try BucketName(from: &reader)
        self.init(
            try ObjectKey(from: &reader), in: bucket, withManifest: try reader.readBool())
    }
}

/// An object version, with its manifest if requested.
package struct FoundObject: Equatable, Sendable {
    package let head: ObjectHead
    package let manifest: Manifest?

    package init(_ head: ObjectHead, _ manifest: Manifest?) {
        self.head = head
        self.manifest = manifest
    }

    init(
        _ head: ObjectHead, in bucket: BucketName, withManifest: Bool, _ view: CatalogView
    ) throws(StoreError) {
        guard withManifest else {
            self.init(head, nil)
            return
        }
        guard let manifest = try view.manifest(head.manifest, in: bucket) else {
            throw .corrupt("manifest \(head.manifest) of bucket \(bucket) is missing")
        }
        self.init(head, manifest)
    }
}

extension FoundObject: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.head)
        writer.writeOptionalMessage(self.manifest)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ObjectHead(from: &reader), try reader.readOptionalMessage())
    }
}
