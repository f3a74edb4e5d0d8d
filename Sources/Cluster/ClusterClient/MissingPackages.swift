import Catalog
import Health
import IORuntime
import Primitives

/// Finds out what edges lack for previews and search.
package struct MissingPackages: Sendable {
    private static let statusTimeout = Duration.milliseconds(500)

    private let cluster: ClusterClient

    package init(_ cluster: ClusterClient) { self.cluster = cluster }

    /// Returns the packages, with the number of files that wait for each.
    package func list(
        by deadline: Instant
    ) async throws(ClusterError) -> [ClusterStatus.MissingPackage] {
        var files: [UInt8: UInt64] = [:]
        for group in self.cluster.dataGroups {
            let answer = try await self.cluster.query(
                AwaitedPackagesQuery(), in: group, freshness: .linearizable, deadline: deadline)
            files.merge(answer.found?.files ?? [:]) { $0 &+ $1 }
        }
        return DecoderPackage.allCases.compactMap { awaited in
            files[awaited.rawValue].map {
                ClusterStatus.MissingPackage(name: awaited.title, files: $0)
            }
        }
    }

    /// Adds the missing packages to a status, unless the groups don't answer promptly. The status
    /// matters most when they can't.
    package func add(to status: inout ClusterStatus) async {
        guard status.groups.allSatisfy({ $0.leader != nil }) else { return }
        let deadline = self.cluster.loop.now + Self.statusTimeout
        do throws(ClusterError) {
            status.missingPackages = try await self.list(by: deadline)
        } catch {}
    }
}
