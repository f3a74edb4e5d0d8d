import ChunkProtocol
import ChunkStore
import ChunkSupport
import Health
import IORuntime
import Primitives
import SimulatedRuntime
import Telemetry
import TestSupport
import Testing

struct DiskSetTests {
    private static let chunks = (1...30).map { TestChunk($0, plainBytes: 9_000) }
    private static let names = chunks.map(\.name)
    private let machine = StoreMachine(segmentBytes: 64 << 10)
    private var first: SimulatedDisk { self.machine.node.chunkDisks[0] }
    private var second: SimulatedDisk { self.machine.node.chunkDisks[1] }

    /// Two disks, which share `chunks`.
    init() {
        for _ in 0..<2 { _ = self.machine.node.addDisk(capacityBytes: 64 << 20) }
        self.machine.runDisks { await Self.put(Self.chunks, $0) }
    }

    private static func put(_ chunks: [TestChunk], _ set: DiskSet) async {
        for chunk in chunks { #expect(await set.put(chunk.request, chunk.body) == .stored) }
    }

    private static func putMore(_ set: DiskSet) async {
        await Self.put((31...60).map { TestChunk($0, plainBytes: 9_000) }, set)
    }

    private func sleep(_ seconds: Int) async throws {
        try await self.machine.node.environment.loops[0].sleep(for: .seconds(seconds))
    }

    private func edit(_ change: @escaping @Sendable (inout DiskList) throws -> Void) async throws {
        try await self.machine.node.environment.blocking(.disk) {
            var list = try DiskList(of: "/data", self.machine.files)
            try change(&list)
            try list.save(self.machine.files)
        }
        try await self.sleep(10)
    }

    @Test func `a chunk is stored once, and is listed and deleted wherever it is`() {
        self.machine.runDisks { set in
            await Self.put(Self.chunks, set)
            #expect(await set.reports().allSatisfy { $0.chunks > 0 })
            #expect(await set.status().chunks == 30)
            #expect(try await set.inventory(after: nil, limit: 99).map(\.name) == Self.names)
            try await set.delete(Self.names)
            #expect(await set.status().chunks == 0)
        }
    }

    @Test(arguments: [SimulatedDisk.State.failed, .hung], [false, true])
    func `a bad disk goes offline, and returns without duplicates`(
        state: SimulatedDisk.State, isBusy: Bool
    ) {
        self.machine.runDisks { set in
            let (held, began) = (await set.reports()[0].chunks, self.machine.node.environment.now)
            self.first.state = state
            if isBusy { await Self.putMore(set) }
            #expect(self.machine.node.environment.now - began < .seconds(3))
            try await self.sleep(40)
            #expect(await set.reports().map(\.state) == [.offline, .online])
            #expect(set.hasUnreportedLosses == (state != .hung))
            try await self.sleep(60)
            #expect(try await set.missing(among: Self.names).count == Int(held))
            await Self.put(Self.chunks, set)

            self.first.state = .working
            try await self.sleep(20)
            #expect(await set.reports().map(\.state) == [.online, .online])
            #expect(await set.status().chunks == (isBusy ? 60 : 30))
            #expect(try await set.missing(among: Self.names).isEmpty)
        }
    }

    @Test func `slow disks share one budget for the chunks that wait`() {
        var machine = self.machine
        machine.settings.intakeBudgetBytes = 100_000
        machine.runDisks { set in
            for disk in 0..<2 {
                self.machine.node.durations.lanes[.chunkDisk(disk)] = .milliseconds(100)
            }
            let chunks = (31...60).map { TestChunk($0, plainBytes: 9_000) }
            let answers = await set.put(all: chunks.map(\.request), chunks.map(\.body))
            // If one disk has drawn all that fit, the other still takes one.
            let fitCount = 100_000 / chunks[0].request.sealedBytes
            let storedCount = answers.count { $0 == .stored }
            #expect((fitCount...fitCount + 1).contains(storedCount))
            #expect(answers.count { $0 == .overloaded } == chunks.count - storedCount)

            let more = (61...90).prefix(fitCount).map { TestChunk($0, plainBytes: 9_000) }
            let later = await set.put(all: more.map(\.request), more.map(\.body))
            #expect(later.allSatisfy { $0 == .stored })
        }
    }

    @Test func `a hung disk that holds the whole budget doesn't stop the other`() {
        var machine = self.machine
        machine.settings.intakeBudgetBytes = 1
        machine.runDisks { set in
            self.first.state = .hung
            await Self.putMore(set)
            self.first.state = .working
        }
    }

    @Test func `a stalled client loop doesn't make the disk that it reads look hung`() {
        self.machine.runDisks { set in
            let (client, chunk) = (self.machine.node.environment.simulatedLoops[1], Self.chunks[0])
            // A disk is offline once a call has taken 15 s.
            client.lag = .seconds(18)
            let results = Notes<[UInt8]?>()
            client.spawn {
                let request = LocalReadRequest(ReadChunkRequest(name: chunk.name, frames: 0..<1))
                results.add(await set.read(local: [request]).first?.sealed)
            }
            while results.all.isEmpty {
                try await self.sleep(1)
                try #require(await set.reports().map(\.state) == [.online, .online])
            }
            #expect(results.all == [chunk.sealed])
        }
    }

    private static func expectReadable(_ set: DiskSet) async {
        for chunk in Self.chunks { #expect(await set.copy(of: chunk.name).1 == chunk.sealed) }
    }

    @Test(arguments: [false, true])
    func `a read-only disk serves reads, hands over its chunks, and returns empty`(atStart: Bool) {
        if atStart { self.first.state = .readOnly }
        self.machine.runDisks { set in
            self.first.state = .readOnly
            await Self.putMore(set)
            for _ in 0..<10 {
                await Self.expectReadable(set)
                try await self.sleep(1)
            }
            #expect(await set.reports().map(\.stateName) == ["read-only", "online"])
            #expect(await set.reports().map(\.chunks) == [0, 60])

            self.first.state = .working
            try await self.sleep(20)
            #expect(await set.reports().map(\.state) == [.online, .online])
            #expect(await set.reports().map(\.chunks) == [0, 60])
            #expect(set.losses == 0)
        }
    }

    @Test func `disks that are all read-only are indexed, read and deleted from`() throws {
        try self.machine.files.removeTree("/data/index")
        (self.first.state, self.second.state) = (.readOnly, .readOnly)
        self.machine.runDisks { set in
            try await self.sleep(70)
            await Self.expectReadable(set)
            #expect(!set.hasWritableDisk)
            let chunk = TestChunk(99)
            #expect(await set.put(chunk.request, chunk.body) != .stored)
            try await set.delete(Self.names)
        }
        self.machine.runDisks { set in #expect(await set.status().chunks == 0) }
    }

    @Test func `a disk that refuses new files is offline, although its marker is writable`() throws
    {
        let lock = try #require(self.first.filePaths.first { $0.hasSuffix("/lock") })
        try self.machine.files.makeDirectory("\(lock.dropLast(4))segments/probe")
        self.machine.runDisks { set in
            #expect(await set.reports().map(\.state) == [.offline, .online])
            #expect(set.hasWritableDisk)
        }
    }

    @Test func `a read-only disk whose reads fail is offline`() {
        self.machine.runDisks { set in
            self.first.state = .readOnly
            self.first.conditions[.failedRead] = 1
            try await self.sleep(10)
            #expect(await set.reports().map(\.state) == [.offline, .online])
        }
    }

    @Test func `a corrupt chunk of a read-only disk is reported, and kept until it is repaired`()
        throws
    {
        let segment = try #require(self.first.filePaths.first { $0.hasSuffix(".segment") })
        self.first.flipBits(1, in: segment, at: 6_000)
        self.first.state = .readOnly
        self.machine.runDisks { set in
            try await self.sleep(30)
            #expect(try await set.missing(among: Self.names).count == 1)
            #expect(try await set.missing(among: Self.names, orUnreadable: false).isEmpty)
            #expect(await set.reports().map(\.chunks) == [1, 29])
            #expect(set.losses == 1)
            await Self.put(Self.chunks, set)
            try await self.sleep(20)
            #expect(await set.reports().map(\.chunks) == [0, 30])
        }
    }

    /// Leaves both disks as those of node 3, beside a new node that has started without them.
    private func replaceSystemDisk() throws {
        let files = self.machine.files
        for entry in try DiskList(of: "/data", files).entries {
            try files.replace(
                entry.path + "/disk-" + entry.id, with: Array("cluster 1 node 3 format 1".utf8))
        }
        try files.removeTree("/data")
        self.machine.runDisks { #expect($0.disks.isEmpty) }
    }

    private func adopt(from node: UInt32 = 3, random: UInt64 = 10) throws {
        let files = self.machine.files
        var list = try DiskList(of: "/data", files)
        for number: UInt64 in 1...2 {
            try list.add(
                "/disks/\(number)", random: random + number, adopting: [NodeID(node)], files)
        }
        try list.save(files)
    }

    @Test(.ci) func `an adoption can be repeated after a power cut at any step`() throws {
        for operations in 0..<200 {
            let test = Self()
            try test.replaceSystemDisk()
            test.machine.node.disk.crashPoint = (operations, .powerCut)
            do {
                try test.adopt()
                #expect(operations > 10)
                return
            } catch is FileError { test.machine.node.restart() }
            try test.adopt(random: 20)
            test.machine.runDisks { await Self.expectReadable($0) }
        }
        Issue.record("the adoption never finished")
    }

    @Test func `a read-only disk can be adopted`() throws {
        try self.replaceSystemDisk()
        self.first.state = .readOnly
        try self.adopt()
        self.machine.runDisks { await Self.expectReadable($0) }
    }

    @Test func `the disk of a member, or of a running process, is not adopted`() throws {
        try self.replaceSystemDisk()
        let paths = self.first.filePaths
        let member = #expect(throws: DiskList.Refusal.self) { try self.adopt(from: 2) }
        #expect(member?.description.contains("node remove 3 --lost") == true)
        let lock = try self.machine.files.open("/disks/1/lock", .update)
        defer { lock.close() }
        _ = try lock.tryLock()
        let running = #expect(throws: DiskList.Refusal.self) { try self.adopt() }
        #expect(running?.description.contains("in use") == true)
        #expect(self.first.filePaths == paths)
    }

    @Test func `a removed node's number doesn't admit a disk of another cluster`() throws {
        try self.replaceSystemDisk()
        try self.machine.files.replace("/data/node", with: Array("cluster 2 node 4 format 1".utf8))
        let error = #expect(throws: DiskList.Refusal.self) { try self.adopt() }
        #expect(error?.description.contains("another cluster (1)") == true)
    }

    @Test func `a put that moved on from a slow disk leaves no duplicate`() {
        self.machine.runDisks { set in
            self.first.state = .hung
            await Self.putMore(set)
            self.first.state = .working
            try await self.sleep(10)
            #expect(await set.status().chunks == 60)
        }
    }

    @Test(arguments: [false, true])
    func `a corrupt chunk is deleted if it was replaced while its disk was away or full`(
        isFull: Bool
    ) throws {
        let segment = try #require(self.first.filePaths.first { $0.hasSuffix(".segment") })
        self.first.flipBits(1, in: segment, at: 6_000)
        if !isFull { self.first.mountPoint = nil }
        self.machine.runDisks { set in
            if isFull { self.first.capacityBytes = self.first.usedBytes }
            try await self.sleep(5)
            await Self.put(Self.chunks, set)
            (self.first.mountPoint, self.first.capacityBytes) = ("/disks/1", 64 << 20)
            try await self.sleep(20)
            #expect(set.onlineDisks.count == 2 && set.losses == 0)
            #expect(await set.status().chunks == 30)
            await Self.expectReadable(set)
        }
    }

    @Test func `a hung disk prevents neither starting nor stopping`() {
        self.first.state = .hung
        self.machine.runDisks { await Self.putMore($0) }
    }

    @Test func `concurrent repairs leave the headroom, unless they are urgent`() {
        self.machine.runDisks { set in
            var count = 0
            while count < 20, await set.reserve(bytes: 10 << 20) { count += 1 }
            #expect(count == 11, "of 128 MiB, a tenth stays free")
            #expect(await set.reserve(bytes: 10 << 20, mayUseHeadroom: true))
            set.release(bytes: 20 << 20)
            #expect(await set.reserve(bytes: 10 << 20))
        }
    }

    @Test func `a full disk is avoided, and stays online`() {
        self.machine.runDisks { set in
            self.first.capacityBytes = self.first.usedBytes
            await Self.putMore(set)
            try await self.sleep(40)
            #expect(set.onlineDisks.count == 2)
        }
    }

    @Test func `an unmounted disk is awaited, and its mount point stays empty`() {
        self.machine.runDisks { set in
            self.first.mountPoint = nil
            await Self.putMore(set)
            try await self.sleep(20)
            #expect(await set.reports()[0].cause == "not mounted")
            #expect(await !set.status().isComplete)
            #expect(await !set.hasLessSpace(than: .max))
            await #expect(throws: ChunkStoreError.offline("/disks/1")) {
                try await set.missing(among: Self.names)
            }
            self.first.mountPoint = "/disks/1"
            try await self.sleep(10)
            #expect(try await set.missing(among: Self.names).isEmpty)
            #expect(set.losses == 0)
            #expect(await set.hasLessSpace(than: .max))
        }
        #expect(!self.machine.node.disk.filePaths.contains { $0.hasPrefix("/disks") })
    }

    @Test func `disks that swap paths keep their chunks`() {
        self.machine.runDisks { set in
            (self.first.mountPoint, self.second.mountPoint) = ("/disks/2", "/disks/1")
            try await self.sleep(10)
            #expect(set.onlineDisks.map(\.path) == ["/disks/2", "/disks/1"])
            for chunk in Self.chunks { #expect(await set.copy(of: chunk.name).1 == chunk.sealed) }
        }
    }

    @Test func `a disk that went back in time admits all that it lost`() {
        self.machine.runDisks { set in
            try await self.edit { try $0.drain("/disks/2") }
            await Self.put([TestChunk(99)], set)
            let snapshot = self.first.snapshot()
            await Self.put([TestChunk(98)], set)
            await Self.putMore(set)
            self.first.mountPoint = nil
            try await self.sleep(10)
            self.first.restore(snapshot)
            self.first.mountPoint = "/disks/1"
            try await self.sleep(10)
            #expect(await set.status().chunks == 31)
            #expect(set.hasUnreportedLosses)
        }
        self.machine.runDisks { #expect($0.hasUnreportedLosses) }
    }

    @Test func `a drained disk leaves without a loss`() {
        self.machine.runDisks { set in
            try await self.edit { try $0.drain("/disks/1") }
            try await self.edit { try $0.remove("/disks/1") }
            #expect(set.disks.count == 1 && set.losses == 0)
            for chunk in Self.chunks { #expect(await set.copy(of: chunk.name).1 == chunk.sealed) }
        }
    }

    @Test func `an emptied read-only disk leaves without a loss`() {
        self.first.state = .readOnly
        self.machine.runDisks { set in
            try await self.sleep(30)
            try await self.edit { try $0.remove("/disks/1") }
            #expect(set.disks.count == 1 && set.losses == 0)
            await Self.expectReadable(set)
        }
    }

    @Test func `a removed disk is a loss until that is reported, and can be taken back`() {
        self.machine.runDisks { _ in try await self.edit { try $0.remove("/disks/1") } }
        self.machine.runDisks { set in
            #expect(set.hasUnreportedLosses)
            set.lossesReported(upTo: set.losses)
            try await self.sleep(5)
        }
        self.machine.runDisks { set in
            #expect(!set.hasUnreportedLosses)
            try await self.edit { try $0.add("/disks/1", random: 1, self.machine.files) }
            #expect(await set.status().chunks == 30)
        }
    }

    @Test(arguments: [
        ("/plain", nil, "no disk is mounted"), ("/disks/1/more", nil, "count twice"),
        ("/disks/3", "photo", "not empty"),
        ("/disks/3", "disk-8000000000000007", "another cluster"),
    ])
    func `an unsuitable path is refused`(path: String, file: String?, reason: String) throws {
        let files = self.machine.files
        _ = self.machine.node.addDisk(capacityBytes: 1 << 20)
        try files.makeDirectory(path)
        if let file { try files.replace(path + "/" + file, with: []) }
        var list = try DiskList(of: "/data", files)
        let error = #expect(throws: DiskList.Refusal.self) { try list.add(path, random: 1, files) }
        #expect(error?.description.contains(reason) == true)
    }

    @Test func `a missing list is not taken for a first start`() throws {
        try self.machine.files.remove("/data/disks")
        self.machine.runDisks(isRefused: true) { _ in }
    }

    @Test func `a first start refuses a hung disk instead of waiting for it`() throws {
        try self.machine.files.removeTree("/data")
        self.second.state = .hung
        self.machine.runDisks(isRefused: true) { _ in }
        self.second.state = .working
    }

    @Test func `a damaged list is not believed`() {
        self.machine.node.disk.flipBits(1, in: "/data/disks", at: 3)
        #expect(throws: DiskList.Refusal.self) { try DiskList(of: "/data", self.machine.files) }
    }
}
