import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import Primitives
import Signing

extension ObjectClient {
    /// Uploads a small object from memory, and returns once an edge has acknowledged it. After any
    /// error other than `.refused`, the object may have been stored.
    package func put(bytes: [UInt8], as object: RemotePath) async throws(FileClientError) {
        let hash = SHA256.hash(bytes)
        var request = EdgeRequest(.put, object)
        request.headers = ContentType.headers(for: object)
        request.payload = .hash(hash)
        var attempts = self.edges.attempts()
        let response = try await self.edges.send(
            request, &attempts, bodyBytes: UInt64(bytes.count)
        ) { .bytes(bytes) }
        try await Self.confirm(response, hash: hash, md5: MD5.hash(bytes), object)
    }

    /// Uploads a file in a single request.
    func put(
        _ source: UploadSource, as object: RemotePath, _ details: UploadAttributes
    ) async throws(FileClientError) {
        var request = EdgeRequest(.put, object)
        request.subject = source.path
        request.headers = ContentType.headers(for: object) + details.headers
        // Without TLS, the body's hash must be signed to prevent tampering. With TLS, a large file
        // is sent unsigned so that it is read only once.
        if self.edges.isSecure, source.sizeBytes > TransferBounds.readTwiceBytes {
            request.payload = .unsigned
            request.headers.append(("x-holdfast-want-sha256", "true"))
        } else {
            request.payload = .hash(try await source.hash())
        }
        var attempts = self.edges.attempts()
        let response = try await self.edges.send(
            request, &attempts, bodyBytes: source.sizeBytes, body: source.body)
        let (hash, md5) = source.sent
        try await Self.confirm(response, hash: hash, md5: md5, object)
    }

    /// Compares the stored object's checksum with the file's: the SHA-256 if the edge returns one,
    /// and otherwise the MD5 in the ETag.
    private static func confirm(
        _ response: StreamedResponse, hash: [UInt8]?, md5: [UInt8]?, _ object: RemotePath
    ) async throws(FileClientError) {
        let headers = response.head.headers
        let stored = headers.text("x-holdfast-sha256")?.lowercased()
        let storedMD5 = headers.text("etag").flatMap(ContentCheck.md5(inETag:))
        let pairs = [(hash, stored), (stored == nil ? md5 : nil, storedMD5)]
        for case (let sent?, let stored?) in pairs where Hex.encode(sent) != stored {
            throw .uploadChecksumMismatch(
                subject: object.description, sent: Hex.encode(sent), stored: stored)
        }
        await response.drain()
    }

    /// Starts a multipart upload with SHA-256 checksums for its parts.
    ///
    /// - Parameter headers: The object's headers. The part size is added to them.
    func openUpload(
        of object: RemotePath, partBytes: UInt64, headers: [(name: String, value: String)] = []
    ) async throws(FileClientError) -> MultipartUpload {
        var request = EdgeRequest(.post, object, query: [("uploads", "")])
        let hasType = headers.contains { $0.name == "content-type" }
        request.headers =
            (hasType ? [] : ContentType.headers(for: object)) + headers + [
                ("x-amz-checksum-algorithm", "SHA256"),
                ("\(PartPlan.partSizeHeader)", "\(partBytes)"),
            ]
        let response = try await self.edges.fetch(request)
        guard let id = response.document?.first("UploadId")?.text, !id.isEmpty
        else { throw .malformedResponse(subject: object.description) }
        return self.upload(id, of: object)
    }

    /// Returns a handle for an existing upload.
    func upload(_ id: String, of object: RemotePath) -> MultipartUpload {
        MultipartUpload(id: id, object: object, edges: self.edges)
    }
}
