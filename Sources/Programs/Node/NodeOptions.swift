import Backup
import Catalog
import ChunkProtocol
import EdgeNode
import HTTPSyntax
import HTTPTransport
import IORuntime
import MetaNode
import ObjectAccess
import PeerTransport
import Primitives
import Settings
import StoreNode
import Telemetry

/// The tunable behaviour of a node, grouped by the component that uses it.
///
/// The initial values here and in the components' types are the defaults. `NodeSetting.all` lists
/// those that an operator can change.
package struct NodeOptions: Sendable {
    /// The version of this release.
    package static let version = Release.current.description

    package var identityDirectory: String
    package var dataDirectory: String
    /// The commit from which the program was built. Only the `holdfast` module knows it.
    package var commit = "unknown"
    /// The number of client loops, or `nil` to let `loopCount` choose.
    package var threadCount: Int?
    package var logLevel = LogLevel.info
    /// The newest cluster version that the node supports. Tests lower it to get an older release.
    package var maxClusterVersion = ClusterVersion.supported.upperBound.rawValue
    package var addresses = AddressSettings()
    package var edge = EdgeSettings()
    package var access = ObjectAccessSettings()
    package var log = MetaLogSettings()
    package var sweep = SweepSettings()
    package var slotMoves = SlotMoveSettings()
    package var placement = PlacementSettings()
    package var disk = DiskSpaceSettings()
    package var peers = PeerLimits()
    package var founding = FoundingSettings()
    /// Changing it sizes the caches and budgets.
    package var memory = MemoryShares() { didSet { self.divideMemory() } }
    package var maintenance = MaintenanceSettings()
    package var backups = BackupSchedule()
    /// The certificate that a cache node orders for itself.
    package var acme = ACMETarget()
    package var initial = InitialSettings()
    /// The chunk disks of the first start.
    package var disks: [String] = []
    /// The size at which the chunk store starts a new segment.
    package var segmentBytes = SegmentFormat.segmentBytes
    /// The disk space that chunks leave free for the Raft log and for deletes. It must be at least
    /// `disk.minReserveBytes`, or chunks alone could fill the disk enough to stop metadata writes.
    package var reserveBytes: UInt64 = 1 << 30

    package init(identityDirectory: String, dataDirectory: String) {
        self.identityDirectory = identityDirectory
        self.dataDirectory = dataDirectory
        self.divideMemory()
    }

    /// One loop runs Raft for all groups, so further loops would mostly wait for it.
    private static let maxDefaultLoops = 16
    /// Each loop comes with a compute thread, and the two keep buffers and zstd contexts.
    private static let memoryPerLoopBytes = 128 << 20

    /// Returns the number of client loops for a process that may use `processors` CPUs.
    package func loopCount(processors: Int) -> Int {
        let affordable = max(1, self.memoryBytes / Self.memoryPerLoopBytes)
        return self.threadCount ?? min(processors, affordable, Self.maxDefaultLoops)
    }

    // MARK: Memory

    /// What a running request holds without a reservation. Most of it is its task's frames, which
    /// are larger in unoptimized code.
    private static var memoryPerRequestBytes: Int {
        #if DEBUG
        256 << 10
        #else
        160 << 10
        #endif
    }
    /// What a connection or stream can hold otherwise.
    private static let memoryPerConnectionBytes = 96 << 10
    /// What an idle node takes.
    private static let programBytes = 64 << 20

    package var memoryBytes: Int { self.memory.totalBytes }

    /// The size of RocksDB's block cache. A read that hits it is answered on the event loop.
    package var databaseCacheBytes: Int { self.memory[.databaseCache] - self.rowCacheBytes }
    /// The size of the caches of rows in front of it, which have a part of the same share.
    package var rowCacheBytes: Int { self.memory[.databaseCache] / 16 }
    package var searchIndexBytes: Int { self.memory[.searchIndexes] }

    /// How many bytes of chunks may wait for all disks together. What the node's own edge has
    /// admitted must fit, or uploads that outrun the disks would be refused instead of slowed.
    package var storeQueueBytes: Int { max(64 << 20, self.access.intakeBudgetBytes / 3 * 4) }

    /// Sets the most that each part may use. They are rarely full, and `MemoryWatch` gives whatever
    /// they leave to the slice cache.
    private mutating func divideMemory() {
        let (total, shares) = (self.memoryBytes, self.memory)
        self.access.cacheBytes = total / 4
        self.access.headCacheBytes = shares[.heads]
        self.edge.leaseCacheBytes = shares[.leases]
        self.log.cachedBytes = min(total / 128, 16 << 20)
        // A busy group has up to 32 MiB of log entries and write buffers.
        self.slotMoves.maxReplicas = total / (64 << 20)
        // Enough for a dozen downloads at full speed. Optional buffers and peers make up for it.
        let extra = max(0, (48 << 20) - shares[.downloads])
        self.access.readBudgetBytes = shares[.downloads] + extra
        self.access.intakeBudgetBytes = shares[.uploads] / 4 * 3
        self.access.decoderBytes = shares.decoderBytes
        self.peers.requestBudgetBytes = shares[.peerRequests] - extra / 4
        self.peers.responseBudgetBytes = shares[.peerResponses] - extra / 4
        self.edge.http.memory.bodyBytes = shares[.bodies]
        self.edge.http.memory.workBytes = shares[.work]
        self.edge.http.memory.responseBytes = shares[.responses]
        self.edge.http.memory.connectionBytes = shares[.connections]
        self.edge.http.memory.optionalBytes = shares[.optionalBuffers] - extra / 2
        self.edge.http.memory.maxTasks = (total - Self.programBytes) / Self.memoryPerRequestBytes
        self.edge.http.connectionLimit =
            (total - Self.programBytes) / Self.memoryPerConnectionBytes
    }

    // MARK: File descriptors

    /// The files that each database may keep open.
    package private(set) var filesPerDatabase = 128

    private static let minDescriptors = 1_024
    /// RocksDB allows no fewer.
    private static let minFilesPerDatabase = 20
    /// What large groups get if descriptors are plentiful, as they are under the systemd unit.
    private static let maxFilesPerDatabase = 1_024
    /// The largest reserve for 64 segments, the disk cache, snapshots, child processes, evicted
    /// connections, and peers.
    private static let maxBaseDescriptors = 640
    /// What a cache node needs per loop for its own requests, and again for idle connections.
    private static let spareOriginConnections = 64
    private static let minConnections = 32

    /// The connections per loop from a cache node to its edge. They suffice for all clients, so
    /// that none waits behind another's long polls.
    var maxOriginConnections: Int { self.edge.http.connectionLimit + Self.spareOriginConnections }

    /// Lowers the limits on open files and connections until they fit the descriptors.
    ///
    /// - Returns: A warning, if few connections remain.
    /// - Throws: `NodeError` if `limit` is too low to run safely.
    package mutating func divideDescriptors(
        _ limit: Int, for configuration: NodeConfiguration, loopCount: Int
    ) throws -> String? {
        let advice = "raise it with `ulimit -n`, or LimitNOFILE in a systemd unit"
        guard limit >= Self.minDescriptors else {
            throw NodeError.stopped(
                "the limit on open files is \(limit), but must be at least "
                    + "\(Self.minDescriptors); \(advice)")
        }
        // Besides the groups: the chunk index, the Raft log, and an incoming snapshot.
        let databases = configuration.roles.contains(.meta) ? configuration.groups.count + 3 : 1
        let wanted = max(self.filesPerDatabase, min(limit / 1_024, Self.maxFilesPerDatabase))
        self.filesPerDatabase = max(min(limit / 4 / databases, wanted), Self.minFilesPerDatabase)
        let originLoops = configuration.roles.contains(.cache) ? loopCount : 0
        // Compactions and cursors open further files.
        var free = limit - databases * self.filesPerDatabase * 5 / 4
        free -= min(limit / 4, Self.maxBaseDescriptors)
        free -= 2 * originLoops * Self.spareOriginConnections
        // For groups and nodes that are added later.
        let added = max(0, free) / 8 / self.filesPerDatabase
        self.slotMoves.maxReplicas = min(
            self.slotMoves.maxReplicas, configuration.groups.count + added)
        free -= free / 8
        // The admin port has the same limit as the peer port.
        let others = max(min(self.peers.maxUnauthenticated, free / 64), Self.minConnections)
        // HTTP, HTTPS and the connections from cache nodes share one table.
        let shares = 1 + originLoops
        let clients = max((free - 2 * others) / shares, Self.minConnections)
        (self.peers.maxUnauthenticated, self.edge.http.socketLimit) = (others, clients)
        // At a cache node, even a stream may need a connection to the edge.
        if originLoops > 0 {
            self.edge.http.connectionLimit = min(self.edge.http.connectionLimit, clients)
        }
        guard clients < 1_000 else { return nil }
        return "the limit on open files allows only \(clients) connections; \(advice)"
    }

    // MARK: Reading

    var supportedVersions: ClosedRange<ClusterVersion> {
        ClusterVersion.supported.lowerBound...ClusterVersion(self.maxClusterVersion)
    }

    /// Applies every setting of `NodeSetting.all` that `sources` has a value for.
    ///
    /// - Throws: `SettingsError` if a value is malformed, out of range or conflicts with another.
    package mutating func read(_ sources: SettingSources) throws {
        for setting in NodeSetting.all { try setting.read(sources, &self) }
        if !self.founding.peers.isEmpty { self.placement.replacesNodes = true }
        self.backups.proxies = ProxySettings(ofProcess: sources.variables)
        if let destination = self.backups.destination {
            do {
                let location = try RepositoryLocation(destination, variables: sources.variables)
                try location.requireOutside(
                    [self.dataDirectory, self.identityDirectory] + self.disks)
                self.backups.location = location
            } catch { throw SettingsError.conflict("--backup-to: \(error)") }
        }
        guard self.memoryBytes >= MemoryShares.minBytes else {
            throw SettingsError.conflict(
                "--memory is \(self.memoryBytes >> 20)M, but must be at least "
                    + "\(MemoryShares.minBytes >> 20)M")
        }

        let minReserve = self.disk.minReserveBytes
        guard self.reserveBytes >= minReserve else {
            throw SettingsError.conflict(
                "--reserve-mib is \(self.reserveBytes >> 20), but must be at least "
                    + "\((minReserve + (1 << 20) - 1) >> 20): --ballast-mib plus 1.25 times "
                    + "--low-space-mib")
        }
        // Otherwise the chunks of an upload in progress could be deleted as orphans.
        guard self.maintenance.orphanGrace > self.access.uploadLifetime else {
            throw SettingsError.conflict("--orphan-grace must be longer than --upload-lifetime")
        }
    }
}
