import APIDocuments
import Formats
import IORuntime
import Primitives

/// The permissions that travel with a file.
package struct FileFlags: Hashable, Sendable {
    var isExecutable = false
    var isOwnerOnly = false
}

extension FileFlags {
    init(_ status: FileStatus) {
        self.init(isExecutable: status.permissions & 0o100 != 0, isOwnerOnly: status.isOwnerOnly)
    }
}

extension FileDocument {
    /// Whether the file is a symbolic link, in which case its content is the link's target.
    var isLink: Bool { self[.kind] == "link" }
    var flags: FileFlags { .init(isExecutable: self.isExecutable, isOwnerOnly: self.isOwnerOnly) }
}

/// The file attributes that are uploaded with the content.
@Memberwise struct UploadAttributes: Equatable, Sendable {
    /// The modification time, or `nil` to omit it.
    var modified: Timestamp?
    /// Only drives store these.
    var flags: FileFlags = FileFlags()

    init(_ status: FileStatus, keepsTime: Bool) {
        self.init(modified: keepsTime ? status.modified : nil, flags: FileFlags(status))
    }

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
