import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime

/// Checks that the global index becomes complete, and then lists what asking all groups finds.
package enum IndexChecker {
    private static let maxAttempts = 60

    /// Describes each list that is still wrong after a minute. Call it once the cluster has healed.
    ///
    /// - Throws: `CancellationError` if the task is canceled.
    package static func violations(of cluster: SimulatedCluster, through machines: [SimulatedNode])
        async throws -> [String]
    {
        let client = SimulatedClient(cluster, bucket: cluster.settings.buckets[0])
        return try await client.violations(
            of: "the index", through: machines, attempts: Self.maxAttempts, pause: .seconds(1)
        ) { try await Self.check($0, deadline: $1) }
    }

    private static func check(_ cluster: ClusterClient, deadline: Instant) async throws -> [String]
    {
        let index = cluster.index(deadline: deadline)
        var violations: [String] = []
        for user in try await cluster.users(deadline: deadline).map(\.user) where !user.isRemoved {
            let query = DirectoryQuery(
                user.name.text, kinds: [.user, .disabledUser], limit: CatalogLimits.usersPage)
            let found = try await index.search(query)
            if !found.users.contains(where: { $0.user.name == user.name }) {
                violations.append("the directory lacks \(user.name)")
            }
        }
        let buckets = try await cluster.gather(deadline: deadline) {
            BucketsQuery(owner: nil, after: $0)
        }
        let keys = try await cluster.accessKeys(deadline: deadline)
        for owner in Set(buckets.map(\.owner) + keys.map(\.owner)).sorted() {
            let listed = try await index.buckets(of: [owner]).map(\.name)
            if listed != buckets.filter({ $0.owner == owner }).map(\.name).sorted() {
                violations.append("the index lists only the buckets \(listed) of \(owner)")
            }
            if try await index.accessKeys(of: [owner]) != keys.filter({ $0.owner == owner }) {
                violations.append("the index lacks an access key of \(owner)")
            }
        }
        return violations
    }
}

extension SimulatedClient {
    /// Adds a user whom a bare command has created to the index at once, as an edge does.
    package func list(_ user: UserName, isAdministrator: Bool, through machine: SimulatedNode)
        async throws
    {
        let lists: [IndexList.Kind] = isAdministrator ? [.users, .administrators] : [.users]
        try await self.withAccess(on: machine) { access, _, deadline in
            await access.metadata.cluster.index(deadline: deadline)
                .expedite(lists.map { GlobalEntry(user, in: $0) })
        }?.get()
    }
}
