import SimulatedAPI
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import Testing

/// A request that is begun and left in progress, so that a test can revoke its access meanwhile.
struct RevocationProbe: Sendable {
    enum Credential: Sendable {
        case session, appPassword, password, accessKey, signedURL
        case shareLink, bucketLink, cloudFrontURL
    }

    enum Shape: Sendable {
        /// The response has at least `fileBytes`. The client doesn't read it for a while.
        case download
        /// The client holds back the end of this body.
        case upload([UInt8])
        /// A long poll, or a WebSocket to which the client sends these texts.
        case wait(texts: [String] = [])
    }

    enum Outcome: Equatable, Sendable {
        case served
        /// The request got a refusal, or its connection was cut, before it was complete.
        case stopped
        case unexpected(String)
    }

    /// More than the edge sends between two checks, together with the simulated socket's buffer.
    static let fileBytes = 320 << 10
    static let socketBufferBytes = 32 << 10
    /// How much of an upload is held back. Half of it is sent first, to see whether the edge stops.
    private static let heldBytes = 2_048

    let credential: Credential
    /// Whether the request is for the drive that the user reaches by a share or a team.
    let needsPermission: Bool
    /// The method and the target.
    let line: String
    let headers: [String]
    let shape: Shape

    /// Sends the request, up to the point at which it is in progress.
    func begin(_ stage: Stage) async throws -> any ByteStream {
        try await Self.onLaptop(stage) { environment, loop in
            let address = SimulatedClient.edge(of: stage[1])
            let deadline = loop.now + .seconds(10)
            let stream = try await environment.connect(to: address, on: loop, deadline: deadline)
            var lines = ["\(self.line) HTTP/1.1", "Host: \(address.host)"] + self.headers
            var rest: [UInt8] = []
            switch self.shape {
            case .download: lines.append("Connection: close")
            case .upload(let body):
                lines += ["Connection: close", "Content-Length: \(body.count)"]
                rest = body.dropLast(Self.heldBytes)
            case .wait(let texts):
                // Text frames with a mask of zeros (RFC 6455 §5.2).
                for text in texts {
                    rest += [0x81, 0x80 | UInt8(text.utf8.count), 0, 0, 0, 0]
                    rest += text.utf8
                }
            }
            let head = Array((lines.joined(separator: "\r\n") + "\r\n\r\n").utf8)
            try await stream.write(head + rest, by: deadline)
            return stream
        }
    }

    /// Continues the request to its end.
    func finish(_ stream: any ByteStream, _ stage: Stage) async throws -> Outcome {
        try await Self.onLaptop(stage) { _, loop in
            defer { stream.close() }
            switch self.shape {
            case .download:
                let response = await Response(stream, until: loop.now + .seconds(10))
                guard response.status == 200 else { return response.outcome }
                return response.bytes.count < Self.fileBytes ? .stopped : .served
            case .upload(let body):
                let held = body.suffix(Self.heldBytes)
                // The edge may have answered and closed the connection already.
                try? await stream.write(
                    Array(held.prefix(Self.heldBytes / 2)), by: loop.now + .seconds(1))
                let early = await Response(stream, until: loop.now + .milliseconds(200))
                guard early.bytes.isEmpty else { return early.outcome }
                try await stream.write(
                    Array(held.suffix(Self.heldBytes / 2)), by: loop.now + .seconds(1))
                let response = await Response(stream, until: loop.now + .seconds(10))
                return (200..<300).contains(response.status)
                    ? .served : .unexpected("only at the end of the body: \(response.text)")
            case .wait:
                let response = await Response(stream, until: loop.now + .milliseconds(1))
                if response.status == 101 { return response.isClosed ? .stopped : .served }
                return response.bytes.isEmpty || response.status == 200 ? .served : response.outcome
            }
        }
    }

    private static func onLaptop<Value: Sendable>(
        _ stage: Stage,
        _ work: @escaping @Sendable (any Environment, any EventLoop) async throws -> Value
    ) async throws -> Value {
        let environment = stage.cluster.laptop.environment
        let result = await stage.cluster.ask(stage.cluster.laptop) {
            () -> Result<Value, any Error> in
            do { return .success(try await work(environment, environment.simulatedLoops[0])) } catch
            {
                return .failure(error)
            }
        }
        return try #require(result).get()
    }

    /// What arrives on a connection until it is closed or the deadline passes.
    private struct Response {
        var bytes: [UInt8] = []
        var isClosed = false

        init(_ stream: any ByteStream, until deadline: Instant) async {
            let buffer = UnsafeMutableRawBufferPointer.allocate(byteCount: 1 << 16, alignment: 1)
            defer { buffer.deallocate() }
            do throws(StreamError) {
                while !self.isClosed {
                    guard let count = try stream.readNow(into: buffer) else {
                        try await stream.readable(by: deadline)
                        continue
                    }
                    self.bytes += UnsafeRawBufferPointer(rebasing: buffer[..<count])
                    self.isClosed = count == 0
                }
            } catch { self.isClosed = error != .deadlineExceeded }
        }

        var text: String { String(decoding: self.bytes.prefix(1_000), as: UTF8.self) }
        var status: Int { Int(self.text.dropFirst("HTTP/1.1 ".count).prefix(3)) ?? 0 }

        var outcome: Outcome {
            // WebDAV answers 409 to a PUT into a folder that the user can't see.
            let isCut = self.isClosed && self.bytes.isEmpty
            return isCut || [401, 403, 404, 409, 429].contains(self.status)
                ? .stopped : .unexpected(self.text)
        }
    }
}
