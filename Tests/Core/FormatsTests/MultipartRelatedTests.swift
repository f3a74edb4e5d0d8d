import Formats
import Testing

@Suite struct MultipartRelatedTests {
    private func parts(_ type: String = "multipart/related; boundary=\"b\"") throws
        -> MultipartDecoder
    {
        try #require(MultipartDecoder(.related, contentType: Array(type.utf8)[...]))
    }

    /// Decodes all parts of a body, feeding it `step` bytes at a time.
    private func read(_ text: String, step: Int) throws -> [MultipartDecoder.Part] {
        var (parts, rest) = (try self.parts(), Array(text.utf8)[...])
        var found: [MultipartDecoder.Part] = []
        while true {
            switch try parts.next() {
            case .part(let part): found.append(part)
            case .ended: return found
            case .needsMore:
                try #require(!rest.isEmpty)
                parts.take(Array(rest.prefix(step)))
                rest = rest.dropFirst(step)
            case .field, .fileBegan, .fileBytes, .fileEnded: Issue.record("unexpected form event")
            }
        }
    }

    @Test(arguments: [1, 7, 1_000])
    func `parts and their headers are decoded however the input is split`(step: Int) throws {
        let body =
            "--b\r\nContent-Length: 9\r\nX-File-Path: /ä b\r\n\r\n1\r\n--b\r\n3\r\n"
            + "--b\r\nX-File-Path:/c\r\nContent-Length: 0\r\n\r\n\r\n--b--\r\n"
        let found = try self.read(body, step: step)
        // A delimiter within the declared length is content.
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
        #expect(throws: MultipartError.malformed) { try parts.next() }
    }

    @Test func `oversized parts and headers are refused`() throws {
        var parts = try self.parts()
        parts.take(
            Array("--b\r\nContent-Length: \(MultipartDecoder.maxPartBytes + 1)\r\n\r\n".utf8))
        #expect(throws: MultipartError.tooLarge) { try parts.next() }
        parts = try self.parts()
        parts.take(Array("--b\r\nX: \(String(repeating: "x", count: 20_000))".utf8))
        #expect(throws: MultipartError.tooLarge) { try parts.next() }
    }

    @Test(arguments: ["multipart/form-data; boundary=b", "multipart/related", "text/plain"])
    func `other content types are not accepted`(type: String) {
        #expect(MultipartDecoder(.related, contentType: Array(type.utf8)[...]) == nil)
    }
}
