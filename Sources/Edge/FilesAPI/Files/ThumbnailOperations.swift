import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Serves thumbnails of images, documents and videos.
enum ThumbnailOperations {
    static func get(_ request: FilesRequest) async throws {
        let version = try request.version
        let size = try request.parameter("size").map { name in
            try self.size(named: name, field: "size")
        }
        try await self.send(try request.file, size ?? .small, version: version, request)
    }

    static func getPage(_ request: FilesRequest) async throws {
        let version = try request.version
        let file = try request.file
        try await PDFPageResponse.serve(
            request.captures[1], of: request.find(file, version: version, withBytes: true),
            in: file.drive, for: request.subject, request.drives, to: request.exchange)
    }

    static func size(named name: String, field: String) throws -> ThumbnailSize {
        guard let size = ThumbnailSize(name: name) else {
            throw Refusal.invalid(field, "\(field) must be small, medium or large")
        }
        return size
    }

    static func send(
        _ file: FileReference, _ size: ThumbnailSize, version: VersionID?, _ request: FilesRequest
    ) async throws {
        let exchange = request.exchange
        let thumbnail: FoundObject?
        do {
            thumbnail = try await request.drive(file.drive).thumbnail(
                of: file.path, size: size, version: version, explains: true, on: exchange.loop)
        } catch {
            guard let reason = error as? DecodeError else { throw error }
            throw Refusal(.notFound, code: "no-thumbnail", reason.message)
        }
        guard let thumbnail else {
            throw Refusal(
                .notFound, code: "no-thumbnail", "No thumbnail is available for this file")
        }
        var response = ObjectResponse()
        // A version's thumbnail never changes.
        response.defaultMaxAge = version == nil ? 0 : 365 * 86_400
        try await response.serve(
            thumbnail, in: file.drive, of: request.drives.objects, to: exchange)
    }
}
