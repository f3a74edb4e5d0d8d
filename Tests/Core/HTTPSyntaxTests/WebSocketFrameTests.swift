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
            [0x81, 0x05, 0x48, 0x65, 0x6c, 0x6c, 0x6f], [0x09, 0x80, 0, 0, 0, 0],
            [0x83, 0x80, 0, 0, 0, 0], [0xc1, 0x80, 0, 0, 0, 0],
            [0x81, 0xff, 0, 0, 0, 0, 0, 0, 0, 1], [0x81, 0xfe, 0xff, 0xff],
        ] as [[UInt8]])
    func `an unmasked, unknown or oversized frame is refused, as is a fragmented ping`(
        bytes: [UInt8]
    ) {
        #expect(self.parse(bytes) == .refused)
    }

    private func steps(_ frames: [WebSocketFrame]) -> [WebSocketAssembler.Step] {
        var assembler = WebSocketAssembler()
        return frames.map { assembler.add($0) }
    }

    @Test func `fragments are joined, and a control frame passes between them`() {
        let first = WebSocketFrame(.text, [1], isFinal: false)
        let (last, ping) = (WebSocketFrame(.continuation, [2]), WebSocketFrame(.ping, [9]))
        #expect(self.parse([0x01, 0x81, 0, 0, 0, 0, 1]) == .frame(first, consumed: 7))
        #expect(self.parse([0x80, 0x81, 0, 0, 0, 0, 2]) == .frame(last, consumed: 7))
        #expect(first.bytes == [0x01, 1, 1])
        let frames = [first, ping, WebSocketFrame(.continuation, [], isFinal: false), last]
        let expected: [WebSocketAssembler.Step] = [
            .needMore, .complete(ping), .needMore, .complete(WebSocketFrame(.text, [1, 2])),
        ]
        #expect(self.steps(frames + frames) == expected + expected)
    }

    @Test func `fragments out of order, or beyond the limit of a message, are refused`() {
        let payload = [UInt8](repeating: 0, count: WebSocketFrame.payloadLimitBytes)
        let full = WebSocketFrame(.binary, payload, isFinal: false)
        let (end, whole) = (WebSocketFrame(.continuation), WebSocketFrame(.binary, payload))
        #expect(self.steps([full, end]) == [.needMore, .complete(whole)])
        #expect(self.steps([full, WebSocketFrame(.continuation, [0])]) == [.needMore, .refused])
        #expect(self.steps([full, WebSocketFrame(.text)]) == [.needMore, .refused])
        #expect(self.steps([end]) == [.refused])
    }

    @Test(arguments: [0, 125, 126, 65_535, 65_536])
    func `a frame's length uses the shortest encoding`(count: Int) {
        let head = WebSocketFrame(.binary, [UInt8](repeating: 1, count: count)).bytes.count - count
        #expect(head == (count < 126 ? 2 : count < 65_536 ? 4 : 10))
    }
}
