import HTTPSyntax
import Testing

private func request(
    _ headers: [[String]], path: String = "/a?b", hasBody: Bool = false
) -> Result<RequestHead, HTTPRefusal> {
    var builder = HTTP2RequestBuilder(limits: HeadLimits())
    let start = [
        [":method", "PUT"], [":scheme", "https"], [":authority", "h:1"], [":path", path],
    ]
    for header in start + headers {
        Array(header[0].utf8).withUnsafeBytes { name in
            Array(header[1].utf8).withUnsafeBytes { builder.add(name: name, value: $0) }
        }
    }
    return builder.head(hasBody: hasBody)
}

@Suite struct HTTP2HeadTests {
    @Test func `the authority becomes the host, and split cookies are joined`() throws {
        let head = try request([["cookie", "a=1"], ["host", "h:1"], ["cookie", "b=2"]]).get()
        #expect(head.method == .put)
        #expect(head.target.elementsEqual("/a?b".utf8))
        #expect(head.headers.text("host") == "h:1")
        #expect(head.headers.text("cookie") == "a=1; b=2")
    }

    @Test func `a body has an unknown length unless one is declared`() throws {
        #expect(try request([]).get().contentLength == 0)
        #expect(try request([], hasBody: true).get().contentLength == nil)
        #expect(try request([["content-length", "7"]], hasBody: true).get().contentLength == 7)
    }

    @Test func `nothing can be smuggled into a head`() {
        #expect(throws: HTTPRefusal.forbiddenByteInHeader) {
            try request([["a", "b\r\nc: d"]]).get()
        }
        #expect(throws: HTTPRefusal.malformedHeaderName) { try request([["a: b", "c"]]).get() }
        #expect(throws: HTTPRefusal.malformedTarget) { try request([], path: "/ HTTP/1.1").get() }
        #expect(throws: HTTPRefusal.differentHosts) { try request([["host", "other"]]).get() }
        #expect(throws: HTTPRefusal.headTooLarge) {
            try request([["a", String(repeating: "b", count: 65_536)]]).get()
        }
    }

    @Test func `a response loses what HTTP/2 forbids`() throws {
        var response = OutgoingResponse(.ok)
        try response.headers.add("Upgrade", "websocket")
        try response.headers.add("A", " b:c\t")
        try response.headers.add("Empty", "")
        let head = HTTP2ResponseHead(response, date: Array("today".utf8), length: 3)
        let lines = head.headers.map {
            String(decoding: head.bytes[$0.name] + "=".utf8 + head.bytes[$0.value], as: UTF8.self)
        }
        #expect(lines == [":status=200", "date=today", "A=b:c", "Empty=", "content-length=3"])
    }
}
