import Primitives
import Wire

/// The position at which a listing page begins.
package protocol ListCursor: WireMessage, Equatable, Sendable {
    static var beginning: Self { get }
}

/// A request for one page of a bucket's objects, versions or uploads, ordered by key.
package struct ListRequest<Start: ListCursor>: Equatable, Sendable {
    package let bucket: BucketName
    /// Restricts the listing to keys that begin with these bytes.
    package let prefix: [UInt8]
    /// Groups keys that are equal up to the first delimiter after the prefix into one common
    /// prefix. An empty delimiter disables grouping.
    package let delimiter: [UInt8]
    package let start: Start
    /// The maximum number of entries and common prefixes combined, up to `CatalogLimits.listPage`.
    package let limit: Int

    package init(
        bucket: BucketName, prefix: [UInt8] = [], delimiter: [UInt8] = [],
        start: Start = .beginning, limit: Int = CatalogLimits.listPage
    ) {
        self.bucket = bucket
        self.prefix = prefix
        self.delimiter = delimiter
        self.start = start
        self.limit = limit
    }
}

/// One page of a bucket's objects, versions or uploads.
package typealias ListPage<Entry: WireMessage & Equatable, Start> = Page<ListedKey<Entry>, Start>

/// An element of a `ListPage`.
package enum ListedKey<Entry: WireMessage & Equatable>: ListElement, Equatable {
    case entry(Entry)
    case commonPrefix([UInt8])

    package var listed: Self { self }
}

/// Stands for any `ListedKey`, because an extension can't have generic parameters of its own.
package protocol ListElement {
    associatedtype Entry: WireMessage, Equatable
    var listed: ListedKey<Entry> { get }
}

extension Page where Element: ListElement {
    package var entries: [Element.Entry] {
        self.compactMap { if case .entry(let entry) = $0.listed { entry } else { nil } }
    }

    package var commonPrefixes: [[UInt8]] {
        self.compactMap { if case .commonPrefix(let prefix) = $0.listed { prefix } else { nil } }
    }
}

/// The cursor of a listing in which a key can have several entries: uploads or versions.
package enum MemberListStart<Member: WireMessage & Equatable & Sendable>: ListCursor {
    case beginning
    /// After all entries of this key, as requested by `key-marker` alone.
    case afterKey([UInt8])
    /// After this entry, as requested by `key-marker` with `version-id-marker` or
    /// `upload-id-marker`, or following a page that ended with it.
    case after([UInt8], Member)
    /// After every key with this prefix, following a page that ended with a common prefix.
    case afterPrefix([UInt8])
}

extension MemberListStart {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .beginning: writer.write(UInt8(0))
        case .afterKey(let key): writer.write(tag: 1) { $0.writeBytes(key) }
        case .after(let key, let member):
            writer.write(tag: 2) {
                $0.writeBytes(key)
                $0.write(member)
            }
        case .afterPrefix(let prefix): writer.write(tag: 3) { $0.writeBytes(prefix) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 0: self = .beginning
        case 1: self = .afterKey(try reader.readKeyBytes(field: "start of page"))
        case 2:
            self = .after(
                try reader.readKeyBytes(field: "start of page"), try Member(from: &reader))
        case 3: self = .afterPrefix(try reader.readKeyBytes(field: "start of page"))
        default: throw .invalid(field: "start of page", offset: at)
        }
    }
}

extension ListRequest: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.bucket)
        writer.writeBytes(self.prefix)
        writer.writeBytes(self.delimiter)
        writer.write(self.start)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let bucket = try BucketName(from: &reader)
        let prefix = try reader.readKeyBytes(field: "prefix")
        let delimiter = try reader.readBytes(
            field: "delimiter", limit: CatalogLimits.delimiterBytes)
        self.init(
            bucket: bucket, prefix: prefix, delimiter: Array(delimiter),
            start: try Start(from: &reader),
            limit: try reader.readPageLimit(CatalogLimits.listPage))
    }
}

extension ListedKey: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .entry(let entry): writer.write(tag: 0) { $0.write(entry) }
        case .commonPrefix(let prefix): writer.write(tag: 1) { $0.writeBytes(prefix) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self =
            try reader.readBool()
            ? .commonPrefix(reader.readKeyBytes(field: "prefix")) : .entry(Entry(from: &reader))
    }
}

extension ByteReader {
    /// Reads an object key or a prefix of one.
    mutating func readKeyBytes(field: String) throws(FormatError) -> [UInt8] {
        Array(try self.readBytes(field: field, limit: CatalogLimits.objectKeyBytes.upperBound))
    }

    mutating func readPageLimit(_ maxCount: Int) throws(FormatError) -> Int {
        let limit = Int(try self.read(UInt32.self))
        guard limit <= maxCount else {
            throw .tooLarge(field: "page", size: limit, limit: maxCount)
        }
        return limit
    }
}
