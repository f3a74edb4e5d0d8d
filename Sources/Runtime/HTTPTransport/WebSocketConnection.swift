import HTTPSyntax
import IORuntime
import Primitives
import Synchronization

/// A connection that was upgraded to WebSocket. It is owned by the connection's task.
package final class WebSocketConnection {
    /// The timeout for sending a frame.
    private static let sendTimeout: Duration = .seconds(10)

    private let messages: MessageStream
    private let server: ServerState
    private var isOver = false
    /// Received text messages that have not been read. Most clients send none.
    private var texts: [String] = []
    private static let maxTexts = 16

    init(_ messages: MessageStream, server: ServerState) {
        self.messages = messages
        self.server = server
    }

    /// Sends a text message.
    ///
    /// - Throws: `StreamError` if the client has disconnected or does not read within 10 seconds.
    package func send(_ text: String) async throws(StreamError) {
        try await self.send(WebSocketFrame(.text, Array(text.utf8)))
    }

    /// Sends a ping, which keeps proxies from closing the connection.
    ///
    /// - Throws: `StreamError` if the write fails or times out.
    package func ping() async throws(StreamError) { try await self.send(WebSocketFrame(.ping)) }

    private func send(_ frame: WebSocketFrame) async throws(StreamError) {
        try await self.messages.send(
            frame.bytes[...], by: self.messages.loop.now + Self.sendTimeout)
    }

    /// Handles the frames received so far, and closes the connection if the server is draining.
    /// Returns false once the connection is closed.
    ///
    /// - Throws: `StreamError` if a reply can't be sent.
    package func processIncoming() async throws(StreamError) -> Bool {
        if !self.isOver, self.server.isDraining.load(ordering: .relaxed) {
            self.isOver = true
            // Status 1001 is "going away" (RFC 6455 §7.4.1).
            try await self.send(WebSocketFrame(.close, [0x03, 0xe9]))
        }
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
                // Status 1002 is a protocol error (RFC 6455 §7.4.1).
                try await self.send(WebSocketFrame(.close, [0x03, 0xea]))
            case .needMore:
                guard let count = try self.messages.fillNow() else { return true }
                self.isOver = count == 0
            }
        }
        return false
    }

    /// Waits for the next text message. Returns `nil` once the connection is closed.
    ///
    /// - Throws: `StreamError.deadlineExceeded` if none arrives by `deadline`.
    package func nextText(by deadline: Instant) async throws(StreamError) -> String? {
        while try await self.processIncoming() {
            if !self.texts.isEmpty { return self.texts.removeFirst() }
            try await self.messages.readable(by: deadline)
        }
        return nil
    }
}
