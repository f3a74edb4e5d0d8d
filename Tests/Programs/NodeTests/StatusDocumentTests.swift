import Catalog
import ChunkProtocol
import ClusterClient
import Consensus
import FileClient
import Foundation
import IORuntime
import MetaNode
import Node
import Placement
import Primitives
import Testing

@Suite struct StatusDocumentTests {
    private func document(zone: String, toleratedLosses: Int? = 2) throws -> StatusDocument {
        let address = SocketAddress(host: "127.0.0.1", port: 9201)
        let cluster = try #require(ClusterID(bytes: [UInt8](repeating: 7, count: 16)))
        let replica = RaftReplica(
            settings: RaftSettings(node: NodeID(1), voters: [NodeID(1)], seed: 1),
            hardState: .initial, log: .empty, applied: .zero)
        return StatusDocument(
            configuration: NodeConfiguration(
                cluster: cluster, node: NodeID(1), zone: zone, roles: .all, peer: address,
                edge: address, https: address, admin: address,
                peers: [NodeID(1): address], voters: [NodeID(1)],
                groups: [.system]),
            isReady: true, toleratedLosses: toleratedLosses,
            groups: [(.system, replica.status)],
            audits: [
                (GroupID(1), AuditResult(asOf: LogIndex(9), chunks: 3, references: 5))
            ],
            repairs: [
                (
                    GroupID(1),
                    RepairProgress(
                        ledger: RepairLedger(), isCounting: true, oldest: .seconds(3),
                        bytesPerSecond: 7)
                )
            ],
            store: StoreStatus(
                chunks: 1, sealedBytes: 2, segments: 3, freeBytes: 4, diskBytes: 5),
            disk: DiskSpaceRule(DiskSpaceSettings(), holdsBallast: false))
    }

    private func parsed(_ document: StatusDocument) throws -> [String: Any] {
        let parsed = try JSONSerialization.jsonObject(with: Data(document.json.utf8))
        return try #require(parsed as? [String: Any])
    }

    @Test func `the document is JSON and describes the node`() throws {
        let fields = try self.parsed(self.document(zone: "a"))
        #expect(fields["node"] as? Int == 1)
        #expect(fields["roles"] as? [String] == ["meta", "store", "edge"])
        #expect(fields["ready"] as? Bool == true)
        let groups = try #require(fields["groups"] as? [[String: Any]])
        #expect(groups.count == 1)
        #expect(groups[0]["role"] as? String == "follower")
        #expect(groups[0]["leader"] is NSNull)
        let audits = try #require(fields["audits"] as? [[String: Any]])
        #expect(audits.map { $0["references"] as? Int } == [5])
        let repairs = try #require(fields["repairs"] as? [[String: Any]])
        #expect(repairs.map { $0["oldestSeconds"] as? Int } == [3])
        #expect(repairs.map { $0["isCounting"] as? Bool } == [true])
        let store = try #require(fields["store"] as? [String: Any])
        #expect(store["freeBytes"] as? Int == 4)
        let disk = try #require(fields["disk"] as? [String: Any])
        #expect(disk["space"] as? String == "low")
        #expect(disk["hasBallast"] as? Bool == false)
    }

    @Test func `the client can decode every section of the document`() throws {
        let status = try #require(NodeStatus(json: Array(self.document(zone: "a").json.utf8)))
        #expect(status.groups?.count == 1 && status.repairs?.count == 1)
        #expect(status.store != nil && status.disk != nil)
    }

    @Test(arguments: ["\"", "\\", "a\u{1}b", "hall \u{1f3e0}", "\u{7f}"])
    func `special characters in a zone are escaped`(zone: String) throws {
        #expect(try self.parsed(self.document(zone: zone))["zone"] as? String == zone)
    }

    /// The arguments are the numbers of voters and stores, and the expected result.
    @Test(arguments: [
        (1, 1, 0, "not the loss of a node"), (3, 3, 1, "any one node"), (3, 9, 1, "any one node"),
        (5, 3, 1, "any one node"), (5, 4, 2, "any two nodes"), (5, 6, 2, "any two nodes"),
        (7, 7, 2, "any two nodes"),
    ])
    func `the durability depends on the numbers of voters and stores`(
        voters: UInt32, stores: UInt32, toleratedLosses: Int, durability: String
    ) throws {
        let descriptor = GroupDescriptor(id: GroupID(1), voters: (1...voters).map { NodeID($0) })
        let layout = try LayoutBuilder.build(
            version: LayoutVersion(1),
            nodes: (1...stores).map { NodeDescriptor(id: NodeID($0), zone: "\($0)") },
            partitionBits: 4)
        let tolerated = ClusterOverview.toleratedLosses(
            GroupTable(version: 1, groups: [descriptor], slots: []), layout)
        #expect(tolerated == toleratedLosses)
        let document = try self.document(zone: "a", toleratedLosses: tolerated)
        #expect((try self.parsed(document)["durability"] as? String)?.contains(durability) == true)
    }
}
