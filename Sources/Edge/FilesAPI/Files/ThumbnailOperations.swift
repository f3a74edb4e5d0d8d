import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// Small pictures of files, for listings.
enum ThumbnailOperations {
    static func get(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        var version: VersionID?
        if let text = request.parameter("version_id") {
            guard let number = UInt64(text, radix: 16) else {
                throw .invalid("version_id", "version_id is no id of a version")
            }
            version = VersionID(rawValue: number)
        }
        let subject = try request.subject
        let (wanted, exchange) = (version, request.exchange)
        let thumbnail = try await mappingErrors { () throws(DriveError) in
            try await request.drives.thumbnail(
                of: file.path, version: wanted, in: file.drive, for: subject, on: exchange.loop,
                deadline: exchange.deadline)
        }
        guard let thumbnail else {
            throw Problem(.notFound, "no-picture", "No small picture can be made of this file")
        }
        var response = ObjectResponse()
        // A version has the same picture forever.
        let freshness = version == nil ? "no-cache" : "max-age=31536000, immutable"
        response.overrides = [("cache-control", "private, \(freshness)")]
        try await mappingErrors { () throws(Refusal) in
            try await response.serve(
                thumbnail, in: file.drive, of: request.drives.bytes, to: exchange)
        }
    }
}
