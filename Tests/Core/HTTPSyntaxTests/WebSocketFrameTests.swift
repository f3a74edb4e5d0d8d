import HTTPSyntax
import Testing

@Suite struct WebSocketFrameTests {
    private func parse(_ bytes: [UInt8]) -> WebSocketFrame.Parsed {
        bytes.withUnsafeBytes { WebSocketFrame.parse($0) }
    }

    /// RFC 6455 §5.7.
    private let hello: [UInt8] = [
        0x81, 0x85, 0x37, 0xfa, 0x21, 0x3d, 0x7f, 0x9f, 0x4d, 0x51, 0x58,
    ]

    @Test func `a client's frame is parsed once it is complete`() {
        let frame = WebSocketFrame(.text, Array("Hello".utf8))
        for count in 0..<self.hello.count {
            #expect(self.parse(Array(self.hello[..<count])) == .needMore)
        }
        #expect(self.parse(self.hello + [1, 2]) == .frame(frame, consumed: self.hello.count))
        #expect(frame.bytes == [0x81, 0x05] + Array("Hello".utf8))
    }

    @Test func `a client masks its frames, and accepts only unmasked ones`() {
        let frame = WebSocketFrame(.text, Array("Hello".utf8))
        #expect(frame.bytes(maskedWith: Array(self.hello[2..<6])) == self.hello)
        let parsed = [frame.bytes, self.hello].map { bytes in
            bytes.withUnsafeBytes { WebSocketFrame.parse($0, isFromClient: false) }
        }
        #expect(parsed == [.frame(frame, consumed: 7), .refused])
    }

    @Test(
        arguments: [
            [0x81, 0x05, 0x48, 0x65, 0x6c, 0x6c, 0x6f], [0x01, 0x80, 0, 0, 0, 0],
            [0x83, 0x80, 0, 0, 0, 0],
            [0x81, 0xff, 0, 0, 0, 0, 0, 0, 0, 1], [0x81, 0xfe, 0xff, 0xff],
        ] as [[UInt8]])
    func `an unmasked, unknown, fragmented or oversized frame is refused`(
        bytes: [UInt8]
    ) {
        #expect(self.parse(bytes) == .refused)
    }

    @Test(arguments: [0, 125, 126, 65_535, 65_536])
    func `a frame's length uses the shortest encoding`(count: Int) {
        let head = WebSocketFrame(.binary, [UInt8](repeating: 1, count: count)).bytes.count - count
        #expect(head == (count < 126 ? 2 : count < 65_536 ? 4 : 10))
    }
}
