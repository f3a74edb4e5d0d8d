import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Whole folders in one request: `/v1/archive/ada/photos`.
enum ArchiveOperations {
    static func get(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(path: request.captures, field: "path")
        let subject = try request.subject
        let found = try await mappingErrors { () throws(DriveError) in
            try await request.drives.find(
                file.path, in: file.drive, for: subject, deadline: request.exchange.deadline)
        }
        guard found.place.isPresent else { throw Problem(DriveError.refused(.noSuchItem)) }
        guard found.item.isFolder else {
            throw Problem(
                .conflict, "wrong-kind",
                "This is a file. GET /v1/content/\(FileDocument.id(found.item.number, in: file.drive))"
                    + " returns its bytes")
        }
        let (place, drive) = (found.place, file.drive)
        let format = request.parameter("format") ?? "zip"
        guard ["zip", "tar"].contains(format) else {
            throw .invalid("format", "format must be zip or tar")
        }
        let statesHashes = try request.flag("hashes")
        try await mappingErrors { () throws(Refusal) in
            if format == "zip" {
                try await FolderResponse.serveZip(
                    of: place, in: drive, for: subject, request.drives, to: request.exchange)
            } else {
                try await FolderResponse.serveTar(
                    of: place, in: drive, for: subject, request.drives, to: request.exchange,
                    statesHashes: statesHashes)
            }
        }
    }

    // MARK: Storing

    private static func detail(of reason: TarUpload.Reason) -> String {
        switch reason {
        case .skipped(.sparseFile):
            "Sparse files are not supported. Run tar without --sparse, or bsdtar with --no-read-sparse"
        case .skipped(.hardLink): "Hard links are not supported. Run tar with --hard-dereference"
        case .impossible, .skipped(.unsupportedType), .skipped(.invalidName):
            "A drive has files, folders and symbolic links, with names in UTF-8 of 1 to 255 bytes, "
                + "at most \(CatalogLimits.itemDepth) levels deep"
        case .replaced(let name):
            "A drive takes this name for the same as \(name). That file has these bytes now, and its own "
                + "are kept as a version"
        case .error(let error): Problem(error).detail
        }
    }

    /// Stores the files of a tar archive below a folder. What a drive can't have is reported; everything else is stored.
    static func put(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(path: request.captures, field: "path")
        let subject = try request.subject
        try await request.carryOut(as: .editor, on: file) { () throws(DriveError) in
            let room = RoomQuery(for: 0, at: file.path, in: file.drive, by: subject)
            if let refusal = try await request.drives.ask(
                room, deadline: request.exchange.deadline
            ).refusal {
                throw .refused(refusal)
            }
        }
        request.drives.requireWritePermission(at: file.path, in: file.drive, for: subject)
        let body = ExchangeBody(request.exchange)
        let (report, error) = await TarUpload(
            into: file.path, of: file.drive, by: subject, request.drives,
            on: request.exchange.loop
        ).run(body)
        if error == .body(.revoked) { throw Problem(Refusal(of: BodyError.revoked)) }
        if let error, report.files == 0, report.folders == 0 {
            switch error {
            case .body(let error): throw Problem(body.refusal ?? Refusal(of: error))
            case .malformed(let reason):
                throw .invalid("body", "The archive can't be read: \(reason)")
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
                case .body: "it has not come"
                case .malformed(let reason): reason
                }
            failures.append(
                .object([
                    Member("path", .null),
                    Member("detail", .text("The rest is missing: \(reason)")),
                ]))
        }
        await request.respond(
            .ok,
            .object([
                Member("files", .integer(report.files)),
                Member("folders", .integer(report.folders)),
                Member("bytes", .size(report.bytes)),
                Member("failed", .integer(report.failureCount + (error == nil ? 0 : 1))),
                Member("failures", .array(failures)),
            ]))
    }
}
