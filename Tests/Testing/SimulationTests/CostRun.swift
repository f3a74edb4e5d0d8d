import Catalog
import Cryptography
import EdgeNode
import FilesAPI
import Formats
import Gateway
import IORuntime
import Mail
import MetaNode
import Node
import ObjectAccess
import Primitives
import RequestSamples
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import Synchronization
import Telemetry
import TestSupport
import Testing

/// Sends a request for every route to a cluster of some size, and measures each.
///
/// The caller is `ada`. Whatever the size, she is a member of the team `staff`, and has accepted a
/// folder of `cleo`. All that differs belongs to the bystanders, or to her `GrownDrive`.
final class CostRun {
    struct Measurement: Sendable {
        /// The method and the path as the sample writes them, such as `GET /v1/jobs/$job`.
        let name: String
        /// The sample's file and line.
        let source: String
        /// Like `name`, but with the query.
        var target = ""
        var cost: CostMeter.Cost = [:]
        /// The size of the response. For `HEAD`, that of the response which it describes.
        var answerBytes = 0
        /// See `GrownDrive.takeChangedItems`. It is 0 without such a drive.
        var changedItems = 0
    }

    struct Outcome: Sendable {
        var measurements: [Measurement] = []
        /// The requests that weren't refused.
        var successes: [SampleRequest] = []
        var davOptions = SampleReply()

        /// The most rows that a query or command of each kind took.
        var rowsPerCall: [String: Int] {
            var rows: [String: Int] = [:]
            for (kind, amount) in self.measurements.flatMap(\.cost) {
                rows[kind] = max(rows[kind] ?? 0, amount.rows / amount.count)
            }
            return rows
        }
    }

    /// The size of a page where the request can choose it. Even the small cluster fills it.
    private static let pageSize = 5
    /// How long a broadcast to all users keeps Nextcloud's listeners busy.
    private static let broadcastTime: Duration = .seconds(20)
    /// The time after a request for which the run doesn't wait until the cluster is quiet.
    private static let shortPause: Duration = .milliseconds(50)

    private let testbed: Testbed
    private let ada: APIClient
    private let meter: CostMeter
    private var variables = APISamples.constants
    private var outcome = Outcome()
    private var drive: GrownDrive?

    /// - Parameter items: The size of the caller's `GrownDrive`, or `nil` for none. With one, the
    ///   run also sends `GrowthSamples`, and has no virus scanner, which would read every file.
    static func run(groups: Int, bystanders: Int, items: Int? = nil) throws -> Outcome {
        var settings = SimulatedClusterSettings()
        (settings.nodeCount, settings.hasAllSlots, settings.logLevel) = (1, true, .error)
        settings.dataGroups = groups
        settings.edge.publicURL = PublicURL("http://10.0.0.1")
        // A simulation's short periods and lifetimes would end the samples' uploads.
        (settings.access, settings.log) = (ObjectAccessSettings(), MetaLogSettings())
        (settings.sweep, settings.maintenance) = (SweepSettings(), MaintenanceSettings())
        (settings.placement, settings.segmentBytes) = (PlacementSettings(), 64 << 20)
        let outcome = Mutex(Outcome())
        try Testbed(settings).run(within: .seconds(3_000), createsBucket: false) { testbed in
            let run = try await CostRun(testbed)
            defer { outcome.withLock { [result = run.outcome] in $0 = result } }
            let listeners = try await run.populate(bystanders: bystanders)
            try await run.meter.ignorePeriodicWork()
            run.drive = items.map { GrownDrive(of: run.ada, size: $0) }
            try await run.measureSamples()
            try await run.measureFurtherSamples()
            try await run.measureGrowthSamples()
            try await run.measureSignOn()
            if items == nil { try await run.measureScanning() }
            try await run.expectStillListening(listeners)
        }
        return outcome.withLock { $0 }
    }

    private init(_ testbed: Testbed) async throws {
        self.testbed = testbed
        self.meter = CostMeter(try #require(try testbed.node(0).meta), in: testbed.simulator)
        _ = try await testbed.addCache(allowsForwarding: true)
        testbed.simulator.network.names["mail.example"] = ["93.184.216.99"]
        self.ada = try await APIClient(testbed, "ada")
        self.set("session", self.ada.token)
    }

    // MARK: The cluster's contents

    /// Adds the users, and returns the bystanders' WebSockets.
    private func populate(bystanders: Int) async throws -> [OpenRequest] {
        self.set("cleo", try await self.ada.addUser("cleo").token)
        try await self.prepare(CostSamples.caller)
        try await self.ada.accept(self.value(of: "accepted"))
        var listeners: [APIClient] = []
        for number in 0..<bystanders {
            let user = try await self.ada.addUser("\(CostMeter.bystander)-\(number)")
            self.set("user", user.name)
            self.set("own", user.token)
            try await self.prepare(CostSamples.bystander)
            guard number.isMultiple(of: 4) else { continue }
            // They are recipients through a team, so that ada has one grant whatever their number.
            try await self.ada.expect(
                204, "PUT teams/watchers/members/\(user.name)", ["role": "viewer"])
            listeners.append(user)
        }
        var sockets: [OpenRequest] = []
        for user in listeners {
            try await user.accept(self.value(of: "watched"))
            let login = OpenRequest.textFrame(user.name) + OpenRequest.textFrame(user.token)
            for (line, frames) in [("GET notifications", []), ("GET /ocs/push", login)] {
                let socket = try await OpenRequest(user, line, headers: OpenRequest.upgrade)
                expectEqual(try await socket.read(for: .milliseconds(100)).status, 101, line)
                if !frames.isEmpty { try await socket.write(frames) }
                sockets.append(socket)
            }
        }
        return sockets
    }

    /// A listener that had been disconnected would have cost nothing.
    private func expectStillListening(_ sockets: [OpenRequest]) async throws {
        for socket in sockets { _ = try await socket.read(for: .milliseconds(10)) }
        try await self.ada.put("ada/watched", "changed")
        try await self.ada.wait(.seconds(2))
        for socket in sockets {
            let text = try await socket.read(for: .milliseconds(10)).text
            expectTrue(
                text.contains("\"change\"") || text.contains("notify_file"), "is silent: \(text)")
        }
    }

    // MARK: The requests

    private func measureSamples() async throws {
        for file in APISamples.files {
            try await self.measure(Checkout.text("Tests/Fuzzing/requests/\(file).txt"), in: file)
        }
        self.outcome.davOptions = try await self.send(Array("OPTIONS /dav/".utf8))
    }

    private func measureFurtherSamples() async throws {
        for (name, content) in [("image", "GIF89a"), ("pdf", "%PDF")] {
            // The simulated decoder fails at random.
            let target = name == "pdf" ? "pages/1" : "thumbnail"
            try await self.ada.eventually {
                let id = try await self.ada.put("ada/media/\(name)", content).string("id")
                self.set(name, id)
                return try await self.ada.request("GET files/\(id)/\(target)").isSuccess
            }
        }
        let signer = URLKey(
            id: "K-root", algorithm: .ecdsaP256,
            publicKey: try #require(Hex.decode(CloudFrontSample.signerKey)),
            wrappedPrivateKey: [], grant: URLKeyGrant(owner: try #require(OwnerID("root"))))
        _ = try await self.testbed.submit(AnyCommand(AddURLKey(signer)), in: .system)
        self.set("cloudfront", CloudFrontSample.query)
        try await self.measure(CostSamples.files, in: "CostSamples.files")
        try await self.measure(CostSamples.nextcloud, in: "CostSamples.nextcloud")
        try await self.measure(CostSamples.accounts, in: "CostSamples.accounts")
    }

    private func measureGrowthSamples() async throws {
        guard let files = try await self.drive?.files() else { return }
        try await self.measure(GrowthSamples.script(for: files), in: GrowthSamples.name)
    }

    private func measureSignOn() async throws {
        let provider = try await ForgingProvider(self.ada)
        try await self.ada.wait(Self.broadcastTime)
        try await self.measure("POST /v1/me/sso") { _ = try await provider.begin(as: self.ada) }
        let flow = try await self.measure("POST /v1/sso/sign-ins") { try await provider.begin() }
        let code = try provider.authorize(flow, ["sub": "z", "preferred_username": "zoe"])
        let response = try await self.measure("GET /v1/sso/callback") {
            try await provider.finish(flow, code: code)
        }
        _ = try await provider.client(of: response)
        try await self.measure("POST /v1/sso/logout") {
            expectEqual(try await provider.logOut(["sub": "z"]), 200)
        }
    }

    private func measureScanning() async throws {
        _ = try await self.ada.put("ada/infected", "VIRUS")
        _ = try await SimulatedClamd(in: self.testbed)
        try await self.ada.eventually {
            try await self.ada.wait(.seconds(1))
            return try await !self.ada.get("scanning/findings").list("findings").isEmpty
        }
        let finding = try await self.ada.get("scanning/findings").string("findings.0.id")
        self.set("finding", finding)
        // The other drives' scans would be charged to the requests.
        try await self.ada.wait(.seconds(60))
        try await self.measure(CostSamples.scanning, in: "CostSamples.scanning")
    }

    // MARK: Measuring

    private func measure(_ script: String, in file: String) async throws {
        try await self.ada.call(
            "POST", "/v1/me/reauthenticate", ["password": .text(APIClient.password)])
        _ = await self.meter.settledCost()
        for var line in APISamples.lines(in: Array(script.utf8), of: file) where !line.isLarge {
            let name = line.text.prefix { !"?|".utf8.contains($0) }
            var measurement = Measurement(
                name: String(decoding: name, as: UTF8.self), source: line.name)
            measurement.target = String(
                decoding: line.text.prefix { $0 != UInt8(ascii: "|") }, as: UTF8.self)
            if self.variables["dir"] != nil, try await self.drive?.prepare() == true {
                _ = await self.meter.settledCost()
            }
            Self.limitPage(of: &line.text)
            self.setChangingVariables()
            self.meter.reset()
            let request = try #require(SampleRequest(line.request(with: self.variables)))
            let reply = try await self.send(line)
            if (100..<400).contains(reply.status) { self.outcome.successes.append(request) }
            if file == GrowthSamples.name, request.method == "POST" {
                expectNil(GrowthSamples.failedEntry(in: reply), "in sample \(line.name)")
            }
            let length = request.method == "HEAD" ? reply.value(of: "Content-Length") : nil
            measurement.answerBytes =
                reply.responseBytes + (Int(String(decoding: length ?? [], as: UTF8.self)) ?? 0)
            try await self.record(measurement, settles: self.mustSettle(request, reply, in: file))
        }
    }

    /// Returns whether to wait until the cluster is quiet, which takes most of a run's time.
    ///
    /// With a `GrownDrive`, only a request's own work counts, which goes on only if it is a job.
    /// But unlike the fuzzer's samples, the others need what a write delivers, such as a mail.
    private func mustSettle(_ request: SampleRequest, _ reply: SampleReply, in file: String) -> Bool
    {
        guard self.drive != nil, reply.status != 202 else { return true }
        return !APISamples.files.contains(file)
            && !["GET", "HEAD", "PROPFIND", "SEARCH"].contains(request.method)
    }

    /// Measures a request that checks its own success.
    private func measure<Value>(_ name: String, _ request: () async throws -> Value) async throws
        -> Value
    {
        _ = await self.meter.settledCost()
        self.meter.reset()
        let value = try await request()
        self.outcome.successes.append(try #require(SampleRequest(Array(name.utf8))))
        try await self.record(Measurement(name: name, source: "CostRun", target: name))
        return value
    }

    private func record(_ measurement: Measurement, settles: Bool = true) async throws {
        var measurement = measurement
        let name = measurement.name
        let isBroadcast = name == "PATCH /v1/config/mail"
        if isBroadcast { try await self.ada.wait(Self.broadcastTime) }
        // Leaders read the setting every few seconds, so the cluster may seem quiet before that.
        if name == "POST /v1/scanning/rescan" { try await self.ada.wait(.seconds(5)) }
        if !settles { try await self.ada.wait(Self.shortPause) }
        var cost = settles ? await self.meter.settledCost() : self.meter.cost
        // Every user may see a broadcast, so it rightly wakes their listeners.
        if isBroadcast { cost = cost?.filter { !$0.key.hasSuffix("for bystanders") } }
        expectTrue(cost != nil, "the cluster is still busy a minute after \(name)")
        measurement.cost = cost ?? [:]
        measurement.changedItems = try self.drive?.takeChangedItems() ?? 0
        self.outcome.measurements.append(measurement)
    }

    private static func limitPage(of text: inout [UInt8]) {
        guard let request = SampleRequest(text), request.query.offset(of: "limit=") == nil,
            APISamples.filesRoute(of: request)?.route.parameters?.contains("limit") == true
        else { return }
        let parameter = (request.query.isEmpty ? "?" : "&") + "limit=\(Self.pageSize)"
        text.insert(contentsOf: parameter.utf8, at: text.offset(of: "|") ?? text.count)
    }

    // MARK: Sending

    private func prepare(_ script: String) async throws {
        for line in APISamples.lines(in: Array(script.utf8), of: "of the preparation") {
            let reply = try await self.send(line)
            try #require(reply.isSuccess)
        }
    }

    private func send(_ line: APISamples.Line) async throws -> SampleReply {
        let reply = try await self.send(line.request(with: self.variables))
        if let problem = line.problem(with: reply) { Issue.record("\(problem)") }
        line.capture(from: reply, into: &self.variables)
        return reply
    }

    private func send(_ text: [UInt8]) async throws -> SampleReply {
        let cluster = self.testbed.cluster
        let request = try #require(SampleRequest(text))
        let (bytes, address) = request.encoded(for: cluster, token: self.ada.token)
        let reply = await cluster.run(on: cluster.clientMachine) {
            try? await SampleReply.exchange(
                bytes, with: address, in: cluster.clientMachine.environment)
        }
        return (reply ?? nil) ?? SampleReply()
    }

    /// Sets the variables that come from an authenticator app, a mail or a list of shares.
    private func setChangingVariables() {
        self.set(
            "pending", "\(StableHash.of(self.value(of: "offer").utf8) % (1 << 52) + (1 << 52))")
        let step = UInt64(self.testbed[0].environment.wallClock.seconds / 30)
        self.set("code", TOTP(secret: Base32.decode(CostSamples.secret) ?? []).code(of: step))
        let mails = self.testbed.cluster.mailServer.received.map(\.message)
        for (name, subject) in [("confirmation", "Confirm your"), ("reset", "Reset your")] {
            self.set(name, mails.last { $0.body.subject.hasPrefix(subject) }?.token.text ?? "")
        }
    }

    private func set(_ name: String, _ value: String) { self.variables[name] = Array(value.utf8) }

    private func value(of name: String) -> String {
        String(decoding: self.variables[name] ?? [], as: UTF8.self)
    }
}
