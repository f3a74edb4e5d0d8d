import APITesting
import CFuzzing
import Catalog
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import RequestSamples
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
    /// Requests delete what the samples refer to, so the node is replaced after this many.
    private static let requestsPerNode = 250
    /// The time for the work that goes on after a response.
    private static let settleTime: Duration = .milliseconds(2)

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
            if let problem = line.problem(with: self.run(line)) { problems.append(problem) }
        }
        problems += APISamples.routes(
            missingIn: requests.compactMap(SampleRequest.init),
            options: self.send(Array("OPTIONS /dav/".utf8))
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
        return line.request(with: self.variables)
    }

    /// Sends a line's request, or `replacement`, and stores the variables that the line captures.
    @discardableResult
    func run(_ line: APISamples.Line, as replacement: [UInt8]? = nil) -> SampleReply {
        let reply = self.send(replacement ?? self.request(of: line))
        line.capture(from: reply, into: &self.variables)
        return reply
    }

    /// Lets the nodes do what earlier requests have left for later, such as indexing their files.
    func finishBackgroundWork() {
        let cluster = self.user.cluster
        _ = Self.run(in: cluster) { () -> Bool? in
            try await cluster.clientEnvironment.loops[0].sleep(for: .seconds(2))
            return true
        }
    }

    private func send(_ input: [UInt8]) -> SampleReply {
        guard let request = SampleRequest(input) else { return SampleReply() }
        let cluster = self.user.cluster
        let (bytes, address) = request.encoded(for: cluster, token: self.user.token)
        _ = holdfast_fuzz_take_peak()
        let (start, now) = (holdfast_fuzz_thread_nanoseconds(), cluster.simulator.now)
        var reply =
            Self.run(in: cluster) { () -> SampleReply? in
                let environment = cluster.clientEnvironment
                let reply = try await SampleReply.exchange(bytes, with: address, in: environment)
                try await environment.loops[0].sleep(for: Self.settleTime)
                return reply
            } ?? SampleReply()
        reply.processorTime = .nanoseconds(holdfast_fuzz_thread_nanoseconds() - start)
        reply.virtualTime = cluster.simulator.now - now
        (reply.peakBytes, reply.requestBytes) = (holdfast_fuzz_take_peak(), bytes.count)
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
