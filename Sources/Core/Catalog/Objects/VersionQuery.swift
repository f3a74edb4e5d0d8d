import OrderedStorage
import Primitives
import Wire

/// Returns a specific version of an object.
package struct VersionQuery: Query {
    package static let rules = QueryRules(
        tag: 113, answerTag: nil, mayAnswerFromMemory: false)

    package let version: VersionName
    package let key: ObjectKey
    package let bucket: BucketName
    package let withManifest: Bool

    package init(
        _ version: VersionName, of key: ObjectKey, in bucket: BucketName, withManifest: Bool
    ) {
        self.version = version
        self.key = key
        self.bucket = bucket
        self.withManifest = withManifest
    }

    package var slot: Slot? { self.bucket.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<FoundVersion> {
        switch try view.version(self.version, of: self.key, in: self.bucket) {
        case .object(let head):
            return .found(
                .object(
                    try FoundObject(head, in: self.bucket, withManifest: self.withManifest, view)))
        case .deleteMarker(let version, let time): return .found(.deleteMarker(version, at: time))
        case nil: return try view.hasBucket(self.bucket) ? .absent : .noSuchBucket
        }
    }
}

extension VersionQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.write(self.key)
        writer.write(self.version)
        writer.write(self.withManifest)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let bucket = try BucketName(from: &reader)
        let key = try ObjectKey(from: &reader)
        self.init(
            try VersionName(from: &reader), of: key, in: bucket,
            withManifest: try reader.readBool())
    }
}

/// An object version or delete marker.
package enum FoundVersion: Equatable, Sendable {
    case object(FoundObject)
    case deleteMarker(VersionID, at: Timestamp)
}

extension FoundVersion: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .object(let object): writer.write(tag: 4) { $0.write(object) }
        case .deleteMarker(let version, let time):
            writer.write(tag: 113) {
                $0.write(version.rawValue)
                $0.write(time)
            }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 4: self = .object(try FoundObject(from: &reader))
        case 113:
            self = .deleteMarker(
                VersionID(rawValue: try reader.read()), at: try reader.readTimestamp())
        default: throw .invalid(field: "answer", offset: reader.offset - 1)
        }
    }
}
