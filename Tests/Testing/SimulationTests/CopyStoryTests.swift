import SimulatedAPI
import Catalog
import DriveAccess
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation
import Testing

/// Folders that are copied to another drive, and moved there.
struct CopyStoryTests {
    @Test func `nothing is left of a copy or a move that fails half-way`() throws {
        try self.tell(quotaBytes: 50_000) { story in
            for isMove in [false, true] {
                let refusal = try await story.transfer(isMove: isMove)
                #expect(refusal == .quotaExceeded)
                let use = try await story.use(of: story.bob)
                #expect(use.root.bytes == 0 && use.root.sums?.files == 0)
                #expect(use.root.sums?.folders == 0 && use.row.trashBytes == 0)
                #expect(try await story.use(of: story.ada).root.sums?.files == 10)
            }
        }
    }

    @Test func `what somebody has put into a copy that fails goes to the trash`() throws {
        try self.tell(quotaBytes: 50_000) { story in
            async let note: Void = story.writeNote()
            let refusal = try await story.transfer(isMove: false)
            try await note
            #expect(refusal == .quotaExceeded)
            #expect(try await story.children(of: ItemPath([]), in: story.bob) == [])
            let trash = try await story.trash()
            #expect(trash.map(\.name.description) == ["plans"])
            let folder = ItemPath(from: try #require(trash.first).number)
            #expect(try await story.children(of: folder, in: story.bob).contains("note"))
        }
    }

    @Test func `a folder moves to another drive with everything in it`() throws {
        try self.tell(quotaBytes: nil) { story in
            #expect(try await story.transfer(isMove: true) == nil)
            let use = try await story.use(of: story.bob)
            #expect(use.root.sums?.files == 10 && use.root.bytes == 100_000)
            #expect(try await story.children(of: ItemPath([]), in: story.ada) == [])
        }
    }

    private func tell(
        quotaBytes: UInt64?, _ story: @escaping @Sendable (CopyStory) async throws -> Void
    ) throws {
        var settings = SimulatedClusterSettings()
        let users = try ["ada", "bob"].map { try #require(UserName($0)) }
        settings.buckets += users.map(\.drive)
        try Stage(seed: 311, settings).tell { stage in
            try await story(
                try await CopyStory(stage, ada: users[0], bob: users[1], quotaBytes: quotaBytes))
        }
    }
}

/// Ada has the folder `plans` with ten files of 10,000 bytes, and bob may do everything in her drive.
private struct CopyStory: Sendable {
    let stage: Stage
    let ada: UserName
    let bob: UserName
    private let plans = ItemPath(["plans"].compactMap { ItemName($0) })

    init(_ stage: Stage, ada: UserName, bob: UserName, quotaBytes: UInt64?) async throws {
        self.stage = stage
        self.ada = ada
        self.bob = bob
        _ = try await stage.add(ada)
        _ = try await stage.add(bob, quotaBytes: quotaBytes)
        for count in 0..<10 {
            let name = try #require(ItemName("\(count)"))
            try await self.put(
                ItemPath(self.plans.names + [name]), bytes(10_000, UInt64(count)), in: ada, by: ada)
        }
        let share = SetGrant(.manager, to: bob, on: ItemPath([]), in: ada.drive, by: ada)
        _ = try await self.ask { (drives, _, deadline) throws(DriveError) in
            try await drives.change(share, deadline: deadline)
        }
    }

    private func ask<Value: Sendable>(
        _ work:
            @escaping @Sendable (DriveAccess, any EventLoop, Instant) async throws(DriveError) ->
            Value
    ) async throws -> Value {
        try await self.stage.succeed {
            await $0.ask(self.stage[1]) { access, loop, deadline throws(AccessError) in
                do throws(DriveError) {
                    return try await work(DriveAccess(access), loop, deadline)
                } catch { throw .unavailable("\(error)") }
            }
        }
    }

    private func put(
        _ path: ItemPath, _ body: [UInt8], in owner: UserName, by user: UserName
    ) async throws {
        var upload = DriveAccess.Upload(to: path, in: owner.drive, by: user)
        upload.makesFolders = true
        let wanted = upload
        _ = try await self.ask { (drives, loop, deadline) throws(DriveError) in
            try await drives.store(BytesSource(body), wanted, on: loop, deadline: deadline)
        }
    }

    /// Bob copies or moves the folder to his drive. Returns why his drive refuses it.
    func transfer(isMove: Bool) async throws -> DriveRefusal? {
        let copy = DriveAccess.Copy(
            self.plans, in: self.ada.drive, to: self.plans, in: self.bob.drive, by: self.bob)
        return try await self.ask { (drives, loop, _) throws(DriveError) -> DriveRefusal? in
            do throws(DriveError) {
                _ =
                    isMove
                    ? try await drives.move(copy, on: loop, stepTimeout: .seconds(30))
                    : try await drives.copy(copy, on: loop, stepTimeout: .seconds(30))
                return nil
            } catch {
                guard case .refused(let refusal) = error else { throw error }
                return refusal
            }
        }
    }

    /// Puts a file into the copy as soon as its folder is there.
    func writeNote() async throws {
        while try await self.children(of: ItemPath([]), in: self.bob).isEmpty {
            try await self.stage.simulator.loop.sleep(for: .microseconds(100))
        }
        let name = try #require(ItemName("note"))
        try await self.put(
            ItemPath(self.plans.names + [name]), Array("mine".utf8), in: self.bob, by: self.bob)
    }

    func children(of folder: ItemPath, in owner: UserName) async throws -> [String] {
        try await self.ask { (drives, _, deadline) throws(DriveError) in
            try await drives.ask(
                ChildrenQuery(of: folder, in: owner.drive, for: owner), deadline: deadline
            ).children.map(\.name.description)
        }
    }

    func use(of user: UserName) async throws -> DriveUse {
        try await self.ask { (drives, _, deadline) throws(DriveError) in
            try await drives.ask(DriveQuery(user.drive, for: user), deadline: deadline)
        }
    }

    /// What was deleted from the drive of bob.
    func trash() async throws -> [Item] {
        try await self.ask { (drives, _, deadline) throws(DriveError) in
            try await drives.ask(
                TrashQuery(of: self.bob.drive, for: self.bob), deadline: deadline
            ).items.map(\.item)
        }
    }
}
