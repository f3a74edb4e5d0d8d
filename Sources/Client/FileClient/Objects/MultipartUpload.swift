import Formats
import HTTPSyntax
import HTTPTransport
import Primitives
import Signing

/// A part of an upload that the store has.
package struct UploadedPart: Equatable, Sendable {
    package let number: Int
    package let etag: String
    package let sizeBytes: UInt64
    /// Base64; empty if the upload has no checksums.
    package let sha256: String

    package init(number: Int, etag: String, sizeBytes: UInt64, sha256: String) {
        self.number = number
        self.etag = etag
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
    }
}

/// One page of the parts of an upload (S3's ListParts).
package struct UploadedPartPage: Equatable, Sendable {
    package var parts: [UploadedPart] = []
    /// The number after which the next page begins; nil on the last.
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

/// An upload in parts (Amazon S3 API Reference, "CreateMultipartUpload"), request by request.
struct MultipartUpload: Sendable {
    let id: String
    let object: RemotePath
    let edges: EdgeClient

    func request(forPart number: Int) -> EdgeRequest {
        EdgeRequest(
            .put, self.object, query: [("partNumber", "\(number)"), ("uploadId", self.id)])
    }

    /// The parts that the cluster has, by number; nil if the upload does not exist.
    func parts() async throws(FileClientError) -> [Int: UploadedPart]? {
        var parts: [Int: UploadedPart] = [:]
        var marker = 0
        while true {
            var request = EdgeRequest(
                .get, self.object,
                query: [("uploadId", self.id), ("part-number-marker", "\(marker)")])
            request.acceptedRefusals = [.notFound]
            let answer = try await self.edges.fetch(request)
            guard answer.head.status.isSuccess else { return nil }
            guard let document = answer.document,
                let page = UploadedPartPage(document), page.next.map({ $0 > marker }) ?? true
            else { throw .malformedAnswer(subject: self.object.description) }
            for part in page.parts { parts[part.number] = part }
            guard let next = page.next else { return parts }
            marker = next
        }
    }

    /// Sends one part, and returns its entity tag.
    ///
    /// - Parameters:
    ///   - hash: the SHA-256 of the body.
    ///   - subject: the name of the object, for messages.
    func put(
        part number: Int, _ hash: [UInt8], sizeBytes: UInt64, subject: String,
        body: () -> RequestBody
    ) async throws(FileClientError) -> String {
        var request = self.request(forPart: number)
        request.subject = subject
        request.payload = .hash(hash)
        request.headers = [("x-amz-checksum-sha256", Base64.encode(hash))]
        var attempts = self.edges.attempts()
        let response = try await self.edges.send(
            request, &attempts, bodyBytes: sizeBytes, body: body)
        let etag = response.head.headers.text("etag") ?? ""
        await EdgeClient.readAway(response)
        return etag
    }

    /// Makes an object of the parts, which are in order.
    ///
    /// - Parameter checksum: the composite SHA-256 that the edge must compute; nil if those of the
    ///   parts are unknown.
    func complete(_ parts: [UploadedPart], checksum: String?) async throws(FileClientError) {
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
        if let checksum { request.headers.append(("x-amz-checksum-sha256", checksum)) }
        let answer = try await self.edges.fetch(request, body: document.bytes)
        guard answer.document?.name == "CompleteMultipartUploadResult" else {
            throw .malformedAnswer(subject: self.object.description)
        }
    }

    /// Aborts the upload with all its parts, if it exists.
    func abort() async throws(FileClientError) {
        var request = EdgeRequest(.delete, self.object, query: [("uploadId", self.id)])
        request.acceptedRefusals = [.notFound]
        _ = try await self.edges.fetch(request)
    }

    /// The same after a failure, which is more important to report than that of the abort.
    func abandon() async {
        do throws(FileClientError) { try await self.abort() } catch {
            // The cluster aborts uploads that receive no part for a week.
        }
    }
}
