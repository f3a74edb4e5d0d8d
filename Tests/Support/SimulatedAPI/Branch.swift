import Catalog
import Formats
import HTTPSyntax
import Node
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

/// A branch office: a cache node in front of a three-node cluster with the users `ada` and `ben`.
package struct Branch: Sendable {
    package let ada: APIClient
    package let ben: APIClient
    package let cache: SimulatedCache

    package static func run(
        maxStaleness: Duration = CacheSite.defaultStaleness, allowsForwarding: Bool = false,
        _ settings: SimulatedClusterSettings = SimulatedClusterSettings(),
        _ test: @escaping @Sendable (Branch) async throws -> Void
    ) throws {
        var settings = settings
        settings.nodeCount = 3
        settings.buckets += ["ada", "ben", "root"].compactMap { BucketName($0) }
        try Testbed(settings).run { testbed in
            let ada = try await APIClient(testbed, "ada")
            let ben = try await APIClient(testbed, "ben")
            let cache = try await testbed.addCache(
                maxStaleness: maxStaleness, allowsForwarding: allowsForwarding)
            try await test(Branch(ada: ada, ben: ben, cache: cache))
        }
    }

    package var testbed: Testbed { self.ada.testbed }
    /// An anonymous client of the cache node.
    package var visitor: APIClient { self.ada.anonymous.through(self.cache) }

    /// Stores a file in `ben`'s drive, and returns its ID and the target of its signed URL.
    package func publish(
        _ name: String, _ content: [UInt8], options: JSONValue = [:]
    ) async throws -> (id: String, url: String) {
        let id = try await self.ben.expect(201, "PUT content/ben/\(name)", body: content)
            .string("id")
        let url = try await self.ben.signedURL(of: id, options)
        try await self.settle()
        return (id, url)
    }

    /// Lets invalidations arrive, which would otherwise drop the next lease.
    package func settle() async throws { try await self.ben.wait(.milliseconds(300)) }

    /// Downloads a file through the cache node, checks its content, and returns the `Cache-Status`.
    @discardableResult
    package func download(
        _ target: String, _ content: [UInt8], headers: [String: String] = [:],
        sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> String {
        let response = try await self.visitor.expect(
            200, "GET \(target)", headers: headers, sourceLocation: sourceLocation)
        expectTrue(response.body == content, "for the content", sourceLocation: sourceLocation)
        return response.cacheStatus
    }

    /// Downloads a file twice, and checks that the second time is a hit.
    package func cache(
        _ target: String, _ content: [UInt8], sourceLocation: SourceLocation = #_sourceLocation
    ) async throws {
        try await self.download(target, content, sourceLocation: sourceLocation)
        let status = try await self.download(target, content, sourceLocation: sourceLocation)
        expectTrue(status.hasPrefix("hit"), status, sourceLocation: sourceLocation)
    }

    /// Silently drops all packets between the cache node and the cluster.
    package func cutOff() {
        self.testbed.simulator.network.partition(
            [self.cache.machine], from: self.testbed.cluster.machines)
    }

    package func restartCache() async throws {
        self.cache.machine.crash()
        self.cache.machine.restart()
        self.cache.start()
        try await self.testbed.wait("the cache node is ready") { _ in self.cache.isReady }
    }

    /// The bytes that the cache node's process has served without having had them.
    package var missBytes: UInt64? { self.cache.process?.slices.status.missBytes }

    /// Returns how many requests had an outcome, such as `leased`.
    package func requests(_ outcome: String) -> Int? {
        let prefix = "holdfast_cache_node_requests_total{outcome=\"\(outcome)\"} "
        let lines = self.cache.process?.registry.exposition.split(separator: "\n")
        return lines?.first { $0.hasPrefix(prefix) }.flatMap { Int($0.dropFirst(prefix.count)) }
    }

    /// Starts a request to the cache node, whose response the test reads when it chooses.
    package func open(
        _ line: String, as user: APIClient? = nil, headers: [String] = ["Connection: close"],
        body: [UInt8] = []
    ) async throws -> OpenRequest {
        try await OpenRequest(
            user ?? self.visitor, line, headers: headers, body: body, at: self.cache.machine)
    }
}

extension APIClient {
    /// Returns the target of a signed URL for a file's current version.
    package func signedURL(of id: String, _ options: JSONValue = [:]) async throws -> String {
        let url = try await self.expect(
            200, "POST download-urls", options.with(["files": [["id": .text(id)]]])
        ).string("files.0.origin_url")
        return "/" + url.split(separator: "/", maxSplits: 2)[2]
    }
}

extension APIResponse {
    /// The `Cache-Status` without the cache's name.
    package var cacheStatus: String {
        String((self.headers.text("cache-status") ?? "").dropFirst("Holdfast; ".count))
    }
}
