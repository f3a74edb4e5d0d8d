package import Primitives
internal import Wire

/// The number of a file or folder in its drive. It never changes and is never used again.
package struct ItemNumber: RawRepresentable, Hashable, Comparable, Sendable,
    CustomStringConvertible
{
    package let rawValue: UInt64
    package init(rawValue: UInt64) { self.rawValue = rawValue }

    /// The drive's own folder, which everything else is in.
    package static let root = ItemNumber(rawValue: 1)
    /// The folder of the root.
    package static let none = ItemNumber(rawValue: 0)

    /// In base 36, as ids of files have it.
    package var text: String { String(self.rawValue, radix: 36) }

    /// Nil for what `text` never writes.
    package init?(text: some StringProtocol) {
        guard let number = UInt64(text, radix: 36), number > 0,
            String(number, radix: 36) == text
        else { return nil }
        self.rawValue = number
    }

    package static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    package var description: String { self.text }
}

/// The name of a file or folder: 1 to 255 bytes of UTF-8 without slashes and control characters, and
/// neither `.` nor `..`.
package struct ItemName: Hashable, Sendable, CustomStringConvertible {
    /// As it was given.
    package let utf8: [UInt8]
    /// The name after NFC and simple case folding. No folder has two names with the same key.
    ///
    /// The edge makes it, and rows and commands keep it: the next release may know another Unicode.
    package let key: [UInt8]

    /// Nil unless the rules hold.
    package init?(_ text: String) { self.init(utf8: Array(text.utf8), key: FoldedName.of(text)) }

    /// - Parameter key: as `FoldedName` makes it.
    init?(utf8: [UInt8], key: [UInt8]) {
        guard CatalogLimits.itemNameBytes.contains(utf8.count),
            CatalogLimits.itemKeyBytes.contains(key.count), ObjectKey.isWellFormed(utf8),
            !utf8.contains(where: { $0 < 0x20 || $0 == 0x7f || $0 == UInt8(ascii: "/") }),
            utf8 != Array(".".utf8), utf8 != Array("..".utf8)
        else { return nil }
        self.utf8 = utf8
        self.key = key
    }

    private init() {
        self.utf8 = []
        self.key = []
    }

    /// The root has no name.
    static let root = ItemName()

    package var description: String { String(decoding: self.utf8, as: UTF8.self) }
}

extension ItemName: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeBytes(self.utf8)
        // Most names are their own keys.
        writer.writeOptional(self.key == self.utf8 ? nil : self.key) { $0.writeBytes($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let utf8 = Array(
            try reader.readBytes(
                field: "name", limit: CatalogLimits.itemNameBytes.upperBound))
        let key = try reader.readOptional { (reader) throws(FormatError) in
            Array(
                try reader.readBytes(
                    field: "key of a name", limit: CatalogLimits.itemKeyBytes.upperBound))
        }
        guard key != utf8, let name = Self(utf8: utf8, key: key ?? utf8) else {
            throw .invalid(field: "name", offset: at)
        }
        self = name
    }
}

/// Names a file or folder, which need not be there: names of folders, and then its own, from a folder on.
package struct ItemPath: Hashable, Sendable {
    package let start: ItemNumber
    /// None: the item of the number itself.
    package let names: [ItemName]

    package init(from start: ItemNumber = .root, _ names: [ItemName] = []) {
        self.start = start
        self.names = names
    }
}

extension ItemPath {
    /// What a client of S3 names by a key. Nil where a part of it is no name. A slash at the end says nothing
    /// more.
    package init?(key: ObjectKey) {
        let text = String(decoding: key.utf8, as: UTF8.self)
        var names: [ItemName] = []
        for word in text.withoutTrailingSlash
            .splitBytes(separator: "/", omittingEmptySubsequences: false)
        {
            guard let name = ItemName(String(word)) else { return nil }
            names.append(name)
        }
        guard names.count <= CatalogLimits.itemDepth else { return nil }
        self.init(names)
    }
}

extension ItemPath: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.start.rawValue)
        writer.writeMessages(self.names)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            from: ItemNumber(rawValue: try reader.read()),
            try reader.readMessages(field: "path", limit: CatalogLimits.itemDepth))
    }
}
