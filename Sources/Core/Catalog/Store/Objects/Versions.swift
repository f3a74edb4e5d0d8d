import Primitives
import Wire

/// A bucket's versioning state, which determines what happens to an overwritten or deleted version
/// (Amazon S3, "Using versioning in S3 buckets"). Raw values never change.
public enum Versioning: UInt8, WireMessage {
    /// The version is deleted. This is the initial state, to which a bucket can't return.
    case never = 0
    /// The version is kept as noncurrent.
    case enabled = 1
    /// The version is kept only if it is numbered, that is, created while versioning was enabled.
    case suspended = 2
}

/// The version ID that clients see.
@Wire public enum VersionName: WireMessage, Hashable {
    /// The version created while versioning wasn't enabled. An object has at most one.
    @Tag(0) case null
    @Tag(1) case number(VersionID)

    public init(of version: VersionID) { self = version.isNumbered ? .number(version) : .null }

    /// Parses a version ID, or returns `nil` if it is malformed.
    public init?(_ text: String) {
        if text.hasSameBytes(as: "null") {
            self = .null
            return
        }
        // Accept only the canonical form. `UInt128` would also take a sign and uppercase digits.
        guard let version = UInt128(text, radix: 16).map(VersionID.init), version.isNumbered,
            version.description == text
        else { return nil }
        self = .number(version)
    }

    public var text: String {
        switch self {
        case .null: "null"
        case .number(let version): version.description
        }
    }

    private var isWellFormed: Bool {
        if case .number(let version) = self { version.isNumbered } else { true }
    }
}

/// A stored object version.
///
/// The current version is stored as the object's head, and all others in separate rows, newest
/// first. If the latest version is a delete marker, the object has no head and appears deleted.
@Wire public enum ObjectVersion: WireMessage, Equatable {
    @Tag(1) case object(ObjectHead)
    /// The marker that a delete leaves in a versioned bucket.
    @Tag(2) case deleteMarker(VersionID, at: Timestamp)

    public var id: VersionID {
        switch self {
        case .object(let head): head.version
        case .deleteMarker(let version, _): version
        }
    }

    public var created: Timestamp {
        switch self {
        case .object(let head): head.modified
        case .deleteMarker(_, let time): time
        }
    }
}

/// A request for one page of a bucket's versions (Amazon S3, ListObjectVersions), in byte order of
/// their keys and then newest first.
public typealias ListVersions = ListRequest<MemberListStart<VersionName>>
public typealias VersionPage = ListPage<ListedVersion, MemberListStart<VersionName>>

/// A version's entry in a listing.
@Wire public struct ListedVersion: WireMessage, Equatable {
    public let isLatest: Bool
    public let content: Content

    @Wire public enum Content: WireMessage, Equatable {
        @Tag(1) case object(ListedObject)
        @Tag(2) case deleteMarker(ObjectKey, VersionID, at: Timestamp)
    }

    public var key: ObjectKey {
        switch self.content {
        case .object(let object): object.key
        case .deleteMarker(let key, _, _): key
        }
    }

    public var id: VersionID {
        switch self.content {
        case .object(let object): object.version
        case .deleteMarker(_, let version, _): version
        }
    }
}
