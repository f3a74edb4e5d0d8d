import CFuzzing
import FileClient
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import SimulatedRuntime
import Synchronization
import Telemetry

/// Answers a client's requests with the parts of an input, and so reaches the parsers inside
/// `FileClient`.
///
/// An input is written `BODY|BODY`, with one body per request. The status is 200 unless a body
/// begins with one of `statuses`. Header lines may come next, followed by an empty line. A body for
/// HEAD is the content's length, and one for a WebSocket is a message. Further requests get 404,
/// which the client doesn't retry.
///
/// `@unchecked Sendable`: the fuzzer runs one input at a time, and the simulation runs on its
/// thread.
final class ScriptedEdge: HTTPResponder, @unchecked Sendable {
    typealias Work = @Sendable (Client) async throws -> Any?

    /// A signed-in client of the edge.
    struct Client {
        let client: FileClient
        let drives: DriveClient
        let environment: any Environment

        var folder: RemoteFolder {
            RemoteFolder(client: self.client, drive: "d", number: 1, restoreGeneration: "l")
        }

        /// Replaces the content of the local file `/local/a`, and passes it to `work`.
        func withFile(_ bytes: [UInt8], _ work: (any File) async throws -> Any?) async throws
            -> Any?
        {
            let files = self.environment.files
            let file = try await self.environment.blocking(.disk) { () throws(FileError) in
                try files.makeDirectory("/local")
                let file = try files.open("/local/a", .openOrCreate)
                try file.truncate(to: 0)
                if !bytes.isEmpty { try file.write(bytes, at: 0) }
                return file
            }
            let result: Result<Any?, any Error>
            do { result = .success(try await work(file)) } catch { result = .failure(error) }
            await self.environment.blocking(.disk) { file.close() }
            return try result.get()
        }
    }

    static let address = EdgeAddress(SocketAddress(host: "10.0.0.1", port: 80))
    private static let shared = ScriptedEdge()
    private static let maxResponseCount = 8
    private static let statuses: [(prefix: String, status: Status)] = [
        ("202 ", .accepted), ("206 ", .partialContent), ("404 ", .notFound), ("503 ", .unavailable),
    ]
    /// A simulation remembers its tasks, so it is replaced after this many inputs.
    private static let inputsPerSimulation = 250

    private var simulation: (simulator: Simulator, user: SimulatedEnvironment)?
    private var inputCount = 0
    private var bodies: ArraySlice<ArraySlice<UInt8>> = []

    /// Makes a target that accepts an input if `work` doesn't throw.
    static func target(_ name: String, _ bodies: String..., work: @escaping Work) -> FuzzTarget {
        // The limit includes the buffers of both sides.
        FuzzTarget(
            name: "response." + name, samples: [Array(bodies.joined(separator: "|").utf8)],
            fixedBytes: 64 << 20, inputsPerSample: 200
        ) { input in
            let isAccepted = Self.shared.run(input, work)
            return .init(isAccepted: isAccepted, offset: isAccepted ? min(input.count, 2048) : nil)
        }
    }

    private func run(_ input: [UInt8], _ work: @escaping Work) -> Bool {
        if self.inputCount.isMultiple(of: Self.inputsPerSimulation) {
            self.simulation.take()?.simulator.discard()
        }
        self.inputCount += 1
        let (simulator, user) = self.simulation ?? self.start()
        self.simulation = (simulator, user)
        self.bodies = input.split(separator: UInt8(ascii: "|")).prefix(Self.maxResponseCount)
        let isAccepted = Mutex(false)
        simulator.spawn("client", on: user.simulatedLoops[0]) {
            let loop = user.loops[0]
            let options = FileClientOptions(edges: [Self.address], .session(Redacted("token")))
            let client = FileClient(user, loop: loop, options: options)
            defer { client.close() }
            do {
                _ = try await work(
                    Client(client: client, drives: sample(client.drives), environment: user))
                isAccepted.withLock { $0 = true }
            } catch {
                // The description quotes the response.
                _ = "\(error)"
            }
        }
        Self.finish(simulator)
        // A request that is still on its way must not take a response from the next input.
        self.bodies = []
        _ = simulator.run(for: .seconds(1)) { false }
        return isAccepted.withLock { $0 }
    }

    private func start() -> (simulator: Simulator, user: SimulatedEnvironment) {
        let simulator = Simulator(seed: 1)
        let edge = simulator.makeNode("edge", host: Self.address.address.host).environment
        simulator.spawn("edge", on: edge.simulatedLoops[0]) {
            _ = sample(try? await HTTPServer(edge, responder: self).start(on: Self.address.address))
        }
        Self.finish(simulator)
        return (simulator, simulator.makeNode("user", host: "10.0.0.2").environment)
    }

    private static func finish(_ simulator: Simulator) {
        let ending = simulator.run().ending
        if ending != .finished { holdfast_fuzz_fail("the simulation ended early: \(ending)") }
    }

    func respond(to request: HTTPRequest, _ exchange: HTTPExchange) async {
        let (head, body) = Self.response(self.bodies.popFirst() ?? Array("404 ".utf8)[...])
        var response = head
        let text = String(decoding: body, as: UTF8.self)
        do {
            // Only a client that knows a cache node asks for download URLs.
            try response.headers.add("holdfast-cache-node", Self.address.description)
            if let key = request.head.headers.text("sec-websocket-key") {
                try response.headers.add("upgrade", "websocket")
                try response.headers.add(
                    "sec-websocket-accept", WebSocketConnection.accept(of: key))
                let socket = try await exchange.switchToWebSocket(response.headers)
                defer { socket.close() }
                return try await socket.send(text)
            }
            _ = try await exchange.collectBody(limit: 1 << 20)
            guard request.head.method == .head else {
                return try await exchange.respond(response, body: body)
            }
            try exchange.start(response, length: UInt64(text) ?? 0)
            try exchange.finish()
        } catch {
            // The client has disconnected.
        }
    }

    /// Parses one part of an input. Invalid headers are left out.
    private static func response(_ part: ArraySlice<UInt8>) -> (OutgoingResponse, body: [UInt8]) {
        let known = Self.statuses.first { part.starts(with: $0.prefix.utf8) }
        var response = OutgoingResponse(known?.status ?? .ok)
        let rest = part.dropFirst(known?.prefix.utf8.count ?? 0)
        guard let gap = rest.firstRange(of: "\n\n".utf8) else { return (response, Array(rest)) }
        for line in rest[..<gap.lowerBound].split(separator: UInt8(ascii: "\n")) {
            let name = line.prefix { $0 != UInt8(ascii: ":") }
            try? response.headers.add(
                String(decoding: name, as: UTF8.self), bytes: line.dropFirst(name.count + 2))
        }
        return (response, Array(rest[gap.upperBound...]))
    }
}
