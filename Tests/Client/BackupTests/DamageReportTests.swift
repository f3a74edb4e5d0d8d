import Backup
import ClusterClient
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Testing

@Suite struct DamageReportTests {
    @Test func `objects on silent stores are not lost, and only a later backup has them`() throws {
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
