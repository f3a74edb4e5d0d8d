import Cryptography
import Formats
import HTTPSyntax
import Primitives

/// An object, or one version of it.
struct ObjectToRemove: Hashable, Sendable {
    let key: String
    /// Nil: the current one.
    var version: String?
}

extension ObjectClient {
    /// Removes one object, which need not exist, or an empty bucket.
    package func remove(_ path: RemotePath) async throws(FileClientError) {
        guard path.home != .sharedDrive else {
            if let file = try await self.drives.file(at: path) {
                try await self.drives.delete(file)
            }
            return
        }
        _ = try await self.edges.fetch(EdgeRequest(.delete, path))
    }

    /// The same. Throws if the path is a folder.
    package func removeOne(_ path: RemotePath) async throws(FileClientError) {
        if !path.isBucket || path.home == .sharedDrive, try await self.head(path) == nil,
            try await self.isFolder(path)
        {
            throw .isFolder(path)
        }
        try await self.remove(path)
    }

    /// Removes an object if it is still the version with this entity tag.
    func remove(_ path: RemotePath, etag: String) async throws(FileClientError) {
        // Only what is empty is deleted by the key of a folder.
        guard path.home != .sharedDrive, !path.isFolder else { return try await self.remove(path) }
        var request = EdgeRequest(.delete, path)
        request.headers = [("if-match", etag)]
        // Another client has removed it already.
        request.acceptedRefusals = [.notFound]
        _ = try await self.expectingSameVersion(of: path, request)
    }

    /// A page of a listing has work for every job. S3 accepts a thousand.
    static let keysPerRequest = 250

    /// Splits objects into as many as one request can remove.
    static func removals(_ objects: [ObjectToRemove]) -> [ArraySlice<ObjectToRemove>] {
        stride(from: 0, to: objects.count, by: Self.keysPerRequest).map {
            objects[$0..<min($0 + Self.keysPerRequest, objects.count)]
        }
    }

    /// Removes objects with one request. Returns why some of them could not be removed.
    func remove(
        _ objects: ArraySlice<ObjectToRemove>, in bucket: String
    ) async throws(FileClientError) -> [FileClientError] {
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
        let path = RemotePath(bucket: bucket)
        var request = EdgeRequest(.post, path, query: [("delete", "")])
        request.headers = [("content-md5", Base64.encode(MD5.hash(body)))]
        let answer = try await self.edges.fetch(request, body: body)
        guard let document = answer.document, document.name == "DeleteResult" else {
            throw .malformedAnswer(subject: bucket)
        }
        return document.all("Error").map { error in
            .refused(
                EdgeRefusal(
                    status: answer.head.status.rawValue, code: error.first("Code")?.text ?? "",
                    message: error.first("Message")?.text ?? ""),
                subject: path.with(key: error.first("Key")?.text ?? "").description)
        }
    }
}
