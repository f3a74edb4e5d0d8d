import Catalog
import Cryptography
import DriveAccess
import IORuntime
import MetaNode
import Node
import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// Tests copying and moving folders to another drive.
@Suite(.short) struct CopyScenarioTests {
    @Test func `nothing is left of a copy or a move that fails half-way`() throws {
        try self.run(quotaBytes: 50_000) { fixture in
            for isMove in [false, true] {
                let refusal = try await fixture.transfer(isMove: isMove)
                expectEqual(refusal, .quotaExceeded)
                let use = try await fixture.use(of: fixture.bob)
                #expect(use.root.bytes == 0 && use.root.sums?.files == 0)
                #expect(use.root.sums?.folders == 0 && use.row.trashBytes == 0)
                try await expectEqual(fixture.use(of: fixture.ada).root.sums?.files, 10)
            }
        }
    }

    @Test func `a file added to a copy that then fails is all that remains of it`() throws {
        try self.run(quotaBytes: 50_000) { fixture in
            async let note: Void = fixture.writeNote()
            let refusal = try await fixture.transfer(isMove: false)
            try await note
            expectEqual(refusal, .quotaExceeded)
            let plans = ItemPath([try #require(ItemName("plans"))])
            try await expectEqual(fixture.children(of: plans, in: fixture.bob), ["note"])
            try await expectEqual(fixture.trash().count, 0)
        }
    }

    @Test func `a move doesn't take a forged file for its own copy`() throws {
        try self.run(quotaBytes: nil) { fixture in
            _ = try await fixture.abandonMove()
            try await fixture.forge(in: fixture.bob)
            try await fixture.resumeJobs()
            let reason = try await fixture.failureOfJob()
            expectTrue(reason.hasPrefix(DriveRefusal.nameTaken.description), reason)
            expectTrue(reason.contains("“9”"), reason)
            try await expectEqual(fixture.children(of: ItemPath([]), in: fixture.ada), ["plans"])
        }
    }

    @Test func `a move whose deletion is denied takes its copy back`() throws {
        try self.run(quotaBytes: nil) { fixture in
            try await expectEqual(fixture.moveFileUntilItIsCopied(), .revoked(.userInactive))
            try await expectEqual(fixture.children(of: ItemPath([]), in: fixture.bob), [])
            try await expectEqual(fixture.trash().count, 0)
            try await expectEqual(fixture.use(of: fixture.ada).root.sums?.files, 10)
        }
    }

    @Test func `a folder moves to another drive with everything in it`() throws {
        try self.run(quotaBytes: nil) { fixture in
            try await expectNil(fixture.transfer(isMove: true))
            let use = try await fixture.use(of: fixture.bob)
            #expect(use.root.sums?.files == 10 && use.root.bytes == 100_000)
            try await expectEqual(fixture.children(of: ItemPath([]), in: fixture.ada), [])
        }
    }

    @Test func `a move revokes the links to its source even if its edge dies after deleting it`()
        throws
    {
        try self.run(quotaBytes: nil) { fixture in
            let source = try await fixture.abandonMoveOfLinkedFolder()
            try await expectEqual(fixture.linkCount(of: source), 1)
            try await fixture.resumeJobs()
            try await expectEqual(fixture.linkCount(of: source), 0)
        }
    }

    private func run(
        quotaBytes: UInt64?, _ fixture: @escaping @Sendable (CopyFixture) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        let users = try ["ada", "bob"].map { try #require(UserName($0)) }
        settings.buckets += users.map(\.drive)
        try Testbed(seed: 311, settings).run { testbed in
            try await fixture(
                try await CopyFixture(testbed, ada: users[0], bob: users[1], quotaBytes: quotaBytes)
            )
        }
    }
}

/// Ada's folder `plans` has ten files of 10,000 bytes, and Bob is a manager of her drive.
private struct CopyFixture: Sendable {
    let testbed: Testbed
    let ada: UserName
    let bob: UserName
    private let plans = ItemPath(["plans"].compactMap { ItemName($0) })

    init(_ testbed: Testbed, ada: UserName, bob: UserName, quotaBytes: UInt64?) async throws {
        self.testbed = testbed
        self.ada = ada
        self.bob = bob
        _ = try await testbed.add(ada)
        _ = try await testbed.add(bob, quotaBytes: quotaBytes)
        for count in 0..<10 {
            let name = try #require(ItemName("\(count)"))
            try await self.put(
                ItemPath(self.plans.names + [name]), bytes(10_000, UInt64(count)), in: ada, by: ada)
        }
        let share = SetGrant(.manager, to: bob, on: ItemPath([]), in: ada.drive, by: ada)
        _ = try await self.withDrives { drives, _, deadline in
            try await drives.change(share, deadline: deadline)
        }
    }

    private func withDrives<Value: Sendable>(
        _ work:
            @escaping @Sendable (DriveAccess, any EventLoop, Instant) async throws ->
            Value
    ) async throws -> Value {
        try await self.testbed.retry {
            await $0.withAccess(on: self.testbed[1]) { access, loop, deadline in
                do {
                    return try await work(DriveAccess(access), loop, deadline)
                } catch { throw AccessError.unavailable("\(error)") }
            }
        }
    }

    private func put(
        _ path: ItemPath, _ body: [UInt8], in owner: UserName, by user: UserName,
        contentHash: [UInt8]? = nil
    ) async throws {
        var upload = DriveAccess.Upload(to: path, in: owner.drive, by: user)
        upload.createsParents = true
        upload.details.contentHash = contentHash
        let wanted = upload
        _ = try await self.withDrives { drives, loop, deadline in
            try await drives.store(BytesSource(body), wanted, on: loop, deadline: deadline)
        }
    }

    /// Copies or moves the folder to Bob's drive, and returns the refusal, if any.
    func transfer(isMove: Bool) async throws -> DriveRefusal? {
        let copy = DriveAccess.Copy(
            self.plans, in: self.ada.drive, to: self.plans, in: self.bob.drive, by: self.bob.subject
        )
        return try await self.withDrives { (drives, loop, _) throws -> DriveRefusal? in
            do {
                _ =
                    isMove
                    ? try await drives.move(copy, on: loop)
                    : try await drives.copy(copy, on: loop)
                return nil
            } catch {
                guard let refusal = error as? DriveRefusal else { throw error }
                return refusal
            }
        }
    }

    /// Creates the folder with which Bob's copy begins.
    private func createCopy() async throws {
        _ = try await self.withDrives { (drives, _, deadline) throws -> LocatedItem in
            let drive = drives.drive(self.bob.drive, for: self.bob.subject, deadline: deadline)
            return try await drive.createFolder(self.plans)
        }
    }

    /// Moves one file to Bob's drive, under an authorization that ends with the copy's command.
    func moveFileUntilItIsCopied() async throws -> Denial? {
        let name = try #require(ItemName("0"))
        let move = DriveAccess.Copy(
            ItemPath(self.plans.names + [name]), in: self.ada.drive, to: ItemPath([name]),
            in: self.bob.drive, by: self.bob.subject)
        let probes = try self.testbed.cluster.machines.indices.compactMap {
            try self.testbed.node($0).meta?.costs
        }
        return try await self.withDrives { (drives, loop, _) throws -> Denial? in
            let authorization = Authorization(on: loop)
            for probe in probes {
                probe.observe { work, _, _ in
                    guard case .command(PutFile.rules.tag) = work else { return }
                    authorization.revoke(.userInactive)
                }
            }
            do {
                _ = try await DriveAccess(drives, authorization: authorization).move(move, on: loop)
                return nil
            } catch let denial as Denial { return denial }
        }
    }

    /// Leaves Bob's move as an edge does that dies after it has created the folder. The job has no
    /// marks, so only their content tells its copies from other files. Returns the source.
    func abandonMove() async throws -> ItemNumber {
        try await self.createCopy()
        return try await self.withDrives { (drives, _, deadline) throws -> ItemNumber in
            let own = drives.drive(self.ada.drive, for: self.ada.subject, deadline: deadline)
            let source = try await own.find(self.plans).item
            let job = DriveJob(
                1, of: self.bob, started: source.created,
                source: DriveItem(source.number, in: self.ada.drive), sourceChange: source.change,
                target: DriveItem(.root, in: self.bob.drive), name: source.name, isMove: true,
                totalItems: 11, totalBytes: 100_000)
            _ = try await drives.submit(RecordJob(job, known: job.updated), deadline: deadline)
            return source.number
        }
    }

    /// Gives the folder a link, and leaves Bob's move as an edge does that dies just after it has
    /// deleted the source. Returns the source.
    func abandonMoveOfLinkedFolder() async throws -> ItemNumber {
        try await self.withDrives { (drives, _, deadline) throws in
            let own = drives.drive(self.ada.drive, for: self.ada.subject, deadline: deadline)
            _ = try await own.createLink(DriveAccess.NewShareLink(), to: self.plans)
        }
        let source = try await self.abandonMove()
        _ = try await self.withDrives { (drives, _, deadline) throws -> LocatedItem in
            let shared = drives.drive(self.ada.drive, for: self.bob.subject, deadline: deadline)
            return try await shared.delete(self.plans)
        }
        return source
    }

    /// Returns why Bob's job has failed, or nothing if it hasn't.
    func failureOfJob() async throws -> String {
        try await self.withDrives { (drives, loop, _) throws -> String in
            let jobs = try await DriveJobs(drives, for: self.bob.subject, on: loop).jobs()
            guard case .failed(let reason)? = jobs.first?.state else { return "" }
            return reason
        }
    }

    /// Waits until Bob's jobs count as stalled, and lets an edge resume them.
    func resumeJobs() async throws {
        try await self.testbed.simulator.loop.sleep(for: .seconds(16))
        _ = try await self.withDrives { (drives, loop, _) throws -> Int in
            try await DriveJobs(drives, for: self.bob.subject, on: loop).jobs().count
        }
        try await self.testbed.simulator.loop.sleep(for: .seconds(2))
    }

    /// Counts the links to an item of Ada's, which may be in the trash.
    func linkCount(of item: ItemNumber) async throws -> Int {
        try await self.withDrives { (drives, _, deadline) throws -> Int in
            let query = ShareLinksQuery(
                to: ItemPath(from: item), in: self.ada.drive, for: self.ada.subject)
            return try await drives.query(query, deadline: deadline).count
        }
    }

    /// Stores other bytes under the name and content hash of the last original, as copying a file
    /// does that was forged in release 0.2.0.
    func forge(in owner: UserName) async throws {
        let path = ItemPath(self.plans.names + [try #require(ItemName("9"))])
        let hash = SHA256.hash(SHA256.hash(bytes(10_000, 9)))
        try await self.put(path, bytes(10_000, 99), in: owner, by: owner, contentHash: hash)
    }

    private func awaitCopy() async throws {
        while try await self.children(of: ItemPath([]), in: self.bob).isEmpty {
            try await self.testbed.simulator.loop.sleep(for: .microseconds(100))
        }
    }

    /// Puts a file into the copy as soon as its folder exists.
    func writeNote() async throws {
        try await self.awaitCopy()
        let name = try #require(ItemName("note"))
        try await self.put(
            ItemPath(self.plans.names + [name]), Array("mine".utf8), in: self.bob, by: self.bob)
    }

    func children(of folder: ItemPath, in owner: UserName) async throws -> [String] {
        try await self.withDrives { drives, _, deadline in
            try await drives.query(
                ChildrenQuery(of: folder, in: owner.drive, for: owner), deadline: deadline
            ).children.map(\.name.description)
        }
    }

    func use(of user: UserName) async throws -> DriveUsage {
        try await self.withDrives { drives, _, deadline in
            try await drives.query(DriveQuery(user.drive, for: user), deadline: deadline)
        }
    }

    /// Returns the items in Bob's trash.
    func trash() async throws -> [Item] {
        try await self.withDrives { drives, _, deadline in
            try await drives.query(
                TrashQuery(of: self.bob.drive, for: self.bob), deadline: deadline
            ).items.map(\.item)
        }
    }
}
