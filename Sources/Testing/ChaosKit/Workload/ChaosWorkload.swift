import APITesting
import FileClient
import IORuntime
import Linearizability
import Primitives

/// An open-loop load of reads, writes and deletes through all edges, which records its history. It
/// doesn't wait for earlier requests, so a stuck one cannot hide a refusal or a recovery.
actor ChaosWorkload {
    /// The times from a fault until a write begun after it was acknowledged in any bucket, and in
    /// all of them. `nil` means not yet.
    typealias Recovery = (firstWrite: Duration?, everyBucket: Duration?)

    /// The time after which a lack of progress fails a scenario.
    static let recoveryTimeout: Duration = .seconds(30)
    private static let pollInterval: Duration = .milliseconds(20)
    private static let requestsPerProbe = 2
    private static let filesPerDrive = 2
    /// The maximum deletes per file that are in flight or of unknown outcome. Each could explain
    /// one lost write, so further ones become reads.
    private static let maxOpenDeletes = 2
    /// Above this long-term write rate all files are small, because test machines have small disks.
    private static let bytesPerSecond = 4 << 20
    /// The run has failed by then, and without a quorum each further read would wait for a timeout.
    private static let maxFinalReadFailures = 5

    nonisolated var unownedExecutor: UnownedSerialExecutor { self.cluster.unownedExecutor }
    nonisolated let contents: FileContents
    private let plan: WorkloadPlan
    private let cluster: ProcessCluster
    private let user: TestClient<ProcessCluster>
    private let prefix: String
    private let start: Instant
    private let allEdges: FileClient
    /// The client that replaces `allEdges` while one is avoided.
    private var otherEdges: FileClient?
    private var generator: SeededGenerator
    private var inFlight: [String: Int] = [:]
    private var openDeletes: [String: Int] = [:]
    /// The number of each drive's shared files that have been retired.
    private var retired: [String: Int] = [:]
    /// The first write to each file. A download draws from these, so it can race an upload.
    private var firstWrites: [FileAttempt] = []
    private var writtenPaths: Set<String> = []
    private var isEnding = false
    private(set) var writtenBytes = 0
    private(set) var lastFailure: String?
    private(set) var history = ChaosHistory()

    /// - Parameters:
    ///   - user: The default signs with the cluster's first access key.
    ///   - prefix: The start of the files' names. No such file may exist.
    init(
        _ plan: WorkloadPlan, on cluster: ProcessCluster,
        as user: TestClient<ProcessCluster>? = nil,
        prefix: String = "file", seed: UInt64
    ) {
        let key = cluster.variables
        self.plan = plan
        self.cluster = cluster
        self.user =
            user ?? TestClient(of: cluster).with(accessKey: key.accessKey, secret: key.secret)
        self.allEdges = cluster.client()
        self.prefix = prefix
        self.start = cluster.loop.now
        self.contents = FileContents(seed: seed)
        self.generator = SeededGenerator(seed: seed)
    }

    /// The current time in the history.
    nonisolated var now: Duration { self.cluster.loop.now - self.start }

    /// Starts the nodes that aren't running, and creates the plan's buckets.
    func createBuckets() async throws {
        try await self.cluster.startAll()
        for bucket in self.plan.drives { try await self.allEdges.objects.ensureBucket(bucket) }
    }

    /// Sends requests while `injectFaults` runs, and waits for the last of them.
    nonisolated func run<Value>(_ injectFaults: () async throws -> Value) async throws
        -> Value
    {
        async let load: Void = self.sendRequests()
        let value = try await injectFaults()
        await self.end()
        await load
        return value
    }

    private func end() { self.isEnding = true }

    /// Keeps uploads and downloads away from a node's edge, or from none if `node` is `nil`.
    func avoid(_ node: NodeID?) {
        let others = self.cluster.nodes.filter { $0 != node }
        self.otherEdges = node == nil ? nil : self.cluster.client(edgesOf: others)
    }

    func recovery(from start: Duration) -> Recovery {
        let times = self.history.timesToWrite(from: start).values
        return (times.min(), times.count == self.plan.drives.count ? times.max() : nil)
    }

    /// Waits at most `recoveryTimeout` for a write in every bucket.
    nonisolated func awaitRecovery(from start: Duration) async throws -> Recovery {
        _ = try await self.cluster.wait(
            within: Self.recoveryTimeout, pollingEvery: Self.pollInterval
        ) {
            try await self.cluster.checkAllRunning()
            return await self.recovery(from: start).everyBucket != nil
        }
        return await self.recovery(from: start)
    }

    /// Reads every file of the history, each through a single edge, using `edges` in turn.
    ///
    /// - Parameter count: Limits it to the files of that many requests.
    /// - Returns: Whether every read was served.
    @discardableResult
    func readEverything(through edges: [NodeID], ofFirst count: Int = .max) async -> Bool {
        var paths: Set<String> = []
        let files = self.history.entries.prefix(count).map(\.request).filter {
            paths.insert($0.path).inserted
        }
        return await withTaskGroup(of: Int.self) { group in
            for (index, edge) in edges.enumerated() {
                group.addTask {
                    let client = self.cluster.client(edgesOf: [edge])
                    var failures = 0
                    for position in stride(from: index, to: files.count, by: edges.count)
                    where failures < Self.maxFinalReadFailures {
                        let read = files[position].read(through: edge)
                        if await !self.record(read, with: client).isServed { failures += 1 }
                    }
                    return failures
                }
            }
            var total = 0
            for await failures in group { total += failures }
            return total == 0
        }
    }

    private func sendRequests() async {
        let (edges, drives) = (self.cluster.nodes, self.plan.drives)
        await withDiscardingTaskGroup { group in
            var number = 0
            while !self.isEnding {
                // The counts have no common divisor, so every edge meets every drive.
                let (edge, drive) = (edges[number % edges.count], drives[number % drives.count])
                let request = self.request(number, for: drive, at: edge)
                group.addTask { await self.send(request) }
                if self.plan.probesReadiness, number.isMultiple(of: Self.requestsPerProbe) {
                    group.addTask { await self.probe(edge) }
                }
                number += 1
                do { try await self.cluster.wait(for: self.plan.interval) } catch { return }
            }
        }
    }

    private func request(_ number: Int, for drive: String, at edge: NodeID) -> FileAttempt {
        let file = Int.random(in: 1...Self.filesPerDrive, using: &self.generator)
        let name = "\(self.prefix)-\(self.retired[drive, default: 0] + file)"
        let api = self.plan.apis.randomElement(using: &self.generator) ?? .s3
        var action = ObjectOperation.Action.get
        switch self.draw(self.plan.steps) {
        case .upload:
            let name = "\(self.prefix)-new/\(number)"
            return FileAttempt(
                edge: nil, api: .s3, drive: drive, name: name, action: self.put(number))
        case .download:
            let earlier = self.firstWrites.randomElement(using: &self.generator)
            if let earlier { return earlier.read(through: nil) }
        case .put: action = self.put(number)
        case .get: break
        case .delete:
            // The files API deletes by ID, not by path.
            let open = self.openDeletes["\(drive)/\(name)", default: 0]
            if api != .files, open < Self.maxOpenDeletes { action = .delete }
        }
        return FileAttempt(edge: edge, api: api, drive: drive, name: name, action: action)
    }

    private func put(_ number: Int) -> ObjectOperation.Action {
        let isOver = self.writtenBytes > Self.bytesPerSecond * Int(self.now.components.seconds + 1)
        let sizes = isOver ? self.plan.sizes[0].1 : self.draw(self.plan.sizes)
        let size = Int.random(in: sizes, using: &self.generator)
        return .put(FileContents.value(number, sizeBytes: size), .none)
    }

    private func draw<Choice>(_ choices: [(percent: Int, Choice)]) -> Choice {
        var rest = Int.random(in: 0..<100, using: &self.generator)
        for (percent, choice) in choices {
            rest -= percent
            if rest < 0 { return choice }
        }
        brokenInvariant("the percentages add up to 100")
    }

    private func send(_ request: FileAttempt) async {
        let (path, isRead) = (request.path, request.action == .get)
        let queue = request.edge.map { "\(path) \($0)" } ?? "\(request.drive) \(isRead)"
        guard self.inFlight[queue, default: 0] < self.plan.maxInFlight else { return }
        self.inFlight[queue, default: 0] += 1
        if !isRead, self.writtenPaths.insert(path).inserted { self.firstWrites.append(request) }
        if request.action == .delete { self.openDeletes[path, default: 0] += 1 }
        let entry = await self.record(request)
        self.inFlight[queue, default: 0] -= 1
        if request.action == .delete, entry.isServed || entry.result == .notSent {
            self.openDeletes[path, default: 0] -= 1
        }
        if self.plan.retiresFiles, !isRead, !entry.isServed {
            self.retired[request.drive, default: 0] += Self.filesPerDrive
        }
    }

    /// Sends a request, and adds it to the history.
    private func record(_ request: FileAttempt, with client: FileClient? = nil) async
        -> ChaosHistory.Entry
    {
        let began = self.now
        var (result, reason) = (FileAttempt.Result.unknown, String?.none)
        if let edge = request.edge, client == nil {
            result = await request.send(to: edge, as: self.user, contents: self.contents)
        } else {
            let client = client ?? self.otherEdges ?? self.allEdges
            do { result = try await request.send(with: client, contents: self.contents) } catch {
                reason = "\(error)"
            }
        }
        let entry = ChaosHistory.Entry(request, result, during: began..<self.now)
        self.history.entries.append(entry)
        self.cluster.timeline.operation(since: self.start + began, succeeded: entry.isServed)
        if !entry.isServed {
            self.lastFailure = "\(request): \(reason ?? result.description)"
        } else if case .put(let value, _) = request.action {
            self.writtenBytes += FileContents.sizeBytes(of: value)
        }
        return entry
    }

    private func probe(_ edge: NodeID) async {
        let address = self.cluster.edge(of: edge).address
        let response = try? await self.user.anonymous.exchange("GET", "/readyz", with: address)
        self.history.probes.append(
            .init(edge: edge, isUnready: response?.statusCode == 503, time: self.now))
    }
}
