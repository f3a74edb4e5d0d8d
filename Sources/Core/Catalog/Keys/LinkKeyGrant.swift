import Primitives
import Wire

/// The scope of links signed with an owner-supplied key, of which the cluster has only the public
/// half.
package struct LinkKeyGrant: Equatable, Sendable {
    /// The owner whose buckets the links may access.
    package let owner: OwnerID
    /// The allowed prefixes, such as `bucket/` or `bucket/folder/`. An empty list allows all of the
    /// owner's objects.
    package let prefixes: [String]
    /// Whether SHA-1 signatures are refused.
    package let onlySHA256: Bool

    /// Returns `nil` if there are too many prefixes or one is malformed.
    package init?(owner: OwnerID, prefixes: [String] = [], onlySHA256: Bool = false) {
        guard prefixes.count <= CatalogLimits.linkKeyPrefixes,
            prefixes.allSatisfy(Self.isPrefix)
        else { return nil }
        self.owner = owner
        self.prefixes = prefixes
        self.onlySHA256 = onlySHA256
    }

    private static func isPrefix(_ text: String) -> Bool {
        let bucket = text[..<(text.firstByteIndex(of: "/") ?? text.endIndex)]
        return text.hasByteSuffix("/") && BucketName(String(bucket)) != nil
            && text.utf8.count <= CatalogLimits.linkKeyPrefixBytes
    }

    /// Returns whether the prefixes cover an object, given as decoded `bucket/key`.
    package func covers(_ name: [UInt8]) -> Bool {
        self.prefixes.isEmpty || self.prefixes.contains { name.starts(with: $0.utf8) }
    }
}

extension LinkKeyGrant: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.owner)
        writer.writeArray(self.prefixes) { $0.writeString($1) }
        writer.write(self.onlySHA256)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let owner = try OwnerID(from: &reader)
        let prefixes = try reader.readArray(
            field: "prefixes", limit: CatalogLimits.linkKeyPrefixes
        ) { (reader) throws(FormatError) in
            try reader.readString(field: "prefix", limit: CatalogLimits.linkKeyPrefixBytes)
        }
        let onlySHA256 = try reader.readBool(field: "only SHA-256")
        guard let grant = Self(owner: owner, prefixes: prefixes, onlySHA256: onlySHA256) else {
            throw .invalid(field: "link key grant", offset: at)
        }
        self = grant
    }
}
