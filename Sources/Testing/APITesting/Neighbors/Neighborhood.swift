import Formats
import IORuntime
import Primitives

/// Two users whose drives are in one group, and the contentions that run both in the simulator and
/// with real processes. Each needs new users.
@Memberwise package struct Neighborhood<Cluster: TestCluster>: Sendable {
    package let administrator: Neighbor<Cluster>
    package let greedy: Neighbor<Cluster>
    package let victim: Neighbor<Cluster>
    /// A free name in the same group.
    package let newcomer: String

    package var loop: any EventLoop { self.victim.client.cluster.clientEnvironment.loops[0] }

    /// Runs a contention, during which the administrator must be able to add a user.
    package func measure(_ contention: Contention, samples: Int) async throws -> ContentionReport {
        try await contention.measure(samples: samples, on: self.loop) {
            try await self.administrator.send("POST", "users", ["username": .text(self.newcomer)])
        }
    }

    /// Batches of moves of a folder with many locks, all refused, beside small writes.
    package func refusedMoves(locks: Int, batches: Int, of size: Int) async throws -> Contention {
        let (id, drive) = (try await self.greedy.createFolder("locked"), self.greedy.name)
        for number in 0..<locks {
            guard try await self.greedy.lock("\(drive)/locked/\(number)", refusals: [409]) else {
                break
            }
        }
        let move: JSONValue = ["action": "move", "id": .text(id), "path": .text("\(drive)/moved")]
        let moves = Array(repeating: move, count: size)
        return Contention(
            width: batches,
            greedy: { try await self.greedy.batch(moves, edge: $0, refusals: [423, 429]) },
            victim: { try await self.victim.put("\($0)") })
    }

    /// Devices that ask for the first page of many changes again and again, beside one that syncs.
    package func catchingUp(changes: Int, devices: Int) async throws -> Contention {
        func feed(of user: Neighbor<Cluster>, count: Int) async throws -> String {
            let cursor = try await user.send("GET", "changes").document?["cursor"]?.text ?? ""
            try await user.createFiles("file", count: count)
            return "changes?limit=1000&since=\(cursor)"
        }
        let long = try await feed(of: self.greedy, count: changes)
        let short = try await feed(of: self.victim, count: 1)
        return Contention(
            width: devices,
            greedy: { try await self.greedy.list("changes", at: long, edge: $0, refusals: [429]) },
            victim: { _ in try await self.victim.list("changes", at: short) })
    }

    /// Many searches, each of which has results, beside one.
    package func searches(_ count: Int, files: Int) async throws -> Contention {
        let target = "search?q=report&limit=1"
        for (user, count) in [(self.greedy, files), (self.victim, 1)] {
            try await user.createFiles("report", count: count)
            // The first searches build the index.
            for _ in 0..<100 {
                if try await user.send("GET", target).elements("indexing").isEmpty { break }
            }
        }
        return Contention(
            width: count,
            greedy: { try await self.greedy.list("files", at: target, edge: $0, refusals: [429]) },
            victim: { _ in try await self.victim.list("files", at: target) })
    }

    /// Thumbnails of all the `slow` files at once, beside that of a `quick` one. The names have no
    /// extension, so that nothing is generated ahead.
    package func thumbnails(slow: [[UInt8]], quick: [UInt8]) -> Contention {
        Contention(
            width: slow.count,
            greedy: {
                let id = try await self.greedy.put("\($0)", slow[$0 % slow.count])
                try await self.greedy.send("GET", "files/\(id)/thumbnail", refusals: [429])
            },
            victim: {
                let id = try await self.victim.put("\($0)", quick)
                try await self.victim.send("GET", "files/\(id)/thumbnail")
            })
    }

    /// An editor of one folder who takes all the uploads and locks they can, beside its owner.
    package func holdings() async throws -> Contention {
        let id = try await self.victim.createFolder("shared")
        try await self.victim.send(
            "POST", "files/\(id)/grants", ["username": .text(self.greedy.name), "role": "editor"])
        let take: @Sendable (String) async throws -> Bool = {
            let isOpen = try await self.greedy.announce("\(id)/upload-\($0)", refusals: [409])
            return try await self.greedy.lock("\(id)/lock-\($0)", refusals: [409]) || isOpen
        }
        return Contention(
            width: 1,
            exhaust: {
                for number in 0..<1_000 where try await !take("\(number)") { return }
                throw ResponseError("an editor holds 1,000 uploads or locks")
            },
            greedy: { _ = try await take("more-\($0)") },
            victim: {
                try await self.victim.announce("\(self.victim.name)/upload-\($0)")
                try await self.victim.lock("\(self.victim.name)/lock-\($0)")
            })
    }

    /// Empty files with long names under a quota of 1,000 bytes, beside small writes.
    package func emptyFiles() async throws -> Contention {
        try await self.administrator.send(
            "PATCH", "users/\(self.greedy.name)", ["quota_bytes": .integer(1_000)])
        let name = String(repeating: "x", count: 200)
        return Contention(
            width: 1,
            exhaust: { try await self.greedy.createFiles(name, count: 1_001, refusals: [507]) },
            greedy: {
                let refused = try await self.greedy.createFiles("\($0)-", count: 1, refusals: [507])
                if refused.isEmpty { throw ResponseError("the quota allows over 1,000 items") }
            },
            victim: { try await self.victim.put("\($0)") })
    }
}
