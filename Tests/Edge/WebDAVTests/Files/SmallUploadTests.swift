import ClusterClient
import HTTPSyntax
import Node
import SimulatedAPI
import StoreNode
import Telemetry
import TestSupport
import Testing

@Suite struct SmallUploadTests {
    @Test(.ci, arguments: [DAVClient.Dialect.plain, .nextcloud])
    func `a small PUT takes one command and no query, whoever holds locks`(
        dialect: DAVClient.Dialect
    ) throws {
        try DAVClient.run(dialect) { dora, carl in
            // Its queries would be counted too.
            await (try dora.api.testbed.node(dora.api.edge)).maintenance?.stop()
            try await dora.create("own/", "open")
            try await carl.create("shared/", "open")
            let id = try await carl.share("shared", with: dora)
            let shared = dialect == .plain ? "/dav/\(id)" : "shared (carl)"
            try await dora.api.eventually { try await dora.status("HEAD \(shared)") == 200 }
            for client in [dora, carl] { try await client.lock("open") }
            for folder in ["own", shared] {
                let file = "\(folder)/a"
                try await Self.put(201, file, dora)
                let etag = try await Self.put(204, file, dora)
                try await Self.put(204, file, dora, headers: ["If-Match": etag])
                try await Self.put(201, "\(folder)/b", dora, headers: ["If-None-Match": "*"])
                let token = try await dora.lock(file)
                // The error for the apps names the lock's holder.
                try await Self.put(423, file, dora, lookups: dialect == .nextcloud ? 1 : 0)
                try await Self.put(204, file, dora, headers: ["If": "(\(token))"])
            }
        }
    }

    /// Sends a PUT, checks the edge's calls to the groups, and returns the ETag.
    @discardableResult
    private static func put(
        _ status: Int, _ file: String, _ client: DAVClient, headers: [String: String] = [:],
        lookups: UInt64 = 0, sourceLocation: SourceLocation = #_sourceLocation
    ) async throws -> String {
        // Let the edge's caches of credentials and mounts expire, and fill them again, so that none
        // is refreshed during the request.
        try await client.api.wait(.seconds(2))
        try await client.expect(200, "GET open")
        let counters = try client.api.testbed.node(client.api.edge).cluster.counters
        let (commands, queries) = (counters.commands.value, counters.queries.value)
        let response = try await client.expect(
            status, "PUT \(file)", "new", headers: headers, sourceLocation: sourceLocation)
        expectEqual(
            [counters.commands.value - commands, counters.queries.value - queries], [1, lookups],
            sourceLocation: sourceLocation)
        return response.headers.text("etag") ?? ""
    }
}
