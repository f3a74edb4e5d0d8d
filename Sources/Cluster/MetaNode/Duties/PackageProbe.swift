import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Wire

/// Notices that a missing decoder package, such as ffmpeg, was installed on an edge.
///
/// A task that lacked its package is postponed for up to an hour, so its thumbnail or text would be
/// that late. Each round assigns such tasks to an edge, until one still lacks the package.
struct PackageProbe: LeaderDuty {
    static let name = "package probe"
    private static let roundPause: Duration = .seconds(120)
    private static let pollInterval: Duration = .milliseconds(250)
    /// Longer than a decoder may run.
    private static let reportTimeout: Duration = .seconds(100)

    private let lead: LeaderContext

    init(_ lead: LeaderContext) { self.lead = lead }

    /// The first round is early, since a restart may have brought the package.
    func defaultPause() -> Duration { .seconds(5) }

    func step() async throws(StoreError) -> Duration? {
        let found = try await self.lead.read { (view) throws(StoreError) in
            try WaitingTasks.all(in: view)
        }
        guard let passes = found, !passes.isEmpty else { return Self.roundPause }
        let edges = self.lead.liveEdges
        guard !edges.isEmpty else { return nil }
        // At random, so that no edge and no drive can end every round.
        let edge = edges[Int(self.lead.environment.randomNumber() % UInt64(edges.count))]
        let start = Int(self.lead.environment.randomNumber() % UInt64(passes.count))
        var missing: [DecoderPackage] = []
        for pass in passes[start...] + passes[..<start] where !missing.contains(pass.awaited) {
            if try await !self.finish(pass, on: edge) { missing.append(pass.awaited) }
        }
        return Self.roundPause
    }

    /// Returns whether the edge got through a pass without lacking its package.
    private func finish(_ start: WaitingTasks, on edge: NodeID) async throws(StoreError) -> Bool {
        var pass = start
        while await self.lead.isLeading {
            let page = try await self.lead.read { [pass] (view) throws(StoreError) in
                var rest = pass
                let tasks = try rest.next(in: view)
                return (rest, tasks)
            }
            guard let (rest, next) = page, let tasks = next else { return true }
            pass = rest
            if !tasks.isEmpty, try await !self.assign(tasks, of: pass, to: edge) { break }
        }
        return false
    }

    /// Returns whether the first task stopped waiting for the package.
    private func assign(
        _ tasks: [WorkTask], of pass: WaitingTasks, to edge: NodeID
    ) async throws(StoreError) -> Bool {
        let message = WorkAssignment(work: pass.work, tasks: tasks).encoded
        let deadline = self.lead.now + Self.reportTimeout
        while self.lead.now < deadline {
            // An edge ignores this while it is busy with the same work.
            self.lead.cluster.sendToEdge(edge, message, kind: .assignWork)
            guard await self.lead.isLeading(after: Self.pollInterval) else { break }
            let found = try await self.lead.read { (view) throws(StoreError) in
                try pass.first(in: view)
            }
            guard let task = found else { break }
            // A task whose pause has just ended is yet to be attempted.
            if task != tasks[0], task?.isReady != true { return task?.awaits != pass.awaited }
        }
        return false
    }
}
