// swift-tools-version: 6.2
// The modules and their dependencies. `ops/design/ARCHITECTURE.md` says what each module is for.
// `TidyTests` checks that each list matches the module's imports, and that imports point down.
import CompilerPluginSupport
import Foundation
import PackageDescription

let swiftSettings: [SwiftSetting] = [
    .swiftLanguageMode(.v6),
    .enableUpcomingFeature("NonisolatedNonsendingByDefault"),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("MemberImportVisibility"),
    // Turns off LLVM's dead store elimination. In Swift 6.3, it drops a store to the result of an
    // async function if only one branch overwrites it, which returns uninitialized memory.
    .unsafeFlags(["-Xllvm", "-dse-memoryssa-scanlimit=0"]),
]

/// The targets to build. `ops/setup/build` sets this variable, because SwiftPM builds either one
/// product or all, and always every test target.
let selected = Context.environment["HOLDFAST_TARGETS"]?.split(separator: ",").map(String.init)

/// Whether this is a quick build rather than a full one. See `ops/design/builds.md`.
let isQuick = Context.environment["HOLDFAST_BUILD"] == "quick"

/// The modules that a quick build optimizes: those that handle each byte, or each simulated step.
let hotModules: Set = [
    "ChunkProtocol", "Compression", "Consensus", "Cryptography", "Delta", "Formats", "HTTPSyntax",
    "HTTPTransport", "IORuntime", "Linearizability", "OrderedStorage", "PeerTransport", "Placement",
    "Primitives", "RaftSimulation", "RocksStore", "Signing", "SimulatedRuntime", "Wire",
]

/// Returns the compiler's settings for the target at `path`.
func settings(_ path: String, name: String) -> [SwiftSetting] {
    if isQuick && !hotModules.contains(name) {
        // An edit recompiles only the files that it affects. Each batch of files expands the
        // module's macros again, so batches are large.
        let flags = [
            "-Onone", "-no-whole-module-optimization", "-incremental", "-enable-batch-mode",
            "-driver-batch-size-limit", "500",
        ]
        return swiftSettings + [.define("QUICK_BUILD"), .unsafeFlags(flags)]
    }
    if name == "Exploration" { return swiftSettings }
    // Other tests and command lines spend their time in the modules that they call.
    let isThin = path.hasPrefix("Tests/") || name.hasPrefix("holdfast") && name != "holdfast-bench"
    return swiftSettings + (isThin ? [.unsafeFlags(["-Onone"])] : [])
}

/// Parses a list of module names that are separated by white space.
func targets(_ names: String) -> [Target.Dependency] {
    names.split(whereSeparator: \.isWhitespace).map { .byName(name: String($0)) }
}

let testData = [
    "CatalogTests": ["Recordings"], "ConsensusTests": ["Scripts"],
    "EtcdComparisonTests": ["driver.go"], "TidyTests": ["banned-terms.txt"],
]

/// Returns the tests, program or library at `path`, as its name implies.
func target(_ path: String, _ imports: String) -> Target {
    let name = path == "Tests/Tidy" ? "TidyTests" : String(path.split(separator: "/").last ?? "")
    if name.hasSuffix("Tests") {
        return .testTarget(
            name: name, dependencies: targets(imports), path: path,
            resources: testData[name, default: []].map { .copy($0) },
            swiftSettings: settings(path, name: name))
    }
    if name.hasPrefix("holdfast") {
        return .executableTarget(
            name: name, dependencies: targets(imports), path: path,
            swiftSettings: settings(path, name: name),
            plugins: name == "holdfast" ? [.plugin(name: "RecordCommit")] : [])
    }
    return .target(
        name: name, dependencies: targets(imports), path: path,
        swiftSettings: settings(path, name: name))
}

/// The toolchain's own swift-syntax libraries. They are found from the library that runs this
/// manifest, because the `swiftc` on the path may be a wrapper.
let syntaxLibraries: String = {
    let maps = FileHandle(forReadingAtPath: "/proc/self/maps")?.readDataToEndOfFile() ?? Data()
    let root = String(decoding: maps, as: UTF8.self).firstMatch(of: #/ (/.*)/pm/ManifestAPI//#)?.1
    let library = "\(root ?? "")/host/SwiftCompilerPluginMessageHandling.swiftmodule"
    guard let root, FileManager.default.fileExists(atPath: library) else {
        print("error: this toolchain lacks swift-syntax in lib/swift/host; install swift.org's")
        exit(1)
    }
    return "\(root)/host"
}()

func system(_ name: String, apt: String) -> Target {
    .systemLibrary(name: name, path: "Sources/C/\(name)", providers: [.apt([apt])])
}

func shim(_ name: String, _ imports: String = "", links: [String] = []) -> Target {
    .target(
        name: name, dependencies: targets(imports), path: "Sources/C/\(name)",
        cxxSettings: [.unsafeFlags(["-fno-rtti"])],
        linkerSettings: links.map { .linkedLibrary($0) })
}

let special: [Target] = [
    system("CRocksDB", apt: "librocksdb-dev"),
    system("COpenSSL", apt: "libssl-dev"),
    system("CZstd", apt: "libzstd-dev"),
    system("CNghttp2", apt: "libnghttp2-dev"),
    system("CZlib", apt: "zlib1g-dev"),
    system("CUTF8Proc", apt: "libutf8proc-dev"),
    system("CStemmer", apt: "libstemmer-dev"),
    system("CISAL", apt: "libisal-dev"),
    shim("CLinux", "COpenSSL", links: ["crypto"]),
    shim("CChecksum", links: ["isal"]),
    shim("CHooks"),
    shim("CSimulation", "CHooks COpenSSLShim"),
    shim("CSeededRandom", "COpenSSL", links: ["crypto"]),
    shim("CFuzzing"),
    shim("CThumbnail"),
    shim("CCurlShim"),
    shim("CGeoIPShim", links: ["maxminddb", "m"]),
    shim("CRocksDBShim", "CRocksDB", links: ["rocksdb", "stdc++"]),
    shim("COpenSSLShim", "COpenSSL", links: ["ssl", "crypto"]),
    shim("CZstdShim", "CZstd", links: ["zstd"]),

    .plugin(
        name: "RecordCommit", capability: .buildTool(), path: "ops/packaging/RecordCommit",
        exclude: ["record-commit"]),

    // The target's path includes `app`, so that SwiftPM notices when files are added or removed.
    .target(
        name: "WebApp", path: "Sources/Web", exclude: ["app", "Plugin", "README.md"],
        swiftSettings: swiftSettings, plugins: ["BundleWebApp"]),
    .plugin(
        name: "BundleWebApp", capability: .buildTool(), path: "Sources/Web/Plugin",
        exclude: ["bundle"]),

    .macro(
        name: "Macros", path: "Sources/Base/Macros",
        swiftSettings: [.unsafeFlags(["-I", syntaxLibraries, "-Onone"])],
        linkerSettings: [
            .unsafeFlags(["-L", syntaxLibraries, "-Xlinker", "-rpath=\(syntaxLibraries)"])
        ]),
]

/// The other targets. Each path is followed by the modules that the target imports.
let table = """
    Sources/Base/OrderedStorage: Primitives
    Sources/Base/Primitives: CChecksum CHooks CUTF8Proc Macros
    Sources/Base/Telemetry: Primitives
    Sources/Base/Wire: Primitives

    Sources/Core/APIDocuments: Formats Primitives
    Sources/Core/CachePolicy: Primitives Wire
    Sources/Core/Catalog: Formats HTTPSyntax Mail OrderedStorage Placement Primitives Signing Wire
    Sources/Core/ChunkProtocol: CISAL Placement Primitives Wire
    Sources/Core/Consensus: Primitives Wire
    Sources/Core/Delta: CChecksum Primitives
    Sources/Core/Formats: CStemmer Primitives
    Sources/Core/HTTPSyntax: Primitives
    Sources/Core/Health: Primitives Wire
    Sources/Core/Mail: HTTPSyntax Primitives Telemetry
    Sources/Core/OpenID: Formats Primitives
    Sources/Core/Placement: Primitives Wire
    Sources/Core/Signing: Formats Primitives Wire
    Sources/Core/SyncPlan: OrderedStorage Primitives Wire

    Sources/Runtime/Compression: CZlib CZstd CZstdShim Primitives
    Sources/Runtime/Cryptography: COpenSSL COpenSSLShim IORuntime Primitives Signing
    Sources/Runtime/CurlMail: CCurlShim Mail Primitives Telemetry
    Sources/Runtime/GeoIP: CGeoIPShim Catalog IORuntime Signing
    Sources/Runtime/HTTPTransport: CNghttp2 Cryptography HTTPSyntax IORuntime Primitives Signing
    Sources/Runtime/IORuntime: CLinux Primitives
    Sources/Runtime/PeerTransport: Cryptography IORuntime Primitives Telemetry Wire
    Sources/Runtime/RocksStore: CRocksDB CRocksDBShim OrderedStorage Primitives

    Sources/Cluster/ACME: Catalog Cryptography Formats HTTPSyntax HTTPTransport IORuntime Primitives
        Telemetry Wire
    Sources/Cluster/ChunkStore: CachePolicy ChunkProtocol Formats Health IORuntime OrderedStorage
        Primitives Telemetry
    Sources/Cluster/ClusterClient: CachePolicy Catalog ChunkProtocol Cryptography GeoIP
        HTTPTransport Health IORuntime OrderedStorage PeerTransport Placement Primitives Signing
        Telemetry Wire
    Sources/Cluster/MetaNode: ACME CachePolicy Catalog ChunkProtocol ClusterClient Consensus
        Cryptography Formats HTTPSyntax HTTPTransport Health IORuntime Mail OpenID OrderedStorage
        PeerTransport Placement Primitives Signing Telemetry Wire
    Sources/Cluster/StoreNode: Catalog ChunkProtocol ChunkStore ClusterClient Health IORuntime
        PeerTransport Placement Primitives Telemetry Wire

    Sources/Edge/CacheNode: CachePolicy Catalog ClusterClient Cryptography EdgeNode FilesAPI Formats
        Gateway HTTPSyntax HTTPTransport IORuntime ObjectAccess Primitives SignedURLs Signing
        Telemetry Wire
    Sources/Edge/DriveAccess: CachePolicy Catalog ClusterClient Cryptography Formats IORuntime
        ObjectAccess Primitives Telemetry Wire
    Sources/Edge/EdgeNode: Catalog ClusterClient Cryptography DriveAccess FilesAPI Gateway
        HTTPSyntax HTTPTransport IORuntime NextcloudAPI ObjectAccess PeerTransport Primitives S3API
        SignedURLs Signing Telemetry WebDAV WebUI Wire
    Sources/Edge/FilesAPI: APIDocuments Catalog ClusterClient Compression Cryptography Delta
        DriveAccess Formats Gateway HTTPSyntax HTTPTransport Health IORuntime ObjectAccess Placement
        Primitives Signing WebApp Wire
    Sources/Edge/Gateway: CachePolicy Catalog ClusterClient Compression Cryptography DriveAccess
        Formats HTTPSyntax HTTPTransport IORuntime ObjectAccess Primitives Signing Telemetry Wire
    Sources/Edge/NextcloudAPI: Catalog ClusterClient Compression Cryptography DriveAccess Formats
        Gateway HTTPSyntax HTTPTransport IORuntime ObjectAccess Primitives Signing Telemetry WebApp
        WebDAV
    Sources/Edge/ObjectAccess: CachePolicy Catalog ChunkProtocol ClusterClient Compression
        Cryptography IORuntime PeerTransport Placement Primitives Telemetry Wire
    Sources/Edge/S3API: Catalog Cryptography DriveAccess Formats Gateway HTTPSyntax HTTPTransport
        IORuntime ObjectAccess Primitives Signing Wire
    Sources/Edge/SignedURLs: Catalog ClusterClient Cryptography Formats Gateway HTTPSyntax
        HTTPTransport IORuntime ObjectAccess Primitives Signing
    Sources/Edge/WebDAV: Catalog Cryptography DriveAccess Formats Gateway HTTPSyntax HTTPTransport
        IORuntime ObjectAccess Primitives SyncPlan
    Sources/Edge/WebUI: Catalog ClusterClient Compression Cryptography DriveAccess Formats Gateway
        HTTPSyntax HTTPTransport IORuntime ObjectAccess Primitives WebApp

    Sources/Client/FileClient: APIDocuments Compression Cryptography Delta Formats HTTPSyntax
        HTTPTransport Health IORuntime Primitives Signing Telemetry
    Sources/Client/SyncAgent: Cryptography FileClient Formats IORuntime OrderedStorage Primitives
        SyncPlan

    Sources/Programs/Backup: Catalog ChunkProtocol ClusterClient Compression Cryptography
        DriveAccess FileClient Formats HTTPSyntax HTTPTransport Health IORuntime MetaNode
        ObjectAccess OrderedStorage PeerTransport Placement Primitives Signing Telemetry Wire
    Sources/Programs/Export: Backup Catalog ChunkProtocol ChunkStore Consensus Cryptography
        IORuntime MetaNode OrderedStorage Placement Primitives Wire
    Sources/Programs/Node: ACME Backup CacheNode CachePolicy Catalog ChunkProtocol ChunkStore
        ClusterClient Consensus Cryptography DriveAccess EdgeNode Formats Gateway HTTPSyntax
        HTTPTransport Health IORuntime Mail MetaNode ObjectAccess OrderedStorage PeerTransport
        Placement Primitives Settings Signing StoreNode Telemetry Wire
    Sources/Programs/Settings: FileClient Formats HTTPTransport IORuntime Primitives Telemetry
    Sources/Programs/holdfast: APIDocuments Backup CThumbnail Catalog ChunkStore ClusterClient
        Cryptography CurlMail DriveAccess EdgeNode Export FileClient Formats Gateway HTTPTransport
        Health IORuntime Node OrderedStorage Placement Primitives RocksStore Settings Signing
        StoreNode SyncAgent SyncPlan Telemetry

    Sources/Testing/APITesting: Cryptography Formats HTTPSyntax HTTPTransport IORuntime Primitives
        Signing
    Sources/Testing/ChaosKit: APITesting ChunkProtocol FileClient Formats HTTPSyntax HTTPTransport
        Health IORuntime Linearizability Primitives Telemetry
    Sources/Testing/RaftSimulation: Consensus Primitives
    Sources/Testing/Linearizability: Formats Primitives
    Sources/Testing/SimulatedRuntime: CHooks CSimulation Cryptography IORuntime OrderedStorage
        Primitives
    Sources/Testing/Simulation: APITesting CSeededRandom CacheNode Catalog ChunkProtocol ChunkStore
        ClusterClient Consensus Cryptography EdgeNode FileClient HTTPTransport Health IORuntime
        Linearizability Mail MetaNode Node ObjectAccess OrderedStorage Placement Primitives Settings
        Signing SimulatedRuntime StoreNode Telemetry Wire
    Sources/Testing/Workloads: APIDocuments APITesting Backup Catalog ClusterClient Cryptography
        Export FileClient Formats HTTPSyntax Health IORuntime MetaNode Node ObjectAccess Primitives
        SimulatedRuntime Simulation SyncAgent Telemetry
    Sources/Testing/holdfast-bench: Catalog ClusterClient Formats IORuntime Node Placement
        Primitives Settings
    Sources/Testing/holdfast-chaos: ChaosKit IORuntime Linearizability Primitives Settings
    Sources/Testing/holdfast-fuzz: APITesting Backup CFuzzing CachePolicy Catalog ChunkProtocol
        ChunkStore ClusterClient Compression Consensus Cryptography Delta FileClient
        FilesAPI Formats HTTPSyntax HTTPTransport Health IORuntime MetaNode NextcloudAPI Node
        ObjectAccess OpenID OrderedStorage PeerTransport Placement Primitives S3API Settings Signing
        SimulatedRuntime Simulation StoreNode SyncAgent SyncPlan Telemetry WebDAV Wire Workloads
    Sources/Testing/holdfast-simulate: IORuntime Primitives RaftSimulation Settings SimulatedRuntime
        Simulation Workloads

    Tests/Support/CatalogSupport: Catalog OrderedStorage Primitives
    Tests/Support/SimulatedAPI: APITesting Catalog ClusterClient Cryptography DriveAccess Formats
        HTTPSyntax HTTPTransport IORuntime MetaNode Node ObjectAccess Primitives Signing
        SimulatedRuntime Simulation TestSupport Wire
    Tests/Support/Exploration: Catalog ClusterClient Consensus IORuntime Node Primitives
        RaftSimulation
    Tests/Support/MemoryIO: IORuntime Primitives
    Tests/Support/StoreContract: OrderedStorage Primitives
    Tests/Support/TestSupport:
    Tests/Base/OrderedStorageTests: OrderedStorage Primitives StoreContract
    Tests/Base/PrimitivesTests: Primitives
    Tests/Base/TelemetryTests: Primitives Telemetry
    Tests/Base/WireTests: Primitives Wire
    Tests/Core/APIDocumentsTests: APIDocuments Formats TestSupport
    Tests/Core/CachePolicyTests: CachePolicy Primitives Wire
    Tests/Core/CatalogTests: Catalog CatalogSupport ClusterClient Formats OrderedStorage
        PeerTransport Placement Primitives Signing TestSupport Wire
    Tests/Core/ChunkProtocolTests: ChunkProtocol Placement Primitives Wire
    Tests/Core/ConsensusTests: Consensus Primitives RaftSimulation TestSupport Wire
    Tests/Core/DeltaTests: Cryptography Delta Primitives
    Tests/Core/FormatsTests: Formats Primitives
    Tests/Core/HTTPSyntaxTests: HTTPSyntax Primitives
    Tests/Core/HealthTests: Health Primitives Wire
    Tests/Core/MailTests: Mail Primitives
    Tests/Core/OpenIDTests: Cryptography Formats OpenID Primitives
    Tests/Core/PlacementTests: Placement Primitives Wire
    Tests/Core/SigningTests: Cryptography Primitives Signing Wire
    Tests/Core/SyncPlanTests: OrderedStorage Primitives SyncPlan TestSupport
    Tests/Runtime/CompressionTests: Compression Primitives
    Tests/Runtime/CryptographyTests: Cryptography IORuntime MemoryIO Primitives
    Tests/Runtime/HTTPTransportTests: CNghttp2 Cryptography HTTPSyntax HTTPTransport IORuntime
        MemoryIO Primitives Signing SimulatedRuntime
    Tests/Runtime/IORuntimeTests: CLinux IORuntime Primitives
    Tests/Runtime/PeerTransportTests: Cryptography IORuntime PeerTransport Primitives
        SimulatedRuntime Telemetry Wire
    Tests/Runtime/RocksStoreTests: OrderedStorage Primitives RocksStore StoreContract
    Tests/Cluster/ChunkStoreTests: Catalog ChunkProtocol ChunkStore Health IORuntime OrderedStorage
        PeerTransport Placement Primitives RocksStore SimulatedRuntime StoreNode Telemetry Wire
    Tests/Cluster/ClusterClientTests: CachePolicy Catalog CatalogSupport ChunkProtocol ClusterClient
        IORuntime OrderedStorage PeerTransport Placement Primitives Signing SimulatedRuntime
        Telemetry TestSupport Wire
    Tests/Cluster/MetaNodeTests: Catalog CatalogSupport ChunkProtocol ClusterClient Consensus
        Cryptography Health IORuntime MetaNode OrderedStorage PeerTransport Placement Primitives
        SimulatedRuntime Telemetry TestSupport Wire
    Tests/Edge/CacheNodeTests: CacheNode Catalog ClusterClient Cryptography EdgeNode Formats Gateway
        HTTPSyntax HTTPTransport IORuntime Node ObjectAccess Primitives Signing SimulatedAPI
        SimulatedRuntime Simulation Telemetry TestSupport Wire
    Tests/Edge/DriveAccessTests: Catalog DriveAccess
    Tests/Edge/EdgeNodeTests: Catalog ClusterClient EdgeNode FilesAPI Formats Gateway HTTPSyntax
        HTTPTransport IORuntime NextcloudAPI Node Primitives SignedURLs Signing SimulatedAPI
        SimulatedRuntime Simulation TestSupport WebDAV WebUI Wire
    Tests/Edge/FilesAPITests: APIDocuments Backup CacheNode Catalog ClusterClient Compression
        Cryptography Delta DriveAccess EdgeNode FileClient FilesAPI Formats Gateway HTTPSyntax
        HTTPTransport Health IORuntime Mail MetaNode Node ObjectAccess OrderedStorage Primitives
        Signing SimulatedAPI SimulatedRuntime Simulation Telemetry TestSupport Wire
    Tests/Edge/GatewayTests: Catalog Cryptography Gateway HTTPSyntax IORuntime Primitives Signing
    Tests/Edge/NextcloudAPITests: Catalog ClusterClient Cryptography Formats HTTPSyntax IORuntime
        MetaNode NextcloudAPI Node Primitives Signing SimulatedAPI SimulatedRuntime Simulation
        TestSupport WebDAV Wire
    Tests/Edge/ObjectAccessTests: CachePolicy Catalog CatalogSupport ChunkProtocol ClusterClient
        Compression Cryptography IORuntime ObjectAccess OrderedStorage PeerTransport Placement
        Primitives SimulatedRuntime Telemetry TestSupport Wire
    Tests/Edge/S3APITests: Catalog ClusterClient Cryptography EdgeNode Formats Gateway HTTPSyntax
        HTTPTransport Health IORuntime Node ObjectAccess Primitives S3API Signing SimulatedAPI
        SimulatedRuntime Simulation TestSupport Wire
    Tests/Edge/SignedURLsTests: Catalog ClusterClient Formats Gateway HTTPSyntax IORuntime
        ObjectAccess Primitives SignedURLs Signing SimulatedRuntime
    Tests/Edge/WebDAVTests: Catalog ClusterClient DriveAccess Formats HTTPSyntax Node Primitives
        SimulatedAPI SimulatedRuntime Simulation StoreNode Telemetry TestSupport WebDAV
    Tests/Client/FileClientTests: APIDocuments Backup Cryptography FileClient Formats HTTPSyntax
        HTTPTransport Health IORuntime Primitives Signing SimulatedRuntime Telemetry
    Tests/Programs/BackupTests: Backup Catalog ChunkProtocol ChunkStore ClusterClient Cryptography
        Health IORuntime MetaNode Node OrderedStorage Placement Primitives SimulatedAPI
        SimulatedRuntime Simulation StoreNode Telemetry TestSupport Wire
    Tests/Programs/ClusterTests: APITesting ChaosKit FileClient HTTPSyntax HTTPTransport Health
        IORuntime Linearizability Primitives TestSupport holdfast
    Tests/Programs/ExportTests: Catalog ChunkStore ClusterClient Consensus Cryptography Export
        Formats IORuntime MetaNode Node OrderedStorage Placement Primitives SimulatedAPI
        SimulatedRuntime Simulation TestSupport Wire
    Tests/Programs/NodeTests: Catalog ClusterClient Cryptography EdgeNode Gateway HTTPTransport
        IORuntime MetaNode Node ObjectAccess PeerTransport Placement Primitives Settings Signing
        SimulatedRuntime Simulation StoreNode Telemetry TestSupport
    Tests/Programs/SettingsTests: FileClient IORuntime Primitives Settings SimulatedRuntime
        Telemetry
    Tests/Testing/ExplorationTests: Exploration Primitives SimulatedRuntime TestSupport
    Tests/Testing/EtcdComparisonTests: Consensus Primitives RaftSimulation SimulatedRuntime
        TestSupport
    Tests/Testing/SimulatedRuntimeTests: Cryptography IORuntime OrderedStorage Primitives
        SimulatedRuntime StoreContract
    Tests/Testing/SimulationTests: CacheNode Catalog CatalogSupport ChunkProtocol ChunkStore
        ClusterClient Consensus Cryptography DriveAccess EdgeNode FileClient Formats HTTPSyntax
        Health IORuntime Linearizability MetaNode Node ObjectAccess OrderedStorage PeerTransport
        Placement Primitives SimulatedAPI SimulatedRuntime Simulation StoreNode Telemetry
        TestSupport Wire
    Tests/Testing/WorkloadsTests: APITesting Catalog FileClient Formats IORuntime MetaNode
        ObjectAccess Primitives SimulatedRuntime Simulation StoreNode SyncAgent Telemetry
        TestSupport Workloads
    Tests/Tidy: TestSupport
    """

let all =
    special + table.matches(of: #/(\S+):((?:\s+\w++(?!/))*)/#).map { target("\($0.1)", "\($0.2)") }

/// The named targets and everything that they depend on, in their original order.
func closure(of names: [String], in all: [Target]) -> [Target] {
    var needed = Set(names)
    for _ in all {
        for target in all where needed.contains(target.name) {
            for case .byNameItem(let name, _) in target.dependencies { needed.insert(name) }
            for case .plugin(let name, _) in target.plugins ?? [] { needed.insert(name) }
        }
    }
    return all.filter { needed.contains($0.name) }
}

let package = Package(
    name: "holdfast", targets: selected.map { closure(of: $0, in: all) } ?? all,
    cxxLanguageStandard: .cxx17)
