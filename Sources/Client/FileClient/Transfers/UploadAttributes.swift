import APIDocuments
import Formats
import IORuntime
import Primitives

/// The permissions that travel with a file.
struct FileFlags: Equatable, Sendable {
    var isExecutable = false
    var isOwnerOnly = false
}

extension FileDocument {
    var flags: FileFlags { .init(isExecutable: self.isExecutable, isOwnerOnly: self.isOwnerOnly) }
}

/// The file attributes that are uploaded with the content.
@Memberwise struct UploadAttributes: Equatable, Sendable {
    /// The modification time, or `nil` to omit it.
    var modified: Timestamp?
    /// Only drives store these.
    var flags: FileFlags = FileFlags()

    init(_ status: FileStatus, keepsTime: Bool) {
        self.init(
            modified: keepsTime ? status.modified : nil,
            flags: FileFlags(
                isExecutable: status.permissions & Self.executableBit != 0,
                isOwnerOnly: status.isOwnerOnly))
    }

    /// The owner's execute permission.
    private static let executableBit: UInt16 = 0o100

    var modifiedAt: String? { self.modified.map { ISOTime.text($0) } }

    /// The attributes as S3 headers.
    var headers: [(name: String, value: String)] {
        self.modified.map { [ObjectMetadata.header(modified: $0)] } ?? []
    }

    /// The attributes as files API query parameters.
    var query: [(name: String, value: String)] {
        var query = [(name: "parents", value: "true")]
        if let modifiedAt { query.append(("modified_at", modifiedAt)) }
        query.append(("executable", "\(self.flags.isExecutable)"))
        query.append(("owner_only", "\(self.flags.isOwnerOnly)"))
        return query
    }

}
