import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives
import WebDAV

/// Serves thumbnails to the mobile apps. They get the smallest size that covers `x` and `y`.
enum PreviewOperations {
    static let path = "/index.php/core/preview"
    private static let paths = [
        Self.path, Self.path + ".png", "/index.php/apps/files_trashbin/preview",
    ]
    /// An older form, which continues with `X/Y/PATH`.
    private static let prefix = Array("/index.php/apps/files/api/v1/thumbnail/".utf8)

    /// Returns the thumbnail that a request asks for, or `nil` if it isn't a preview request.
    static func find(_ request: DAVRequest) async throws -> Download? {
        guard request.head.method == .get else { return nil }
        let url = request.head.path
        if url.starts(with: Self.prefix) {
            let words = try DAVPath.segments(of: url.dropFirst(Self.prefix.count))
            let file = try await self.file(at: words.dropFirst(2).joined(separator: "/"), request)
            return try await self.thumbnail(of: file, covering: Array(words.prefix(2)), request)
        }
        guard self.paths.contains(String(repairing: url)) else { return nil }
        let form = try await RequestParameters(request.exchange)
        let sides = ["x", "y"].compactMap { form[$0] }
        return try await self.thumbnail(of: self.file(form, request), covering: sides, request)
    }

    private static func thumbnail(
        of file: (ItemPath, BucketName), covering sides: [String], _ request: DAVRequest
    ) async throws -> Download {
        let (path, drive) = file
        let pixels = sides.compactMap { Int($0) }.max() ?? 0
        let size = ThumbnailSize.allCases.first { $0.pixels >= pixels } ?? .large
        let thumbnail = try await request.drive(drive).thumbnail(
            of: path, size: size, on: request.exchange.loop)
        guard let thumbnail else {
            throw DAVProblem(.notFound, "No preview is available for this file")
        }
        var response = ObjectResponse()
        response.overrides = [ObjectHeader(name: "cache-control", value: "private, no-cache")]
        let permission = try request.drive(drive).permission(
            toRead: path, version: nil, on: request.exchange.loop)
        return Download(thumbnail, under: permission, as: response)
    }

    private static func file(
        _ form: RequestParameters, _ request: DAVRequest
    ) async throws -> (ItemPath, BucketName) {
        if let number = form["fileId"].flatMap({ UInt64($0) }) {
            let item = try await request.item(ofSyncID: number)
            return (ItemPath(from: item.number), item.drive)
        }
        guard let file = form["file"] else { throw DAVProblem.malformed("fileId is missing") }
        return try await self.file(at: file, request)
    }

    private static func file(
        at file: String, _ request: DAVRequest
    ) async throws -> (ItemPath, BucketName) {
        let place = try await request.locate(inTree: file)
        guard case .item(let drive, let path) = place.place else { throw DAVProblem.notFound }
        return (path, drive)
    }
}
