import Backup
import Catalog
import ChunkProtocol
import ChunkStore
import ClusterClient
import IORuntime
import Node
import Placement
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import StoreNode
import TestSupport
import Testing

@Suite struct DamageReportTests {
    @Test(arguments: [true, false])
    func `unlisted fragments save a file if they verify, and an absent store may`(areRight: Bool)
        throws
    {
        try BackupWorld.run { world in
            let (cluster, machine) = (world.testbed.cluster, world.testbed[0])
            func verdicts() async throws -> [DamageVerdict] {
                let report = try await world.operate {
                    try await DamageReport(of: cluster.makeOperator().cluster, limit: 9)
                }
                return report.files.map(\.file.verdict)
            }
            try await world.put("file", 200_000)
            let node = try world.testbed.node(0)
            let store = try #require(node.store)
            let records = DurableRecords(machine.disk)
            let name = try #require(records.live.keys.first)
            let body = try #require(records.read(name)).body
            let source = StoredRecord(name, body: areRight ? body : Array(body.reversed()))
            let chunk = ChunkKey(slot: world.testbed.client.bucket.slot, name: name)
            let report = ReportBadCopy(chunk: chunk, node: cluster.nodeID(of: machine))
            let isReplaced = await cluster.run(on: machine) { () async -> Bool in
                // Repair would find the fragments first.
                await node.maintenance?.stop()
                for id in ErasureCode.twoPlusTwo.fragments.suffix(2) {
                    let record = source.fragment(id)
                    let put = PutChunkRequest(
                        name: record.name, slot: chunk.slot, frames: record.frames)
                    guard await store.put(put, [record.bytes]) == .stored else { return false }
                }
                do {
                    try await store.delete([name])
                    _ = try await node.cluster.submitIdempotent(
                        report, deadline: node.cluster.loop.now + .seconds(10))
                    return true
                } catch { return false }
            }
            #expect(isReplaced == true)
            #expect(try await verdicts() == [areRight ? .recovering : .lost])
            guard !areRight else { return }

            try await cluster.addNode(.store, zone: "p", by: cluster.makeOperator())
            try await world.sleep(5)
            world.testbed[1].crash()
            #expect(try await verdicts() == [.unavailable])
        }
    }

    @Test(.ci) func `objects on silent stores are not lost, and only a later backup has them`()
        throws
    {
        try BackupWorld.run { world in
            let cluster = world.testbed.cluster
            let admin = cluster.makeOperator()
            for zone in ["p", "q", "r", "s", "t"] {
                try await cluster.addNode(.store, zone: zone, by: admin)
            }
            try await world.sleep(60)
            for number in 0..<12 { try await world.put("old\(number)", 10_000) }
            let name = try await world.create().backup.name
            for number in 0..<12 { try await world.put("new\(number)", 10_000) }
            for machine in cluster.machines.dropFirst() { machine.crash() }

            let report = try await world.operate {
                var report = try await DamageReport(of: cluster.makeOperator().cluster, limit: 24)
                try await report.findCopies(in: world.repository())
                return report
            }
            #expect(report.absent.count == 5)
            #expect(Set(report.files.map(\.copy?.backup)) == [name, nil])
            for (file, copy) in report.files {
                #expect(file.isCurrent && !file.isLost)
                #expect(copy?.path == (file.path.contains("/old") ? file.path : nil))
            }
        }
    }
}
