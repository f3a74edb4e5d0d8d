package import Primitives
internal import Wire

/// The names that a user's mounts have had. A device may still have a folder of such a name, with files that must not
/// get into the next share.
package struct FormerNames: Equatable, Sendable {
    /// Hashes of the names' keys, oldest first. At most `CatalogLimits.formerMountNames`.
    private var hashes: [UInt64] = []

    package init() {}

    var isEmpty: Bool { self.hashes.isEmpty }

    /// Whether a mount has had this name, in any letters. Very rarely true of another name, too.
    package func contains(_ name: ItemName) -> Bool {
        self.hashes.contains(StableHash.of(name.key))
    }

    /// Beyond the limit, the oldest names are forgotten.
    func adding(_ names: [ItemName]) -> Self {
        let added = names.map { StableHash.of($0.key) }
        var next = self
        next.hashes = Array(
            (self.hashes.filter { !added.contains($0) } + added).suffix(
                CatalogLimits.formerMountNames))
        return next
    }
}

/// Only written if there are any.
extension FormerNames: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeArray(self.hashes) { $0.write($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        self.hashes = try reader.readArray(
            field: "former names", limit: CatalogLimits.formerMountNames
        ) {
            (reader) throws(FormatError) in try reader.read()
        }
        guard !self.isEmpty else { throw .invalid(field: "former names", offset: at) }
    }
}
