import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Downloads and uploads file content by path: `/v1/content/ada/photos/a.jpg`.
enum ContentOperations {
    static func get(_ request: FilesRequest) async throws -> Download? {
        let file = try FileReference(path: request.captures, field: "path")
        let version = try request.version
        let found = try await request.find(file, version: version, withBytes: true)
        guard found.located.isPresent else { throw DriveRefusal.noSuchItem }
        guard !found.item.isFolder else {
            let id = FileDocument.id(found.item.number, in: file.drive)
            throw Refusal(
                .conflict, code: "wrong-kind",
                "This is a folder. GET /v1/files/\(id)/children lists it")
        }
        return try FileResponse.download(
            found, in: file.drive, for: request, isDownload: request.flag("download"),
            mayCompress: true)
    }

    static func getEncoding(_ request: FilesRequest) async throws -> EncodingDocument {
        let (file, version) = (try request.file, try request.version)
        let encoding = try RequestValue.encoding(request.parameter("encoding"))
        let found = try await request.find(file, version: version, withBytes: true)
        guard found.located.isPresent else { throw DriveRefusal.noSuchItem }
        guard !found.item.isFolder else { throw DriveRefusal.wrongKind }
        let text = try await request.drive(file.drive).text(
            of: found, as: encoding, reserving: request.exchange.memory, on: request.exchange.loop)
        return EncodingDocument(of: text)
    }

    static func openText(_ request: FilesRequest) async throws -> OpenedTextDocument {
        let file = try request.file
        return try await request.perform(as: .editor, on: file) {
            try await request.openText(at: file.path, in: file.drive)
        }
    }

    static func saveText(_ request: FilesRequest) async throws -> SavedTextDocument {
        let file = try request.file
        return try await request.perform(as: .editor, on: file) {
            try await request.saveText(at: file.path, in: file.drive) { request.parameter($0) }
        }
    }

    static func put(_ request: FilesRequest) async throws -> FileDocument? {
        let file = try FileReference(path: request.captures, field: "path")
        // A file ID alone is a valid path too.
        guard !file.path.names.isEmpty || file.path.start != .root else {
            throw Refusal.invalid("path", "The path names a drive, not a file in it")
        }
        var upload = DriveAccess.Upload(
            to: try request.spelled(file.path), in: file.drive, by: try request.subject)
        upload.precondition = try request.precondition()
        let head = request.exchange.head
        // RFC 9110 §14.5: a partial body must not replace the whole file.
        guard !head.headers.contains("content-range") else {
            throw Refusal.invalid("Content-Range", "Send the whole file, or use /v1/uploads")
        }
        let options = try PutOptions(head)
        upload.declared = options.declared
        // curl sends this type by default, whatever the body is.
        if options.attributes.contentType != "application/x-www-form-urlencoded" {
            upload.attributes.contentType = options.attributes.contentType
        }
        upload.createsParents = try request.flag("parents")
        upload.details.isExecutable = try request.choice("executable")
        upload.details.isOwnerOnly = try request.choice("owner_only")
        upload.details.compression = try request.declaredCompression(
            request.parameter("compression"))
        upload.details.encoding = try RequestValue.encoding(request.parameter("encoding")).map {
            ChosenEncoding($0.name)
        }
        if try request.flag("untrusted") { upload.details.isUntrusted = true }
        upload.details.modifiedNanoseconds = try RequestValue.time(
            request.parameter("modified_at"), "modified_at")
        let stored = try await request.perform(as: .editor, on: file) {
            if let etag = request.parameter("conflict_of") {
                try await request.admitConflictCopy(of: etag, at: upload.path, in: upload.drive)
            }
            return try await request.store(ExchangeBody(request.exchange), upload)
        }
        let document = FileOperations.document(stored, in: file.drive, request)
        guard stored.item.created == stored.item.updated else { return document }
        await request.respond(.created, document.json)
        return nil
    }
}
