import Formats
import IORuntime
import Primitives

/// The file attributes that are uploaded with the content.
@Memberwise struct UploadAttributes: Equatable, Sendable {
    /// The modification time, or `nil` to omit it.
    var modified: Timestamp?
    /// Whether the file is executable. Only drives store this.
    var isExecutable = false

    init(_ status: FileStatus, keepsTime: Bool) {
        self.init(
            modified: keepsTime ? status.modified : nil,
            isExecutable: status.permissions & Self.executableBit != 0)
    }

    /// The owner's execute permission.
    private static let executableBit: UInt16 = 0o100

    /// The attributes as S3 headers.
    var headers: [(name: String, value: String)] {
        self.modified.map { [ObjectMetadata.header(modified: $0)] } ?? []
    }

    /// The attributes as files API query parameters.
    var query: [(name: String, value: String)] {
        var query = [(name: "parents", value: "true")]
        if let modified { query.append(("modified_at", ISOTime.text(modified))) }
        if self.isExecutable { query.append(("executable", "true")) }
        return query
    }
}
