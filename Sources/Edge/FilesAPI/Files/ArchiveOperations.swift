import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Downloads and uploads whole folders as archives: `/v1/archive/ada/photos`.
enum ArchiveOperations {
    static func get(_ request: FilesRequest) async throws {
        let file = try FileReference(path: request.captures, field: "path")
        let subject = try request.subject
        let place = try await request.findPresent(file)
        guard place.item.isFolder else {
            let id = FileDocument.id(place.item.number, in: file.drive)
            throw Refusal(
                .conflict, code: "wrong-kind",
                "This is a file. GET /v1/content/\(id) returns its content")
        }
        let drive = file.drive
        let format = request.parameter("format") ?? "zip"
        guard ["zip", "tar"].contains(format) else {
            throw Refusal.invalid("format", "format must be zip or tar")
        }
        let includesHashes = try request.flag("hashes")
        if format == "zip" {
            try await FolderResponse.serveZip(
                of: place, in: drive, for: subject, request.drives, to: request.exchange)
        } else {
            try await FolderResponse.serveTar(
                of: place, in: drive, for: subject, request.drives, to: request.exchange,
                includesHashes: includesHashes)
        }
    }

    // MARK: Storing

    private static func detail(of reason: TarUpload.Reason) -> String {
        switch reason {
        case .skipped(.sparseFile):
            "Sparse files are not supported. Run tar without --sparse, or bsdtar with "
                + "--no-read-sparse"
        case .skipped(.hardLink): "Hard links are not supported. Run tar with --hard-dereference"
        case .impossible, .skipped(.unsupportedType), .skipped(.invalidName):
            "Drives support files, folders and symbolic links with UTF-8 names of 1 to 255 bytes, "
                + "at most \(CatalogLimits.itemDepth) levels deep"
        case .replaced(let name):
            "Drives treat this name as equal to \(name). That file was replaced, and its previous "
                + "content is kept as a version"
        case .error(let error): Refusal(of: error).message
        }
    }

    /// Extracts a tar archive into a folder. Entries that can't be stored are reported, and the
    /// rest are stored.
    static func put(_ request: FilesRequest) async throws {
        let file = try FileReference(path: request.captures, field: "path")
        let subject = try request.subject
        let drive = try request.drive(file.drive)
        try await request.perform(as: .editor, on: file) {
            if let reason = try await drive.refusalOfUpload(to: file.path) { throw reason }
        }
        request.drives.requireWritePermission(at: file.path, in: file.drive, for: subject)
        let body = ExchangeBody(request.exchange)
        let (report, error) = await TarUpload(
            into: file.path, of: file.drive, by: subject, request.drives,
            on: request.exchange.loop
        ).run(body)
        if error == .body(.revoked) { throw BodyError.revoked }
        if let error, report.files == 0, report.folders == 0 {
            switch error {
            case .body(let error): throw error
            case .malformed(let reason):
                throw Refusal.invalid("body", "The archive can't be read: \(reason)")
            }
        }
        var failures = report.failures.map { failure in
            JSONValue.object([
                Member("path", .text(failure.path)),
                Member("detail", .text(self.detail(of: failure.reason))),
            ])
        }
        if let error {
            let reason =
                switch error {
                case .body: "the upload was interrupted"
                case .malformed(let reason): reason
                }
            failures.append(
                .object([
                    Member("path", .null),
                    Member("detail", .text("The rest of the archive was not stored: \(reason)")),
                ]))
        }
        await request.respond(
            .ok,
            .object([
                Member("files", .integer(report.files)),
                Member("folders", .integer(report.folders)),
                Member("bytes", report.bytes.json),
                Member("failed", .integer(report.failureCount + (error == nil ? 0 : 1))),
                Member("failures", .array(failures)),
            ]))
    }
}
