import Formats
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Telemetry
import TestSupport
import Testing

@Suite(.short) struct ReadAuditTests {
    @Test func `a read is in the audit log after ten seconds`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/a")
            try await ben.at(1).get("content/ben/a")
            try await ben.wait(.milliseconds(10_500))
            expectEqual(try await ben.at(2).auditLog("ben").first, "read ben a")
        }
    }

    @Test func `an edge that shuts down flushes its reads`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/a")
            try await ben.at(1).get("content/ben/a")
            let (node, machine) = (try ben.testbed.node(1), ben.testbed[1])
            let deadline = machine.environment.now + .seconds(5)
            _ = await ben.testbed.cluster.run(on: machine) { await node.stop(by: deadline) }
            machine.crash()
            expectEqual(try await ben.at(2).auditLog("ben").first, "read ben a")
        }
    }

    @Test func `reads that can't be committed are counted`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/a")
            try await ben.get("content/ben/a")
            for machine in ben.testbed.others(than: ben.testbed[0]) { machine.crash() }
            let registry = try ben.testbed.node(0).registry
            try await ben.eventually {
                registry.exposition.contains("\nholdfast_audit_entries_dropped_total 1\n")
            }
        }
    }

    @Test func `a first read is recorded after a second, and its repetitions together`() throws {
        try APIClient.run { _, ben in
            try await ben.create("ben/a")
            for _ in 0..<3 {
                try await ben.at(1).get("content/ben/a")
                try await ben.wait(.milliseconds(1_200))
                expectEqual(try await ben.auditLog("ben").count { $0 == "read ben a" }, 1)
            }
            try await ben.wait(.seconds(7))
            let reads = try await ben.get("audit").list("entries").filter { $0["action"] == "read" }
            expectEqual(reads.map { $0.value("count") }, [2, 1])
        }
    }
}
