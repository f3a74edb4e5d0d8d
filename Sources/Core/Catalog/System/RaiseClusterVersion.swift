import OrderedStorage
import Primitives
import Wire

/// Raises the cluster's version if every node supports it, whether that node is up or down.
///
/// It also sets the version of a new cluster, which has no nodes yet.
@Wire public struct RaiseClusterVersion: Command {
    public static let rules = CommandRules(
        tag: 241, scope: .systemGroup, proposer: .operator, isIdempotent: true)

    @Label("to") public let version: ClusterVersion

    @Wire public enum Outcome: CommandOutcome {
        /// The cluster now has this version, which may be later than the requested one.
        @Tag(242) case clusterVersion(ClusterVersion)
        /// These nodes last ran an older release. Nothing changed.
        @Tag(243) @Limit(CatalogLimits.nodes) case nodesBehind([NodeID])
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var table = try VersionTable.stored(in: entry.view) ?? VersionTable()
        guard self.version > table.current else { return .clusterVersion(table.current) }
        let behind = try entry.view.nodes().filter(\.isPeer).map(\.id)
            .filter { table.newest(of: $0) < self.version }
        guard behind.isEmpty else { return .nodesBehind(behind) }
        table.current = self.version
        table.write(to: entry)
        return .clusterVersion(self.version)
    }
}
