import Formats
import Primitives

/// A file or folder. Its members depend on its kind, the operation and the request's `fields`.
///
/// A page may have 10,000 of these. So the server encodes an item's members at once, and a client
/// converts a member only when it is read.
public struct FileDocument: CustomJSON, Equatable {
    public enum Field: String, CaseIterable, Sendable {
        case id, kind, name, path, size, owner, status, change, role
        case executable, files, folders, shared, children
        case width, height, color, camera, included, companions, snippet
        case fingerprint, sha256, chunks, compression, damaged, unchecked, scan
        case fingerprintStatus = "fingerprint_status"
        case uploadID = "upload_id"
        case chunkSize = "chunk_size"
        case duration = "duration_ms"
        case parentID = "parent_id"
        case versionID = "version_id"
        case mimeType = "mime_type"
        case contentHash = "content_hash"
        case hasLinks = "has_links"
        case hasLocation = "has_location"
        case ownerOnly = "owner_only"
        case createdAt = "created_at"
        case updatedAt = "updated_at"
        case modifiedAt = "modified_at"
        case takenAt = "taken_at"
        case uploadedAt = "uploaded_at"
        case uploadedBy = "uploaded_by"
        case deletedAt = "deleted_at"
        case deletedBy = "deleted_by"
        case sentBy = "sent_by"
        case lockedBy = "locked_by"
    }

    /// The first members, if the server has encoded them.
    private var encoded: JSONObjectWriter?
    private var members: [JSONValue.Member] = []

    public var json: JSONValue {
        guard var object = self.encoded else { return .object(self.members) }
        for member in self.members { object.add(member.name, member.value) }
        return object.value
    }

    /// Creates a document from encoded members. Reading one of them parses them all.
    public init(encoded: JSONObjectWriter) { self.encoded = encoded }

    public init(_ members: KeyValuePairs<Field, JSONValue>) {
        self.members = members.map { .init($0.rawValue, $1) }
    }

    /// Returns `nil` unless the value has an `id` and a `kind`.
    public init?(json: JSONValue) {
        guard case .object(let members) = json else { return nil }
        self.members = members
        guard self[.id] != nil, self[.kind] != nil else { return nil }
    }

    public mutating func add(_ field: Field, _ value: JSONValue) {
        self.members.append(.init(field.rawValue, value))
    }

    /// Returns a member that is a string, or `nil` if it is null or absent.
    public subscript(field: Field) -> String? { self.value(field)?.text }
    public func value(_ field: Field) -> JSONValue? {
        let object: JSONValue? = self.encoded == nil ? self.json : JSONValue(self.json.bytes)
        return object?[field.rawValue]
    }
    public func size(_ field: Field) -> UInt64? { self.value(field).flatMap { UInt64(json: $0) } }

    /// The permanent ID, such as `ada:1k9x`.
    public var id: String { self[.id] ?? "" }
    /// The path, starting with the drive's name or the ID of the topmost item visible to the user.
    public var path: String { self[.path] ?? self.id }
    public var name: String { self[.name] ?? "" }
    public var isFolder: Bool { self[.kind] == "folder" }
    /// The size, including all contents for a folder. It is 0 for a user who can only upload.
    public var sizeBytes: UInt64 { self.size(.size) ?? 0 }
    /// The number of files in a folder, or 1 for a file.
    public var fileCount: Int { self.isFolder ? self.count(.files) : 1 }
    public var folderCount: Int { self.count(.folders) }
    /// The user or team that owns the drive.
    public var owner: String { self[.owner] ?? "" }
    /// The time of the last change, such as `2026-01-31T12:00:00.000Z`.
    public var updated: String { self[.updatedAt] ?? "" }
    /// The number of the last change to the item or to anything below it.
    public var change: ChangeNumber? { self[.change].flatMap { ChangeNumber($0) } }
    /// Whether the item or one of its ancestors is in the trash.
    public var isDeleted: Bool { self[.status] == "deleted" }
    /// A file's current version, or `nil` for a folder.
    public var version: String? { self[.versionID] }
    /// The hexadecimal SHA-256 of the SHA-256s of all 4 MiB blocks, or `nil` if unknown.
    public var contentHash: String? { self[.contentHash] }
    /// The modification time on the machine that uploaded the file, or `nil` for a folder.
    public var modified: Timestamp? { Self.time(self[.modifiedAt]) }
    /// Whether the server has found that the content doesn't have its hash.
    public var isDamaged: Bool { self.value(.damaged) == .bool(true) }
    /// Whether virus scanning keeps the content from being downloaded.
    public var isWithheld: Bool { self.value(.scan)?["readable"] == .bool(false) }
    /// Whether the server is known to have the content that `contentHash` names, and would send it.
    public var hasTrustedHash: Bool {
        !self.isDamaged && !self.isWithheld && self.value(.unchecked) != .bool(true)
    }
    public var isExecutable: Bool { self.value(.executable) == .bool(true) }
    public var isOwnerOnly: Bool { self.value(.ownerOnly) == .bool(true) }
    /// The text around the words, if a search found the file by its contents.
    public var snippet: [SearchDocument.Piece]? {
        self.value(.snippet).flatMap { [SearchDocument.Piece](json: $0) }
    }

    public static func time(_ text: String?) -> Timestamp? {
        text.flatMap(ISOTime.nanoseconds).map { Timestamp(milliseconds: $0 / 1_000_000) }
    }

    /// Returns a number of items, limited so that adding such numbers cannot overflow.
    private func count(_ field: Field) -> Int { Int(UInt32(clamping: self.size(field) ?? 0)) }
}
