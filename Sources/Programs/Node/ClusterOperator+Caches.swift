import Catalog
import ClusterClient
import Placement
import Primitives
import Settings
import Signing

extension ClusterOperator {
    /// Changes the settings of a cache node. They reach it within a few seconds.
    ///
    /// - Returns: The new settings.
    /// - Throws: `OperatorError.noSuchNode`, or `.refused` if the node isn't a cache node, or the
    ///   cluster's version is too old for a setting.
    package func changeCacheSite(
        of node: NodeID, _ change: (inout CacheSite) -> Void
    ) async throws -> CacheSite {
        let nodes = try await self.nodes()
        var record = try Self.find(node, in: nodes)
        guard var site = record.cacheSite else {
            throw OperatorError.refused(
                "node \(node) is not a cache node; see `holdfast node list`")
        }
        let url = site.url
        change(&site)
        if site.url != url { try OperatorAuthority.checkHasOwnHost(site, among: nodes) }
        record.cacheSite = site
        try await self.set(record.descriptor.state, of: record)
        return site
    }
}

extension CacheSite {
    /// The settings, as the command line shows them.
    package var summary: String {
        let networks = self.networks.map(\.description).joined(separator: " ")
        let text =
            "\(self.url), networks \(networks.isEmpty ? "none" : networks), "
            + "max staleness \(DurationText.format(self.maxStaleness.components.seconds)), "
            + "forwarding \(self.allowsForwarding ? "on" : "off")"
            + (self.redirectsLinks ? ", links redirected" : "")
        let location = self.location.map { ", location \($0)" } ?? ""
        return text + location + (self.attractsUsers ? ", signed-in on" : "")
    }
}
