import HTTPSyntax
import IORuntime
import Primitives

/// A connection that speaks WebSocket since a request asked for it. It belongs to the connection's task, which mostly waits
/// for something to send.
package final class WebSocketConnection {
    /// How long a client may take nothing.
    private static let sendTimeout: Duration = .seconds(10)

    private let messages: MessageStream
    private var isOver = false
    /// Texts that the client has sent, and nobody has read. Most clients send none.
    private var texts: [String] = []
    private static let maxTexts = 16

    init(_ messages: MessageStream) { self.messages = messages }

    /// Sends a text. Throws if the client is gone.
    package func send(_ text: String) async throws(StreamError) {
        try await self.send(WebSocketFrame(.text, Array(text.utf8)))
    }

    /// Keeps proxies from closing the connection.
    package func ping() async throws(StreamError) { try await self.send(WebSocketFrame(.ping)) }

    private func send(_ frame: WebSocketFrame) async throws(StreamError) {
        try await self.messages.send(
            frame.bytes[...], by: self.messages.loop.now + Self.sendTimeout)
    }

    /// Answers what the client has sent by now. False when the connection is over.
    package func answer() async throws(StreamError) -> Bool {
        while !self.isOver {
            switch WebSocketFrame.parse(self.messages.received.bytes) {
            case .frame(let frame, let consumed):
                self.messages.received.consume(consumed)
                switch frame.kind {
                case .ping: try await self.send(WebSocketFrame(.pong, frame.payload))
                case .close:
                    self.isOver = true
                    try await self.send(WebSocketFrame(.close, frame.payload))
                case .text:
                    if self.texts.count < Self.maxTexts {
                        self.texts.append(String(decoding: frame.payload, as: UTF8.self))
                    }
                case .binary, .pong: break
                }
            case .refused:
                self.isOver = true
                // 1002: a protocol error (RFC 6455 §7.4.1).
                try await self.send(WebSocketFrame(.close, [0x03, 0xea]))
            case .needMore:
                guard let count = try self.messages.fillNow() else { return true }
                self.isOver = count == 0
            }
        }
        return false
    }

    /// Waits for a text of the client. Nil when the connection is over.
    package func nextText(by deadline: Instant) async throws(StreamError) -> String? {
        while try await self.answer() {
            if !self.texts.isEmpty { return self.texts.removeFirst() }
            try await self.messages.readable(by: deadline)
        }
        return nil
    }
}
