import Primitives
import Wire

/// A bucket's versioning state, which determines what happens to an overwritten or deleted version
/// (Amazon S3, "Using versioning in S3 buckets"). Raw values never change.
package enum Versioning: UInt8, Sendable {
    /// The version is deleted. This is the initial state, to which a bucket can't return.
    case never = 0
    /// The version is kept as noncurrent.
    case enabled = 1
    /// The version is kept only if it is numbered, that is, created while versioning was enabled.
    case suspended = 2
}

/// The version ID that clients see.
package enum VersionName: Hashable, Sendable {
    /// The version created while versioning wasn't enabled. An object has at most one.
    case null
    case number(VersionID)

    package init(of version: VersionID) { self = version.isNumbered ? .number(version) : .null }

    /// Parses a version ID, or returns `nil` if it is malformed.
    package init?(_ text: String) {
        if text == "null" {
            self = .null
            return
        }
        // Accept only the canonical form. `UInt128` would also take a sign and uppercase digits.
        guard let version = UInt128(text, radix: 16).map(VersionID.init), version.isNumbered,
            version.description == text
        else { return nil }
        self = .number(version)
    }

    package var text: String {
        switch self {
        case .null: "null"
        case .number(let version): version.description
        }
    }
}

/// A stored object version.
///
/// The current version is stored as the object's head, and all others in separate rows, newest
/// first. If the latest version is a delete marker, the object has no head and appears deleted.
package enum ObjectVersion: Equatable, Sendable {
    case object(ObjectHead)
    /// The marker that a delete leaves in a versioned bucket.
    case deleteMarker(VersionID, at: Timestamp)

    package var id: VersionID {
        switch self {
        case .object(let head): head.version
        case .deleteMarker(let version, _): version
        }
    }

    package var created: Timestamp {
        switch self {
        case .object(let head): head.modified
        case .deleteMarker(_, let time): time
        }
    }
}

/// A request for one page of a bucket's versions (Amazon S3, ListObjectVersions), in byte order of
/// their keys and then newest first.
package typealias ListVersions = ListRequest<MemberListStart<VersionName>>
package typealias VersionPage = ListPage<ListedVersion, MemberListStart<VersionName>>

/// A version's entry in a listing.
package struct ListedVersion: Equatable, Sendable {
    package let isLatest: Bool
    package let content: Content

    package enum Content: Equatable, Sendable {
        case object(ListedObject)
        case deleteMarker(ObjectKey, VersionID, at: Timestamp)
    }

    package init(isLatest: Bool, content: Content) {
        self.isLatest = isLatest
        self.content = content
    }

    package var key: ObjectKey {
        switch self.content {
        case .object(let object): object.key
        case .deleteMarker(let key, _, _): key
        }
    }

    package var id: VersionID {
        switch self.content {
        case .object(let object): object.version
        case .deleteMarker(_, let version, _): version
        }
    }
}

extension Versioning: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.rawValue) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let versioning = Self(rawValue: try reader.read()) else {
            throw .invalid(field: "versioning", offset: at)
        }
        self = versioning
    }
}

extension VersionName: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .null: writer.write(UInt128(0))
        case .number(let version): writer.write(version.rawValue)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let version = VersionID(rawValue: try reader.read())
        guard version.rawValue == 0 || version.isNumbered else {
            throw .invalid(field: "version", offset: at)
        }
        self.init(of: version)
    }
}

extension ByteWriter {
    /// Writes the lifetime in whole seconds.
    mutating func write(versionLifetime: Duration?) {
        self.writeOptional(versionLifetime) { $0.write(UInt32(clamping: $1.components.seconds)) }
    }
}

extension ByteReader {
    mutating func readVersionLifetime() throws(FormatError) -> Duration? {
        try self.readOptional { (reader) throws(FormatError) in
            .seconds(Int64(try reader.read(UInt32.self)))
        }
    }
}

extension ObjectVersion: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .object(let head): writer.write(tag: 1) { $0.write(head) }
        case .deleteMarker(let version, let time):
            writer.write(tag: 2) {
                $0.write(version.rawValue)
                $0.write(time)
            }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .object(try ObjectHead(from: &reader))
        case 2:
            self = .deleteMarker(
                VersionID(rawValue: try reader.read()), at: try reader.readTimestamp())
        default: throw .invalid(field: "version", offset: at)
        }
    }
}

extension ListedVersion: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.isLatest)
        switch self.content {
        case .object(let object): writer.write(tag: 1) { $0.write(object) }
        case .deleteMarker(let key, let version, let time):
            writer.write(tag: 2) {
                $0.write(key)
                $0.write(version.rawValue)
                $0.write(time)
            }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let isLatest = try reader.readBool()
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self.init(isLatest: isLatest, content: .object(try ListedObject(from: &reader)))
        case 2:
            self.init(
                isLatest: isLatest,
                content: .deleteMarker(
                    try ObjectKey(from: &reader), VersionID(rawValue: try reader.read()),
                    at: try reader.readTimestamp()))
        default: throw .invalid(field: "version", offset: at)
        }
    }
}
