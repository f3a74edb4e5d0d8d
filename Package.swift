// swift-tools-version: 6.2
// The modules and their dependencies. `ops/design/ARCHITECTURE.md` says what each module is for.
// `TidyTests` checks that each list matches the module's imports, and that imports point down.
import CompilerPluginSupport
import Foundation
import PackageDescription

let package = Package(
    name: "holdfast",
    products: [.executable(name: "holdfast", targets: ["holdfast"])],
    targets: [
        // MARK: C
        .systemLibrary(
            name: "CRocksDB", path: "Sources/C/CRocksDB", providers: [.apt(["librocksdb-dev"])]),
        .systemLibrary(
            name: "COpenSSL", path: "Sources/C/COpenSSL", providers: [.apt(["libssl-dev"])]),
        .systemLibrary(name: "CZstd", path: "Sources/C/CZstd", providers: [.apt(["libzstd-dev"])]),
        .systemLibrary(
            name: "CNghttp2", path: "Sources/C/CNghttp2", providers: [.apt(["libnghttp2-dev"])]),
        .systemLibrary(name: "CZlib", path: "Sources/C/CZlib", providers: [.apt(["zlib1g-dev"])]),
        .systemLibrary(
            name: "CUTF8Proc", path: "Sources/C/CUTF8Proc", providers: [.apt(["libutf8proc-dev"])]),
        .systemLibrary(
            name: "CStemmer", path: "Sources/C/CStemmer", providers: [.apt(["libstemmer-dev"])]),
        .systemLibrary(
            name: "CUchardet", path: "Sources/C/CUchardet", providers: [.apt(["libuchardet-dev"])]),
        .systemLibrary(name: "CISAL", path: "Sources/C/CISAL", providers: [.apt(["libisal-dev"])]),
        .target(
            name: "CLinux", dependencies: ["COpenSSL"], path: "Sources/C/CLinux",
            linkerSettings: [.linkedLibrary("crypto")]),
        .target(
            name: "CChecksum", path: "Sources/C/CChecksum", linkerSettings: [.linkedLibrary("isal")]
        ),
        .target(name: "CHooks", path: "Sources/C/CHooks"),
        .target(
            name: "CSimulation", dependencies: ["CHooks", "COpenSSLShim"],
            path: "Sources/C/CSimulation"),
        .target(
            name: "CSeededRandom", dependencies: ["COpenSSL"], path: "Sources/C/CSeededRandom",
            linkerSettings: [.linkedLibrary("crypto")]),
        .target(name: "CFuzzing", path: "Sources/C/CFuzzing"),
        .target(
            name: "CThumbnail", path: "Sources/C/CThumbnail",
            linkerSettings: [.linkedLibrary("m")]),
        .target(name: "CCurlShim", path: "Sources/C/CCurlShim"),
        .target(
            name: "CGeoIPShim", path: "Sources/C/CGeoIPShim",
            linkerSettings: [.linkedLibrary("maxminddb"), .linkedLibrary("m")]),
        .target(
            name: "CRocksDBShim", dependencies: ["CRocksDB"], path: "Sources/C/CRocksDBShim",
            cxxSettings: [.unsafeFlags(["-fno-rtti"])],
            linkerSettings: [.linkedLibrary("rocksdb"), .linkedLibrary("stdc++")]),
        .target(
            name: "COpenSSLShim", dependencies: ["COpenSSL"], path: "Sources/C/COpenSSLShim",
            linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
        .target(
            name: "CZstdShim", dependencies: ["CZstd"], path: "Sources/C/CZstdShim",
            linkerSettings: [.linkedLibrary("zstd")]),

        // MARK: Base
        .macro(name: "Macros", path: "Sources/Base/Macros"),
        .target(
            name: "OrderedStorage", dependencies: ["Primitives"],
            path: "Sources/Base/OrderedStorage"),
        .target(
            name: "Primitives", dependencies: ["CChecksum", "CHooks", "CUTF8Proc", "Macros"],
            path: "Sources/Base/Primitives"),
        .target(name: "Telemetry", dependencies: ["Primitives"], path: "Sources/Base/Telemetry"),
        .target(name: "Wire", dependencies: ["Primitives"], path: "Sources/Base/Wire"),

        // MARK: Core
        .target(
            name: "APIDocuments", dependencies: ["Formats", "HTTPSyntax", "Primitives"],
            path: "Sources/Core/APIDocuments"),
        .target(
            name: "CachePolicy", dependencies: ["Primitives", "Wire"],
            path: "Sources/Core/CachePolicy"),
        .target(
            name: "Catalog",
            dependencies: [
                "Formats", "HTTPSyntax", "Mail", "OrderedStorage", "Placement", "Primitives",
                "Signing", "Wire",
            ], path: "Sources/Core/Catalog"),
        .target(
            name: "ChunkProtocol", dependencies: ["CISAL", "Placement", "Primitives", "Wire"],
            path: "Sources/Core/ChunkProtocol"),
        .target(
            name: "Consensus", dependencies: ["Primitives", "Wire"], path: "Sources/Core/Consensus"),
        .target(
            name: "Delta", dependencies: ["CChecksum", "Primitives"], path: "Sources/Core/Delta"),
        .target(
            name: "Formats", dependencies: ["CStemmer", "CUchardet", "Primitives"],
            path: "Sources/Core/Formats"),
        .target(name: "HTTPSyntax", dependencies: ["Primitives"], path: "Sources/Core/HTTPSyntax"),
        .target(name: "Health", dependencies: ["Primitives", "Wire"], path: "Sources/Core/Health"),
        .target(
            name: "Mail", dependencies: ["HTTPSyntax", "Primitives", "Telemetry"],
            path: "Sources/Core/Mail"),
        .target(
            name: "OpenID", dependencies: ["Formats", "Primitives"], path: "Sources/Core/OpenID"),
        .target(
            name: "Placement", dependencies: ["Primitives", "Wire"], path: "Sources/Core/Placement"),
        .target(
            name: "Signing", dependencies: ["Formats", "Primitives", "Wire"],
            path: "Sources/Core/Signing"),
        .target(
            name: "SyncPlan", dependencies: ["OrderedStorage", "Primitives", "Wire"],
            path: "Sources/Core/SyncPlan"),

        // MARK: Runtime
        .target(
            name: "Compression", dependencies: ["CZlib", "CZstd", "CZstdShim", "Primitives"],
            path: "Sources/Runtime/Compression"),
        .target(
            name: "Cryptography",
            dependencies: ["COpenSSL", "COpenSSLShim", "IORuntime", "Primitives", "Signing"],
            path: "Sources/Runtime/Cryptography"),
        .target(
            name: "CurlMail", dependencies: ["CCurlShim", "Mail", "Primitives", "Telemetry"],
            path: "Sources/Runtime/CurlMail"),
        .target(
            name: "GeoIP", dependencies: ["CGeoIPShim", "Catalog", "IORuntime", "Signing"],
            path: "Sources/Runtime/GeoIP"),
        .target(
            name: "HTTPTransport",
            dependencies: [
                "CNghttp2", "Cryptography", "HTTPSyntax", "IORuntime", "Primitives", "Signing",
            ], path: "Sources/Runtime/HTTPTransport"),
        .target(
            name: "IORuntime", dependencies: ["CLinux", "Primitives"],
            path: "Sources/Runtime/IORuntime"),
        .target(
            name: "PeerTransport",
            dependencies: ["Cryptography", "IORuntime", "Primitives", "Telemetry", "Wire"],
            path: "Sources/Runtime/PeerTransport"),
        .target(
            name: "RocksStore",
            dependencies: ["CRocksDB", "CRocksDBShim", "OrderedStorage", "Primitives"],
            path: "Sources/Runtime/RocksStore"),

        // MARK: Cluster
        .target(
            name: "ACME",
            dependencies: [
                "Catalog", "Cryptography", "Formats", "HTTPSyntax", "HTTPTransport", "IORuntime",
                "Primitives", "Telemetry", "Wire",
            ], path: "Sources/Cluster/ACME"),
        .target(
            name: "ChunkStore",
            dependencies: [
                "CachePolicy", "ChunkProtocol", "Formats", "Health", "IORuntime", "OrderedStorage",
                "Primitives", "Telemetry",
            ], path: "Sources/Cluster/ChunkStore"),
        .target(
            name: "ClusterClient",
            dependencies: [
                "CachePolicy", "Catalog", "ChunkProtocol", "Cryptography", "GeoIP", "HTTPTransport",
                "Health", "IORuntime", "OrderedStorage", "PeerTransport", "Placement", "Primitives",
                "Signing", "Telemetry", "Wire",
            ], path: "Sources/Cluster/ClusterClient"),
        .target(
            name: "Integrations",
            dependencies: [
                "ACME", "Catalog", "ClusterClient", "Cryptography", "Formats", "HTTPSyntax",
                "HTTPTransport", "Health", "IORuntime", "Mail", "MetaNode", "OpenID",
                "OrderedStorage", "PeerTransport", "Primitives", "Telemetry", "Wire",
            ], path: "Sources/Cluster/Integrations"),
        .target(
            name: "MetaNode",
            dependencies: [
                "CachePolicy", "Catalog", "ChunkProtocol", "ClusterClient", "Consensus",
                "Cryptography", "Health", "IORuntime", "OrderedStorage", "PeerTransport",
                "Placement", "Primitives", "Signing", "Telemetry", "Wire",
            ], path: "Sources/Cluster/MetaNode"),
        .target(
            name: "StoreNode",
            dependencies: [
                "Catalog", "ChunkProtocol", "ChunkStore", "ClusterClient", "Health", "IORuntime",
                "PeerTransport", "Placement", "Primitives", "Telemetry", "Wire",
            ], path: "Sources/Cluster/StoreNode"),

        // MARK: Web
        // The target's path includes `app`, so that SwiftPM notices added and removed files.
        .target(
            name: "WebApp", path: "Sources/Web", exclude: ["app", "Plugin", "README.md"],
            plugins: ["BundleWebApp"]),
        .plugin(
            name: "BundleWebApp", capability: .buildTool(), path: "Sources/Web/Plugin",
            exclude: ["bundle"]),

        // MARK: Edge
        .target(
            name: "CacheNode",
            dependencies: [
                "CachePolicy", "Catalog", "ClusterClient", "Cryptography", "EdgeNode", "FilesAPI",
                "Formats", "Gateway", "HTTPSyntax", "HTTPTransport", "IORuntime", "ObjectAccess",
                "Primitives", "SignedURLs", "Signing", "Telemetry", "Wire",
            ], path: "Sources/Edge/CacheNode"),
        .target(
            name: "DriveAccess",
            dependencies: [
                "CachePolicy", "Catalog", "ClusterClient", "Cryptography", "Formats", "IORuntime",
                "ObjectAccess", "Primitives", "Signing", "Telemetry", "Wire",
            ], path: "Sources/Edge/DriveAccess"),
        .target(
            name: "EdgeNode",
            dependencies: [
                "Catalog", "ClusterClient", "Cryptography", "DriveAccess", "FilesAPI", "Gateway",
                "HTTPSyntax", "HTTPTransport", "IORuntime", "NextcloudAPI", "ObjectAccess",
                "PeerTransport", "Primitives", "S3API", "SignedURLs", "Signing", "Telemetry",
                "WebDAV", "WebUI", "Wire",
            ], path: "Sources/Edge/EdgeNode"),
        .target(
            name: "FilesAPI",
            dependencies: [
                "APIDocuments", "Catalog", "ClusterClient", "Compression", "Cryptography", "Delta",
                "DriveAccess", "Formats", "Gateway", "HTTPSyntax", "HTTPTransport", "Health",
                "IORuntime", "ObjectAccess", "Placement", "Primitives", "Signing", "WebApp", "Wire",
            ], path: "Sources/Edge/FilesAPI"),
        .target(
            name: "Gateway",
            dependencies: [
                "APIDocuments", "CachePolicy", "Catalog", "ClusterClient", "Compression",
                "Cryptography", "Delta",
                "DriveAccess", "Formats", "HTTPSyntax", "HTTPTransport", "IORuntime",
                "ObjectAccess", "Primitives", "Signing", "Telemetry", "Wire",
            ], path: "Sources/Edge/Gateway"),
        .target(
            name: "NextcloudAPI",
            dependencies: [
                "Catalog", "ClusterClient", "Compression", "Cryptography", "DriveAccess", "Formats",
                "Gateway", "HTTPSyntax", "HTTPTransport", "IORuntime", "ObjectAccess", "Primitives",
                "Signing", "Telemetry", "WebApp", "WebDAV",
            ], path: "Sources/Edge/NextcloudAPI"),
        .target(
            name: "ObjectAccess",
            dependencies: [
                "CachePolicy", "Catalog", "ChunkProtocol", "ClusterClient", "Compression",
                "Cryptography", "IORuntime", "PeerTransport", "Placement", "Primitives",
                "Signing", "Telemetry", "Wire",
            ], path: "Sources/Edge/ObjectAccess"),
        .target(
            name: "S3API",
            dependencies: [
                "Catalog", "Cryptography", "DriveAccess", "Formats", "Gateway", "HTTPSyntax",
                "HTTPTransport", "IORuntime", "ObjectAccess", "Primitives", "Signing", "Wire",
            ], path: "Sources/Edge/S3API"),
        .target(
            name: "SignedURLs",
            dependencies: [
                "Catalog", "ClusterClient", "Cryptography", "DriveAccess", "Formats", "Gateway",
                "HTTPSyntax",
                "HTTPTransport", "IORuntime", "ObjectAccess", "Primitives", "Signing",
            ], path: "Sources/Edge/SignedURLs"),
        .target(
            name: "WebDAV",
            dependencies: [
                "CachePolicy", "Catalog", "DriveAccess", "Formats", "Gateway", "HTTPSyntax",
                "HTTPTransport", "IORuntime", "ObjectAccess", "Primitives", "SyncPlan",
            ], path: "Sources/Edge/WebDAV"),
        .target(
            name: "WebUI",
            dependencies: [
                "APIDocuments", "Catalog", "ClusterClient", "Compression", "Cryptography",
                "DriveAccess", "Formats", "Gateway", "HTTPSyntax", "HTTPTransport", "IORuntime",
                "ObjectAccess", "Primitives", "WebApp",
            ], path: "Sources/Edge/WebUI"),

        // MARK: Client
        .target(
            name: "FileClient",
            dependencies: [
                "APIDocuments", "Compression", "Cryptography", "Delta", "Formats", "HTTPSyntax",
                "HTTPTransport", "Health", "IORuntime", "Primitives", "Signing", "SyncPlan",
                "Telemetry",
            ], path: "Sources/Client/FileClient"),
        .target(
            name: "SyncAgent",
            dependencies: [
                "Cryptography", "FileClient", "Formats", "IORuntime", "OrderedStorage",
                "Primitives", "SyncPlan",
            ], path: "Sources/Client/SyncAgent"),

        // MARK: Programs
        .target(
            name: "Backup",
            dependencies: [
                "Catalog", "ChunkProtocol", "ClusterClient", "Compression", "Cryptography",
                "DriveAccess", "FileClient", "Formats", "HTTPSyntax", "HTTPTransport", "Health",
                "IORuntime", "MetaNode", "ObjectAccess", "OrderedStorage", "PeerTransport",
                "Placement", "Primitives", "Signing", "Telemetry", "Wire",
            ], path: "Sources/Programs/Backup"),
        .target(
            name: "Export",
            dependencies: [
                "Backup", "Catalog", "ChunkProtocol", "ChunkStore", "Consensus", "Cryptography",
                "IORuntime", "MetaNode", "OrderedStorage", "Placement", "Primitives", "Wire",
            ], path: "Sources/Programs/Export"),
        .target(
            name: "Node",
            dependencies: [
                "ACME", "Backup", "CacheNode", "CachePolicy", "Catalog", "ChunkProtocol",
                "ChunkStore", "ClusterClient", "Consensus", "Cryptography", "DriveAccess",
                "EdgeNode", "Formats", "Gateway", "HTTPSyntax", "HTTPTransport", "Health",
                "IORuntime", "Integrations", "Mail", "MetaNode", "ObjectAccess", "OrderedStorage",
                "PeerTransport", "Placement", "Primitives", "Settings", "Signing", "StoreNode",
                "Telemetry", "Wire",
            ], path: "Sources/Programs/Node"),
        .target(
            name: "Settings",
            dependencies: [
                "FileClient", "Formats", "HTTPTransport", "IORuntime", "Primitives", "Telemetry",
            ], path: "Sources/Programs/Settings"),
        .executableTarget(
            name: "holdfast",
            dependencies: [
                "APIDocuments", "Backup", "CThumbnail", "Catalog", "ChunkStore", "ClusterClient",
                "Cryptography", "CurlMail", "DriveAccess", "EdgeNode", "Export", "FileClient",
                "Formats", "Gateway", "HTTPSyntax", "HTTPTransport", "Health", "IORuntime", "Node",
                "OrderedStorage", "Placement", "Primitives", "RocksStore", "Settings", "Signing",
                "StoreNode", "SyncAgent", "SyncPlan", "Telemetry",
            ], path: "Sources/Programs/holdfast",
            // The allocator. The package with its unversioned name would bring a profiler too.
            linkerSettings: [.linkedLibrary(":libtcmalloc_minimal.so.4")],
            plugins: ["RecordCommit"]),
        .plugin(
            name: "RecordCommit", capability: .buildTool(), path: "ops/packaging/RecordCommit",
            exclude: ["record-commit"]),

        // MARK: Testing
        .target(
            name: "APITesting",
            dependencies: [
                "Cryptography", "Formats", "HTTPSyntax", "HTTPTransport", "IORuntime", "Primitives",
                "Signing",
            ], path: "Sources/Testing/APITesting"),
        .target(
            name: "ChaosKit",
            dependencies: [
                "APITesting", "ChunkProtocol", "FileClient", "Formats", "HTTPSyntax",
                "HTTPTransport", "Health", "IORuntime", "Linearizability", "Primitives",
                "Telemetry",
            ], path: "Sources/Testing/ChaosKit"),
        .target(
            name: "RaftSimulation", dependencies: ["Consensus", "Primitives"],
            path: "Sources/Testing/RaftSimulation"),
        .target(
            name: "Linearizability", dependencies: ["Formats", "Primitives"],
            path: "Sources/Testing/Linearizability"),
        .target(
            name: "SimulatedRuntime",
            dependencies: [
                "CHooks", "CSimulation", "Cryptography", "IORuntime", "OrderedStorage",
                "Primitives",
            ], path: "Sources/Testing/SimulatedRuntime"),
        .target(
            name: "Simulation",
            dependencies: [
                "APITesting", "CSeededRandom", "CacheNode", "Catalog", "ChunkProtocol",
                "ChunkStore", "ClusterClient", "Consensus", "Cryptography", "DriveAccess",
                "EdgeNode", "FileClient", "HTTPTransport", "Health", "IORuntime", "Linearizability",
                "Mail", "MetaNode", "Node", "ObjectAccess", "OrderedStorage", "Placement",
                "Primitives", "Settings", "Signing", "SimulatedRuntime", "StoreNode", "Telemetry",
                "Wire",
            ], path: "Sources/Testing/Simulation"),
        .target(
            name: "RequestSamples",
            dependencies: [
                "Compression", "Cryptography", "FilesAPI", "HTTPSyntax", "IORuntime", "Primitives",
                "S3API", "Signing", "SimulatedRuntime", "Simulation",
            ], path: "Sources/Testing/RequestSamples"),
        .target(
            name: "Workloads",
            dependencies: [
                "APIDocuments", "APITesting", "Backup", "Catalog", "ClusterClient", "Cryptography",
                "Delta", "Export", "FileClient", "Formats", "HTTPSyntax", "Health", "IORuntime",
                "MetaNode", "Node", "ObjectAccess", "OrderedStorage", "Primitives",
                "SimulatedRuntime", "Simulation", "SyncAgent", "SyncPlan", "Telemetry",
            ], path: "Sources/Testing/Workloads"),
        .executableTarget(
            name: "holdfast-bench",
            dependencies: [
                "Catalog", "ClusterClient", "Cryptography", "Formats", "IORuntime", "Node",
                "Placement", "Primitives", "Settings",
            ], path: "Sources/Testing/holdfast-bench"),
        .executableTarget(
            name: "holdfast-chaos",
            dependencies: ["ChaosKit", "IORuntime", "Linearizability", "Primitives", "Settings"],
            path: "Sources/Testing/holdfast-chaos"),
        .executableTarget(
            name: "holdfast-fuzz",
            dependencies: [
                "APIDocuments", "APITesting", "Backup", "CFuzzing", "CachePolicy", "Catalog",
                "ChunkProtocol", "ChunkStore", "ClusterClient", "Compression", "Consensus",
                "Cryptography", "Delta", "FileClient", "Formats", "HTTPSyntax", "HTTPTransport",
                "Health", "IORuntime", "MetaNode", "NextcloudAPI", "Node", "ObjectAccess", "OpenID",
                "OrderedStorage", "PeerTransport", "Placement", "Primitives", "RequestSamples",
                "S3API", "Settings",
                "Signing", "SimulatedRuntime", "Simulation", "StoreNode", "SyncAgent", "SyncPlan",
                "Telemetry", "WebDAV", "Wire", "Workloads",
            ], path: "Sources/Testing/holdfast-fuzz"),
        .executableTarget(
            name: "holdfast-simulate",
            dependencies: [
                "IORuntime", "Primitives", "RaftSimulation", "Settings", "SimulatedRuntime",
                "Simulation", "Workloads",
            ], path: "Sources/Testing/holdfast-simulate"),

        // MARK: Test support
        .target(
            name: "CatalogSupport", dependencies: ["Catalog", "OrderedStorage", "Primitives"],
            path: "Tests/Support/CatalogSupport"),
        .target(
            name: "ChunkSupport",
            dependencies: [
                "ChunkProtocol", "ChunkStore", "Health", "IORuntime", "Primitives",
                "SimulatedRuntime", "Telemetry",
            ], path: "Tests/Support/ChunkSupport"),
        .target(
            name: "SimulatedAPI",
            dependencies: [
                "APIDocuments", "APITesting", "Catalog", "ClusterClient", "Cryptography",
                "DriveAccess", "EdgeNode", "FileClient", "Formats", "Gateway", "HTTPSyntax",
                "HTTPTransport", "Health", "IORuntime", "Integrations", "Mail", "MetaNode", "Node",
                "ObjectAccess", "OrderedStorage", "Primitives", "Signing", "SimulatedRuntime",
                "Simulation", "Telemetry", "TestSupport", "Wire",
            ], path: "Tests/Support/SimulatedAPI"),
        .target(
            name: "Exploration",
            dependencies: [
                "Catalog", "ClusterClient", "Consensus", "IORuntime", "Node", "Primitives",
                "RaftSimulation",
            ], path: "Tests/Support/Exploration"),
        .target(
            name: "MemoryIO", dependencies: ["IORuntime", "Primitives"],
            path: "Tests/Support/MemoryIO"),
        .target(
            name: "StoreContract", dependencies: ["OrderedStorage", "Primitives"],
            path: "Tests/Support/StoreContract"),
        .target(
            name: "APISchema", dependencies: ["Formats", "TestSupport"],
            path: "Tests/Support/APISchema"),
        .target(name: "TestSupport", path: "Tests/Support/TestSupport"),

        // MARK: Tests
        .testTarget(
            name: "OrderedStorageTests",
            dependencies: ["OrderedStorage", "Primitives", "StoreContract", "TestSupport"],
            path: "Tests/Base/OrderedStorageTests"),
        .testTarget(
            name: "PrimitivesTests", dependencies: ["Primitives"],
            path: "Tests/Base/PrimitivesTests"),
        .testTarget(
            name: "TelemetryTests", dependencies: ["Primitives", "Telemetry"],
            path: "Tests/Base/TelemetryTests"),
        .testTarget(
            name: "WireTests", dependencies: ["Primitives", "TestSupport", "Wire"],
            path: "Tests/Base/WireTests"),
        .testTarget(
            name: "APIDocumentsTests",
            dependencies: ["APIDocuments", "APISchema", "FilesAPI", "Formats", "HTTPSyntax"],
            path: "Tests/Core/APIDocumentsTests"),
        .testTarget(
            name: "CachePolicyTests",
            dependencies: ["CachePolicy", "Primitives", "TestSupport", "Wire"],
            path: "Tests/Core/CachePolicyTests"),
        .testTarget(
            name: "CatalogTests",
            dependencies: [
                "Catalog", "CatalogSupport", "ClusterClient", "Formats", "OrderedStorage",
                "PeerTransport", "Placement", "Primitives", "Signing", "TestSupport", "Wire",
            ], path: "Tests/Core/CatalogTests", resources: [.copy("Recordings")]),
        .testTarget(
            name: "ChunkProtocolTests",
            dependencies: ["ChunkProtocol", "Placement", "Primitives", "Wire"],
            path: "Tests/Core/ChunkProtocolTests"),
        .testTarget(
            name: "ConsensusTests",
            dependencies: ["Consensus", "Primitives", "RaftSimulation", "TestSupport", "Wire"],
            path: "Tests/Core/ConsensusTests", resources: [.copy("Scripts")]),
        .testTarget(
            name: "DeltaTests", dependencies: ["Cryptography", "Delta", "Primitives"],
            path: "Tests/Core/DeltaTests"),
        .testTarget(
            name: "FormatsTests", dependencies: ["CStemmer", "Formats", "Primitives"],
            path: "Tests/Core/FormatsTests"),
        .testTarget(
            name: "HTTPSyntaxTests", dependencies: ["HTTPSyntax", "Primitives", "TestSupport"],
            path: "Tests/Core/HTTPSyntaxTests"),
        .testTarget(
            name: "HealthTests", dependencies: ["Health", "Primitives", "TestSupport", "Wire"],
            path: "Tests/Core/HealthTests"),
        .testTarget(
            name: "MailTests", dependencies: ["Mail", "Primitives"], path: "Tests/Core/MailTests"),
        .testTarget(
            name: "OpenIDTests", dependencies: ["Cryptography", "Formats", "OpenID", "Primitives"],
            path: "Tests/Core/OpenIDTests"),
        .testTarget(
            name: "PlacementTests", dependencies: ["Placement", "Primitives", "Wire"],
            path: "Tests/Core/PlacementTests"),
        .testTarget(
            name: "SigningTests",
            dependencies: ["Cryptography", "Primitives", "Signing", "TestSupport", "Wire"],
            path: "Tests/Core/SigningTests"),
        .testTarget(
            name: "SyncPlanTests",
            dependencies: ["OrderedStorage", "Primitives", "SyncPlan", "TestSupport", "Wire"],
            path: "Tests/Core/SyncPlanTests"),
        .testTarget(
            name: "CompressionTests", dependencies: ["Compression", "Primitives"],
            path: "Tests/Runtime/CompressionTests"),
        .testTarget(
            name: "CryptographyTests",
            dependencies: [
                "COpenSSL", "Cryptography", "IORuntime", "MemoryIO", "Primitives", "TestSupport",
            ],
            path: "Tests/Runtime/CryptographyTests"),
        .testTarget(
            name: "HTTPTransportTests",
            dependencies: [
                "CNghttp2", "Cryptography", "HTTPSyntax", "HTTPTransport", "IORuntime", "MemoryIO",
                "Primitives", "Signing", "SimulatedRuntime", "TestSupport",
            ], path: "Tests/Runtime/HTTPTransportTests"),
        .testTarget(
            name: "IORuntimeTests",
            dependencies: [
                "CLinux", "IORuntime", "Primitives", "SimulatedRuntime", "TestSupport",
            ], path: "Tests/Runtime/IORuntimeTests"),
        .testTarget(
            name: "PeerTransportTests",
            dependencies: [
                "Cryptography", "IORuntime", "PeerTransport", "Primitives", "SimulatedRuntime",
                "Telemetry", "TestSupport", "Wire",
            ], path: "Tests/Runtime/PeerTransportTests"),
        .testTarget(
            name: "RocksStoreTests",
            dependencies: [
                "OrderedStorage", "Primitives", "RocksStore", "StoreContract", "TestSupport",
            ],
            path: "Tests/Runtime/RocksStoreTests"),
        .testTarget(
            name: "ACMETests",
            dependencies: [
                "Catalog", "ClusterClient", "Cryptography", "Formats", "HTTPSyntax", "Health",
                "IORuntime", "MetaNode", "Node", "ObjectAccess", "Primitives", "SimulatedAPI",
                "SimulatedRuntime", "Simulation", "TestSupport",
            ], path: "Tests/Cluster/ACMETests"),
        .testTarget(
            name: "ChunkStoreTests",
            dependencies: [
                "ChunkProtocol", "ChunkStore", "ChunkSupport", "Health", "IORuntime",
                "OrderedStorage", "PeerTransport", "Primitives", "RocksStore", "SimulatedRuntime",
                "StoreNode", "Telemetry", "TestSupport", "Wire",
            ], path: "Tests/Cluster/ChunkStoreTests"),
        .testTarget(
            name: "ClusterClientTests",
            dependencies: [
                "CachePolicy", "Catalog", "CatalogSupport", "ChunkProtocol", "ClusterClient",
                "IORuntime", "OrderedStorage", "PeerTransport", "Placement", "Primitives",
                "Signing", "SimulatedRuntime", "Telemetry", "TestSupport", "Wire",
            ], path: "Tests/Cluster/ClusterClientTests"),
        .testTarget(
            name: "IntegrationsTests",
            dependencies: [
                "Catalog", "ClusterClient", "Cryptography", "DriveAccess", "Formats", "HTTPSyntax",
                "HTTPTransport", "Health", "IORuntime", "Mail", "MetaNode", "Node", "ObjectAccess",
                "Primitives", "Signing", "SimulatedAPI", "SimulatedRuntime", "Simulation",
                "Telemetry", "TestSupport", "Wire",
            ], path: "Tests/Cluster/IntegrationsTests"),
        .testTarget(
            name: "MetaNodeTests",
            dependencies: [
                "Catalog", "CatalogSupport", "ChunkProtocol", "ClusterClient", "Consensus",
                "Cryptography", "Formats", "Health", "IORuntime", "Integrations", "MetaNode",
                "Node", "ObjectAccess", "OrderedStorage", "PeerTransport", "Placement",
                "Primitives", "SimulatedAPI", "SimulatedRuntime", "Simulation", "Telemetry",
                "TestSupport", "Wire",
            ], path: "Tests/Cluster/MetaNodeTests"),
        .testTarget(
            name: "StoreNodeTests",
            dependencies: [
                "Catalog", "ChunkProtocol", "ChunkStore", "ChunkSupport", "PeerTransport",
                "Placement", "Primitives", "SimulatedRuntime", "StoreNode", "Wire",
            ], path: "Tests/Cluster/StoreNodeTests"),
        .testTarget(
            name: "CacheNodeTests",
            dependencies: [
                "CacheNode", "Catalog", "ClusterClient", "Cryptography", "EdgeNode", "Formats",
                "Gateway", "HTTPSyntax", "HTTPTransport", "IORuntime", "Node", "ObjectAccess",
                "Primitives", "Signing", "SimulatedAPI", "SimulatedRuntime", "Simulation",
                "TestSupport", "Wire",
            ], path: "Tests/Edge/CacheNodeTests"),
        .testTarget(
            name: "DriveAccessTests",
            dependencies: [
                "Catalog", "ClusterClient", "Cryptography", "DriveAccess", "EdgeNode", "Formats",
                "HTTPSyntax", "HTTPTransport", "Health", "IORuntime", "MetaNode", "Node",
                "ObjectAccess", "OrderedStorage", "Primitives", "SimulatedAPI", "SimulatedRuntime",
                "Simulation", "Telemetry", "TestSupport",
            ], path: "Tests/Edge/DriveAccessTests"),
        .testTarget(
            name: "EdgeNodeTests",
            dependencies: [
                "Catalog", "ClusterClient", "EdgeNode", "FilesAPI", "Formats", "Gateway",
                "HTTPSyntax", "HTTPTransport", "Health", "IORuntime", "NextcloudAPI", "Node",
                "Primitives", "SignedURLs", "Signing", "SimulatedAPI", "SimulatedRuntime",
                "Simulation", "TestSupport", "WebDAV", "WebUI", "Wire",
            ], path: "Tests/Edge/EdgeNodeTests"),
        .testTarget(
            name: "FilesAPITests",
            dependencies: [
                "APIDocuments", "APISchema", "Catalog", "ClusterClient", "Cryptography", "Delta",
                "DriveAccess", "FileClient", "FilesAPI", "Formats", "HTTPSyntax", "IORuntime",
                "MetaNode", "Node", "ObjectAccess", "OrderedStorage", "Primitives", "Signing",
                "SimulatedAPI", "SimulatedRuntime", "Simulation", "StoreNode", "Telemetry",
                "TestSupport",
            ], path: "Tests/Edge/FilesAPITests"),
        .testTarget(
            name: "GatewayTests",
            dependencies: [
                "APIDocuments", "CacheNode", "CachePolicy", "Catalog", "ClusterClient",
                "Compression", "Cryptography", "Delta", "DriveAccess", "EdgeNode", "FileClient",
                "FilesAPI", "Formats", "Gateway", "HTTPSyntax", "HTTPTransport", "Health",
                "IORuntime", "MetaNode", "NextcloudAPI", "Node", "ObjectAccess", "Primitives",
                "S3API", "Signing", "SimulatedAPI", "SimulatedRuntime", "Simulation", "Telemetry",
                "TestSupport", "WebUI", "Wire",
            ], path: "Tests/Edge/GatewayTests"),
        .testTarget(
            name: "NextcloudAPITests",
            dependencies: [
                "Catalog", "ClusterClient", "Cryptography", "Formats", "HTTPSyntax", "IORuntime",
                "MetaNode", "NextcloudAPI", "Node", "Primitives", "Signing", "SimulatedAPI",
                "SimulatedRuntime", "Simulation", "TestSupport", "WebDAV", "Wire",
            ], path: "Tests/Edge/NextcloudAPITests"),
        .testTarget(
            name: "ObjectAccessTests",
            dependencies: [
                "CachePolicy", "Catalog", "CatalogSupport", "ChunkProtocol", "ClusterClient",
                "Compression", "Cryptography", "IORuntime", "ObjectAccess", "OrderedStorage",
                "PeerTransport", "Placement", "Primitives", "Signing", "SimulatedRuntime",
                "Telemetry", "TestSupport", "Wire",
            ], path: "Tests/Edge/ObjectAccessTests"),
        .testTarget(
            name: "S3APITests",
            dependencies: [
                "Catalog", "ClusterClient", "Cryptography", "EdgeNode", "Formats", "Gateway",
                "HTTPSyntax", "HTTPTransport", "Health", "IORuntime", "Node", "ObjectAccess",
                "Primitives", "S3API", "Signing", "SimulatedAPI", "SimulatedRuntime", "Simulation",
                "TestSupport", "Wire",
            ], path: "Tests/Edge/S3APITests"),
        .testTarget(
            name: "SignedURLsTests",
            dependencies: [
                "Catalog", "ClusterClient", "Formats", "Gateway", "HTTPSyntax", "IORuntime",
                "ObjectAccess", "Primitives", "SignedURLs", "Signing", "SimulatedRuntime",
            ], path: "Tests/Edge/SignedURLsTests"),
        .testTarget(
            name: "WebDAVTests",
            dependencies: [
                "Catalog", "ClusterClient", "DriveAccess", "Formats", "HTTPSyntax", "Node",
                "Primitives", "SimulatedAPI", "SimulatedRuntime", "Simulation", "StoreNode",
                "Telemetry", "TestSupport", "WebDAV",
            ], path: "Tests/Edge/WebDAVTests"),
        .testTarget(
            name: "WebUITests",
            dependencies: [
                "Formats", "HTTPSyntax", "Primitives", "SimulatedAPI", "Simulation", "TestSupport",
            ], path: "Tests/Edge/WebUITests"),
        .testTarget(
            name: "FileClientTests",
            dependencies: [
                "APIDocuments", "Backup", "Cryptography", "FileClient", "Formats", "HTTPSyntax",
                "HTTPTransport", "Health", "IORuntime", "Node", "ObjectAccess", "Primitives",
                "Signing", "SimulatedAPI", "SimulatedRuntime", "Simulation", "Telemetry",
                "TestSupport",
            ], path: "Tests/Client/FileClientTests"),
        .testTarget(
            name: "SyncAgentTests",
            dependencies: [
                "APITesting", "Catalog", "FileClient", "Formats", "IORuntime", "MetaNode", "Node",
                "ObjectAccess", "Primitives", "SimulatedRuntime", "Simulation", "StoreNode",
                "SyncAgent", "SyncPlan", "Telemetry", "TestSupport", "Workloads",
            ], path: "Tests/Client/SyncAgentTests"),
        .testTarget(
            name: "BackupTests",
            dependencies: [
                "Backup", "Catalog", "ChunkProtocol", "ChunkStore", "ClusterClient", "Cryptography",
                "EdgeNode", "Formats", "Gateway", "HTTPSyntax", "Health", "IORuntime", "Mail",
                "MetaNode", "Node", "OrderedStorage", "Placement", "Primitives", "Signing",
                "SimulatedAPI", "SimulatedRuntime", "Simulation", "StoreNode", "Telemetry",
                "TestSupport", "Wire",
            ], path: "Tests/Programs/BackupTests"),
        .testTarget(
            name: "ClusterTests",
            dependencies: [
                "APITesting", "ChaosKit", "FileClient", "HTTPSyntax", "HTTPTransport", "Health",
                "IORuntime", "Primitives", "TestSupport", "holdfast",
            ], path: "Tests/Programs/ClusterTests"),
        .testTarget(
            name: "ExportTests",
            dependencies: [
                "Catalog", "ChunkStore", "ClusterClient", "Consensus", "Cryptography", "Export",
                "Formats", "Health", "IORuntime", "MetaNode", "Node", "OrderedStorage", "Placement",
                "Primitives", "SimulatedAPI", "SimulatedRuntime", "Simulation", "StoreNode",
                "Telemetry", "TestSupport", "Wire",
            ], path: "Tests/Programs/ExportTests"),
        .testTarget(
            name: "NodeTests",
            dependencies: [
                "Catalog", "ClusterClient", "Cryptography", "EdgeNode", "Gateway", "HTTPTransport",
                "IORuntime", "MetaNode", "Node", "ObjectAccess", "PeerTransport", "Placement",
                "Primitives", "Settings", "Signing", "SimulatedRuntime", "Simulation", "StoreNode",
                "Telemetry", "TestSupport",
            ], path: "Tests/Programs/NodeTests"),
        .testTarget(
            name: "SettingsTests",
            dependencies: [
                "FileClient", "IORuntime", "Primitives", "Settings", "SimulatedRuntime",
                "Telemetry",
            ], path: "Tests/Programs/SettingsTests"),
        .testTarget(
            name: "ChaosKitTests",
            dependencies: [
                "ChaosKit", "FileClient", "IORuntime", "Linearizability", "Primitives",
                "TestSupport",
            ], path: "Tests/Testing/ChaosKitTests"),
        .testTarget(
            name: "ExplorationTests",
            dependencies: ["Exploration", "Primitives", "SimulatedRuntime", "TestSupport"],
            path: "Tests/Testing/ExplorationTests"),
        .testTarget(
            name: "EtcdComparisonTests",
            dependencies: [
                "Consensus", "Primitives", "RaftSimulation", "SimulatedRuntime", "TestSupport",
            ], path: "Tests/Testing/EtcdComparisonTests", resources: [.copy("driver.go")]),
        .testTarget(
            name: "LinearizabilityTests",
            dependencies: ["Linearizability", "Primitives", "SimulatedRuntime", "TestSupport"],
            path: "Tests/Testing/LinearizabilityTests"),
        .testTarget(
            name: "SimulatedRuntimeTests",
            dependencies: [
                "Cryptography", "IORuntime", "OrderedStorage", "Primitives", "SimulatedRuntime",
                "StoreContract", "TestSupport",
            ], path: "Tests/Testing/SimulatedRuntimeTests"),
        .testTarget(
            name: "SimulationTests",
            dependencies: [
                "CacheNode", "Catalog", "CatalogSupport", "ChunkProtocol", "ChunkStore",
                "ClusterClient", "Compression", "Consensus", "Cryptography", "DriveAccess",
                "EdgeNode", "FileClient", "FilesAPI", "Formats", "Gateway", "HTTPSyntax",
                "HTTPTransport", "Health", "IORuntime", "Linearizability", "Mail", "MetaNode",
                "Node", "ObjectAccess", "OrderedStorage", "PeerTransport", "Placement",
                "Primitives", "RequestSamples", "Signing", "SimulatedAPI", "SimulatedRuntime",
                "Simulation", "StoreNode", "Telemetry", "TestSupport", "Wire", "Workloads",
            ], path: "Tests/Testing/SimulationTests"),
        .testTarget(
            name: "TidyTests", dependencies: ["TestSupport"], path: "Tests/Tidy",
            resources: [.copy("banned-terms.txt")]),
    ],
    cxxLanguageStandard: .cxx17
)

// MARK: - Compiler settings

// `ops/design/builds.md` has the reasons for these, and what they cost.

let commonSettings: [SwiftSetting] = [
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    // Turns off LLVM's dead store elimination. In Swift 6.3, it drops a store to the result of an
    // async function if only one branch overwrites it, which returns uninitialized memory.
    .unsafeFlags(["-Xllvm", "-dse-memoryssa-scanlimit=0"]),
]

/// The modules that even a debug build optimizes: they handle each byte, or each simulated step.
let hotModules: Set = [
    "ChunkProtocol", "Compression", "Consensus", "Cryptography", "Delta", "Exploration", "Formats",
    "HTTPSyntax", "HTTPTransport", "IORuntime", "Linearizability", "OrderedStorage",
    "PeerTransport", "Placement", "Primitives", "RaftSimulation", "RequestSamples", "RocksStore",
    "Signing", "SimulatedRuntime", "Wire",
]

/// Returns the compiler's flags for a target in a debug build.
func debugFlags(of target: Target) -> [String] {
    // SwiftPM puts `-g` after these flags, so only an option of the frontend can override it.
    let flags = ["-Xfrontend", "-gnone"]
    if hotModules.contains(target.name) {
        return flags + [
            "-O", "-whole-module-optimization", "-disable-batch-mode", "-enable-default-cmo",
            "-num-threads", "\(ProcessInfo.processInfo.activeProcessorCount)",
        ]
    }
    // Each batch of files expands all macros of its module again, so use few batches. Test targets
    // need only one, because they compile side by side.
    return flags + ["-driver-batch-size-limit", "500"]
        + (target.isTest ? ["-driver-batch-count", "1"] : [])
}

/// Returns the compiler's flags for a target in a release build.
func releaseFlags(of target: Target) -> [String] {
    // Tests and command lines spend their time in the modules that they call.
    let isTestCode = target.path?.hasPrefix("Tests/") == true && !hotModules.contains(target.name)
    let isCommandLine = target.type == .executable && target.name != "holdfast-bench"
    return isTestCode || isCommandLine ? ["-Onone"] : []
}

for target in package.targets where [.regular, .executable, .test].contains(target.type) {
    if target.path?.hasPrefix("Sources/C/") == true {
        target.cSettings = [.unsafeFlags(["-O2"])]
    } else {
        target.swiftSettings =
            commonSettings + [
                .unsafeFlags(debugFlags(of: target), .when(configuration: .debug)),
                .unsafeFlags(releaseFlags(of: target), .when(configuration: .release)),
            ]
    }
}

// MARK: - Macros

/// Returns the folder with the toolchain's own swift-syntax libraries, or `nil` if it has none.
///
/// It is found from the library that runs this manifest, because the `swiftc` on the path may be a
/// wrapper.
func findSwiftSyntax() -> String? {
    let maps = FileHandle(forReadingAtPath: "/proc/self/maps")?.readDataToEndOfFile() ?? Data()
    let match = String(decoding: maps, as: UTF8.self).firstMatch(of: #/ (/.*)/pm/ManifestAPI//#)
    guard let folder = match.map({ "\($0.1)/host" }) else { return nil }
    let module = "\(folder)/SwiftCompilerPluginMessageHandling.swiftmodule"
    return FileManager.default.fileExists(atPath: module) ? folder : nil
}

for macros in package.targets where macros.type == .macro {
    if let folder = findSwiftSyntax() {
        macros.exclude = ["Unsupported"]
        macros.swiftSettings = [.unsafeFlags(["-I", folder, "-Onone"])]
        macros.linkerSettings = [.unsafeFlags(["-L", folder, "-Xlinker", "-rpath=\(folder)"])]
    } else {
        // Fail the build rather than the manifest, so that an editor can still show the code.
        macros.path = "Sources/Base/Macros/Unsupported"
    }
}

// MARK: - Indirect dependencies

let targetsByName = Dictionary(uniqueKeysWithValues: package.targets.map { ($0.name, $0) })

/// Returns the given names, and those of all targets that they depend on, however indirectly.
@MainActor func closure(of names: [String]) -> Set<String> {
    var (found, pending) = (Set<String>(), names)
    while let next = pending.popLast() {
        guard found.insert(next).inserted, let target = targetsByName[next] else { continue }
        for case .byNameItem(let name, _) in target.dependencies { pending.append(name) }
        for case .plugin(let name, _) in target.plugins ?? [] { pending.append(name) }
    }
    return found
}

// SwiftPM compiles a module again only if a direct dependency has changed. But a new field in a
// struct of Primitives also moves the fields of a Catalog struct that contains it, and a module
// that imports only Catalog would keep reading the old offsets. So make all Swift libraries direct.
for target in package.targets {
    var indirect = closure(of: [target.name]).subtracting([target.name])
    for case .byNameItem(let name, _) in target.dependencies { indirect.remove(name) }
    target.dependencies += indirect.sorted()
        .filter { targetsByName[$0]?.type == .regular && targetsByName[$0]?.swiftSettings != nil }
        .map { .byName(name: $0) }
}

// SwiftPM always builds all test targets, which takes minutes. So `ops/setup/build` names the
// targets that it needs in this variable, and only they and their dependencies remain.
if let names = Context.environment["HOLDFAST_TARGETS"] {
    let needed = closure(of: names.split(separator: ",").map(String.init))
    package.targets.removeAll { !needed.contains($0.name) }
    package.products.removeAll { !needed.contains($0.name) }
}
