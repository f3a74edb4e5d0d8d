import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// The bytes of files, by their paths: `/v1/content/ada/photos/a.jpg`.
enum ContentOperations {
    static func get(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(path: request.captures, field: "path")
        let subject = try request.subject
        let version = try request.parameter("version_id").map(VersionOperations.id)
        let found = try await mappingErrors { () throws(DriveError) in
            try await request.drives.find(
                file.path, version: version, in: file.drive, for: subject, withBytes: true,
                deadline: request.exchange.deadline)
        }
        guard found.place.isPresent else { throw Problem(DriveError.refused(.noSuchItem)) }
        guard !found.item.isFolder else {
            throw Problem(
                .conflict, "wrong-kind",
                "This is a folder. GET /v1/files/\(FileDocument.id(found.item.number, in: file.drive))"
                    + "/children lists it")
        }
        let isDownload = try request.flag("download")
        try await mappingErrors { () throws(Refusal) in
            try await FileResponse.serve(
                found, in: file.drive, for: subject, of: request.drives, to: request.exchange,
                isDownload: isDownload)
        }
    }

    static func put(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(path: request.captures, field: "path")
        // The id of a file names it, too.
        guard !file.path.names.isEmpty || file.path.start != .root else {
            throw .invalid("path", "The path names a drive, not a file in it")
        }
        var upload = DriveAccess.Upload(to: file.path, in: file.drive, by: try request.subject)
        upload.precondition = try request.precondition()
        let head = request.exchange.head
        // RFC 9110 §14.5: the body is a part, and must not replace the whole file.
        guard !head.headers.contains("content-range") else {
            throw .invalid("Content-Range", "Send the whole file, or use /v1/uploads")
        }
        let options = try await mappingErrors { () throws(Refusal) in try PutOptions(head) }
        upload.stated = options.stated
        // curl sends this type for every body.
        if options.attributes.contentType != "application/x-www-form-urlencoded" {
            upload.attributes.contentType = options.attributes.contentType
        }
        upload.makesFolders = try request.flag("parents")
        upload.details.isExecutable = try request.flag("executable")
        if let time = request.parameter("modified_at") {
            guard let nanoseconds = ISOTime.nanoseconds(of: time) else {
                throw .invalid(
                    "modified_at", "modified_at must be a time such as 2026-11-20T09:00:00Z")
            }
            upload.details.modifiedNanoseconds = nanoseconds
        }
        let body = ExchangeBody(request.exchange)
        let stored: LocatedItem
        do throws(DriveError) {
            stored = try await request.drives.store(
                body, upload, on: request.exchange.loop, deadline: request.exchange.deadline)
        } catch {
            if let refusal = body.refusal { throw Problem(refusal) }
            throw await request.problem(error, as: .editor, on: [file])
        }
        let isNew = stored.item.created == stored.item.updated
        await FileOperations.respond(isNew ? .created : .ok, stored, in: file.drive, request)
    }
}
