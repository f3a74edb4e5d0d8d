import Catalog
import ClusterClient
import Health
import IORuntime
import Placement
import Primitives

/// Decides which chunks a restore writes as fragments, and whether the running stores have space.
/// The sizes are lower bounds, so nothing that would fit is refused.
struct RestoreSpace: Sendable {
    /// How long a store may take to start. One that takes longer counts as having no space.
    private static let startTimeout = Duration.seconds(10)
    private static let pollPeriod = Duration.milliseconds(500)

    private let layout: Layout?
    /// The cluster's coding, or `nil` to write only copies.
    var policy: CodingPolicy?
    private var freeBytes: [NodeID: UInt64] = [:]
    private var fragmentBytes: [NodeID: UInt64] = [:]
    /// The size of the chunks in each form, without their redundancy.
    var copiedBytes: UInt64 = 0
    private var codedBytes: UInt64 = 0

    /// - Parameter resumes: Whether what the stores already have is part of the restore.
    init(of cluster: ClusterClient, resumes: Bool = false) async {
        let stores = await Self.stores(of: cluster)
        self.layout = cluster.layout
        if let layout = self.layout, layout.coding?.policy.code.obstacle(on: layout.nodes) == nil {
            self.policy = layout.coding?.policy
        }
        for node in stores {
            guard let store = node.report?.store else { continue }
            self.freeBytes[NodeID(node.id)] = store.usableBytes &+ (resumes ? store.usedBytes : 0)
        }
    }

    /// Waits briefly until every store has measured its disks. A new cluster is ready before that.
    private static func stores(of cluster: ClusterClient) async -> [ClusterStatus.Member] {
        let end = cluster.loop.now + Self.startTimeout
        while true {
            let stores = await HealthMonitor(cluster).checkOnceConnected().nodes.filter {
                $0.roles.contains("store")
            }
            let areMeasured = stores.allSatisfy { node in
                node.report?.store?.disks.contains { $0.state == .opening } == false
            }
            if areMeasured || cluster.loop.now >= end { return stores }
            do { try await cluster.loop.sleep(for: Self.pollPeriod) } catch { return stores }
        }
    }

    /// Returns the home of each fragment, or none if the chunk is small or a home is down.
    func fragmentHomes(of key: ChunkKey, _ row: ChunkRow) -> [NodeID] {
        guard let policy = self.policy, row.sealedLength >= policy.minChunkBytes,
            let homes = self.layout?.fragmentHomes(of: key.name),
            homes.allSatisfy({ self.freeBytes[$0, default: 0] > 0 })
        else { return [] }
        return key.rotate(homes)
    }

    mutating func add(_ key: ChunkKey, _ row: ChunkRow) {
        let homes = self.fragmentHomes(of: key, row)
        guard !homes.isEmpty else { return self.copiedBytes += UInt64(row.sealedLength) }
        self.codedBytes += UInt64(row.sealedLength)
        for (id, home) in zip(self.policy?.code.fragments ?? [], homes) {
            self.fragmentBytes[home, default: 0] += row.sizeBytes(of: id)
        }
    }

    var fitsAsCopies: Bool { self.missingBytes(self.copiedBytes + self.codedBytes, [:]) == 0 }

    /// Throws unless everything fits.
    func check(formerCode: ErasureCode? = nil) throws {
        let missing = self.missingBytes(self.copiedBytes, self.fragmentBytes)
        guard missing > 0 else { return }
        throw BackupError.restoreRefused(
            .noSpace(missingBytes: missing, code: self.layout?.coding == nil ? formerCode : nil))
    }

    /// A fragment needs its home, while copies can go to any stores, at most one to each.
    ///
    /// Returns the bytes that don't fit. For example, two copies of 10 GB need 20 GB. Stores with
    /// 100 GB and 4 GB free can take only 10 GB and 4 GB of that, so 6 GB are missing.
    private func missingBytes(_ copied: UInt64, _ fragments: [NodeID: UInt64]) -> UInt64 {
        var missing = copied * UInt64(self.layout?.minCopies ?? 1)
        for (node, free) in self.freeBytes {
            missing -= min(missing, copied, free - min(free, fragments[node] ?? 0))
        }
        return fragments.reduce(missing) {
            $0 + $1.value - min($1.value, self.freeBytes[$1.key] ?? 0)
        }
    }
}
