import IORuntime
import Primitives

/// A response, and what it cost the nodes.
package struct SampleReply: Sendable {
    private static let keptBytes = 64 << 10
    private static let timeout: Duration = .seconds(2)
    /// The further time for a response to begin. A long poll or an incomplete body takes a minute.
    private static let responseTimeout: Duration = .seconds(90)

    /// The first bytes of the response.
    private var start: [UInt8] = []
    package var requestBytes = 0
    package var responseBytes = 0
    package var processorTime = Duration.zero
    package var virtualTime = Duration.zero
    package var peakBytes = 0

    package init() {}

    /// The status, or 0 without a response.
    package var status: Int {
        Int(String(decoding: self.start.dropFirst(9).prefix(3), as: UTF8.self)) ?? 0
    }
    package var isSuccess: Bool { (200..<300).contains(self.status) }
    /// What is wrong with it, whatever the request was.
    package var defect: String? {
        if self.requestBytes > 0, self.responseBytes == 0 { return "no response" }
        return self.status == 500 ? "status 500: \(self.bodyText)" : nil
    }
    package var bodyText: String {
        let body = self.start.dropFirst(4 + (self.start.offset(of: "\r\n\r\n") ?? 0))
        return String(decoding: body.prefix(250), as: UTF8.self)
    }

    /// Returns a JSON member, an XML element or a header. Of a URL it returns the target.
    package func value(of name: String) -> [UInt8]? {
        for (before, ends) in [
            ("\"\(name)\":\"", "\""), ("\(name)>", "<"), ("\n\(name): ", ";\r"),
        ] {
            guard let offset = self.start.offset(of: before) else { continue }
            let value = Array(
                self.start[(offset + before.utf8.count)...].prefix { !ends.utf8.contains($0) })
            let path = value.starts(with: "http://".utf8) ? value.offset(of: "/", from: 7) : 0
            return Array(value[(path ?? 0)...])
        }
        return nil
    }

    /// Sends a request from the environment's first loop, and reads the response. It uses a bare
    /// connection, so that no client's work is measured with the node's.
    package static func exchange(
        _ bytes: [UInt8], with address: SocketAddress, in environment: any Environment
    ) async throws -> SampleReply {
        let loop = environment.loops[0]
        let deadline = loop.now + Self.timeout
        let stream = try await environment.connect(to: address, on: loop, deadline: deadline)
        let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: Self.keptBytes)
        defer { buffer.deallocate() }
        var reply = SampleReply()
        // A node may respond and close before it has read the whole request.
        try? await stream.write(bytes, by: deadline)
        do {
            while case let count = try stream.readNow(into: .init(buffer)), count != 0 {
                guard let count else {
                    try await stream.readable(
                        by: reply.responseBytes == 0 ? deadline + Self.responseTimeout : deadline)
                    continue
                }
                if reply.responseBytes < Self.keptBytes {
                    reply.start += UnsafeBufferPointer(rebasing: buffer[..<count])
                }
                reply.responseBytes += count
                if reply.status == 101 { stream.finishWriting() }
            }
        } catch {}
        stream.close()
        return reply
    }
}
