import APITesting
import CFuzzing
import Catalog
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation
import StoreNode
import Synchronization
import Telemetry
import Workloads

/// Sends authenticated requests to a simulated node, and so reaches the parsers inside the APIs:
/// those of parameters, cursors and headers, and of bodies after JSON or XML.
///
/// `@unchecked Sendable`: a target's closure must be `@Sendable` and captures this object, but the
/// fuzzer runs one input at a time, on one thread.
final class FuzzedAPI: @unchecked Sendable {
    /// A response, and what it cost the nodes.
    struct Reply {
        /// The first bytes of the response.
        var start: [UInt8] = []
        var requestBytes = 0
        var responseBytes = 0
        var processorTime = Duration.zero
        var virtualTime = Duration.zero
        var peakBytes = 0

        /// The status, or 0 without a response.
        var status: Int {
            Int(String(decoding: self.start.dropFirst(9).prefix(3), as: UTF8.self)) ?? 0
        }
        var isSuccess: Bool { (200..<300).contains(self.status) }
        /// What is wrong with it, whatever the request was.
        var defect: String? {
            if self.requestBytes > 0, self.responseBytes == 0 { return "no response" }
            return self.status == 500 ? "status 500: \(self.bodyText)" : nil
        }
        var bodyText: String {
            let body = self.start.dropFirst(4 + (self.start.offset(of: "\r\n\r\n") ?? 0))
            return String(decoding: body.prefix(250), as: UTF8.self)
        }

        /// Returns a JSON member, an XML element or a header. Of a URL it returns the target.
        func value(of name: String) -> [UInt8]? {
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
    }

    /// Requests delete what the samples refer to, so the node is replaced after this many.
    private static let requestsPerNode = 250
    private static let keptBytes = 64 << 10
    private static let timeout: Duration = .seconds(2)
    /// The further time for a response to begin. A long poll or an incomplete body takes a minute.
    private static let responseTimeout: Duration = .seconds(90)
    /// The time for the work that goes on after a response.
    private static let settleTime: Duration = .milliseconds(2)
    private static let adminPort: UInt16 = 9100

    private var user = FuzzedAPI.start()
    private var requestCount = 0
    private var variables = APISamples.constants

    /// Makes a target that mutates the samples.
    static func target(_ samples: APISamples) -> FuzzTarget {
        let api = FuzzedAPI()
        // The limit is for the whole node. It includes a password hash, and a node's startup.
        return FuzzTarget(
            name: "api", samples: api.check(samples), fixedBytes: 256 << 20, inputsPerSample: 10
        ) { input in
            if api.requestCount.isMultiple(of: Self.requestsPerNode) {
                api.restart()
                for line in samples.lines where line.file == "setup" { api.run(line) }
            }
            api.requestCount += 1
            let reply = api.send(input)
            if let defect = reply.defect { holdfast_fuzz_fail(defect) }
            // An input is kept if its first words are new among those that succeeded.
            let start = reply.isSuccess ? Array(input.prefix(12)) : []
            return .init(isAccepted: reply.isSuccess, detail: start)
        }
    }

    /// Runs the samples, and returns their requests. Each must get its status, and each route must
    /// have one.
    func check(_ samples: APISamples) -> [[UInt8]] {
        var (requests, problems) = ([[UInt8]](), [String]())
        for line in samples.lines where !line.isLarge {
            requests.append(self.request(of: line))
            let reply = self.run(line)
            if !(line.status.map { $0 == reply.status } ?? reply.isSuccess)
                || line.captures.contains(where: { reply.value(of: $0.source) == nil })
            {
                problems.append("sample \(line.name) got \(reply.status): \(reply.bodyText)")
            }
        }
        let methods = sample(self.send(Array("OPTIONS /dav/".utf8)).value(of: "Allow"))
        problems += APISamples.routes(
            missingIn: requests.compactMap(FuzzedRequest.init),
            davMethods: methods.pieces(between: ", ").map { String(decoding: $0, as: UTF8.self) }
        ).map { "\($0) has no sample in Tests/Fuzzing/requests" }
        if !problems.isEmpty { holdfast_fuzz_fail(problems.joined(separator: "\n")) }
        return requests
    }

    /// Replaces the nodes. The same requests then get the same IDs again.
    func restart() {
        self.user.cluster.simulator.discard()
        self.user = Self.start()
    }

    /// Returns a line's request, with the values of its variables.
    func request(of line: APISamples.Line) -> [UInt8] {
        self.variables["session"] = Array(self.user.token.utf8)
        let lines = line.text.pieces(between: "¶")
        let pieces = lines.dropFirst().reduce(lines[0]) { $0 + [13, 10] + $1 }.pieces(between: "$")
        return pieces.dropFirst().reduce(pieces[0]) { text, piece in
            let name = piece.prefix { (UInt8(ascii: "a")...UInt8(ascii: "z")).contains($0) }
            let value = self.variables[String(decoding: name, as: UTF8.self)]
            return text
                + (value.map { $0 + piece[name.endIndex...] } ?? [UInt8(ascii: "$")] + piece)
        }
    }

    /// Sends a line's request, or `replacement`, and stores the variables that the line captures.
    @discardableResult
    func run(_ line: APISamples.Line, as replacement: [UInt8]? = nil) -> Reply {
        let reply = self.send(replacement ?? self.request(of: line))
        for (variable, source) in line.captures {
            if let value = reply.value(of: source) { self.variables[variable] = value }
        }
        return reply
    }

    private func send(_ input: [UInt8]) -> Reply {
        guard let request = FuzzedRequest(input) else { return Reply() }
        let cluster = self.user.cluster
        let machine =
            request.options["@to"] == "cache" ? cluster.caches[0].machine : cluster.machines[0]
        var address = SimulatedClient.edge(of: machine)
        if request.options["@to"] == "admin" { address.port = Self.adminPort }
        var key = (id: cluster.credentials.accessKey, secret: cluster.credentials.secret)
        if let words = request.options["@as"]?.splitBytes(separator: " "), words.count == 2 {
            key = (String(words[0]), String(words[1]))
        }
        let bytes = request.encoded(
            host: address.host, token: self.user.token, key: key, at: machine.environment.wallClock)
        _ = holdfast_fuzz_take_peak()
        let (start, now) = (holdfast_fuzz_thread_nanoseconds(), cluster.simulator.now)
        var reply =
            Self.run(in: cluster) { [address] in
                try await Self.exchange(bytes, with: address, in: cluster.clientEnvironment)
            } ?? Reply()
        reply.processorTime = .nanoseconds(holdfast_fuzz_thread_nanoseconds() - start)
        reply.virtualTime = cluster.simulator.now - now
        (reply.peakBytes, reply.requestBytes) = (holdfast_fuzz_take_peak(), bytes.count)
        return reply
    }

    /// Uses a bare connection, so that no client's work is measured with the node's.
    private static func exchange(
        _ bytes: [UInt8], with address: SocketAddress, in environment: any Environment
    ) async throws -> Reply {
        let loop = environment.loops[0]
        let deadline = loop.now + Self.timeout
        let stream = try await environment.connect(to: address, on: loop, deadline: deadline)
        let buffer = UnsafeMutableBufferPointer<UInt8>.allocate(capacity: Self.keptBytes)
        defer { buffer.deallocate() }
        var reply = Reply()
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
        try await loop.sleep(for: Self.settleTime)
        return reply
    }

    private static func start() -> APIClient {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasAllSlots, settings.logLevel) = (1, true, .error)
        // A simulation's small buffers and frequent background work would distort the costs.
        (settings.access, settings.log) = (ObjectAccessSettings(), MetaLogSettings())
        (settings.sweep, settings.maintenance) = (SweepSettings(), MaintenanceSettings())
        settings.segmentBytes = 64 << 20
        let cluster = sample(try? SimulatedCluster(Simulator(seed: 1), settings))
        cluster.start()
        return sample(
            Self.run(in: cluster) {
                guard await cluster.awaitJoin(cluster.machines, within: .seconds(60)) else {
                    return nil
                }
                let site = CacheSite(url: "", allowsForwarding: true)
                let cache = try await cluster.addCache(site, by: cluster.makeOperator())
                await cluster.simulator.poll(every: .milliseconds(50), within: .seconds(60)) {
                    cache.isReady
                }
                return try await APIClient.create("ada", isAdministrator: true, in: cluster)
            })
    }

    private static func run<Value: Sendable>(
        in cluster: SimulatedCluster, _ work: @escaping @Sendable () async throws -> Value?
    ) -> Value? {
        let result = Mutex<Value?>(nil)
        let loop = cluster.clientMachine.environment.simulatedLoops[0]
        cluster.simulator.spawn("request", on: loop) {
            let value = try? await work()
            result.withLock { $0 = value }
        }
        let ending = cluster.simulator.run().ending
        if ending != .finished { holdfast_fuzz_fail("the simulation ended early: \(ending)") }
        return result.withLock { $0 }
    }
}
