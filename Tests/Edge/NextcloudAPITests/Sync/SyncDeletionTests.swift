import Catalog
import ClusterClient
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// A desktop client deletes a folder, and each of its requests goes to another edge. What it has
/// seen must go, and everything else must stay.
@Suite struct SyncDeletionTests {
    /// A desktop client behind a round-robin proxy, and the folder `f/a/b` in its owner's drive.
    private final class Device {
        let owner: DAVClient
        /// The client's path to `owner`'s folder `top`.
        let top: String
        private let client: DAVClient
        private var requestCount = 0

        init(of user: DAVClient, owner: DAVClient) {
            self.owner = owner
            self.top = user.root == owner.root ? "top/" : "top (\(owner.api.name))/"
            self.client = user.desktop
        }

        var testbed: Testbed { self.owner.api.testbed }

        /// The client at the next running edge.
        var next: DAVClient {
            self.requestCount += 1
            let (running, all) = (self.testbed.cluster.running, self.testbed.cluster.machines)
            let machine = running[self.requestCount % running.count]
            return self.client.at(all.firstIndex { $0 === machine } ?? 0)
        }

        /// Lists the root and then `top`, which begins a run in which something has changed.
        func beginRun() async throws {
            _ = try await self.next.list("")
            try await self.list("")
        }

        func list(_ folders: String...) async throws {
            for folder in folders { _ = try await self.next.list(self.top + folder) }
        }

        func delete(_ status: Int, _ path: String = "f") async throws {
            try await self.next.expect(status, "DELETE \(self.top)\(path)")
        }

        /// Runs the client after `new` was written, and deletes `f`, which must keep only that.
        func deleteAllButNew() async throws {
            try await self.beginRun()
            try await self.list("f", "f/a", "f/a/b")
            try await self.delete(204)
            try await self.expectOnlyNew()
        }

        /// Returns the ETags of the items in these folders, by their paths.
        func etags(in folders: String...) async throws -> [String: String] {
            var etags: [String: String] = [:]
            for folder in folders {
                for entry in try await self.next.list(self.top + folder).dropFirst() {
                    etags[String(entry.path.dropFirst(self.top.count))] = entry["d:getetag"]
                }
            }
            return etags
        }

        func expectOnlyNew() async throws {
            expectEqual(
                try await self.owner.list("top/f/a/b").map(\.path), ["top/f/a/b/", "top/f/a/b/new"])
        }

        var slot: Slot { get throws { try #require(BucketName(self.owner.api.name)).slot } }

        func group() throws -> GroupID {
            let (cluster, slot) = (self.testbed.cluster, try self.slot)
            return try #require(cluster.node(on: cluster.running[0])?.cluster.group(owning: slot))
        }

        /// Waits until the leader of the owner's drive meets a condition, and returns it.
        @discardableResult
        func leader(
            where condition: (SimulatedNode) -> Bool = { _ in true }
        ) async throws -> SimulatedNode {
            let group = try self.group()
            for _ in 0..<1_200 {
                if let leader = await self.testbed.cluster.leader(of: group), condition(leader) {
                    return leader
                }
                try await self.owner.api.wait(.milliseconds(100))
            }
            throw Testbed.Timeout(reason: "the expected node leads")
        }

        func moveSlot(to group: GroupID) async throws {
            let slot = try self.slot
            _ = await self.testbed.cluster.moveSlots(SlotRange(first: slot, last: slot), to: group)
            expectTrue(await self.testbed.cluster.awaitSlotMoves(within: .seconds(60)))
            expectEqual(try self.group(), group)
        }
    }

    /// Runs a test with a device that has downloaded `f/a/b/old`, but has never had `f/a/b/new`.
    private static func run(
        isShared: Bool = false, _ test: @escaping @Sendable (Device) async throws -> Void
    ) throws {
        try DAVClient.run(.nextcloud) { dora, carl in
            let device = Device(of: dora, owner: isShared ? carl : dora)
            try await device.owner.create("top/", "top/f/", "top/f/a/", "top/f/a/b/")
            try await device.owner.create("top/f/a/b/old")
            if isShared {
                try await carl.share("top", with: dora)
                for edge in 0..<3 {
                    try await dora.at(edge).waitFor(device.top, permissions: "SGDNVCK")
                }
            }
            // Each group's preferred node takes over first.
            try await dora.api.wait(.seconds(15))
            try await device.beginRun()
            try await device.list("f", "f/a", "f/a/b")
            try await device.next.expectFile(device.top + "f/a/b/old", "old")
            try await device.owner.create("top/f/a/b/new")
            try await test(device)
        }
    }

    @Test(.ci, arguments: [false, true])
    func `only the files that the device never had stay`(isShared: Bool) throws {
        try Self.run(isShared: isShared) { device in
            try await device.next.expect(201, "PUT \(device.top)f/a/b/sent", "sent")
            try await device.deleteAllButNew()
        }
    }

    @Test(arguments: [false, true])
    func `a subfolder that the client doesn't list after a probe stays`(isShared: Bool) throws {
        try Self.run(isShared: isShared) { device in
            try await device.owner.create("top/f/a/kept/", "top/f/a/kept/file", "top/f/c/")
            let before = try await device.etags(in: "", "f", "f/a")
            try await device.beginRun()
            try await device.delete(423)
            try await device.owner.expectFile("top/f/a/b/old", "old")

            try await device.beginRun()
            let after = try await device.etags(in: "", "f", "f/a")
            expectEqual(after.count, 5)
            expectEqual(after.filter { before[$0.key] == $0.value }, [:])
            try await device.list("f/a/b", "f/c")
            try await device.delete(204)
            expectEqual(try await device.owner.list("top/f").map(\.path), ["top/f/", "top/f/a/"])
            expectEqual(
                try await device.owner.list("top/f/a").map(\.path), ["top/f/a/", "top/f/a/kept/"])
            try await device.owner.expectFile("top/f/a/kept/file", "old")
        }
    }

    @Test func `a folder that the client has listed after a probe is probed again`() throws {
        try Self.run { device in
            try await device.beginRun()
            try await device.delete(423)
            // The user has restored the folder, and the client records the new ETags.
            try await device.beginRun()
            try await device.list("f", "f/a", "f/a/b")
            try await device.beginRun()
            try await device.list("f")
            try await device.delete(423)
        }
    }

    @Test func `a virtual folder that the client never lists is deleted whole`() throws {
        try Self.run { device in
            for status in [423, 204] {
                try await device.beginRun()
                try await device.delete(status)
            }
            expectEqual(try await device.owner.list("top").map(\.path), ["top/"])
        }
    }

    @Test func `a file waits for the probe of the folder that it replaces`() throws {
        try Self.run { device in
            try await device.beginRun()
            try await device.delete(423)
            try await device.next.expect(423, "PUT top/f", "file")
            try await device.beginRun()
            try await device.list("f", "f/a", "f/a/b")
            try await device.delete(204)
            try await device.next.expect(201, "PUT top/f", "file")
            expectEqual(try await device.owner.list("top").map(\.path), ["top/", "top/f"])
        }
    }

    @Test func `edges may restart in the middle of a run`() throws {
        try Self.run { device in
            let (testbed, leader) = (device.testbed, try await device.leader())
            try await device.beginRun()
            for (machine, folder) in zip(testbed.others(than: leader), ["f", "f/a"]) {
                try await device.list(folder)
                machine.crash()
                testbed.cluster.restart(machine)
                try await testbed.wait("the node restarts") { $0.cluster.running.count == 3 }
            }
            try await device.list("f/a/b")
            try await device.delete(204)
            try await device.expectOnlyNew()
        }
    }

    @Test(.ci, arguments: [false, true])
    func `a new leader refuses the deletion once`(isShared: Bool) throws {
        try Self.run(isShared: isShared) { device in
            try await device.beginRun()
            let leader = try await device.leader()
            leader.crash()
            try await device.leader { $0 !== leader }
            // These listings are all that the new leader gets. They don't start a run.
            try await device.list("", "f")
            try await device.delete(412)
            try await device.beginRun()
            try await device.list("f", "f/a", "f/a/b")
            try await device.delete(204)
            try await device.next.expectFile(device.top + "f/a/b/new", "old")
        }
    }

    @Test(.ci) func `a node that leads again has dropped its notes`() throws {
        try Self.run { device in
            let (network, first) = (device.testbed.simulator.network, try await device.leader())
            try await device.beginRun()
            network.isolate(first)
            try await device.leader { $0 !== first }
            network.heal()
            try await device.list("f", "f/a", "f/a/b")
            // Leadership returns to the group's preferred node.
            try await device.leader { $0 === first }
            try await device.delete(412)
        }
    }

    @Test(.ci) func `a group that owns the drive again has dropped its notes`() throws {
        try Self.run { device in
            let first = try device.group()
            try await device.beginRun()
            try await device.moveSlot(to: GroupID(first == GroupID(1) ? 2 : 1))
            try await device.list("f", "f/a", "f/a/b")
            try await device.moveSlot(to: first)
            try await device.delete(412)
        }
    }

    /// After a 503 the client would skip the folder, which would then count as complete.
    @Test func `an edge that is still starting fails a listing with 400`() throws {
        try DAVClient.run(.nextcloud) { dora, _ in
            let (testbed, machine) = (dora.api.testbed, dora.api.testbed[2])
            machine.crash()
            testbed.simulator.network.partition([machine], from: testbed.others(than: machine))
            testbed.cluster.restart(machine)
            try await dora.api.wait(.seconds(1))
            try await dora.desktop.at(2).expect(400, "PROPFIND top", headers: ["Depth": "1"])
        }
    }

    @Test func `a client that syncs a subfolder starts its runs there`() throws {
        try Self.run { device in
            let laptop = device.owner.with(agent: "mirall/3.16.7")
            _ = try await laptop.at(0).list("top")
            try await laptop.at(1).expect(412, "DELETE top/f")
            _ = try await laptop.at(2).list("top", "d:getetag oc:data-fingerprint")
            try await laptop.at(0).expect(423, "DELETE top/f")
            _ = try await laptop.at(2).list("top", "d:getetag oc:data-fingerprint")
            for folder in ["f", "f/a", "f/a/b"] { _ = try await laptop.list("top/" + folder) }
            try await laptop.at(0).expect(204, "DELETE top/f")
            try await laptop.at(1).expect(404, "GET top/f/a/b/new")
        }
    }

    @Test(.ci, arguments: [false, true])
    func `after a refusal every edge lists the same new ETag`(isShared: Bool) throws {
        try Self.run(isShared: isShared) { device in
            func etag() async throws -> String? {
                try await device.next.list("").only { $0.path == device.top }["d:getetag"]
            }
            let before = try await etag()
            try await device.next.expect(423, "MKCOL \(device.top)F")
            var after: Set<String?> = []
            for _ in 0..<3 { after.insert(try await etag()) }
            expectTrue(after.count == 1 && !after.contains(before), "\(after)")
        }
    }
}
