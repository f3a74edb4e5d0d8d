// swift-tools-version: 6.2
// The modules and the arrows between them. `Sources/ARCHITECTURE.md` explains each row, and
// `TidyTests` holds the imports in the code against its table.
import PackageDescription

let swiftSettings: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
]

// `ops/test` sets this variable, because SwiftPM always builds every test target of a package.
let selected = Context.environment["HOLDFAST_TARGETS"]?.split(separator: ",").map(String.init)

/// `ops/test` turns indexing off, but SwiftPM's test discovery needs an index of the test targets.
let testSettings: [SwiftSetting] =
    selected == nil ? [] : [.unsafeFlags(["-index-store-path", ".build/debug/index/store"])]

/// What every module above the base may import, and what everything from the shells up may too.
let base = ["Primitives", "Wire", "OrderedStorage", "Telemetry"]
let cores = [
    "Consensus", "Placement", "Catalog", "ChunkProtocol", "CachePolicy", "Documents", "Signing",
    "HTTPSyntax",
]
let shellBase = base + ["IORuntime"]

func module(_ name: String, _ dependencies: [String] = []) -> Target {
    .target(
        name: name, dependencies: dependencies.map { .byName(name: $0) },
        swiftSettings: swiftSettings)
}

func program(_ name: String, _ dependencies: [String]) -> Target {
    .executableTarget(
        name: name, dependencies: (shellBase + dependencies).map { .byName(name: $0) },
        swiftSettings: swiftSettings)
}

func tests(_ name: String, _ dependencies: [String] = [], resources: [Resource] = []) -> Target {
    .testTarget(
        name: name, dependencies: (base + dependencies).map { .byName(name: $0) },
        resources: resources, swiftSettings: swiftSettings + testSettings)
}

let libraries: [Target] = [
    .systemLibrary(name: "CRocksDB", providers: [.apt(["librocksdb-dev"])]),
    .systemLibrary(name: "COpenSSL", pkgConfig: "openssl", providers: [.apt(["libssl-dev"])]),
    .systemLibrary(name: "CZstd", providers: [.apt(["libzstd-dev"])]),
    .systemLibrary(name: "CZlib", providers: [.apt(["zlib1g-dev"])]),
    .target(name: "CLinux"),
    .target(name: "CChecksum"),
    .target(name: "CSimulation"),
    .target(name: "CPage", exclude: ["files"]),
    .target(name: "CPicture"),
    .target(
        name: "CRocksDBShim", dependencies: ["CRocksDB"],
        cxxSettings: [.unsafeFlags(["-std=c++17", "-fno-rtti"])],
        linkerSettings: [.linkedLibrary("rocksdb"), .linkedLibrary("stdc++")]),
    .target(
        name: "COpenSSLShim", dependencies: ["COpenSSL"],
        linkerSettings: [.linkedLibrary("ssl"), .linkedLibrary("crypto")]),
    .target(
        name: "CZstdShim", dependencies: ["CZstd"],
        linkerSettings: [.linkedLibrary("zstd")]),

    module("Primitives", ["CChecksum"]),
    module("Wire", ["Primitives"]),
    module("OrderedStorage", ["Primitives"]),
    module("Telemetry", ["Primitives"]),

    module("Consensus", base),
    module("Placement", base),
    module("Catalog", base + ["Placement"]),
    module("ChunkProtocol", base + ["Placement"]),
    module("CachePolicy", base),
    module("Documents", base),
    module("Signing", base + ["Documents"]),
    module("HTTPSyntax", base),

    module("IORuntime", base + ["CLinux"]),
    module("Cryptography", shellBase + ["Signing", "COpenSSL", "COpenSSLShim"]),
    module("SimulatedRuntime", shellBase + ["Cryptography", "CSimulation"]),
    module("RocksStore", shellBase + ["CRocksDB", "CRocksDBShim"]),
    module("ChunkStore", shellBase + ["ChunkProtocol", "Placement", "Documents"]),
    module("PeerTransport", shellBase + ["Cryptography"]),
    module("HTTPTransport", shellBase + ["HTTPSyntax", "Cryptography"]),

    module("ClusterClient", shellBase + cores + ["PeerTransport"]),
    module(
        "ObjectAccess",
        shellBase + [
            "ClusterClient", "PeerTransport", "Catalog", "Placement", "ChunkProtocol",
            "CachePolicy", "Cryptography", "CZstdShim",
        ]),

    module(
        "DriveAccess",
        shellBase + ["ObjectAccess", "ClusterClient", "Catalog", "Cryptography"]),

    module(
        "Gateway",
        shellBase + [
            "CZlib", "DriveAccess", "ObjectAccess", "ClusterClient", "Catalog", "HTTPTransport",
            "HTTPSyntax",
            "Documents", "Signing", "Cryptography",
        ]),

    module(
        "S3Door",
        shellBase + [
            "Gateway", "ObjectAccess", "Catalog", "HTTPTransport", "HTTPSyntax", "Documents",
            "Signing", "Cryptography",
        ]),
    module(
        "LinkDoor",
        shellBase + [
            "Gateway", "ObjectAccess", "ClusterClient", "Catalog", "CachePolicy",
            "HTTPTransport", "HTTPSyntax", "Documents", "Signing", "Cryptography",
        ]),

    module(
        "FilesDoor",
        shellBase + [
            "DriveAccess", "Gateway", "ObjectAccess", "ClusterClient", "ChunkProtocol", "Catalog",
            "HTTPTransport", "HTTPSyntax",
            "Documents",
        ]),

    module(
        "PageDoor",
        shellBase + [
            "CPage", "DriveAccess", "Gateway", "ObjectAccess", "Catalog", "HTTPTransport",
            "HTTPSyntax", "Documents", "Cryptography",
        ]),

    module(
        "DAVDoor",
        shellBase + [
            "DriveAccess", "Gateway", "ObjectAccess", "Catalog", "HTTPTransport", "HTTPSyntax",
            "Documents", "Cryptography", "CachePolicy",
        ]),

    module(
        "EdgeNode",
        shellBase + [
            "S3Door", "LinkDoor", "FilesDoor", "PageDoor", "DAVDoor", "DriveAccess", "Gateway",
            "ObjectAccess", "ClusterClient", "Catalog",
            "CachePolicy", "PeerTransport", "HTTPTransport", "HTTPSyntax", "Cryptography",
        ]),
    module("MetaNode", shellBase + cores + ["PeerTransport", "ClusterClient", "Cryptography"]),
    module(
        "StoreNode",
        shellBase + cores + ["ChunkStore", "PeerTransport", "ClusterClient", "Cryptography"]),
    module(
        "FileClient",
        shellBase + ["Documents", "Signing", "HTTPSyntax", "HTTPTransport", "Cryptography"]),

    module("Settings", shellBase + ["EdgeNode", "MetaNode", "StoreNode", "FileClient"]),
    module(
        "Node",
        shellBase + cores + [
            "EdgeNode", "MetaNode", "StoreNode", "ChunkStore", "DriveAccess", "ObjectAccess",
            "PeerTransport", "HTTPTransport", "ClusterClient", "Cryptography", "Settings",
        ]),
    module(
        "Simulation",
        shellBase + cores + [
            "Node", "MetaNode", "StoreNode", "ChunkStore", "ClusterClient", "ObjectAccess",
            "PeerTransport",
            "FileClient", "HTTPTransport", "SimulatedRuntime", "Settings", "Cryptography",
        ]),
    module("ChaosKit", shellBase + ["FileClient", "Settings"]),

    program(
        "holdfast",
        [
            "Node", "Catalog", "DriveAccess", "RocksStore", "ChunkStore", "FileClient", "Settings",
            "Documents", "Cryptography", "CPicture",
        ]),
    program("holdfast-simulate", ["Simulation", "Settings"]),
    program("holdfast-chaos", ["ChaosKit", "FileClient", "Settings"]),
    program(
        "holdfast-bench",
        ["Node", "ClusterClient", "Catalog", "Placement", "Documents", "Settings"]),
]

let testTargets: [Target] = [
    .target(
        name: "Support", dependencies: (shellBase + ["SimulatedRuntime"]).map { .byName(name: $0) },
        path: "Tests/Support", swiftSettings: swiftSettings),
    .target(
        name: "CatalogNames",
        dependencies: (base + ["Catalog", "Placement"]).map { .byName(name: $0) },
        path: "Tests/CatalogNames", swiftSettings: swiftSettings),
    tests("PrimitivesTests"),
    tests("WireTests"),
    tests("OrderedStorageTests", ["Support"]),
    tests("TelemetryTests"),
    tests("ConsensusTests", ["Consensus", "Support"], resources: [.copy("Scripts")]),
    tests("PlacementTests", ["Placement"]),
    tests(
        "CatalogTests", ["Catalog", "CatalogNames", "Placement"], resources: [.copy("Recordings")]),
    tests("ChunkProtocolTests", ["ChunkProtocol", "Placement"]),
    tests("CachePolicyTests", ["CachePolicy"]),
    tests("DocumentsTests", ["Documents"], resources: [.copy("Archives")]),
    tests("SigningTests", ["Signing", "Cryptography", "IORuntime"]),
    tests("HTTPSyntaxTests", ["HTTPSyntax"]),
    tests("IORuntimeTests", ["IORuntime"]),
    tests("CryptographyTests", ["Cryptography", "IORuntime", "SimulatedRuntime"]),
    tests("SimulatedRuntimeTests", ["SimulatedRuntime", "IORuntime", "Cryptography", "Support"]),
    tests("RocksStoreTests", ["RocksStore", "IORuntime", "Support"]),
    tests(
        "ChunkStoreTests",
        [
            "ChunkStore", "StoreNode", "ChunkProtocol", "Catalog", "Placement", "PeerTransport",
            "IORuntime", "SimulatedRuntime", "RocksStore",
        ]),
    tests(
        "PeerTransportTests", ["PeerTransport", "IORuntime", "Cryptography", "SimulatedRuntime"]),
    tests(
        "HTTPTransportTests",
        ["HTTPTransport", "HTTPSyntax", "IORuntime", "Cryptography", "SimulatedRuntime"]),
    tests(
        "ObjectAccessTests",
        [
            "CatalogNames", "ObjectAccess", "ClusterClient", "Catalog", "Placement",
            "ChunkProtocol",
            "CachePolicy", "PeerTransport", "IORuntime", "Cryptography", "SimulatedRuntime",
        ]),
    tests("FilesDoorTests", ["FilesDoor", "HTTPSyntax"]),
    tests("DriveAccessTests", ["DriveAccess", "Catalog"]),
    tests("PageDoorTests", ["PageDoor"]),
    tests(
        "DAVDoorTests", ["DAVDoor", "Catalog", "HTTPSyntax", "SimulatedRuntime", "IORuntime"]),
    tests(
        "GatewayTests",
        [
            "Gateway", "ObjectAccess", "Catalog", "HTTPSyntax", "Signing", "Cryptography",
            "IORuntime",
        ]),
    tests(
        "S3DoorTests",
        [
            "S3Door", "Gateway", "ObjectAccess", "ClusterClient", "Catalog",
            "HTTPTransport", "HTTPSyntax", "Documents", "Signing", "Cryptography", "IORuntime",
        ]),
    tests(
        "EdgeNodeTests", ["EdgeNode", "HTTPSyntax"]),
    tests(
        "LinkDoorTests",
        [
            "LinkDoor", "Gateway", "ObjectAccess", "ClusterClient", "Catalog",
            "HTTPTransport", "HTTPSyntax", "Documents", "Signing", "Cryptography",
            "SimulatedRuntime", "IORuntime",
        ]),
    tests(
        "MetaNodeTests",
        [
            "CatalogNames", "MetaNode", "ClusterClient", "PeerTransport", "Cryptography",
            "SimulatedRuntime",
            "IORuntime",
        ] + cores),
    tests(
        "ClusterClientTests",
        ["CatalogNames", "ClusterClient", "PeerTransport", "SimulatedRuntime", "IORuntime"] + cores),
    tests(
        "NodeTests",
        [
            "CatalogNames", "Node", "MetaNode", "StoreNode", "ObjectAccess", "ClusterClient",
            "Settings",
            "IORuntime",
            "SimulatedRuntime", "Cryptography",
        ] + cores),
    tests(
        "FileClientTests",
        [
            "FileClient", "HTTPTransport", "HTTPSyntax", "Documents", "Signing", "IORuntime",
            "Cryptography", "SimulatedRuntime",
        ]),
    tests("SettingsTests", ["Settings", "FileClient", "IORuntime", "SimulatedRuntime"]),
    tests(
        "SimulationTests",
        [
            "CatalogNames", "DriveAccess", "Simulation", "SimulatedRuntime", "Node", "MetaNode",
            "StoreNode",
            "ChunkStore",
            "ClusterClient",
            "ObjectAccess", "PeerTransport", "FileClient", "HTTPTransport", "Cryptography",
            "IORuntime",
        ] + cores),
    tests(
        "ClusterTests",
        ["IORuntime", "FileClient", "ChaosKit", "HTTPTransport", "HTTPSyntax", "holdfast"],
        resources: [.copy("Clients")]),
    tests("TidyTests", ["IORuntime"]),
]

/// The named targets and everything that they depend on, in their original order.
func closure(of names: [String], in targets: [Target]) -> [Target] {
    var needed = Set(names)
    for _ in targets {
        for target in targets where needed.contains(target.name) {
            for case .byNameItem(let name, _) in target.dependencies { needed.insert(name) }
        }
    }
    return targets.filter { needed.contains($0.name) }
}

let targets = libraries + testTargets
let package = Package(
    name: "holdfast", targets: selected.map { closure(of: $0, in: targets) } ?? targets)
