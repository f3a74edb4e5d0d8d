import APISchema
import Catalog
import TestSupport
import Testing

/// Checks in `openapi.yaml` that no list can grow without bounds.
@Suite(.short) struct ListBoundTests {
    /// The operations whose lists have neither pages nor a maximum, by what bounds them instead.
    private static let exceptions: [String: [String]] = [
        "the program's own tables": [
            "config", "cluster/health", "cluster/packages", "access",
        ],
        "the cluster's nodes": ["cluster", "edges"],
        "a limit that only the operator and failed requests can exceed": ["access-keys"],
        "the caller's drives and shares": [
            "mounts", "me/notifications", "notifications", "photos/months",
        ],
        "the size of one upload": ["uploads/{id}"],
        "merging the closest bursts": ["files/{id}/rewind/activity"],
    ]

    private static let paths = Schema(Schema.root)["paths"]

    private static func response(of operation: Schema) -> Schema {
        operation["responses"]["200"]["content"]["application/json"]["schema"]
    }

    private static func isUnbounded(_ operation: Schema) -> Bool {
        func hasOpenList(_ schema: Schema) -> Bool {
            if schema.type == "array" { return schema["maxItems"].text == nil }
            // A file's own lists, such as its parts, belong to that one item.
            return !schema.includes("Entry")
                && schema.properties.contains { hasOpenList($0.schema) }
        }
        let response = self.response(of: operation)
        let parameters = operation["parameters"].elements.compactMap { $0["name"].text }
        let hasPages =
            parameters.contains { ["cursor", "since"].contains($0) }
            && response.properties.contains { ["next_cursor", "cursor"].contains($0.name) }
        return !hasPages && hasOpenList(response)
    }

    @Test func `every list has pages or a maximum`() {
        let unbounded = Self.paths.keys.filter { Self.isUnbounded(Self.paths[$0]["get"]) }
        let excepted = Self.exceptions.values.joined().map { "/v1/\($0)" }
        #expect(Set(unbounded).symmetricDifference(excepted) == [])
    }

    @Test(arguments: [
        ("sessions", "sessions", CatalogLimits.sessionsPerUser),
        ("webhooks", "webhooks", Webhook.maxPerUser),
        ("teams/{name}", "members", CatalogLimits.usersPerTeam),
        ("files/{id}/locks", "locks", CatalogLimits.claimsPerDrive),
        ("files/{id}/links", "links", CatalogLimits.linksPerItem),
        ("files/{id}/access", "grants", CatalogLimits.listPage),
        ("files/{id}/access", "linked_folders", CatalogLimits.itemDepth),
        ("jobs", "jobs", CatalogLimits.jobsPerUser),
        ("favorites", "files", Favorites.maxCount),
    ])
    func `a documented maximum is the enforced one`(path: String, list: String, limit: Int) {
        let lists = Self.response(of: Self.paths["/v1/\(path)"]["get"]).properties
        #expect(lists.first { $0.name == list }?.schema["maxItems"].text == "\(limit)")
    }
}
