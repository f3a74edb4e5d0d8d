import Primitives

/// The state of the cluster. Unknown numbers are `nil`.
@Memberwise package struct ClusterDocument: APIDocument {
    package let problems: [Problem]
    package let nodes: [NodeDocument]
    package let caches: [CacheDocument]
    package let copies: Int?
    package let toleratedLosses: Int?
    package let backupAgeSeconds: Int?
    package let repairs: Repairs
    package let tenants: [Usage]

    @Memberwise package struct Usage: APIDocument {
        package let name: String
        package let requests: UInt64
        package let bytes: UInt64
        package let rows: UInt64
        package let waitMilliseconds: UInt64
        package let refusals: UInt64
    }

    @Memberwise package struct Problem: APIDocument {
        package let check: String
        @Flattened package var health: HealthDocument
        package let details: [String]
    }

    @Memberwise package struct Repairs: APIDocument {
        package let missingCopies: UInt64
        package let missingBytes: UInt64
        package let chunksWithOneCopy: UInt64
        package let chunksWithoutCopy: UInt64
        package let uncountedGroups: Int
    }
}

/// A health check that fails.
@Memberwise package struct HealthDocument: ListedDocument {
    package static let listName = "problems"
    package let severity: String
    package let summary: String
    package let advice: String
}

/// A node other than a cache node.
@Memberwise package struct NodeDocument: APIDocument {
    package let id: Int
    package let zone: String
    package let address: String
    package let roles: [String]
    package let draining: Bool
    package let reachable: Bool
    package let staleSeconds: Int?
    package let disk: Disk?

    @Memberwise package struct Disk: APIDocument {
        package let size: UInt64
        package let free: UInt64
        package let chunkBytes: UInt64
        package let chunks: UInt64
    }
}

/// The cache of an edge or a cache node.
@Memberwise package struct CacheDocument: APIDocument {
    package let id: Int
    package let zone: String
    package let role: String
    package let up: Bool
    package let site: Site?
    package let hitRatio: Double?
    package let memoryBytes: UInt64
    package let diskBytes: UInt64
    package let originBytes: UInt64
    package let diskUsed: UInt64
    package let diskSize: UInt64

    @Memberwise package struct Site: APIDocument {
        package let url: String
        package let networks: [String]
        package let maxStalenessSeconds: Int
        package let forwarding: Bool
    }
}

/// The nodes that serve clients, and the caller's cache node.
@Memberwise package struct EdgesDocument: APIDocument {
    package let edges: [Edge]
    package let cacheURL: String?

    @Memberwise package struct Edge: APIDocument {
        package let id: Int
        package let zone: String
        package let role: String
        package let url: String
        package let up: Bool
    }
}
