import Primitives

/// The whole cluster as one node sees it. It is the JSON at `/status/cluster`.
package struct ClusterStatus: Codable, Equatable, Sendable {
    /// The node whose view this is.
    package let node: UInt32
    /// All nodes except cache nodes and removed ones, in the order of their IDs.
    package var nodes: [Member] = []
    package var groups: [Group] = []
    /// The caches of edges and cache nodes, which only edges know. A cache node knows its own.
    package var caches: [Cache] = []
    /// The minimum number of copies of an acknowledged write, or `nil` if it is not known yet.
    package var copies: Int?
    /// How many nodes can fail while all are healthy, or `nil` if it is not known yet.
    package var toleratedLosses: Int?
    /// The last complete backup, or `nil` if there has been none.
    package var backup: Backup?
    /// The cluster's version, or `nil` if it is not known yet.
    package var clusterVersion: Version?
    /// The checks that fail, in the order of `HealthCheck`.
    package var problems: [HealthProblem] = []
    /// The tenants that have used the edges the most in the last minute, heaviest first.
    package var tenants: [TenantUsage] = []

    package init(node: UInt32) { self.node = node }

    package struct Member: Codable, Equatable, Sendable {
        package enum State: String, Codable, Sendable {
            case up
            /// It answers, but has not joined the cluster since it started.
            case joining
            /// It doesn't answer this node, but another node is connected to it.
            case unreachable
            /// It doesn't answer, and no node that does is connected to it.
            case down
        }

        package let id: UInt32
        package let zone: String
        package let address: String
        package let roles: [String]
        package let isDraining: Bool
        package var state = State.down
        /// The node's last report, however old.
        package var report: NodeReport?
        /// The age of the report if the node missed the latest request for one, otherwise `nil`.
        package var staleSeconds: UInt64?

        package init(id: UInt32, zone: String, address: String, roles: [String], isDraining: Bool) {
            self.id = id
            self.zone = zone
            self.address = address
            self.roles = roles
            self.isDraining = isDraining
        }

        package var isResponding: Bool { self.state == .up || self.state == .joining }
    }

    @Memberwise package struct Group: Codable, Equatable, Sendable {
        package let id: UInt32
        package var voters: [UInt32]
        package var leader: UInt32?
        /// Whether it has a leader, or an election has only just begun and can succeed.
        package var hasQuorum = false

        var majority: Int { self.voters.count / 2 + 1 }
    }

    @Memberwise package struct Version: Codable, Equatable, Sendable {
        package let current: UInt16
        /// The newest version that every node supports.
        package let supported: UInt16
    }

    @Memberwise package struct Backup: Codable, Equatable, Sendable {
        /// Negative if a clock that was ahead dated the backup.
        package let ageSeconds: Int64
        /// The age beyond which it is too old.
        package let maxAgeSeconds: UInt64
    }

    /// The cache of an edge or a cache node. The bytes are those served since its process started.
    @Memberwise package struct Cache: Codable, Equatable, Sendable {
        package let node: UInt32
        package let zone: String
        /// Either `edge` or `cache`.
        package let role: String
        package let isUp: Bool
        /// The share of reads that were hits, or `nil` before the first read.
        package var hitPercent: Int?
        package var memoryBytes: UInt64 = 0
        package var diskBytes: UInt64 = 0
        package var originBytes: UInt64 = 0
        package var diskUsedBytes: UInt64 = 0
        package var diskLimitBytes: UInt64 = 0
    }

    package var isDegraded: Bool { !self.problems.isEmpty }

    /// The reports of the nodes that respond.
    package var reports: [NodeReport] { self.nodes.filter(\.isResponding).compactMap(\.report) }

    /// The pending copies of the data groups whose leaders have reported them.
    package var repairs: NodeReport.Repairs {
        self.groups.compactMap { self.leaderReplica(of: $0)?.repairs }
            .reduce(into: NodeReport.Repairs()) { $0.add($1) }
    }

    /// The data groups that `repairs` leaves out. Group 0 has no chunks.
    package var uncountedGroups: [UInt32] {
        self.groups.filter { $0.id != 0 && self.leaderReplica(of: $0)?.repairs == nil }.map(\.id)
    }

    /// Whether `repairs` is complete. A new leader first has to count its group's missing copies.
    package var hasCountedCopies: Bool { self.uncountedGroups.isEmpty && !self.repairs.isCounting }

    /// Returns the replica of a group's leader, if that responds.
    package func leaderReplica(of group: Group) -> NodeReport.Replica? {
        self.nodes.first { $0.id == group.leader && $0.isResponding }?.report?.replica(of: group.id)
    }
}
