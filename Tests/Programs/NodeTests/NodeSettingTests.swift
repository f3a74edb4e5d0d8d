import EdgeNode
import Foundation
import Gateway
import HTTPTransport
import IORuntime
import MetaNode
import Node
import ObjectAccess
import PeerTransport
import Settings
import Signing
import StoreNode
import Telemetry
import TestSupport
import Testing

@Suite struct NodeSettingTests {
    private func options(
        _ arguments: String, variables: [String: String] = [:]
    ) throws -> NodeOptions {
        let parser = OptionParser(values: NodeSetting.all.map(\.name))
        let parsed = try parser.parse(
            arguments.split(whereSeparator: \.isWhitespace).map(String.init))
        var options = NodeOptions(identityDirectory: "/identity", dataDirectory: "/data")
        try options.read(SettingSources(options: parsed, variables: variables))
        return options
    }

    /// The page has every default and range, so this also fails if one changes by accident.
    @Test func `the reference page matches the table of settings`() throws {
        let path = "ops/reference/settings.md"
        if ProcessInfo.processInfo.environment["REWRITE"] == "1" {
            try NodeSettingGroup.referencePage.write(
                toFile: "\(Checkout.root)/\(path)", atomically: true, encoding: .utf8)
        }
        #expect(
            try Checkout.text(path) == NodeSettingGroup.referencePage,
            "run REWRITE=1 ops/test NodeTests")
    }

    @Test(arguments: [
        ("", 1, 1), ("", 4, 4), ("", 128, 8), ("--memory 256M", 128, 2), ("--memory 64G", 128, 16),
        ("--threads 40 --memory 256M", 2, 40), ("--threads auto", 3, 3),
    ])
    func `the event loops follow the processors and the memory, unless they are set`(
        arguments: String, processors: Int, loops: Int
    ) throws {
        #expect(try self.options(arguments).loopCount(processors: processors) == loops)
    }

    @Test(arguments: [256, 300, 512, 1_024, 65_536])
    func `the budgets for buffers add up to the memory, and the caches to less than half`(
        mebibytes: Int
    ) throws {
        let options = try self.options("--memory \(mebibytes)M")
        let (access, pools) = (options.access, options.edge.http.memory)
        let buffers: [Int] = [
            access.intakeBudgetBytes / 3 * 4, access.readBudgetBytes,
            options.peers.requestBudgetBytes, options.peers.responseBudgetBytes, pools.bodyBytes,
            pools.workBytes, pools.responseBytes, pools.connectionBytes, pools.optionalBytes,
        ]
        let caches = [
            options.searchIndexBytes, options.databaseCacheBytes + options.rowCacheBytes,
            access.headCacheBytes, options.edge.leaseCacheBytes,
        ]
        expectEqual(buffers.count + caches.count, MemoryShares.Part.allCases.count)
        expectEqual(buffers.reduce(0, +), mebibytes << 20)
        expectTrue(caches.reduce(0, +) < mebibytes << 19)
    }

    /// A file below `/sys/fs/cgroup`, and the MiB for the node and its decoders, of 16 GiB.
    @Test(arguments: [
        ("a/b/memory.max", "max", 4_096, 4_096), ("a/b/memory.max", "2147483648", 1_024, 512),
        ("a/memory.max", "1073741824", 512, 256), ("memory.high", "268435456", 256, 64),
        ("memory/memory.limit_in_bytes", "2147483648", 1_024, 512),
        ("memory/c/memory.limit_in_bytes", "9223372036854771712", 4_096, 4_096),
    ])
    func `the default memory follows the cgroup, or else the machine`(
        file: String, limit: String, node: Int, decoders: Int
    ) throws {
        let files = ["/proc/self/cgroup": "4:memory:/c\n0::/a/b", "/sys/fs/cgroup/\(file)": limit]
        var options = try self.options("")
        options.memory.available = (16 << 30, ProgramEnvironment.memoryLimit { files[$0] })
        expectEqual(
            [options.memoryBytes >> 20, options.access.decoderBytes >> 20], [node, decoders])
    }

    @Test func `every documented default is a valid value`() throws {
        for setting in NodeSetting.all {
            let options = try self.options("--\(setting.name) \(setting.defaultValue)")
            #expect(setting.format(options) == setting.defaultValue, "\(setting.name)")
        }
    }

    @Test func `a machine's name stands for its boot ID, unless the zone is set`() throws {
        func bootID(_ arguments: String) throws -> String? {
            var options = try self.options(arguments)
            options.addresses.bootID = "kernel"
            return options.addresses.bootID
        }
        try expectEqual(bootID(""), "kernel")
        try expectEqual(bootID("--machine Worker.1"), "node-worker.1")
        try expectEqual(bootID("--machine worker --zone a"), "kernel")
        let long = "--machine " + String(repeating: "worker.", count: 30)
        let (first, second) = (try bootID(long + "a"), try bootID(long + "b"))
        expectEqual(first?.utf8.count, 64)
        #expect(first != second)
    }

    @Test func `an option overrides its variable`() throws {
        let variables = ["HOLDFAST_THREADS": "3", "HOLDFAST_LOG_LEVEL": "error"]
        let options = try self.options("--threads 5", variables: variables)
        #expect(options.threadCount == 5)
        #expect(options.logLevel == .error)
    }

    @Test func `edge settings reach their properties`() throws {
        let options = try self.options(
            """
            --memory 2G --link-staleness 3s --max-body-mib 8
            --domains Files.Example.com,s3.example.com --client-request-rate 9 --client-rate-mib 10
            --max-client-connections 11 --compression off
            """)
        #expect(options.access.headCacheBytes == 128 << 20)
        #expect(options.access.intakeBudgetBytes == 192 << 20)
        #expect(options.storeQueueBytes == 256 << 20)
        #expect(options.access.boundedAge == .seconds(3))
        #expect(options.access.maxBodyBytes == 8 << 20)
        #expect(options.edge.domains == ["files.example.com", "s3.example.com"])
        #expect(options.edge.clientRequests == 9)
        #expect(options.edge.clientBytes == 10 << 20)
        #expect(options.edge.http.maxConnectionsPerClient == 11)
        #expect(!options.access.isCompressing)
    }

    @Test(arguments: [
        ("0", 0), ("512M", 512 << 20), ("3GiB", 3 << 30), ("2T", 2 << 40), ("1GB", 953 << 20),
    ])
    func `disk cache settings reach their properties`(size: String, bytes: Int) throws {
        let settings = try self.options("--cache-dir /ssd --cache-size \(size)").access.diskCache
        #expect(settings.directory == "/ssd")
        #expect(settings.capacityBytes == bytes)
    }

    @Test func `proxy settings reach their properties`() throws {
        let edge = try self.options(
            "--public-url HTTPS://Files.Example.com:443/ --trusted-proxies 10.0.0.0/8,::1"
        ).edge
        #expect(edge.publicURL?.description == "https://files.example.com")
        #expect(
            edge.http.trustedProxies.networks == ["10.0.0.0/8", "::1"].compactMap { IPNetwork($0) })
    }

    @Test func `storage settings reach their properties`() throws {
        let options = try self.options(
            """
            --reserve-mib 6 --low-space-mib 4 --ballast-mib 1 --raft-retention-entries 5000
            --raft-retention-mib 7 --snapshot-rate-mib 9 --invalidation-log-entries 4096
            --store-timeout 2m --repair-rate-mib 10
            """)
        #expect(options.reserveBytes == 6 << 20)
        #expect(options.disk.lowSpaceBytes == 4 << 20)
        #expect(options.disk.ballastBytes == 1 << 20)
        #expect(options.log.entriesKeptForSlow == 5_000)
        #expect(options.log.bytesKeptForSlow == 7 << 20)
        #expect(options.log.snapshots.bytesPerSecond == 9 << 20)
        #expect(options.log.invalidationsKept == 4_096)
        #expect(options.placement.storeTimeout == .seconds(120))
        #expect(options.maintenance.copyBytesPerSecond == 10 << 20)
    }

    @Test func `garbage collection settings reach their properties`() throws {
        let options = try self.options(
            """
            --deletion-grace 2h --full-disk-grace 1m --orphan-grace 3h --upload-lifetime 1h
            --abandoned-upload-grace 2d --sweep-interval 7s --deletion-interval 8s
            --orphan-interval 9m --recount-interval 10m
            """)
        #expect(options.sweep.grace == .seconds(7_200))
        #expect(options.sweep.graceWhenFull == .seconds(60))
        #expect(options.maintenance.orphanGrace == .seconds(10_800))
        #expect(options.access.uploadLifetime == .seconds(3_600))
        #expect(options.sweep.uploadTimeout == .seconds(172_800))
        #expect(options.sweep.period == .seconds(7))
        #expect(options.maintenance.pullPeriod == .seconds(8))
        #expect(options.maintenance.scanPeriod == .seconds(540))
        #expect(options.sweep.recountPeriod == .seconds(600))
    }

    @Test(arguments: [
        "--threads 0", "--log-level loud", "--compression yes", "--domains files/example.com",
        "--domains 192.0.2.1", "--memory 255M", "--memory 0", "--link-staleness 1s",
        "--link-staleness 2m", "--raft-retention-entries 999", "--raft-retention-mib 0",
        "--snapshot-rate-mib -1", "--snapshot-rate-mib fast", "--invalidation-log-entries 1023",
        "--deletion-grace 366d", "--recount-interval 8d", "--cache-size 10", "--cache-size -1G",
        "--public-url files.example.com", "--public-url https://example.com/files",
        "--public-url https://ada@example.com", "--public-url https://example.com:0",
        "--public-url ftp://example.com", "--public-url https://", "--trusted-proxies 10.0.0.1/8",
        "--trusted-proxies proxy.example.com",
        // Values that conflict with another setting.
        "--orphan-grace 5h", "--upload-lifetime 6h", "--orphan-grace 1h --upload-lifetime 2h",
        "--reserve-mib 447", "--ballast-mib 705",
    ])
    func `an invalid value is rejected with the name of its option`(arguments: String) {
        let error = #expect(throws: SettingsError.self) { try self.options(arguments) }
        #expect(error?.description.contains(arguments.prefix { $0 != " " }) == true)
    }
}
