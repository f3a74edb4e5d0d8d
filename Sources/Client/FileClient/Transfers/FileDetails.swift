import Formats
import IORuntime
import Primitives

/// What is stored with the bytes of a file.
struct FileDetails: Equatable, Sendable {
    /// When the file was modified; nil: not stored.
    var modified: Timestamp?
    /// Only drives store it.
    var isExecutable = false

    init(modified: Timestamp? = nil, isExecutable: Bool = false) {
        self.modified = modified
        self.isExecutable = isExecutable
    }

    init(_ status: FileStatus, keepsTime: Bool) {
        self.init(
            modified: keepsTime ? status.modified : nil,
            isExecutable: status.permissions & Self.executableBit != 0)
    }

    /// The owner may run the file.
    private static let executableBit: UInt16 = 0o100

    /// For S3.
    var headers: [(name: String, value: String)] {
        self.modified.map { [ObjectFacts.field(modified: $0)] } ?? []
    }

    /// For the files API.
    var query: [(name: String, value: String)] {
        var query = [(name: "parents", value: "true")]
        if let modified { query.append(("modified_at", ISOTime.text(modified))) }
        if self.isExecutable { query.append(("executable", "true")) }
        return query
    }
}
