import Catalog
import MetaNode
import Placement
import Primitives
import TestSupport
import Testing

struct ReplacementPlanTests {
    private static func record(
        _ id: UInt32, at host: String = "h", zone: String = "z", roles: NodeRoles = .all,
        bootID: String? = nil
    ) -> NodeRecord {
        NodeRecord(
            descriptor: NodeDescriptor(id: NodeID(id), zone: zone), address: "\(host):1",
            roles: roles, bootID: bootID)
    }

    @Test func `an address belongs to the newest node that runs, or else to the newest`() {
        let records = [
            Self.record(1), Self.record(2), Self.record(3), Self.record(4, at: "other"),
            Self.record(5).with(.removed), Self.record(6, roles: .store),
        ]
        func successors(running: [UInt32]) -> [String] {
            ReplacementPlan.successors(among: records, running: Set(running.map { NodeID($0) }))
                .map { "\($0.key) by \($0.value)" }.sorted()
        }
        expectEqual(successors(running: []), ["1 by 3", "2 by 3"])
        expectEqual(successors(running: [1, 5, 6]), ["2 by 1", "3 by 1"])
        expectEqual(successors(running: [1, 3]), ["2 by 3"])
    }

    @Test func `a new node inherits the named zone of its machine, or else of its address`() {
        let records = [
            Self.record(1, at: "a", zone: "old", bootID: "node-m1"),
            Self.record(2, at: "b", zone: "node-m2", bootID: "node-m2"),
            Self.record(3, at: "c", zone: "gone", bootID: "node-m3").with(.removed),
            Self.record(4, at: "a", zone: "rack", bootID: "node-m1"),
            Self.record(5, at: "d", zone: "other", bootID: "node-m5"),
            Self.record(6, at: "e", zone: "beside", bootID: "node-m1"),
        ]
        func zone(_ host: String, on machine: String, wanted: String? = nil) -> String? {
            let bootID = NodeRecord.bootID(ofMachine: machine)
            return ReplacementPlan.zone(
                wanted: wanted ?? bootID, at: "\(host):1", bootID: bootID, among: records)
        }
        expectEqual(
            ["m1", "new", "m5", "m2"].map { zone("a", on: $0) },
            ["rack", "rack", "other", "node-m2"])
        expectEqual(Set(["b", "c", "f"].map { zone($0, on: "new") }), ["node-new"])
        expectEqual(zone("a", on: "m1", wanted: "chosen"), "chosen")
    }

    @Test func `a zone follows a named machine, unless the operator has named the zone`() {
        let machine = NodeRecord.bootID(ofMachine: "b")
        let records = [
            Self.record(1, zone: "node-a", bootID: machine),
            Self.record(2, zone: "node-b", bootID: machine),
            Self.record(3, zone: "rack", bootID: machine),
            Self.record(4, zone: "node-4", bootID: "0f6c"),
            Self.record(5, zone: "node-5", bootID: "node-\n"),
            Self.record(6, zone: "node-a", bootID: machine).with(.removed),
        ]
        expectEqual(ReplacementPlan.zoneUpdates(for: records), [NodeID(1): .zone("node-b")])
    }
}
