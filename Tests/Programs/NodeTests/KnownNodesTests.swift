import IORuntime
import Node
import Primitives
import Testing

@Suite struct KnownNodesTests {
    private static let fifth = SocketAddress(host: "10.0.0.5", port: 9205)
    private static let sixth = SocketAddress(host: "10.0.0.6", port: 9206)

    private func disk() throws -> TestDisk {
        let disk = TestDisk()
        try disk.files.makeDirectory("/identity")
        try disk.files.syncDirectory("/")
        return disk
    }

    private func read(_ disk: TestDisk) throws -> KnownNodes {
        let known = KnownNodes()
        try known.read(from: "/identity", disk.files)
        return known
    }

    @Test func `a removed node is rejected immediately after a restart`() throws {
        let disk = try self.disk()
        #expect(try self.read(disk).removed.isEmpty)
        let first = KnownNodes()
        first.update(addresses: [:], removed: [NodeID(7), NodeID(4)])
        try first.write(into: "/identity", disk.files)
        disk.powerCut()
        let second = try self.read(disk)
        #expect(second.removed == [NodeID(4), NodeID(7)])
        #expect(second.refuses(NodeID(7)))
        #expect(!second.refuses(NodeID(5)))
        // New removals are added to the saved ones.
        second.update(addresses: [:], removed: [NodeID(5)])
        try second.write(into: "/identity", disk.files)
        #expect(try self.read(disk).removed == [NodeID(4), NodeID(5), NodeID(7)])
    }

    @Test func `the addresses of nodes added later survive a restart`() throws {
        let disk = try self.disk()
        let first = KnownNodes()
        first.update(addresses: [NodeID(5): Self.fifth, NodeID(6): Self.sixth], removed: [])
        try first.write(into: "/identity", disk.files)
        first.update(addresses: [NodeID(6): Self.sixth], removed: [NodeID(5)])
        try first.write(into: "/identity", disk.files)
        disk.powerCut()
        #expect(try self.read(disk).addresses == [NodeID(6): Self.sixth])
        #expect(
            try disk.files.contents(of: "/identity/nodes")
                == Array("6 10.0.0.6:9206\n5 removed\nchecksum 43895741\n".utf8))
    }

    @Test func `recorded roles survive a restart, and until then only voters have one`() throws {
        let disk = try self.disk()
        let own = try newCluster(["a", "b", "c"]).identities[0].configuration
        func roles(_ known: KnownNodes) -> [NodeRoles] {
            [1, 2, 6].map { known.roles(of: NodeID($0), besides: own) }
        }
        let known = KnownNodes()
        #expect(roles(known) == [.all, .meta, []])
        known.update(
            addresses: [NodeID(2): Self.fifth, NodeID(6): Self.sixth],
            roles: [NodeID(2): .all, NodeID(6): .store], removed: [])
        try known.write(into: "/identity", disk.files)
        disk.powerCut()
        #expect(roles(try self.read(disk)) == [.all, .all, .store])
    }

    @Test func `an update reports only changes, and never restores a removed node`() {
        let known = KnownNodes()
        #expect(known.update(addresses: [NodeID(4): Self.fifth], removed: []))
        #expect(!known.update(addresses: [NodeID(4): Self.fifth], removed: []))
        #expect(known.update(addresses: [:], removed: [NodeID(4)]))
        #expect(!known.update(addresses: [NodeID(4): Self.fifth], removed: []))
        #expect(known.addresses.isEmpty && known.refuses(NodeID(4)))
    }

    @Test func `every flipped bit is detected`() throws {
        let (disk, known) = (try self.disk(), KnownNodes())
        known.update(addresses: [NodeID(6): Self.sixth], removed: [NodeID(5)])
        try known.write(into: "/identity", disk.files)
        let saved = try disk.files.contents(of: "/identity/nodes")
        for bit in 0..<saved.count * 8 {
            var bytes = saved
            bytes[bit / 8] ^= 1 << (bit % 8)
            try disk.files.replace("/identity/nodes", with: bytes)
            #expect(throws: NodeError.self, "bit \(bit)") { try self.read(disk) }
        }
    }

    @Test func `a file without a checksum is accepted`() throws {
        let disk = try self.disk()
        try disk.files.replace("/identity/nodes", with: Array("5 removed\n".utf8))
        #expect(try self.read(disk).removed == [NodeID(5)])
    }

    @Test(arguments: [
        "seven removed", "7 removed\n-1 removed", "4294967296 removed", "7", "7 10.0.0.7",
        "7 removed twice", "7 10.0.0.7:9207 cook",
    ])
    func `a malformed list of nodes is an error`(text: String) throws {
        let disk = try self.disk()
        try disk.files.replace("/identity/nodes", with: Array(text.utf8))
        #expect(throws: NodeError.self) { try self.read(disk) }
    }
}
