import Primitives
import Wire

/// The scope of URLs signed with an owner-supplied key, of which the cluster has only the public
/// half.
@Wire public struct URLKeyGrant: WireMessage, Equatable {
    /// The owner whose buckets the URLs may access.
    public let owner: OwnerID
    /// The allowed prefixes, such as `bucket/` or `bucket/folder/`. An empty list allows all of the
    /// owner's objects.
    @Limit(CatalogLimits.urlKeyPrefixes, CatalogLimits.urlKeyPrefixBytes)
    public let prefixes: [String]
    /// Whether SHA-1 signatures are refused.
    public let onlySHA256: Bool

    /// Returns `nil` if there are too many prefixes or one is malformed.
    public init?(owner: OwnerID, prefixes: [String] = [], onlySHA256: Bool = false) {
        self.owner = owner
        self.prefixes = prefixes
        self.onlySHA256 = onlySHA256
        guard self.isWellFormed else { return nil }
    }

    private var isWellFormed: Bool {
        self.prefixes.count <= CatalogLimits.urlKeyPrefixes
            && self.prefixes.allSatisfy(Self.isPrefix)
    }

    private static func isPrefix(_ text: String) -> Bool {
        let bucket = text[..<(text.firstByteIndex(of: "/") ?? text.endIndex)]
        return text.hasByteSuffix("/") && BucketName(String(bucket)) != nil
            && text.utf8.count <= CatalogLimits.urlKeyPrefixBytes
    }

    /// Returns whether the prefixes cover an object, given as decoded `bucket/key`.
    public func covers(_ name: [UInt8]) -> Bool {
        self.prefixes.isEmpty || self.prefixes.contains { name.starts(with: $0.utf8) }
    }
}
