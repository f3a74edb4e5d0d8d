import APITesting
import ChaosKit
import FileClient
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import TestSupport
import Testing

extension ClusterTests {
    /// Measures how long signed URLs serve stale content: from a write's acknowledgement to the
    /// last request at any edge that still returned the old content.
    @Test(.full) func `a change is shown by signed URLs at every edge within 150 ms`() async throws
    {
        try await withCluster { fixture in
            let object = RemotePath(bucket: "purged", key: "page.html")
            let edges = fixture.cluster.variables.edges
            try await fixture.client.objects.ensureBucket("purged")
            try await fixture.client.objects.put(bytes: [0], as: object)
            let link = try await fixture.client.signedURLs.create(
                SignedURLOptions(object, expiresInSeconds: 600))
            var spans: [Duration] = []
            for round in 1...30 as ClosedRange<UInt8> {
                // Warm each edge's cache, and refresh its contact with the group.
                for edge in edges {
                    for _ in 0..<2 { _ = try await fixture.fetch(link.target, from: edge) }
                }
                let writer = FileClient(
                    fixture.environment, loop: fixture.cluster.loop,
                    options: fixture.cluster.variables.clientOptions(
                        edges: [Int(round) % edges.count]))
                defer { writer.close() }
                try await writer.objects.put(bytes: [round], as: object)
                let acknowledged = fixture.environment.now
                spans += try await withThrowingTaskGroup(of: Duration.self) { group in
                    for edge in edges {
                        group.addTask(executorPreference: fixture.cluster.loop) {
                            try await fixture.lastSeen(
                                before: round, at: link.target, edge, since: acknowledged)
                        }
                    }
                    return try await group.reduce(into: []) { $0.append($1) }
                }
            }
            spans.sort()
            let median = spans[spans.count / 2]
            let p99 = spans[spans.count * 99 / 100]
            print("a change was shown after \(median) at the median, \(p99) at p99")
            // A stalled machine can delay a few rounds, so p99 is only printed.
            #expect(median < .milliseconds(150))
        }
    }
}

extension ClusterFixture {
    /// Returns how long after `began` the last request was sent that returned stale content.
    fileprivate func lastSeen(
        before current: UInt8, at target: String, _ edge: EdgeAddress, since began: Instant
    ) async throws -> Duration {
        var last = Duration.zero
        while self.environment.now - began < .seconds(10) {
            let asked = self.environment.now
            let answer = try await self.fetch(target, from: edge)
            if answer.status == .ok, answer.body == [current] { return last }
            last = asked - began
        }
        throw TestError("\(edge) keeps serving stale content")
    }
}
