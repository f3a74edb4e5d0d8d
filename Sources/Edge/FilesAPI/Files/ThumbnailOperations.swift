import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Serves thumbnails of image files.
enum ThumbnailOperations {
    static func get(_ request: FilesRequest) async throws(Refusal) {
        let version = try request.parameter("version_id").map(VersionOperations.id)
        try await self.send(try request.file, version: version, request)
    }

    static func send(
        _ file: FileReference, version: VersionID?, _ request: FilesRequest
    ) async throws(Refusal) {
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
        response.defaultMaxAge = version == nil ? 0 : 365 * 86_400
        try await response.serve(
            thumbnail, in: file.drive, of: request.drives.objects, to: exchange)
    }
}
