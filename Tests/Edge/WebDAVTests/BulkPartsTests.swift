import WebDAV
import Testing

@Suite struct BulkPartsTests {
    private func parts(_ type: String = "multipart/related; boundary=\"b\"") throws -> BulkParts {
        try #require(BulkParts(contentType: type))
    }

    /// Everything that a body has, if `step` bytes come at a time.
    private func read(_ text: String, step: Int) throws -> [BulkParts.Part] {
        var (parts, rest) = (try self.parts(), Array(text.utf8)[...])
        var found: [BulkParts.Part] = []
        while true {
            switch try parts.next() {
            case .part(let part): found.append(part)
            case .ended: return found
            case .needsMore:
                try #require(!rest.isEmpty)
                parts.take(Array(rest.prefix(step)))
                rest = rest.dropFirst(step)
            }
        }
    }

    @Test(arguments: [1, 7, 1_000])
    func `files come with their fields, however the bytes arrive`(step: Int) throws {
        let body =
            "--b\r\nContent-Length: 9\r\nX-File-Path: /ä b\r\n\r\n1\r\n--b\r\n3\r\n"
            + "--b\r\nX-File-Path:/c\r\nContent-Length: 0\r\n\r\n\r\n--b--\r\n"
        let found = try self.read(body, step: step)
        // What looks like a delimiter belongs to the file.
        #expect(found.map { String(decoding: $0.bytes, as: UTF8.self) } == ["1\r\n--b\r\n3", ""])
        #expect(found.map { $0.headers["x-file-path"] } == ["/ä b", "/c"])
    }

    @Test(arguments: [
        "--c\r\n", "--b\r\nX-File-Path: /a\r\n\r\n", "--b\r\nContent-Length: -1\r\n\r\n",
        "--bb\r\n", "--b\r\nnothing\r\n\r\n", "text\r\n",
    ])
    func `a malformed body is refused`(body: String) throws {
        var parts = try self.parts()
        parts.take(Array(body.utf8))
        #expect(throws: BulkParts.Failure.malformed) { try parts.next() }
    }

    @Test func `long files and long heads are refused`() throws {
        var parts = try self.parts()
        parts.take(Array("--b\r\nContent-Length: \(BulkParts.partBytes + 1)\r\n\r\n".utf8))
        #expect(throws: BulkParts.Failure.tooLarge) { try parts.next() }
        parts = try self.parts()
        parts.take(Array("--b\r\nX: \(String(repeating: "x", count: 20_000))".utf8))
        #expect(throws: BulkParts.Failure.tooLarge) { try parts.next() }
    }

    @Test(arguments: ["multipart/form-data; boundary=b", "multipart/related", "text/plain"])
    func `only related parts are read`(type: String) {
        #expect(BulkParts(contentType: type) == nil)
    }
}
