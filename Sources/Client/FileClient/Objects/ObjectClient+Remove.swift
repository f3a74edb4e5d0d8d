import Cryptography
import Formats
import HTTPSyntax
import Primitives

/// An object, or one version of it.
struct ObjectToRemove: Hashable, Sendable {
    let key: String
    /// The version, or `nil` for the current one.
    var version: String?
}

extension ObjectClient {
    /// Removes an object or an empty bucket. Succeeds if the object doesn't exist.
    package func remove(_ path: RemotePath) async throws(FileClientError) {
        var request = EdgeRequest(.delete, path)
        if path.isBucket, path.home == .bucket {
            // A retry after a lost response finds the bucket already gone, but a mistyped name must
            // still fail. Refusals are left to the deletion, whose response has a body.
            var check = EdgeRequest(.head, path)
            check.acceptedRefusals = [.badRequest, .forbidden, .notFound]
            if try await self.edges.fetch(check).head.status != .notFound {
                request.acceptedRefusals = [.notFound]
            }
        }
        _ = try await self.edges.fetch(request)
    }

    /// Like `remove`, but throws `.isFolder` if the path is a folder.
    package func removeOne(_ path: RemotePath) async throws(FileClientError) {
        if !path.isBucket, try await self.head(path) == nil,
            try await self.isFolder(path)
        {
            throw .isFolder(path)
        }
        try await self.remove(path)
    }

    /// Removes an object, provided that it still has this ETag.
    func remove(_ path: RemotePath, etag: String) async throws(FileClientError) {
        // Deleting a folder's key only ever removes an empty folder.
        guard !path.isFolder else { return try await self.remove(path) }
        var request = EdgeRequest(.delete, path)
        request.headers = [("if-match", etag)]
        // Another client may have removed it already.
        request.acceptedRefusals = [.notFound]
        _ = try await self.expectingSameVersion(of: path, request)
    }

    /// The batch size, chosen so that one listing page keeps every job busy. S3 allows 1,000.
    static let keysPerRequest = 250

    /// Removes objects and counts them. Reports each that could not be removed.
    func remove(
        _ objects: [ObjectToRemove], in bucket: String, progress: TransferProgress,
        report: (TransferEvent) -> Void
    ) async throws(FileClientError) {
        let path = RemotePath(bucket: bucket)
        let request = EdgeRequest(.post, path, query: [("delete", "")])
        let results = try await self.edges.inBatches(objects, of: request) {
            (objects, request) async throws(FileClientError) in
            try await self.remove(objects, with: request)
        }
        for (object, result) in zip(objects, results) {
            switch result {
            case .success: progress.finished()
            case .failure(let refusal):
                progress.failed(bytes: 0)
                report(.failed(.refused(refusal, subject: path.with(key: object.key).description)))
            }
        }
    }

    private func remove(
        _ objects: [ObjectToRemove], with request: EdgeRequest
    ) async throws(FileClientError) -> [Result<Void, EdgeRefusal>] {
        var xml = XMLWriter(hasDeclaration: false)
        xml.element("Delete") { xml in
            xml.element("Quiet", true)
            for object in objects {
                xml.element("Object") { xml in
                    xml.element("Key", object.key)
                    if let version = object.version { xml.element("VersionId", version) }
                }
            }
        }
        let body = xml.bytes
        var request = request
        request.headers = [("content-md5", Base64.encode(MD5.hash(body)))]
        let response = try await self.edges.fetch(request, body: body)
        let document = try response.document(named: "DeleteResult")
        var results = [Result<Void, EdgeRefusal>](repeating: .success(()), count: objects.count)
        for error in document.all("Error") {
            let (key, version) = (error.first("Key")?.text ?? "", error.first("VersionId")?.text)
            // A quiet response lists only the failures. Keys are compared as bytes, since `String`
            // equality ignores Unicode normalization. Versions count only if both sides name one.
            let named = objects.indices.filter {
                objects[$0].key.utf8.elementsEqual(key.utf8)
                    && (version == nil || objects[$0].version ?? version == version)
            }
            guard !named.isEmpty else { throw .malformedResponse(subject: request.subject) }
            let refusal = EdgeRefusal(
                status: response.head.status.rawValue, code: error.first("Code")?.text ?? "",
                message: error.first("Message")?.text ?? "")
            for index in named { results[index] = .failure(refusal) }
        }
        return results
    }
}
