import Catalog
import ClusterClient
import DriveAccess
import Formats
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests drive operations while machines crash.
struct DriveScenarioTests {
    @Test(.full, arguments: Tier.sample([301, 302, 303, 304] as [UInt64]))
    func `a drive matches the model while leaders crash`(seed: UInt64) throws {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Testbed(seed: seed, settings).run(within: .seconds(900)) { testbed in
            let drive = try await DriveFixture(testbed)
            var random = SeededGenerator(seed: seed)
            var dead: SimulatedNode?
            for step in 0..<120 {
                if step % 20 == 10 {
                    let leader = try await drive.leader()
                    leader.crash()
                    dead = leader
                    // Crashes follow so closely that all other nodes may still be starting.
                    try await testbed.wait("a node has started") { !$0.cluster.running.isEmpty }
                }
                if step % 20 == 19, let machine = dead {
                    testbed.cluster.restart(machine)
                    dead = nil
                }
                try await drive.work(&random)
            }
            try await drive.compare()
            try await drive.readAll()
        }
    }
}

/// Tests sharing while machines crash.
struct SharingScenarioTests {
    @Test(.full, arguments: Tier.sample([311, 312] as [UInt64]))
    func `a guest reads only shared items while leaders crash`(
        seed: UInt64
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Testbed(seed: seed, settings).run(within: .seconds(900)) { testbed in
            let drive = try await DriveFixture(testbed)
            var random = SeededGenerator(seed: seed)
            for _ in 0..<20 { try await drive.work(&random) }
            for step in 0..<60 {
                if step % 20 == 10 {
                    let leader = try await drive.leader()
                    leader.crash()
                    try await drive.checkReads(&random)
                    testbed.cluster.restart(leader)
                }
                try await drive.share(&random)
                try await drive.work(&random)
                try await drive.checkReads(&random)
            }
        }
    }
}

/// Tests chunked uploads while machines crash.
struct UploadScenarioTests {
    @Test(.full, arguments: Tier.sample([321, 322, 323] as [UInt64]))
    func `a chunked upload survives crashes and creates its file once`(
        seed: UInt64
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Testbed(seed: seed, settings).run(within: .seconds(900)) { testbed in
            let drive = try await DriveFixture(testbed)
            var random = SeededGenerator(seed: seed)
            for round in 0..<6 {
                let leader = try await drive.leader()
                try await drive.upload(round, &random) { leader.crash() }
                testbed.cluster.restart(leader)
            }
            try await drive.checkUploads(6)
        }
    }
}

/// Tests batch uploads while machines crash.
struct BatchScenarioTests {
    @Test(.ci, arguments: Tier.sample([331, 332] as [UInt64]))
    func `a batch stores files of all sizes while leaders crash`(seed: UInt64)
        throws
    {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Testbed(seed: seed, settings).run(within: .seconds(900)) { testbed in
            let drive = try await DriveFixture(testbed)
            var random = SeededGenerator(seed: seed)
            // The sizes cover inline files and chunks.
            let sizes = (0..<60).map {
                UInt64.random(in: 0...($0 % 10 == 0 ? 256 << 10 : 12_000), using: &random)
            }
            let leader = try await drive.leader()
            leader.crash()
            try await drive.storeBatch(sizes)
            testbed.cluster.restart(leader)
            try await testbed.simulator.loop.sleep(for: .seconds(30))
            try await drive.leader().crash()
            try await drive.checkBatch(sizes)
        }
    }

    @Test func `a file whose chunks find no free space fails alone`() throws {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Testbed(seed: 334, settings).run(within: .seconds(900)) { testbed in
            let drive = try await DriveFixture(testbed)
            // Leave space for metadata, but not for a segment.
            for machine in testbed.cluster.machines {
                machine.disk.capacityBytes = machine.disk.usedBytes + 900 << 10
            }
            let sizes: [UInt64] = [10, 200_000, 20]
            try await drive.storeBatch(sizes, storing: 2)
            try await drive.checkBatch([10])
            for machine in testbed.cluster.machines { machine.disk.capacityBytes = 64 << 30 }
            try await drive.storeBatch(sizes)
            try await drive.checkBatch(sizes)
        }
    }
}
