package import Primitives
internal import Wire

/// What happens to the current version of an object that is overwritten or deleted (Amazon S3,
/// "Using versioning in S3 buckets"). Raw values never change.
package enum Versioning: UInt8, Sendable {
    /// It is deleted. Every bucket begins like this, and can't return to it after a change.
    case never = 0
    /// It is kept as an older version.
    case enabled = 1
    /// It is deleted, unless it has a number. Versions that were made while versioning was enabled
    /// have a number, and are kept.
    case suspended = 2
}

/// The name by which clients refer to a version of a key.
package enum VersionName: Hashable, Sendable {
    /// The version that was made while the bucket kept no versions. A key has at most one.
    case null
    case number(VersionID)

    package init(of version: VersionID) { self = version.isNumbered ? .number(version) : .null }

    /// Nil if the text is not the name of a version.
    package init?(_ text: String) {
        if text == "null" {
            self = .null
            return
        }
        // Accepts only the form that `text` returns. `UInt64` would also take a sign and capital
        // letters.
        guard let version = UInt64(text, radix: 16).map(VersionID.init), version.isNumbered,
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

/// A version of a key, as it is stored.
///
/// The current version is stored as the object's head. If the latest version is a delete marker,
/// the key has no head, and requests for the object find it deleted. All versions except the
/// current one have their own rows, latest first.
package enum ObjectVersion: Equatable, Sendable {
    case object(ObjectHead)
    /// What a delete writes in a bucket that keeps versions.
    case deleteMarker(VersionID, at: Timestamp)

    package var id: VersionID {
        switch self {
        case .object(let head): head.version
        case .deleteMarker(let version, _): version
        }
    }

    package var made: Timestamp {
        switch self {
        case .object(let head): head.modified
        case .deleteMarker(_, let time): time
        }
    }
}

/// A page of all versions in a bucket (Amazon S3, ListObjectVersions), in the byte order of their
/// keys. The versions of one key are ordered latest first.
package typealias ListVersions = ListRequest<MemberListStart<VersionName>>
package typealias VersionPage = ListPage<ListedVersion, MemberListStart<VersionName>>

/// A version as a listing shows it.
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
        case .null: writer.write(UInt64(0))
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
    /// In whole seconds.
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
