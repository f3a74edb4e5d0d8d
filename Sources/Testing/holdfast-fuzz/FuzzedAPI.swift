import APITesting
import CFuzzing
import Compression
import Cryptography
import EdgeNode
import HTTPSyntax
import IORuntime
import Primitives
import Signing
import SimulatedRuntime
import Simulation
import Synchronization
import Telemetry
import Workloads

/// Sends authenticated requests to a simulated node, and so reaches the parsers inside the APIs:
/// those of parameters, cursors and headers, and of bodies after JSON or XML.
///
/// A request is written `METHOD TARGET|Name: value|Name: value||BODY`.
///
/// `@unchecked Sendable`: a target's closure must be `@Sendable` and captures this object, but the
/// fuzzer runs one input at a time, on one thread.
final class FuzzedAPI: @unchecked Sendable {
    /// Requests delete what the samples refer to, so the node is replaced after this many. The new
    /// one has the same IDs, because the simulation is deterministic.
    private static let requestsPerNode = 250
    private static let sessionPaths = [
        "/v1", "/dav", "/remote", "/ocs", "/index", "/s/", "/ui", "/files", "/api/",
    ]

    private var user = FuzzedAPI.start()
    private var requestCount = 0
    private lazy var variables: [String: [UInt8]] = [
        "session": Array(sample(self.user.token).utf8),
        "basic": Array(Base64.encode(Array("ada:\(sample(self.user.token))".utf8)).utf8),
        "zstd": Zstd.compress(Array("0123456789".utf8)[...], level: 3),
    ]

    /// Runs the samples, which must all get the status they expect, and makes a target of them.
    static func target() -> FuzzTarget {
        let api = FuzzedAPI()
        let setup = APISamples.setup.map(api.runSample)
        let samples = setup + APISamples.others.map(api.runSample)
        // The limit is for the whole node. It includes a password hash, and a node's startup.
        return FuzzTarget(name: "api", samples: samples, fixedBytes: 256 << 20, inputsPerSample: 20)
        { input in
            if api.requestCount.isMultiple(of: Self.requestsPerNode) {
                api.user.cluster.simulator.discard()
                api.user = Self.start()
                for request in setup { _ = api.send(request) }
            }
            api.requestCount += 1
            guard let response = api.send(input) else { return .init(isAccepted: false) }
            if response.statusCode == 500 { holdfast_fuzz_fail("answered 500: \(response.text)") }
            // An input is kept if its first words are new among those that succeeded.
            let start = response.isSuccess ? Array(input.prefix(12)) : []
            return .init(isAccepted: response.isSuccess, detail: start)
        }
    }

    private static func start() -> APIClient {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasAllSlots, settings.logLevel) = (1, true, .error)
        let cluster = sample(try? SimulatedCluster(Simulator(seed: 1), settings))
        cluster.start()
        return sample(
            Self.run(in: cluster) {
                guard await cluster.awaitJoin(cluster.machines, within: .seconds(60)) else {
                    return nil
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

    /// Runs a line of `APISamples`, and returns its request.
    private func runSample(_ line: String) -> [UInt8] {
        var words = line.splitBytes(separator: " ")[...]
        let status = words.first.flatMap { Int($0) }
        if status != nil { words.removeFirst() }
        let captures = words.prefix { $0.containsByte("=") }.map { $0.splitBytes(separator: "=") }
        words.removeFirst(captures.count)
        let request = self.variables.reduce(Array(words.joined(separator: " ").utf8)) {
            $0.replacing("$\($1.key)".utf8, with: $1.value)
        }
        let response = self.send(request)
        guard let response, status.map({ $0 == response.statusCode }) ?? response.isSuccess else {
            holdfast_fuzz_fail("\(line) got \(response?.statusCode ?? 0): \(response?.text ?? "")")
        }
        for capture in captures {
            let value = Self.value(of: String(capture[1]), in: response)
            self.variables[String(capture[0])] = Array(value.utf8)
        }
        return request
    }

    /// Returns a header without its parameters, a JSON member or an XML element.
    private static func value(of name: String, in response: APIResponse) -> Substring {
        if name == "Set-Cookie" {
            return sample(response.headers.text("set-cookie")).prefix { $0 != ";" }
        }
        let text = response.text
        guard let start = text.firstRange(of: "\"\(name)\":\"") ?? text.firstRange(of: "<\(name)>")
        else { holdfast_fuzz_fail("no \(name) in \(text)") }
        return text[start.upperBound...].prefix { $0 != "\"" && $0 != "<" }
    }

    /// Returns `nil` if the request is not valid HTTP, or gets no response.
    private func send(_ input: [UInt8]) -> APIResponse? {
        let separator = input.firstRange(of: "||".utf8) ?? input.count..<input.count
        let body = Array(input[separator.upperBound...])
        let lines = input[..<separator.lowerBound].split(separator: UInt8(ascii: "|"))
        let fields = lines.map { $0.split(separator: 32, maxSplits: 1) }
        guard let first = fields.first, fields.allSatisfy({ $0.count == 2 }) else { return nil }
        let method = String(decoding: first[0], as: UTF8.self)
        let target = first[1].map {
            (33...126).contains($0) ? String(UnicodeScalar($0)) : "%" + Hex.encode([$0])
        }.joined()
        var request = SignableRequest(
            method: method, target: target,
            headers: fields.dropFirst().map {
                .init(String(decoding: $0[0].dropLast(), as: UTF8.self).lowercased(), Array($0[1]))
            })
        guard !request.contains("host") else { return nil }
        if body.first == UInt8(ascii: "{"), !request.contains("content-type") {
            request.headers.append(.init("content-type", "application/json"))
        }
        if !Self.sessionPaths.contains(where: target.hasBytePrefix) {
            // Only a valid encoding can be signed.
            guard PercentCoding.decode(Array(target.utf8)[...]) != nil else { return nil }
            self.sign(&request, body)
        }
        let headers = request.headers.filter { $0.name != "host" }.map {
            (
                $0.name == "authorization" ? "Authorization" : $0.name,
                String(decoding: $0.value, as: UTF8.self)
            )
        }
        do {
            var block = HeaderBlock()
            for (name, value) in headers { try block.add(name, value) }
            _ = try OutgoingRequest(Method(method), target: target, host: "h", headers: block)
        } catch { return nil }
        let user = request.contains("cookie") ? self.user.anonymous : self.user
        let machine = user.cluster.machines[0]
        return Self.run(in: user.cluster) {
            await user.send(method, target, headers: headers, body: body, through: machine)
        }
    }

    private func sign(_ request: inout SignableRequest, _ body: [UInt8]) {
        let (cluster, machine) = (self.user.cluster, self.user.cluster.machines[0])
        let signer = SigV4Signer(
            accessKey: cluster.credentials.accessKey, secret: cluster.credentials.secret,
            region: cluster.settings.edge.region, primitives: OpenSSLPrimitives())
        request.headers.append(.init("host", machine.host))
        if !body.isEmpty {
            request.headers.append(.init("content-md5", Base64.encode(MD5.hash(body))))
        }
        signer.sign(&request, payload: .unsigned, at: machine.environment.wallClock)
    }
}
