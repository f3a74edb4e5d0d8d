import SimulatedAPI
import Catalog
import CatalogNames
import ClusterClient
import Formats
import DriveAccess
import IORuntime
import Node
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation
import Testing

/// Files of a drive while machines die.
struct DriveStoryTests {
    @Test(arguments: [301, 302, 303, 304] as [UInt64])
    func `a drive does what a plain tree does, whoever dies meanwhile`(seed: UInt64) throws {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Stage(seed: seed, settings).tell(within: .seconds(900)) { stage in
            let drive = try await DriveStage(stage)
            var random = SeededGenerator(seed: seed)
            var dead: SimulatedNode?
            for step in 0..<120 {
                if step % 20 == 10 {
                    let leader = try await drive.leader()
                    leader.crash()
                    dead = leader
                }
                if step % 20 == 19, let machine = dead {
                    stage.cluster.restart(machine)
                    dead = nil
                }
                try await drive.work(&random)
            }
            try await drive.compare()
            try await drive.readAll()
        }
    }
}

/// Files that a user shares while machines die.
struct SharingStoryTests {
    @Test(arguments: [311, 312] as [UInt64])
    func `nobody reads what was not shared with them, whoever dies meanwhile`(
        seed: UInt64
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Stage(seed: seed, settings).tell(within: .seconds(900)) { stage in
            let drive = try await DriveStage(stage)
            var random = SeededGenerator(seed: seed)
            for _ in 0..<20 { try await drive.work(&random) }
            for step in 0..<60 {
                if step % 20 == 10 {
                    let leader = try await drive.leader()
                    leader.crash()
                    try await drive.checkReads(&random)
                    stage.cluster.restart(leader)
                }
                try await drive.share(&random)
                try await drive.work(&random)
                try await drive.checkReads(&random)
            }
        }
    }
}

/// Large files that come in chunks while machines die.
struct UploadStoryTests {
    @Test(arguments: [321, 322, 323] as [UInt64])
    func `an upload goes on through other machines until its file is there, once`(
        seed: UInt64
    ) throws {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Stage(seed: seed, settings).tell(within: .seconds(900)) { stage in
            let drive = try await DriveStage(stage)
            var random = SeededGenerator(seed: seed)
            for round in 0..<6 {
                let leader = try await drive.leader()
                try await drive.upload(round, &random) { leader.crash() }
                stage.cluster.restart(leader)
            }
            try await drive.checkUploads(6)
        }
    }
}

/// Small files that come together while machines die.
struct ArchiveStoryTests {
    @Test(arguments: [331, 332] as [UInt64])
    func `an archive stores files of all sizes with their own bytes, whoever dies`(seed: UInt64)
        throws
    {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Stage(seed: seed, settings).tell(within: .seconds(900)) { stage in
            let drive = try await DriveStage(stage)
            var random = SeededGenerator(seed: seed)
            // In the command, in a chunk, and too large for a batch.
            let sizes = (0..<60).map {
                UInt64.random(in: 0...($0 % 10 == 0 ? 400_000 : 12_000), using: &random)
            }
            let leader = try await drive.leader()
            leader.crash()
            try await drive.storeArchive(sizes)
            stage.cluster.restart(leader)
            try await stage.simulator.loop.sleep(for: .seconds(30))
            try await drive.leader().crash()
            try await drive.checkArchive(sizes)
        }
    }

    @Test func `a batch whose chunks find no room stores none of its files`() throws {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Stage(seed: 334, settings).tell(within: .seconds(900)) { stage in
            let drive = try await DriveStage(stage)
            // Room for metadata, and none for a segment of chunks.
            for machine in stage.cluster.machines {
                machine.disk.capacityBytes = machine.disk.usedBytes + 900 << 10
            }
            let sizes: [UInt64] = [10, 200_000, 20]
            try await drive.storeArchive(sizes, storing: 0)
            try await drive.checkUploads(0)
            for machine in stage.cluster.machines { machine.disk.capacityBytes = 64 << 30 }
            try await drive.storeArchive(sizes)
            try await drive.checkArchive(sizes)
        }
    }

    @Test func `of two entries with one name the later is on top`() throws {
        var settings = SimulatedClusterSettings()
        settings.buckets.append(try #require(UserName("ada")).drive)
        try Stage(seed: 333, settings).tell(within: .seconds(900)) { stage in
            let drive = try await DriveStage(stage)
            // A large file would overtake the small ones that wait in a batch.
            try await drive.storeArchive([10, 20_000, 400_000, 300_000], names: 2)
            try await drive.checkArchive([400_000, 300_000])
        }
    }
}

/// A user's drive, beside the plain tree that it must agree with.
private final class DriveStage {
    private let stage: Stage
    private let user: UserName
    private let group: GroupID
    private var model = DriveModel()
    /// The items that are shared with the guest.
    private var shared: Set<ItemNumber> = []
    private let guest: UserName

    init(_ stage: Stage) async throws {
        self.stage = stage
        let user = try #require(UserName("ada"))
        self.user = user
        self.guest = try #require(UserName("bob"))
        self.group = try await stage.add(user)
    }

    func leader() async throws -> SimulatedNode {
        while true {
            if let leader = await self.stage.cluster.leader(of: self.group) { return leader }
            try await self.stage.simulator.loop.sleep(for: .milliseconds(100))
        }
    }

    private func machine(_ random: inout SeededGenerator) throws -> SimulatedNode {
        try #require(self.stage.cluster.running.randomElement(using: &random))
    }

    /// Does one random thing, and compares the answer with that of the plain tree.
    func work(_ random: inout SeededGenerator) async throws {
        let operation = self.model.operation(&random)
        var next = self.model
        let expected = next.carryOut(operation)
        switch await self.carryOut(operation, through: try self.machine(&random)) {
        case .success(nil):
            try #require(expected == nil, "\(operation)")
            self.model = next
        case .success(let refusal?): try #require(expected == refusal, "\(operation)")
        case .failure, nil:
            // Nobody knows whether it was done. What was on its way has arrived after a while.
            try await self.stage.simulator.loop.sleep(for: .seconds(30))
            let state = try await self.state()
            if state != State(self.model) {
                try #require(state == State(next), "\(operation)")
                self.model = next
            }
        }
    }

    /// Nil inside: it was done.
    private func carryOut(
        _ operation: DriveModel.Operation, through machine: SimulatedNode
    ) async -> SimulatedClient.Answer<DriveRefusal?> {
        let user = self.user
        return await self.stage.client.ask(machine) { access, loop, deadline throws(AccessError) in
            let drives = DriveAccess(access)
            do throws(DriveError) {
                switch operation {
                case .put(let path, let size, let makesFolders):
                    var upload = DriveAccess.Upload(to: path, in: user.drive, by: user)
                    upload.makesFolders = makesFolders
                    _ = try await drives.store(
                        BytesSource(Self.content(size)), upload, on: loop, deadline: deadline)
                case .makeFolder(let path, let makesFolders):
                    _ = try await drives.change(
                        CreateFolder(
                            path, in: user.drive, by: user, makesFolders: makesFolders),
                        deadline: deadline)
                case .move(let item, let path, let replaces):
                    _ = try await drives.change(
                        MoveItem(
                            ItemPath(from: item), to: path, in: user.drive, by: user,
                            replaces: replaces), deadline: deadline)
                case .copy(let item, let path):
                    _ = try await drives.change(
                        CopyFile(ItemPath(from: item), to: path, in: user.drive, by: user),
                        deadline: deadline)
                case .delete(let item):
                    _ = try await drives.change(
                        DeleteItem(ItemPath(from: item), in: user.drive, by: user),
                        deadline: deadline)
                case .purge(let item):
                    _ = try await drives.change(
                        PurgeItem(item, in: user.drive, by: user), deadline: deadline)
                }
                return nil
            } catch {
                switch error {
                case .refused(let refusal): return refusal
                case .access(let fault): throw fault
                }
            }
        }
    }

    // MARK: Uploads in chunks

    private static let chunkBytes = 20_000

    /// Sends a file in chunks, each through a random machine, until somebody says that it is there.
    func upload(
        _ round: Int, _ random: inout SeededGenerator, afterFirst: () -> Void
    ) async throws {
        let user = self.user
        let size = UInt64(3 * Self.chunkBytes + round)
        let path = ItemPath([try #require(ItemName("file \(round)"))])
        var plan = FileUpload.Plan(sizeBytes: size, chunkBytes: UInt64(Self.chunkBytes))
        plan.fingerprint = Array(repeating: UInt8(round), count: 32)
        let wanted = plan
        var machine = try self.machine(&random)
        let upload = try await self.stage.succeed {
            await $0.ask(machine) { access, _, deadline throws(AccessError) in
                do throws(DriveError) {
                    return try await FileUploads(DriveAccess(access)).open(
                        wanted, to: path, in: user.drive, by: Subject(user),
                        makesFolders: false, deadline: deadline)
                } catch { throw .unavailable("\(error)") }
            }
        }
        let name = UploadName(bucket: user.drive, id: upload.id)
        let content = Self.content(size)
        for chunk in (1...wanted.chunkCount).shuffled(using: &random) {
            let start = (chunk - 1) * Self.chunkBytes
            let part = Array(content[start...].prefix(Self.chunkBytes))
            let number = try #require(PartNumber(chunk))
            while true {
                machine = try self.machine(&random)
                let answer = await self.stage.client.ask(machine) {
                    access, loop, deadline throws(AccessError) in
                    do throws(DriveError) {
                        _ = try await FileUploads(DriveAccess(access)).store(
                            number, of: name, BytesSource(part), stated: StatedBody(),
                            by: Subject(user), on: loop, deadline: deadline)
                        return true
                    } catch {
                        // The last chunk arrived, and its answer didn't.
                        if error == .refused(.noSuchUpload) { return true }
                        throw .unavailable("\(error)")
                    }
                }
                if case .success? = answer { break }
            }
            if chunk == 1 { afterFirst() }
        }
    }

    /// Every uploaded file is there once, with its bytes.
    func checkUploads(_ count: Int) async throws {
        let state = try await self.state()
        #expect(state.sizes.count == count)
        for round in 0..<count {
            let name = try #require(ItemName("file \(round)"))
            let size = UInt64(3 * Self.chunkBytes + round)
            #expect(state.sizes[name.description] == size)
            #expect(try await self.read(ItemPath([name])) == Self.content(size))
        }
    }

    // MARK: Archives

    /// Sends files that are named by their places, until a machine says that it has stored all.
    ///
    /// - Parameters:
    ///   - names: after so many files the names begin again.
    ///   - stored: how many files the machine must report, if not all.
    func storeArchive(_ sizes: [UInt64], names: Int = .max, storing stored: Int? = nil) async throws
    {
        let files = sizes.enumerated().flatMap { place, size in
            TarWriter.header(of: ArchiveEntry("\(place % names)", .file, sizeBytes: size))
                + Self.content(size) + TarWriter.padding(after: size)
        }
        let user = self.user
        let machine = try #require(self.stage.cluster.running.first)
        try await self.stage.succeed {
            await $0.ask(machine) { access, loop, _ throws(AccessError) in
                let upload = TarUpload(
                    into: ItemPath([]), of: user.drive, by: Subject(user), DriveAccess(access),
                    on: loop)
                let (report, _) = await upload.run(BytesSource(files + TarWriter.end))
                guard report.files == stored ?? sizes.count else { throw .unavailable("\(report)") }
            }
        }
    }

    func checkArchive(_ sizes: [UInt64]) async throws {
        for (place, size) in sizes.enumerated() {
            let path = ItemPath([try #require(ItemName("\(place)"))])
            #expect(try await self.read(path) == Self.content(size), "\(place)")
        }
    }

    // MARK: Sharing

    /// Shares a random item with the guest, or takes the right away.
    func share(_ random: inout SeededGenerator) async throws {
        let item = try #require(
            self.model.numbers.filter(self.model.isPresent).randomElement(using: &random))
        let role: DriveRole? = self.shared.contains(item) ? nil : .viewer
        let machine = try self.machine(&random)
        let (user, guest) = (self.user, self.guest)
        // It may be repeated, so it is until somebody says that it was done.
        try await self.stage.succeed {
            await $0.ask(machine) { access, _, deadline throws(AccessError) in
                do throws(DriveError) {
                    _ = try await DriveAccess(access).change(
                        SetGrant(
                            role, to: guest, on: ItemPath(from: item), in: user.drive, by: user),
                        deadline: deadline)
                } catch { throw .unavailable("\(error)") }
            }
        }
        if role == nil { self.shared.remove(item) } else { self.shared.insert(item) }
    }

    /// Has the guest ask every node for a few items.
    func checkReads(_ random: inout SeededGenerator) async throws {
        let (user, guest) = (self.user, self.guest)
        for machine in self.stage.cluster.running {
            let item = try #require(
                self.model.numbers.filter(self.model.isPresent).randomElement(using: &random))
            let isFound = try await self.stage.succeed {
                await $0.ask(machine) { access, _, deadline throws(AccessError) in
                    do throws(DriveError) {
                        _ = try await DriveAccess(access).find(
                            ItemPath(from: item), in: user.drive, for: guest, deadline: deadline)
                        return true
                    } catch {
                        guard error == .refused(.noSuchItem) else { throw .unavailable("\(error)") }
                        return false
                    }
                }
            }
            #expect(isFound == self.isShared(item), "item \(item)")
        }
    }

    private func isShared(_ item: ItemNumber) -> Bool {
        self.shared.contains(item)
            || self.model.nodes[item]?.folder.map { self.isShared($0) } ?? false
    }

    private static func content(_ size: UInt64) -> [UInt8] { bytes(Int(size), size) }

    private struct State: Equatable {
        let sizes: [String: UInt64]
        let trashBytes: UInt64
        let versionBytes: UInt64
        let folders: UInt64

        init(_ model: DriveModel) {
            self.sizes = model.fileSizes
            self.trashBytes = model.trashBytes
            self.versionBytes = model.versionBytes
            self.folders = model.folders(.root)
        }

        init(_ use: DriveUse, _ sizes: [String: UInt64]) {
            self.sizes = sizes
            self.trashBytes = use.row.trashBytes
            self.versionBytes = use.row.versionBytes
            self.folders = use.root.sums?.folders ?? 0
        }
    }

    /// Everything that the drive says of itself, through any node that runs.
    private func state() async throws -> State {
        let user = self.user
        let machine = try #require(self.stage.cluster.running.last)
        return try await self.stage.succeed {
            await $0.ask(machine) { access, _, deadline throws(AccessError) in
                let drives = DriveAccess(access)
                do throws(DriveError) {
                    var sizes: [String: UInt64] = [:]
                    var rest = [(ItemNumber.root, "")]
                    while let (folder, path) = rest.popLast() {
                        let page = try await drives.ask(
                            ChildrenQuery(
                                of: ItemPath(from: folder), in: user.drive, for: user),
                            deadline: deadline)
                        for item in page.children {
                            if item.isFolder {
                                rest.append((item.number, "\(path)\(item.name)/"))
                            } else {
                                sizes["\(path)\(item.name)"] = item.bytes
                            }
                        }
                    }
                    return State(
                        try await drives.ask(
                            DriveQuery(user.drive, for: user), deadline: deadline),
                        sizes)
                } catch { throw .unavailable("\(error)") }
            }
        }
    }

    func compare() async throws { #expect(try await self.state() == State(self.model)) }

    /// Reads the bytes of every file.
    func readAll() async throws {
        for (path, size) in self.model.fileSizes {
            let names = path.split(separator: "/").compactMap { ItemName(String($0)) }
            #expect(try await self.read(ItemPath(names)) == Self.content(size), "\(path)")
        }
    }

    private func read(_ path: ItemPath) async throws -> [UInt8] {
        let user = self.user
        let machine = try #require(self.stage.cluster.running.first)
        return try await self.stage.succeed {
            await $0.ask(machine) { access, loop, deadline throws(AccessError) in
                do throws(DriveError) {
                    let found = try await DriveAccess(access).find(
                        path, in: user.drive, for: user, withBytes: true, deadline: deadline)
                    guard let object = found.object else { throw .refused(.wrongKind) }
                    return try await Self.body(of: object, access, user, loop, deadline)
                } catch { throw .unavailable("\(error)") }
            }
        }
    }

    private static func body(
        of object: FoundObject, _ access: ObjectAccess, _ user: UserName,
        _ loop: any EventLoop, _ deadline: Instant
    ) async throws(DriveError) -> [UInt8] {
        do throws(AccessError) {
            let reader = try await access.read(
                object, in: user.drive, on: loop, deadline: deadline)
            var body: [UInt8] = []
            while let part = try await reader.next() { body += part }
            return body
        } catch { throw .access(error) }
    }
}
