import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import Primitives
import Signing

/// A part that has been uploaded.
@Memberwise package struct UploadedPart: Equatable, Sendable {
    package let number: Int
    package let etag: String
    package let sizeBytes: UInt64
    /// The SHA-256 in Base64, or empty if the upload has no checksums.
    package let sha256: String
}

/// One page of the parts of an upload (S3's ListParts).
package struct UploadedPartPage: Equatable, Sendable {
    package var parts: [UploadedPart] = []
    /// The part number marker for the next page, or `nil` on the last page.
    package var next: Int?

    package init?(_ document: XMLElement) {
        guard document.name == "ListPartsResult" else { return nil }
        for entry in document.all("Part") {
            guard let number = entry.first("PartNumber").flatMap({ Int($0.text) }),
                let size = entry.first("Size").flatMap({ UInt64($0.text) }),
                let etag = entry.first("ETag")?.text
            else { return nil }
            self.parts.append(
                UploadedPart(
                    number: number, etag: etag, sizeBytes: size,
                    sha256: entry.first("ChecksumSHA256")?.text ?? ""))
        }
        if document.first("IsTruncated")?.text == "true" {
            guard let next = document.first("NextPartNumberMarker").flatMap({ Int($0.text) }) else {
                return nil
            }
            self.next = next
        }
    }
}

/// The requests of a multipart upload (Amazon S3 API Reference, "CreateMultipartUpload").
struct MultipartUpload: Sendable {
    let id: String
    let object: RemotePath
    let edges: EdgeClient

    func request(forPart number: Int) -> EdgeRequest {
        EdgeRequest(
            .put, self.object, query: [("partNumber", "\(number)"), ("uploadId", self.id)])
    }

    /// Returns the uploaded parts by number, or `nil` if the upload doesn't exist.
    func parts() async throws(FileClientError) -> [Int: UploadedPart]? {
        var parts: [Int: UploadedPart] = [:]
        var marker = 0
        while true {
            var request = EdgeRequest(
                .get, self.object,
                query: [("uploadId", self.id), ("part-number-marker", "\(marker)")])
            request.acceptedRefusals = [.notFound]
            let response = try await self.edges.fetch(request)
            guard response.head.status.isSuccess else { return nil }
            guard let document = response.document,
                let page = UploadedPartPage(document), page.next.map({ $0 > marker }) ?? true
            else { throw .malformedResponse(subject: self.object.description) }
            for part in page.parts { parts[part.number] = part }
            guard let next = page.next else { return parts }
            marker = next
        }
    }

    /// Uploads one part.
    ///
    /// - Parameters:
    ///   - hash: The SHA-256 of the body.
    ///   - subject: What error messages should name.
    func put(
        part number: Int, _ hash: [UInt8], sizeBytes: UInt64, subject: String,
        body: () -> RequestBody
    ) async throws(FileClientError) -> UploadedPart {
        var request = self.request(forPart: number)
        request.subject = subject
        request.payload = .hash(hash)
        request.headers = [("x-amz-checksum-sha256", Base64.encode(hash))]
        var attempts = self.edges.attempts()
        let response = try await self.edges.send(
            request, &attempts, bodyBytes: sizeBytes, body: body)
        let etag = response.head.headers.text("etag") ?? ""
        await response.drain()
        return UploadedPart(
            number: number, etag: etag, sizeBytes: sizeBytes, sha256: Base64.encode(hash))
    }

    /// Completes the upload from the given parts, which must be in order.
    func complete(_ parts: [UploadedPart]) async throws(FileClientError) {
        var document = XMLWriter(hasDeclaration: false)
        document.element("CompleteMultipartUpload") { xml in
            for part in parts {
                xml.element("Part") { xml in
                    xml.element("PartNumber", part.number)
                    xml.element("ETag", part.etag.filter { $0 != "\"" })
                    if !part.sha256.isEmpty { xml.element("ChecksumSHA256", part.sha256) }
                }
            }
        }
        var request = EdgeRequest(.post, self.object, query: [("uploadId", self.id)])
        let sizeBytes = parts.reduce(0) { $0 + $1.sizeBytes }
        request.headers = [("x-amz-mp-object-size", "\(sizeBytes)")]
        let hashes = parts.filter { !$0.sha256.isEmpty }.compactMap { Base64.decode($0.sha256) }
        if !hashes.isEmpty {
            let checksum = PartsDigest<SHA256>.joined(hashes, Base64.encode)
            request.headers.append(("x-amz-checksum-sha256", checksum))
        }
        let response = try await self.edges.fetch(request, body: document.bytes)
        _ = try response.document(named: "CompleteMultipartUploadResult")
    }

    /// Aborts the upload if it exists.
    func abort() async throws(FileClientError) {
        var request = EdgeRequest(.delete, self.object, query: [("uploadId", self.id)])
        request.acceptedRefusals = [.notFound]
        _ = try await self.edges.fetch(request)
    }

    /// Aborts the upload and ignores errors, so that the failure that led here is the one reported.
    func abandon() async {
        do { try await self.abort() } catch {
            // The cluster aborts uploads that receive no part for a week.
        }
    }
}
