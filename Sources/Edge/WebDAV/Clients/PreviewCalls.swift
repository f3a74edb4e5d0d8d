import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Small pictures for the lists of phones. All have the same size, even if the client asks for another.
enum PreviewCalls {
    static let path = "/index.php/core/preview"
    private static let paths = [Self.path, Self.path + ".png"]

    /// False if the request asks for something else.
    static func answer(_ request: DAVRequest) async throws(DAVProblem) -> Bool {
        guard request.head.method == .get,
            self.paths.contains(String(decoding: request.head.path, as: UTF8.self))
        else { return false }
        let form = try await ClientForm(request.exchange)
        let (path, drive) = try await self.file(form, request)
        let (subject, exchange) = (request.subject, request.exchange)
        let thumbnail = try await mappingErrors { () throws(DriveError) in
            try await request.drives.thumbnail(
                of: path, in: drive, for: subject, on: exchange.loop, deadline: exchange.deadline)
        }
        guard let thumbnail else {
            throw DAVProblem(.notFound, "No small picture can be made of this file")
        }
        var response = ObjectResponse()
        response.overrides = [("cache-control", "private, no-cache")]
        try await mappingErrors { () throws(Refusal) in
            try await response.serve(thumbnail, in: drive, of: request.drives.bytes, to: exchange)
        }
        return true
    }

    private static func file(
        _ form: ClientForm, _ request: DAVRequest
    ) async throws(DAVProblem) -> (ItemPath, BucketName) {
        if let number = form["fileId"].flatMap({ UInt64($0) }) {
            let item = try await request.item(ofSyncID: number)
            return (ItemPath(from: item.number), item.drive)
        }
        guard let file = form["file"] else { throw .malformed("fileId is missing") }
        let place = try await request.locate(inTree: file)
        guard case .item(let drive, let path) = place.place else { throw .notFound }
        return (path, drive)
    }
}
