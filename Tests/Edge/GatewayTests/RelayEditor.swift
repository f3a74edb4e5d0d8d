import Formats
import Primitives
import SimulatedAPI
import TestSupport
import Testing

/// A browser's end of the relay for editing together. Releasing it closes its socket.
final class RelayEditor {
    struct Message: Equatable {
        let author: Int
        let payload: [UInt8]
    }

    /// The largest payload of a frame.
    static let pieceBytes = (16 << 10) - 5

    let socket: OpenRequest
    private var unparsed: [UInt8] = []
    private(set) var list = JSONValue.null
    private(set) var messages: [Message] = []
    private(set) var closeCode: Int?
    private(set) var isClosed = false

    var id: Int { Self.number(self.list["you"]) }
    var names: [String] { self.list.rows("members", "name") }
    var texts: [String] { self.messages.map { String(decoding: $0.payload, as: UTF8.self) } }

    /// Joins the channel of a file's ID or a link's path, and waits for the first list.
    init(_ client: APIClient, _ file: String) async throws {
        let query = file.contains("?") ? "&relay" : "?relay"
        let target = file.hasPrefix("/") ? file + query : "files/\(file)/relay"
        self.socket = try await OpenRequest(client, "GET \(target)", headers: OpenRequest.upgrade)
        var head = OpenRequest.Received?.none
        for _ in 0..<200 where head?.bytes.isEmpty != false {
            head = try await self.socket.read(for: .milliseconds(50))
        }
        let response = try #require(head)
        try #require(response.status == 101, "\(response.text)")
        self.unparsed = response.body
        try await self.read { $0.list != .null }
    }

    private static func number(_ value: JSONValue?) -> Int {
        guard case .number(let text)? = value else { return 0 }
        return Int(text) ?? 0
    }

    /// Returns a binary frame with a mask of zeros.
    static func frame(_ payload: [UInt8], kind: UInt8 = 0, member: Int = 1_000) -> [UInt8] {
        let count = payload.count + 5
        let size: [UInt8] =
            count < 126 ? [0x80 | UInt8(count)] : [0xfe, UInt8(count >> 8), UInt8(count & 0xff)]
        var frame: [UInt8] = [0x82] + size
        frame += [0, 0, 0, 0, kind, 0, 0, UInt8(member >> 8), UInt8(member & 0xff)]
        return frame + payload
    }

    func send(_ text: String, kind: UInt8 = 0, member: Int = 1_000) async throws {
        try await self.socket.write(Self.frame(Array(text.utf8), kind: kind, member: member))
    }

    /// Reads until a condition holds, which must be within 20 seconds.
    func read(until condition: (RelayEditor) -> Bool) async throws {
        self.parse()
        for _ in 0..<4_000 where !condition(self) && !self.isClosed {
            try await self.read(for: .milliseconds(5))
        }
        let holds = condition(self)
        try #require(holds, "closed: \(self.isClosed), messages: \(self.messages.count)")
    }

    func read(for span: Duration) async throws {
        let received = try await self.socket.read(for: span)
        self.unparsed += received.bytes
        self.isClosed = self.isClosed || received.isClosed
        self.parse()
    }

    private func parse() {
        func number(_ bytes: ArraySlice<UInt8>) -> Int { bytes.reduce(0) { $0 << 8 | Int($1) } }
        var rest = self.unparsed[...]
        while rest.count >= 2 {
            let short = number(rest.dropFirst().prefix(1))
            let start = short == 126 ? 4 : 2
            let count = short == 126 ? number(rest.dropFirst(2).prefix(2)) : short
            guard rest.count >= start + count else { break }
            let payload = rest.dropFirst(start).prefix(count)
            if rest.first == 0x81 { self.list = JSONValue(Array(payload)) ?? .null }
            if rest.first == 0x88 { self.closeCode = number(payload) }
            if rest.first == 0x82 {
                let author = number(payload.dropFirst().prefix(4))
                self.messages.append(Message(author: author, payload: Array(payload.dropFirst(5))))
            }
            rest = rest.dropFirst(start + count)
        }
        self.unparsed = Array(rest)
    }
}
