import Primitives
import Wire

/// Limits an access key to the objects of one bucket or drive. It never adds to its owner's rights.
@Wire public struct KeyScope: WireMessage, Equatable {
    /// Raw values never change.
    public enum Access: UInt8, CaseIterable, WireMessage {
        /// Reading and listing.
        case read = 1
        /// Uploading, which includes overwriting.
        case write = 2
        /// Both, and deleting, tagging and extending retention.
        case readWrite = 3

        /// The name in the files API and on the command line.
        public var name: String { self == .readWrite ? "read-write" : "\(self)" }

        public static func named(_ name: String) -> Access? {
            Self.allCases.first { $0.name == name }
        }
    }

    public static let lifetimeSeconds: ClosedRange<Int64> = 1...(3_650 * 86_400)

    public let bucket: BucketName
    /// The bytes with which all keys must begin.
    @Limit(CatalogLimits.objectKeyBytes.upperBound) public let prefix: String
    public let access: Access
    public var expires: Timestamp?

    /// The limits in words, without the expiry.
    public var summary: String { "\(self.access.name) access to \(self.bucket)/\(self.prefix)*" }

    public func hasExpired(at time: Timestamp) -> Bool { self.expires.map { $0 <= time } ?? false }

    func covers(_ request: AccessRequest, in bucket: BucketName) -> Bool {
        guard bucket == self.bucket, !self.hasExpired(at: request.time) else { return false }
        let name = request.key?.utf8 ?? Array(request.values[.prefix, default: ""].utf8)
        let isInside = name.starts(with: self.prefix.utf8)
        switch request.action.kind {
        case .probe: return true
        case .list, .read: return isInside && self.access != .write
        case .upload: return isInside && self.access != .read
        case .modify:
            let tagsUpload = request.action == .putObjectTagging && request.uploadStep == .start
            return isInside && (self.access == .readWrite || self.access == .write && tagsUpload)
        case .administer, .own: return false
        }
    }
}
