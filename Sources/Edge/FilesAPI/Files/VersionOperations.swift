import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// The bytes that a file had before, for 30 days.
enum VersionOperations {
    static func list(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        let query = FileVersionsQuery(of: file.path, in: file.drive, for: try request.subject)
        let versions = try await mappingErrors { () throws(DriveError) in
            try await request.drives.ask(query, deadline: request.exchange.deadline)
        }
        await request.respond(
            .ok, .object([Member("versions", .array(versions.map(Self.describe)))]))
    }

    private static func describe(_ version: FileVersion) -> JSONValue {
        .object([
            Member("version_id", .text(version.file.head.version.description)),
            Member("size", .size(version.file.head.size)),
            Member("uploaded_by", .text(version.updatedBy.text)),
            Member("uploaded_at", .text(ISOTime.text(version.file.head.modified))),
            Member("replaced_at", .text(ISOTime.text(version.replaced))),
        ])
    }

    static func id(_ text: String) throws(Problem) -> VersionID {
        guard let version = UInt64(text, radix: 16) else {
            throw .invalid("version_id", "version_id is no id of a version")
        }
        return VersionID(rawValue: version)
    }

    /// Permanently deletes the version that the path names, or all old versions of the file.
    static func delete(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        let version = request.captures.count > 1 ? try self.id(request.captures[1]) : nil
        let subject = try request.subject
        try await request.carryOut(as: .manager, on: file) { () throws(DriveError) in
            try await request.drives.deleteVersions(
                version, of: file.path, in: file.drive, by: subject,
                deadline: request.exchange.deadline)
        }
        await request.respond(.noContent)
    }

    /// Makes the bytes of a version the latest again. What the file has now is kept as a version.
    static func restore(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        let version = try self.id(request.captures[1])
        let command = CopyFile(
            file.path, version: version, to: file.path, in: file.drive,
            by: try request.subject, precondition: try request.precondition())
        let restored = try await request.carryOut(as: .editor, on: file) { () throws(DriveError) in
            try await request.drives.change(command, deadline: request.exchange.deadline)
        }
        await FileOperations.respond(.ok, restored, in: file.drive, request)
    }
}
