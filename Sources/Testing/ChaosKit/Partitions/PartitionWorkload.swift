import IORuntime
import Linearizability
import Primitives

/// An open-loop load of reads, writes and deletes on a few files, through all edges and APIs. It
/// doesn't wait for earlier requests, so a stuck one cannot hide a refusal or a recovery.
actor PartitionWorkload {
    /// The time between two requests to an edge. They go to each drive in turn.
    private static let interval: Duration = .milliseconds(125)
    private static let requestsPerProbe = 2
    private static let filesPerDrive = 2
    /// The maximum requests in flight per edge and file. Further ones are skipped, because the
    /// checker's search is exponential in the number of concurrent requests.
    private static let maxInFlight = 2
    /// The maximum deletes per file that are in flight or of unknown outcome. Each could explain
    /// one lost write, so further ones become reads.
    private static let maxOpenDeletes = 2

    nonisolated let loop: any EventLoop
    nonisolated var unownedExecutor: UnownedSerialExecutor {
        self.loop.asUnownedSerialExecutor()
    }
    private let requester: DriveRequester
    private let timeline: Timeline
    private let edges: [NodeID]
    private let prefix: String
    private nonisolated let start: Instant
    private var generator: SeededGenerator
    private var lastValue: UInt64 = 0
    private var inFlight: [NodeID: [String: Int]] = [:]
    private var openDeletes: [String: Int] = [:]
    private var isEnding = false
    private(set) var history = PartitionHistory()

    /// - Parameter prefix: The start of the files' names. No such file may exist.
    init(on cluster: ProcessCluster, _ requester: DriveRequester, prefix: String, seed: UInt64) {
        self.loop = cluster.loop
        self.requester = requester
        self.timeline = cluster.timeline
        self.edges = cluster.nodes
        self.prefix = prefix
        self.start = cluster.loop.now
        self.generator = SeededGenerator(seed: seed)
    }

    /// The current time in the history.
    nonisolated var now: Duration { self.loop.now - self.start }

    func end() { self.isEnding = true }

    /// Sends requests until `end` is called, and waits for the last of them.
    func run() async {
        await withDiscardingTaskGroup { group in
            var number = 0
            while !self.isEnding {
                let (round, position) = number.quotientAndRemainder(dividingBy: self.edges.count)
                let (edge, drives) = (self.edges[position], DriveRequester.drives)
                let request = self.request(for: drives[round % drives.count], at: edge)
                group.addTask { await self.send(request) }
                if round.isMultiple(of: Self.requestsPerProbe) {
                    group.addTask { await self.probe(edge) }
                }
                number += 1
                do { try await self.loop.sleep(for: Self.interval / self.edges.count) } catch {
                    return
                }
            }
        }
    }

    private func request(for drive: String, at edge: NodeID) -> FileRequest {
        let name =
            "\(self.prefix)-\(Int.random(in: 1...Self.filesPerDrive, using: &self.generator))"
        let api = FileRequest.API.allCases.randomElement(using: &self.generator) ?? .s3
        let action: ObjectOperation.Action
        switch Int.random(in: 0..<10, using: &self.generator) {
        case 0..<3:
            self.lastValue += 1
            action = .put(self.lastValue, .none)
        // The files API deletes by ID, not by path.
        case 3
        where api != .files
            && self.openDeletes["\(drive)/\(name)", default: 0] < Self.maxOpenDeletes:
            action = .delete
        default:
            action = .get
        }
        return FileRequest(edge: edge, api: api, drive: drive, name: name, action: action)
    }

    private func send(_ request: FileRequest) async {
        let (edge, path) = (request.edge, request.path)
        guard self.inFlight[edge]?[path] ?? 0 < Self.maxInFlight else { return }
        self.inFlight[edge, default: [:]][path, default: 0] += 1
        if request.action == .delete { self.openDeletes[path, default: 0] += 1 }
        let began = self.now
        let result = await self.requester.send(request)
        let entry = PartitionHistory.Entry(request, result, during: began..<self.now)
        self.history.entries.append(entry)
        self.timeline.operation(since: self.start + began, succeeded: entry.isServed)
        self.inFlight[edge, default: [:]][path, default: 0] -= 1
        if request.action == .delete, entry.isServed || result == .notSent {
            self.openDeletes[path, default: 0] -= 1
        }
    }

    private func probe(_ edge: NodeID) async {
        let isUnready = await self.requester.isUnready(edge)
        self.history.probes.append(.init(edge: edge, isUnready: isUnready, time: self.now))
    }
}
