import Catalog
import DriveAccess
import Gateway
import HTTPSyntax

/// Serves thumbnails of image files.
enum ThumbnailOperations {
    static func get(_ request: FilesRequest) async throws(Refusal) {
        let file = try request.file
        let version = try request.parameter("version_id").map(VersionOperations.id)
        let subject = try request.subject
        let exchange = request.exchange
        let thumbnail = try await mappingErrors { () throws(DriveError) in
            try await request.drives.thumbnail(
                of: file.path, version: version, in: file.drive, for: subject, on: exchange.loop,
                deadline: exchange.deadline)
        }
        guard let thumbnail else {
            throw Refusal(
                .notFound, code: "no-thumbnail", "No thumbnail is available for this file")
        }
        var response = ObjectResponse()
        // A version's thumbnail never changes.
        let freshness = version == nil ? "no-cache" : "max-age=31536000, immutable"
        response.overrides = [("cache-control", "private, \(freshness)")]
        try await response.serve(
            thumbnail, in: file.drive, of: request.drives.objects, to: exchange)
    }
}
