import Formats
import SimulatedAPI
import TestSupport
import Testing

/// A part that is uploaded in several requests.
@Suite(.short) struct PartRangeTests {
    private static let step = 16 << 10

    @Test func `ranges add up to the part, also more than a row holds`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let content = bytes(70 * Self.step + 5)
            let upload = try await Upload(ben, content, ["path": "ben/a"])
            for offset in stride(from: 0, to: 70 * Self.step, by: Self.step) {
                try await upload.put(offset..<offset + Self.step)
                    .has(["status": "uploading", "offset": .integer(offset + Self.step)])
            }
            try await ben.expect(409, "POST uploads/\(upload.id)/complete")
            try await upload.put(70 * Self.step..<content.count).has(["file": ["name": "a"]])
            try await upload.put(0..<Self.step).has(["status": "uploaded"])
            expectTrue(try await ben.expect(200, "GET content/ben/a").body == content)
        }
    }

    @Test func `a misplaced range is ignored, and wrong bytes fail the last one`() throws {
        try APIClient.run(nodeCount: 1) { _, ben in
            let upload = try await Upload(ben, bytes(100_000), ["path": "ben/a"])
            try await upload.put(0..<100, 400)
            try await upload.put(0..<30_000, body: bytes(30_000, 7))
            for range in [0..<20_000, 20_000..<100_000, 40_000..<100_000] {
                try await upload.put(range).has(["offset": 30_000])
            }
            try await upload.put(30_000..<100_000, 400)
            try await upload.put(0..<100_000).has(["status": "uploaded"])
        }
    }
}

extension Upload {
    @discardableResult
    fileprivate func put(_ range: Range<Int>, body: [UInt8]? = nil, _ status: Int = 200)
        async throws -> JSONValue
    {
        let query =
            "offset=\(range.lowerBound)&length=\(range.count)&sha256=\(self.parts[0].sha256)"
        return try await self.user.expect(
            status, "PUT uploads/\(self.id)/chunks/1?\(query)",
            body: body ?? Array(self.parts[0][range])
        ).json
    }
}
