import APITesting
import FileClient
import Formats
import IORuntime
import Primitives

/// The `noisy-neighbor` scenario, which checks P15: one `Contention` after another.
package struct NoisyNeighbor: Sendable {
    private typealias Users = Neighborhood<ProcessCluster>

    private static let samples = 21
    /// All nodes and clients share this machine's cores, which no queue of one node can divide.
    private static let latencyTolerance = 3

    private let cluster: ProcessCluster
    private let report: @Sendable (String) -> Void

    /// - Parameter report: Called with each line of progress.
    package init(on cluster: ProcessCluster, report: @escaping @Sendable (String) -> Void) {
        self.cluster = cluster
        self.report = report
    }

    private var rows: [(name: String, prepare: @Sendable (Users) async throws -> Contention)] {
        [
            ("moves", { try await $0.refusedMoves(locks: 1_000, batches: 16, of: 1_000) }),
            ("changes", { try await $0.catchingUp(changes: 12_000, devices: 32) }),
            ("thumbnails", { try await self.thumbnails($0) }),
            ("searches", { try await $0.searches(64, files: 12_000) }),
            ("holdings", { try await $0.holdings() }),
            ("metadata", { try await $0.emptyFiles() }),
        ]
    }

    /// Runs the scenario. The caller must be on the cluster's loop.
    ///
    /// - Throws: If a node exits, or a request fails before the load.
    package func run() async throws -> Verdict {
        try await self.cluster.startAll()
        let administrator = try await self.signIn("admin", self.cluster.administratorPassword())
        let (loop, timeline) = (self.cluster.loop, self.cluster.timeline)
        var lines = ["The victim's median latency:"]
        var passed = true
        for (name, prepare) in self.rows {
            let users = try await self.createUsers(name, by: administrator)
            var contention = try await prepare(users)
            contention.victim = { [step = contention.victim] number in
                let began = loop.now
                var succeeded = false
                defer { timeline.operation(since: began, succeeded: succeeded) }
                try await step(number)
                succeeded = true
            }
            let began = loop.now
            let result = try await users.measure(contention, samples: Self.samples)
            timeline.fault(name, since: began)
            try await self.cluster.checkAllRunning()
            let isFine =
                result.sparesVictim(tolerance: Self.latencyTolerance) && result.otherErrors.isEmpty
            let line = "\(name): \(isFine ? "" : "FAILED: ")\(result)"
            self.report(line)
            lines.append(line)
            passed = passed && isFine
        }
        return Verdict(passed: passed, lines: lines)
    }

    private func createUsers(_ prefix: String, by administrator: Neighbor<ProcessCluster>)
        async throws -> Users
    {
        let names = BucketNames.inOneGroup(3, prefix)
        let password = TestClient<ProcessCluster>.password
        for name in names.prefix(2) {
            try await administrator.send(
                "POST", "users", ["username": .text(name), "password": .text(password)])
        }
        return try await Users(
            administrator: administrator, greedy: self.signIn(names[0], password),
            victim: self.signIn(names[1], password), newcomer: names[2])
    }

    private func signIn(_ name: String, _ password: String) async throws -> Neighbor<ProcessCluster>
    {
        var user = Neighbor(
            TestClient(of: self.cluster, name: name),
            edges: self.cluster.nodes.map { self.cluster.edge(of: $0).address })
        let session = try await user.send(
            "POST", "sessions", ["username": .text(name), "password": .text(password)])
        user.client.token = session.document?["token"]?.text ?? ""
        return user
    }

    /// Three PDFs and three PNGs, each of which takes a decoder a second or more.
    private func thumbnails(_ users: Users) async throws -> Contention {
        let shapes = String(repeating: "0 0 m 999 999 l 0 999 l 999 0 l f\n", count: 4_000)
        let pdf = """
            %PDF-1.4
            1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj
            2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj
            3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 999 999]/Contents 4 0 R>>endobj
            4 0 obj<</Length \(shapes.utf8.count)>>stream
            \(shapes)endstream endobj
            trailer<</Root 1 0 R>>
            """
        let slow = [Array(pdf.utf8), try await self.png(side: 14_000)]
        return users.thumbnails(slow: slow + slow + slow, quick: try await self.png(side: 64))
    }

    private func png(side: Int) async throws -> [UInt8] {
        let path = "\(self.cluster.plan.directory)/\(side).png"
        try await self.cluster.environment.execute("vips", ["black", path, "\(side)", "\(side)"])
        return try await self.cluster.environment.withFiles { files in
            try files.contents(of: path, limit: 64 << 20)
        }
    }
}
