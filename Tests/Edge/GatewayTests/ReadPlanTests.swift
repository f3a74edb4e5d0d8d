import Catalog
import Gateway
import HTTPSyntax
import Primitives
import Testing

@Suite struct ReadPlanTests {
    private static let modified = Timestamp(milliseconds: 784_111_777_500)
    private static let modifiedText = "Sun, 06 Nov 1994 08:49:37 GMT"
    private static let laterText = "Sun, 06 Nov 1994 08:49:38 GMT"
    private static let earlierText = "Sun, 06 Nov 1994 08:49:36 GMT"

    private static func object(size: UInt64 = 100, tag: String = "abc") throws -> ObjectHead {
        ObjectHead(
            version: VersionID(rawValue: 1), manifest: ManifestID(rawValue: 1), isInline: true,
            sealedFor: VersionID(rawValue: 1), size: size,
            modified: self.modified, etag: try #require(ObjectETag(tag)), sha256: nil,
            checksums: [], attributes: ObjectAttributes())
    }

    private static func plan(
        _ headers: [(String, String)], size: UInt64 = 100, _ method: String = "GET",
        ranges: RangeSupport = .single, part: Range<UInt64>? = nil
    ) throws -> ReadPlan {
        let lines = headers.map { "\($0.0): \($0.1)\r\n" }.joined()
        let head = try #require(
            parsedHead("\(method) /photos/a HTTP/1.1\r\nHost: a\r\n\(lines)\r\n"))
        return try ReadPlan(
            head.method, head.headers, try self.object(size: size), ranges: ranges, part: part)
    }

    @Test(arguments: [
        ([], ReadPlan.whole),
        ([("Range", "bytes=0-9")], .partial(0..<10)),
        ([("Range", "bytes=90-200")], .partial(90..<100)),
        ([("Range", "bytes=-5")], .partial(95..<100)),
        ([("Range", "bytes=100-")], .unsatisfiable),
        ([("Range", "bytes=5-4")], .whole),
        ([("Range", "lines=0-9")], .whole),
        ([("Range", "bytes=0-1,5-6")], .whole),
        ([("If-Match", "\"abc\"")], .whole),
        ([("If-Match", "\"abd\"")], .preconditionFailed),
        ([("If-None-Match", "\"abc\"")], .notModified),
        ([("If-None-Match", "\"abd\"")], .whole),
        ([("If-Modified-Since", modifiedText)], .notModified),
        ([("If-Modified-Since", earlierText)], .whole),
        ([("If-Unmodified-Since", earlierText)], .preconditionFailed),
        ([("If-Match", "\"abc\""), ("If-Unmodified-Since", earlierText)], .whole),
        ([("If-None-Match", "\"abc\""), ("If-Modified-Since", laterText)], .notModified),
        ([("If-None-Match", "\"abd\""), ("If-Modified-Since", laterText)], .whole),
        ([("Range", "bytes=0-9"), ("If-Range", "\"abc\"")], .partial(0..<10)),
        ([("Range", "bytes=0-9"), ("If-Range", "\"abd\"")], .whole),
        ([("Range", "bytes=0-9"), ("If-Match", "\"abd\"")], .preconditionFailed),
    ])
    func `conditions come before ranges`(headers: [(String, String)], expected: ReadPlan) throws {
        #expect(try Self.plan(headers) == expected)
    }

    @Test func `an empty object satisfies only a suffix range`() throws {
        #expect(try Self.plan([("Range", "bytes=0-")], size: 0) == .unsatisfiable)
        #expect(try Self.plan([("Range", "bytes=-8")], size: 0) == .whole)
        #expect(try Self.plan([("Range", "bytes=-8")], size: 0, ranges: .several) == .whole)
        #expect(try Self.plan([], size: 0) == .whole)
    }

    @Test func `multiple ranges are served for GET, and ranges are ignored for HEAD`() throws {
        let two = [("Range", "bytes=0-1,500-")]
        let one = [("Range", "bytes=0-1")]
        #expect(
            try Self.plan(two, size: 600, ranges: .several) == .several([0..<2, 500..<600]))
        #expect(try Self.plan(one, ranges: .several) == .partial(0..<2))
        #expect(try Self.plan(one, "HEAD", ranges: .several) == .whole)
        #expect(try Self.plan(one, "HEAD") == .partial(0..<2))
        let stale = two + [("If-Range", "\"abd\"")]
        #expect(try Self.plan(stale, size: 600, ranges: .several) == .whole)
    }

    @Test func `twenty ranges are served instead of the whole file`() throws {
        let starts = stride(from: UInt64(0), to: 2_000, by: 100)
        let header = "bytes=" + starts.map { "\($0)-\($0)" }.joined(separator: ",")
        let ranges: [Range<UInt64>] = starts.map { $0..<$0 + 1 }
        let plan = try Self.plan([("Range", header)], size: 2_000, ranges: .several)
        #expect(plan == .several(ranges))
    }

    @Test func `a part is served like a range, after the conditions are checked`() throws {
        #expect(try Self.plan([], part: 5..<9) == .partial(5..<9))
        #expect(try Self.plan([("If-None-Match", "\"abc\"")], part: 5..<9) == .notModified)
        #expect(try Self.plan([], size: 0, part: 0..<0) == .whole)
    }

    @Test func `an object has the parts that its client sent`() throws {
        var table = PartTable()
        for (number, size) in [(1, 10), (3, 10), (4, 5)] {
            #expect(table.append(try #require(PartNumber(number)), sizeBytes: UInt64(size)))
        }
        func part(_ number: Int, tag: String) throws -> ObjectResponse.RequestedPart {
            try ObjectResponse.part(
                try #require(PartNumber(number)), of: try Self.object(size: 25, tag: tag), table)
        }
        #expect(try part(3, tag: "abc-3") == .init(range: 10..<20, partCount: 3))
        #expect(throws: Refusal(.noSuchPart)) { try part(2, tag: "abc-3") }
        // Parts that the edge created by splitting a body aren't visible to clients.
        #expect(try part(1, tag: "abc") == .init(range: 0..<25, partCount: nil))
        #expect(throws: Refusal(.noSuchPart)) { try part(3, tag: "abc") }
    }

    @Test func `multiple ranges produce a multipart body`() {
        let body = MultipartRanges(
            [0..<2, 7..<10], of: 10, contentType: "text/plain", boundary: "b0")
        let content = Array("0123456789".utf8)
        let bytes = body.parts.flatMap {
            $0.prefix + content[Int($0.range.lowerBound)..<Int($0.range.upperBound)]
        }
        #expect(
            String(decoding: bytes + body.suffix, as: UTF8.self)
                == "--b0\r\nContent-Type: text/plain\r\nContent-Range: bytes 0-1/10\r\n\r\n01"
                + "\r\n--b0\r\nContent-Type: text/plain\r\nContent-Range: bytes 7-9/10\r\n\r\n789"
                + "\r\n--b0--\r\n")
        #expect(body.lengthBytes == UInt64(bytes.count + body.suffix.count))
        #expect(body.contentType == "multipart/byteranges; boundary=b0")
    }

    @Test func `a malformed condition is refused`() {
        #expect(throws: Refusal.self) { try Self.plan([("If-Match", "\"abc")]) }
    }

    @Test func `overrides come from query parameters, and can't contain line breaks`() throws {
        let overrides = try ResponseOverrides.read(
            Array("response-content-type=a%2Fb&response-expires=0&x=1".utf8)[...])
        #expect(overrides.map(\.name) == ["content-type", "expires"])
        #expect(overrides.map(\.value) == ["a/b", "0"])
        #expect(throws: Refusal.self) {
            try ResponseOverrides.read(Array("response-cache-control=a%0D%0AX%3A1".utf8)[...])
        }
    }
}
