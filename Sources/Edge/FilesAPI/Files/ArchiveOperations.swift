import APIDocuments
import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Downloads whole folders as archives: `/v1/archive/ada/photos`.
enum ArchiveOperations {
    static func get(_ request: FilesRequest) async throws {
        let file = try FileReference(path: request.captures, field: "path")
        let subject = try request.subject
        let located = try await request.findPresent(file)
        guard located.item.isFolder else {
            let id = FileDocument.id(located.item.number, in: file.drive)
            throw Refusal(
                .conflict, code: "wrong-kind",
                "This is a file. GET /v1/content/\(id) returns its content")
        }
        let drive = file.drive
        let format = request.parameter("format") ?? "zip"
        guard ["zip", "tar"].contains(format) else {
            throw Refusal.invalid("format", "format must be zip or tar")
        }
        let only = try request.parameter("only")?.split(separator: ",").map { text in
            guard format == "zip", let number = ItemNumber(text: text) else {
                throw Refusal.invalid("only", "only must be a list such as 1k9x,1k9y, for a zip")
            }
            return number
        }
        if format == "zip" {
            try await FolderResponse.serveZip(
                of: located, only: only.map { Set($0) }, in: drive, for: subject, request.drives,
                to: request.exchange)
        } else {
            try await FolderResponse.serveTar(
                of: located, in: drive, for: subject, request.drives, to: request.exchange)
        }
    }
}
