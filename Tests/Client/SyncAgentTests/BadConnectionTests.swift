import APITesting
import Node
import Primitives
import SimulatedRuntime
import Simulation
import SyncAgent
import Telemetry
import TestSupport
import Testing

/// The agent on connections that break, vanish or crawl.
@Suite struct BadConnectionTests {
    enum Activity: CaseIterable, Sendable { case idle, listening, saving, uploading, downloading }

    /// Returns text that compresses by only a quarter.
    private static func text(_ count: Int, seed: Int = 1) -> String {
        var random = SeededGenerator(seed: UInt64(seed))
        let words = (0..<count / 8).map { _ in
            (random.next() & 0x3f3f_3f3f_3f3f_3f3f) + 0x2020_2020_2020_2020
        }
        return words.withUnsafeBytes { String(decoding: $0, as: UTF8.self) }
    }

    @Test(.ci, arguments: [(30, 40_000, 200_000), (1, 250_000, 80_000)])
    func `files travel both ways although every connection is cut`(
        count: Int, sizeBytes: Int, cutBytes: Int
    ) throws {
        try SyncStory.run { story in
            story.network.cutConnections(from: story.laptop, afterBytes: cutBytes..<2 * cutBytes)
            let texts = (0..<count).map { Self.text(sizeBytes, seed: $0) }
            for (index, text) in texts.enumerated() { try story.write("\(index)", text) }
            let agent = story.startAgent()
            try await story.wait { agent.status.state == .upToDate }
            for (index, text) in texts.enumerated() {
                #expect(await story.remoteText("\(index)") == text)
                let new = Self.text(sizeBytes, seed: count + index)
                try await story.put("\(index)", new)
                try await story.wait { try story.read("\(index)") == new }
            }
        }
    }

    @Test func `a patch is divided, and stays a patch`() throws {
        try SyncStory.run { story in
            let (old, new) = (Self.text(3_000_000), Self.text(500_000, seed: 2))
            try story.write("a", old)
            await story.sync()
            story.network.cutConnections(from: story.laptop, afterBytes: 150_000..<300_000)
            try story.write("a", new + old)
            let before = story.serverBytes
            #expect(await story.sync() == [])
            #expect(story.serverBytes - before < 2_000_000)
            #expect(await story.remoteText("a") == new + old)
        }
    }

    @Test(.full, arguments: Activity.allCases, [0, 100])
    func `sync continues within 10 s in a new network`(activity: Activity, offlineSeconds: Int)
        throws
    {
        try SyncStory.run { story in
            let (agent, text) = (story.startAgent(), Self.text(300_000))
            try await story.pause(.seconds(activity == .idle ? 400 : 5))
            if activity == .uploading { try story.write("a", text) }
            if activity == .downloading { try await story.put("a", text) }
            if activity == .uploading || activity == .downloading {
                story.network.conditions.bytesPerSecond = 30_000
                try await story.pause(.seconds(4))
                #expect(agent.status.state == .syncing)
                story.network.conditions.bytesPerSecond = nil
            }
            story.network.changeNetwork(of: story.laptop)
            story.network.isolate(story.laptop)
            if activity == .saving { try story.write("a", text) }
            if activity == .idle || activity == .listening { try await story.put("a", text) }
            try await story.pause(.seconds(offlineSeconds))
            story.network.heal()
            try await story.pause(.seconds(10))
            #expect(try story.read("a") == text)
            #expect(await story.remoteText("a") == text)
        }
    }

    @Test(.full, arguments: [10, 600]) func `sync continues within 10 s after sleep`(seconds: Int)
        throws
    {
        try SyncStory.run { story in
            _ = story.startAgent()
            try await story.pause(.seconds(5))
            story.laptop.pause()
            story.network.changeNetwork(of: story.laptop)
            try await story.put("a", "new")
            try await story.pause(.seconds(seconds))
            story.laptop.resume()
            try await story.pause(.seconds(10))
            #expect(try story.read("a") == "new")
        }
    }

    @Test func `a server that is slow to answer gets a file once`() throws {
        try SyncStory.run { story in
            let agent = story.startAgent()
            try await story.pause(.seconds(10))
            let before = story.serverBytes
            story.network.clog(from: story.simulator.nodes[0], to: story.laptop, for: .seconds(30))
            try story.write("a", Self.text(100_000))
            try await story.pause(.seconds(40))
            #expect(agent.status.state == .upToDate)
            #expect((70_000..<120_000).contains(story.serverBytes - before))
        }
    }

    /// If a notification overtakes the upload's response, the agent can't know that it is its own.
    /// So the WebSocket is slower here than the other connections.
    @Test func `a small edit reads the feed once, unless its notification comes first`() throws {
        try SyncStory.run { story in
            story.network.shortTransferProbability = 0
            story.network.delayedResponses = ("/v1/notifications", .milliseconds(100))
            _ = story.startAgent()
            var (reads, sizes) = ([Int](), [Int]())
            for name in 0...10 {
                let before = (try story.getCount, story.network.receivedBytes(of: story.laptop))
                try story.write("\(name)", "text")
                try await story.pause(.seconds(2))
                reads.append(try story.getCount - before.0)
                sizes.append(story.network.receivedBytes(of: story.laptop) - before.1)
            }
            // A socket's first notification may be about the user's access, so it is never ignored.
            expectEqual(Array(reads.dropFirst()), Array(repeating: 1, count: 10))
            #expect(sizes.dropFirst().allSatisfy { (1_000..<2_600).contains($0) }, "\(sizes)")
            try await story.put("other", "text")
            try await story.pause(.seconds(2))
            #expect(try story.read("other") == "text")
        }
    }

    /// The upload fills the line's queue, which delays every other packet by up to 13 s.
    @Test(.ci, arguments: [5_000, 20_000]) func `a congested line carries a file once`(rate: Int)
        throws
    {
        try SyncStory.run(allowsSlowUploads: true) { story in
            story.network.streamBufferBytes = 64 << 10
            story.network.conditions.bytesPerSecond = rate
            _ = story.startAgent()
            try await story.pause(.seconds(10))
            let (text, before) = (Self.text(600_000), story.serverBytes)
            try story.write("a", text)
            try await story.pause(.seconds(600_000 / rate))
            #expect(story.serverBytes - before < 550_000)
            story.network.conditions.bytesPerSecond = nil
            #expect(await story.remoteText("a") == text)
        }
    }
}

extension SyncStory {
    fileprivate var network: SimulatedNetwork { self.simulator.network }
    fileprivate var serverBytes: Int { self.network.receivedBytes(of: self.simulator.nodes[0]) }

    /// The `GET` requests that the server has answered.
    fileprivate var getCount: Int {
        get throws {
            let node = try #require(self.ada.cluster.node(on: self.ada.cluster.machines[0]))
            let metric = #"holdfast_edge_requests_total{method="GET",status="2xx"} "#
            let lines = node.registry.exposition.splitBytes(separator: "\n")
            let line = try #require(lines.first { $0.hasPrefix(metric) })
            return try #require(Int(line.dropFirst(metric.count)))
        }
    }
}
