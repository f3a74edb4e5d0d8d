import Formats
import Primitives
import Wire

/// A change to an object that a target has yet to receive.
@Wire public struct BucketEvent: WireMessage, Equatable {
    /// A type of event, or a wildcard for those with the same high digit. Raw values never change.
    public enum Kind: UInt8, CaseIterable, WireMessage {
        case anyCreation = 0x00
        case put, post, copy, multipartUpload
        case anyRemoval = 0x10
        case delete, deleteMarker
        case anyExpiry = 0x20
        case expiry, expiryMarker
        case anyTagging = 0x30
        case putTags, deleteTags

        /// Amazon's name, which configurations write after `s3:`.
        public var name: String {
            switch self {
            case .anyCreation: "ObjectCreated:*"
            case .put: "ObjectCreated:Put"
            case .post: "ObjectCreated:Post"
            case .copy: "ObjectCreated:Copy"
            case .multipartUpload: "ObjectCreated:CompleteMultipartUpload"
            case .anyRemoval: "ObjectRemoved:*"
            case .delete: "ObjectRemoved:Delete"
            case .deleteMarker: "ObjectRemoved:DeleteMarkerCreated"
            case .anyExpiry: "LifecycleExpiration:*"
            case .expiry: "LifecycleExpiration:Delete"
            case .expiryMarker: "LifecycleExpiration:DeleteMarkerCreated"
            case .anyTagging: "ObjectTagging:*"
            case .putTags: "ObjectTagging:Put"
            case .deleteTags: "ObjectTagging:Delete"
            }
        }

        func includes(_ kind: Kind) -> Bool {
            self == kind || self.rawValue == kind.rawValue & 0xf0
        }
    }

    /// The version of the command that caused it, raised if necessary to be unique in its queue.
    public let id: VersionID
    public let kind: Kind
    public let key: ObjectKey
    let time: Timestamp
    let owner: OwnerID
    @Limit(EventRule.maxNameBytes) let rule: String
    @Limit(EventRule.maxNameBytes) let region: String
    let version: VersionName?
    let sizeBytes: UInt64?
    let etag: ObjectETag?

    /// Returns the request's body (Amazon S3, "Event message structure"), with MinIO's two members
    /// beside `Records`. Commands don't know their requests, so those members are placeholders.
    public func body(in bucket: BucketName) -> [UInt8] {
        // Amazon encodes the key as in an HTML form: a space becomes `+` instead of `%20`.
        let key = self.key.utf8.split(
            separator: UInt8(ascii: " "), omittingEmptySubsequences: false
        )
        .map { String(repairing: PercentCoding.encode($0, keepingSlashes: true)) }
        let sequencer = JSONValue.text(String(self.id.position, radix: 16, width: 16).uppercased())
        var object = [JSONValue.Member("key", .text(key.joined(separator: "+")))]
        if let sizeBytes { object.append(.init("size", .integer(sizeBytes))) }
        if let etag { object.append(.init("eTag", .text(etag.text))) }
        if let version { object.append(.init("versionId", .text(version.text))) }
        object.append(.init("sequencer", sequencer))
        let owner: JSONValue = ["principalId": .text(self.owner.text)]
        let s3: JSONValue = [
            "s3SchemaVersion": "1.0", "configurationId": .text(self.rule),
            "bucket": [
                "name": .text(bucket.text), "ownerIdentity": owner,
                "arn": .text("arn:aws:s3:::\(bucket)"),
            ], "object": .object(object),
        ]
        let record: JSONValue = [
            "eventVersion": "2.1", "eventSource": "aws:s3", "awsRegion": .text(self.region),
            "eventTime": .text(ISOTime.text(self.time)), "eventName": .text(self.kind.name),
            "userIdentity": owner, "requestParameters": ["sourceIPAddress": "0.0.0.0"],
            "responseElements": ["x-amz-request-id": "", "x-amz-id-2": ""], "s3": s3,
        ]
        let document: JSONValue = [
            "EventName": .text("s3:\(self.kind.name)"), "Key": .text("\(bucket)/\(self.key)"),
            "Records": [record],
        ]
        return document.bytes
    }
}
