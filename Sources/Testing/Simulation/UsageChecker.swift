import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime

/// Recounts every drive's files, and checks that the reports of usage come to agree with that.
package enum UsageChecker {
    private static let maxAttempts = 30
    private static let pause: Duration = .seconds(4)

    /// Describes what is still wrong after two minutes. Call it once the cluster has healed.
    ///
    /// - Throws: `CancellationError` if the task is canceled.
    package static func violations(of cluster: SimulatedCluster, through machines: [SimulatedNode])
        async throws -> [String]
    {
        let client = SimulatedClient(cluster, bucket: cluster.settings.buckets[0])
        return try await client.violations(
            of: "usage", through: machines, attempts: Self.maxAttempts, pause: Self.pause
        ) { try await Self.check($0, deadline: $1) }
    }

    private static func check(_ cluster: ClusterClient, deadline: Instant) async throws -> [String]
    {
        let buckets = try await cluster.gather(deadline: deadline) {
            BucketsQuery(owner: nil, after: $0)
        }
        var (violations, fileBytes) = ([String](), UInt64(0))
        for drive in buckets where drive.isDrive {
            guard let owner = UserName(drive.owner.text) else { continue }
            let query = SpaceQuery(of: drive.name, for: owner, days: 1)
            // A removed user's drive has no root.
            guard let space = try await cluster.query(query, deadline: deadline).found else {
                continue
            }
            var expected: [ItemType: UInt64] = [:]
            for file in try await Self.files(in: drive.name, of: owner, cluster, deadline) {
                if let type = FileTypeCounts.countedType(of: file) {
                    expected[type, default: 0] += file.bytes
                }
            }
            let counted = Dictionary(
                uniqueKeysWithValues: (space.typeCounts?.types ?? []).map { ($0.type, $0.bytes) })
            if !space.history.isComplete || counted != expected {
                violations.append("the type counts of \(drive.name) differ from its files")
            }
            fileBytes += space.history.current.files
        }
        let query = UsageHistoryQuery(of: .cluster, days: 1, at: Timestamp(milliseconds: 0))
        let reported = try await cluster.query(query, deadline: deadline).found?.current.files ?? 0
        if reported != fileBytes {
            violations.append("the cluster reports \(reported) bytes of files, not \(fileBytes)")
        }
        return violations
    }

    /// Lists all files of a drive, with those in the trash.
    private static func files(
        in drive: BucketName, of owner: UserName, _ cluster: ClusterClient, _ deadline: Instant
    ) async throws -> [Item] {
        var items: [Item] = []
        var position: TrashPosition?
        repeat {
            let query = TrashQuery(of: drive, for: owner, after: position)
            let page = try await cluster.query(query, deadline: deadline).found
            items += page?.items.map(\.item) ?? []
            position = page?.next
        } while position != nil
        var folders = [ItemNumber.root] + items.filter(\.isFolder).map(\.number)
        while let folder = folders.popLast() {
            var after: [UInt8]?
            repeat {
                let query = ChildrenQuery(
                    of: ItemPath(from: folder), in: drive, for: owner, after: after,
                    limit: CatalogLimits.itemPage)
                let page = try await cluster.query(query, deadline: deadline).found
                let children = page?.children.items ?? []
                items += children
                folders += children.filter(\.isFolder).map(\.number)
                after = page?.children.next?.bytes
            } while after != nil
        }
        return items.filter { !$0.isFolder }
    }
}
