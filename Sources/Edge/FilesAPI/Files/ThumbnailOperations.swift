import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Serves thumbnails of images, documents and videos.
enum ThumbnailOperations {
    static func get(_ request: FilesRequest) async throws -> Download? {
        let version = try request.version
        let size = try request.parameter("size").map { name in
            try self.size(named: name, field: "size")
        }
        let file = try request.file
        return try await FileResponse.thumbnail(
            of: file.path, size ?? .small, version: version, in: file.drive, for: request)
    }

    static func getPage(_ request: FilesRequest) async throws -> Download? {
        let version = try request.version
        let file = try request.file
        return try await PDFPageResponse.serve(
            request.captures[1], of: request.find(file, version: version, withBytes: true),
            in: file.drive, for: request.subject, request.drives, to: request.exchange)
    }

    static func size(named name: String, field: String) throws -> ThumbnailSize {
        guard let size = ThumbnailSize(name: name) else {
            throw Refusal.invalid(field, "\(field) must be small, medium or large")
        }
        return size
    }
}
