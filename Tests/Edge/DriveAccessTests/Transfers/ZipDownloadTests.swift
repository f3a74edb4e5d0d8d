import Primitives
import SimulatedAPI
import TestSupport
import Testing

@Suite struct ZipDownloadTests {
    /// The larger folder has more content than the answer to one lookup. Each file has a size of
    /// its own, so the download fails if one gets the content of another.
    @Test(.ci, arguments: [30, 300])
    func `a zip archive takes no query for each small file`(count: Int) throws {
        try APIClient.run { _, ben in
            try await ben.create((0..<count).map { "\($0).bin" }, in: "ben/d") { name in
                Hex.encode(bytes(1_500 + (Int(name.dropLast(4)) ?? 0)))
            }
            try await ben.wait(.seconds(30))
            let size = try await ben.expect(200, "HEAD archive/ben/d")
                .requiredHeader("content-length")
            let before = try ben.edgeQueries
            let zip = try await ben.get("archive/ben/d").body
            let queries = try ben.edgeQueries - before
            expectEqual("\(zip.count)", size)
            expectTrue(queries < 20, "\(queries)")
        }
    }

    @Test func `a zip archive has the small files that are replaced or deleted meanwhile`() throws {
        try APIClient.run { _, ben in
            try await ben.expect(201, "PUT content/ben/d/big?parents=true", body: .large(3 << 20))
            try await ben.create("ben/d/y", "earlier")
            let deleted = try await ben.create("ben/d/z", "precious")
            let download = try await OpenRequest(ben, "GET archive/ben/d")
            try await ben.wait(.seconds(2))
            try await ben.put("ben/d/y", "new")
            try await ben.expect(200, "DELETE files/\(deleted)")
            let end = try await download.read().bytes.suffix(2_000)
            let missing = ["earlier", "precious"].filter {
                end.firstRange(of: Array($0.utf8)) == nil
            }
            expectEqual(missing, [])
        }
    }
}
