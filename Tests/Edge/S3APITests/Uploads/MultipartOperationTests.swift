import HTTPSyntax
import Primitives
import SimulatedAPI
import TestSupport
import Testing

@Suite struct MultipartOperationTests {
    /// The smallest content of any part but the last.
    private static let large = [UInt8](repeating: 0, count: 5 << 20)
    private static let tail = Array("end".utf8)

    @Test func `a completion needs valid parts, and can be retried at another edge`() throws {
        try S3Client.run { s3, other in
            let upload = try await s3.startUpload("a")
            let first = try await s3.putPart(1, of: upload, Self.large)
            let second = try await other.putPart(2, of: upload, Self.tail)
            let third = try await s3.putPart(3, of: upload, Self.tail)
            for (code, document) in [
                ("InvalidPart", completion(first, first.replacing(">1<", with: ">2<"))),
                ("InvalidPartOrder", completion(second, first)),
                ("EntityTooSmall", completion(second, third)),
            ] {
                try await s3.expectError(400, code, "POST \(upload)", document)
            }
            try await other.expectError(404, "NoSuchKey", "GET a")

            let etag = try await s3.expect(200, "POST \(upload)", completion(first, second))
                .texts("ETag")
            try await other.expect(200, "POST \(upload)", completion(first, second))
                .hasXML(["ETag": etag])
            try await other.expectObject("a", body: Self.large + Self.tail)
        }
    }

    @Test func `a completion with If-None-Match doesn't overwrite`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(200, "PUT a", "old")
            let upload = try await s3.startUpload("a")
            try await s3.expectError(
                412, "PreconditionFailed", "POST \(upload)",
                completion(try await s3.putPart(1, of: upload, Self.tail)),
                headers: [("If-None-Match", "*")])
            try await s3.expect(204, "DELETE \(upload)")
            try await s3.expectObject("a", "old")
        }
    }

    @Test func `an aborted upload is gone at every edge`() throws {
        try S3Client.run { s3, other in
            let upload = try await s3.startUpload("given%20up")
            _ = try await s3.putPart(1, of: upload, Self.tail)
            try await other.expect(200, "GET ?uploads").hasXML(["Upload.Key": ["given up"]])
            try await s3.expect(204, "DELETE \(upload)")
            try await other.expectError(404, "NoSuchUpload", "GET \(upload)")
            try await other.expect(200, "GET ?uploads").hasXML(["Upload.Key": []])
        }
    }

    @Test func `parts can be read and listed with their checksums`() throws {
        try S3Client.run { s3, other in
            let upload = try await s3.startUpload(
                "a", headers: [("x-amz-checksum-algorithm", "CRC32")])
            var parts: [String] = []
            for (number, body, crc) in [(1, Self.large, "yTuzdQ=="), (2, Self.tail, "APwzsQ==")] {
                let etag = try await s3.expect(
                    200, "PUT \(upload)&partNumber=\(number)", body: body,
                    headers: [("x-amz-checksum-crc32", crc)]
                ).hasHeaders(["x-amz-checksum-crc32": crc]).requiredHeader("etag")
                parts.append(part(number, etag: etag, "<ChecksumCRC32>\(crc)</ChecksumCRC32>"))
            }
            try await s3.expect(200, "POST \(upload)", completion(parts[0], parts[1]))

            let attributes = ("x-amz-object-attributes", "ObjectParts")
            try await s3.expect(
                200, "GET a?attributes", headers: [attributes, ("x-amz-max-parts", "1")]
            ).hasXML([
                "ObjectParts.IsTruncated": ["true"], "ObjectParts.PartsCount": ["2"],
                "ObjectParts.Part.Size": ["\(5 << 20)"], "ObjectParts.NextPartNumberMarker": ["1"],
            ])
            try await s3.expect(
                200, "GET a?attributes", headers: [attributes, ("x-amz-part-number-marker", "1")]
            ).hasXML([
                "ObjectParts.Part.PartNumber": ["2"],
                "ObjectParts.Part.ChecksumCRC32": ["APwzsQ=="],
            ])
            let second = try await other.expect(
                206, "GET a?partNumber=2", headers: [("x-amz-checksum-mode", "ENABLED")]
            ).hasHeaders(["x-amz-checksum-crc32": "APwzsQ==", "x-amz-mp-parts-count": "2"])
            expectEqual(second.body, Self.tail)
            try await s3.expect(206, "HEAD a?partNumber=2").hasHeaders(["content-length": "3"])
            try await s3.expectError(416, "InvalidPartNumber", "GET a?partNumber=3")
        }
    }

    @Test func `a copied part has the checksum that its upload asks for`() throws {
        try S3Client.run { s3, _ in
            try await s3.expect(200, "PUT long", "<hello world>")
            try await s3.expect(200, "PUT whole", "hello world")
            let sources = [
                [("x-amz-copy-source", "photos/long"), ("x-amz-copy-source-range", "bytes=1-11")],
                [("x-amz-copy-source", "photos/whole")],
            ]
            for (name, sum) in [("CRC32", "DUoRhQ=="), ("SHA1", "Kq5sNclPz7QV2+lfQIuc6R7oRu0=")] {
                for headers in sources {
                    let upload = try await s3.startUpload(
                        "b", headers: [("x-amz-checksum-algorithm", name)])
                    let copy = try await s3.expect(
                        200, "PUT \(upload)&partNumber=1", headers: headers)
                    expectEqual(try copy.texts("Checksum\(name)"), [sum])
                    let parts = completion(part(1, etag: try copy.texts("ETag").only()))
                    let object = try await s3.expect(200, "POST \(upload)", parts)
                    expectEqual(try object.texts("Checksum\(name)").count, 1)
                }
            }
        }
    }
}
