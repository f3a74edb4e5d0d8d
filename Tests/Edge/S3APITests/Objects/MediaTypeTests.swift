import SimulatedAPI
import TestSupport
import Testing

@Suite struct MediaTypeTests {
    @Test func `S3 and WebDAV refuse a long media type in a drive, but not in a bucket`() throws {
        try S3Client.run { s3, _ in
            // The first access key belongs to `root`.
            let dav = DAVClient(
                try await APIClient(s3.anonymous.testbed, "root"), root: "/dav/root/")
            let type = "a/" + String(repeating: "b", count: 254)
            try await s3.expect(200, "PUT /photos/a", "x", headers: [("content-type", type)])
            let refusals = [
                try await dav.expect(400, "PUT a", "x", headers: ["Content-Type": type]).text,
                try await s3.expect(400, "PUT /root/a", "x", headers: [("content-type", type)])
                    .text,
                try await s3.expect(400, "POST /root/a?uploads", headers: [("content-type", type)])
                    .text,
                try await s3.expect(
                    400, "PUT /root/a", headers: [("x-amz-copy-source", "photos/a")]
                )
                .text,
            ]
            for text in refusals { expectTrue(text.contains("at most 255 bytes"), text) }
        }
    }
}
