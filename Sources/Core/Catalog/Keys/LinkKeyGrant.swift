package import Primitives
internal import Wire

/// What links can open that are signed with an owner's own key. The cluster has only its public
/// half.
package struct LinkKeyGrant: Equatable, Sendable {
    /// Links open only buckets of this owner.
    package let owner: OwnerID
    /// Prefixes such as `bucket/` or `bucket/folder/`. A link opens an object only if its name
    /// begins with one of them. Empty: all objects of the owner.
    package let prefixes: [String]
    /// Whether signatures over SHA-1 are refused.
    package let onlySHA256: Bool

    /// Nil if there are too many prefixes, or if one is malformed.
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

    /// - Parameter name: `bucket/key`, decoded.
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
            throw .invalid(field: "grant of a link key", offset: at)
        }
        self = grant
    }
}
