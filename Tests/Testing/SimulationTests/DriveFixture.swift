import Catalog
import CatalogSupport
import ClusterClient
import DriveAccess
import Formats
import IORuntime
import Node
@_spi(Unrestricted) import ObjectAccess
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import TestSupport
import Testing

/// A user's drive, and the model that it must match.
final class DriveFixture {
    private let testbed: Testbed
    private let user: UserName
    private let group: GroupID
    private var model = DriveModel()
    /// The items that are shared with the guest.
    private var shared: Set<ItemNumber> = []
    private let guest: UserName

    init(_ testbed: Testbed) async throws {
        self.testbed = testbed
        let user = try #require(UserName("ada"))
        self.user = user
        self.guest = try #require(UserName("bob"))
        self.group = try await testbed.add(user)
    }

    func leader() async throws -> SimulatedNode {
        while true {
            if let leader = await self.testbed.cluster.leader(of: self.group) { return leader }
            try await self.testbed.simulator.loop.sleep(for: .milliseconds(100))
        }
    }

    private func machine(_ random: inout SeededGenerator) throws -> SimulatedNode {
        try #require(self.testbed.cluster.running.randomElement(using: &random))
    }

    /// Performs a random operation, and compares its result with the model's.
    func work(_ random: inout SeededGenerator) async throws {
        let operation = self.model.operation(&random)
        var next = self.model
        let expected = next.apply(operation)
        switch await self.perform(operation, through: try self.machine(&random)) {
        case .success(nil):
            try #require(expected == nil, "\(operation)")
            try await self.adopt(next)
        case .success(let refusal?): try #require(expected == refusal, "\(operation)")
        case .failure, nil:
            // The outcome is unknown. Wait until it can no longer change, and then look it up.
            try await self.testbed.simulator.loop.sleep(for: .seconds(30))
            let state = try await self.state()
            if state != State(self.model) {
                try #require(state == State(next), "\(operation)")
                try await self.adopt(next)
            }
        }
    }

    /// Replaces the model, and looks up the numbers of its new items.
    private func adopt(_ next: DriveModel) async throws {
        let created = next.numbers.filter { self.model.nodes[$0] == nil }
        self.model = next
        for number in created {
            let (node, user) = (self.model.nodes[number], self.user)
            let path = ItemPath(from: try #require(node?.folder), [try #require(node?.name)])
            let found: ItemNumber = try await self.testbed.retry {
                guard let machine = self.testbed.cluster.running.last else { return nil }
                return await $0.withAccess(on: machine) { access, _, deadline in
                    do {
                        return try await DriveAccess(access).find(
                            path, in: user.drive, for: user, deadline: deadline
                        ).item.number
                    } catch { throw AccessError.unavailable("\(error)") }
                }
            }
            self.model.renumber(number, as: found)
        }
    }

    /// Performs an operation. The value is the refusal, or `nil` on success.
    private func perform(
        _ operation: DriveModel.Operation, through machine: SimulatedNode
    ) async -> SimulatedClient.Reply<DriveRefusal?> {
        let user = self.user
        return await self.testbed.client.withAccess(on: machine) { access, loop, deadline in
            let drives = DriveAccess(access)
            do {
                switch operation {
                case .put(let path, let size, let createsParents):
                    var upload = DriveAccess.Upload(to: path, in: user.drive, by: user)
                    upload.createsParents = createsParents
                    _ = try await drives.store(
                        BytesSource(Self.content(size)), upload, on: loop, deadline: deadline)
                case .makeFolder(let path, let createsParents):
                    _ = try await drives.change(
                        CreateFolder(
                            path, in: user.drive, by: user, createsParents: createsParents),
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
                if let refusal = error as? DriveRefusal { return refusal }
                throw error
            }
        }
    }

    // MARK: Uploads in parts

    private static let partBytes = 20_000

    /// Uploads a file's parts through random machines, and retries each until it is acknowledged.
    func upload(
        _ round: Int, _ random: inout SeededGenerator, afterFirst: () -> Void
    ) async throws {
        let user = self.user
        let size = UInt64(3 * Self.partBytes + round)
        let path = ItemPath([try #require(ItemName("file \(round)"))])
        var plan = FileUpload.Plan(sizeBytes: size, partBytes: UInt64(Self.partBytes))
        plan.resumeKey = Array(repeating: UInt8(round), count: 32)
        let wanted = plan
        var machine = try self.machine(&random)
        let upload = try await self.testbed.retry {
            await $0.withAccess(on: machine) { access, _, deadline in
                do {
                    return try await FileUploads(DriveAccess(access)).open(
                        wanted, to: path, in: user.drive, by: Subject(user),
                        createsParents: false, deadline: deadline)
                } catch { throw AccessError.unavailable("\(error)") }
            }
        }
        let name = UploadName(bucket: user.drive, id: upload.id)
        let content = Self.content(size)
        for index in (1...wanted.partCount).shuffled(using: &random) {
            let start = (index - 1) * Self.partBytes
            let part = Array(content[start...].prefix(Self.partBytes))
            let number = try #require(PartNumber(index))
            while true {
                machine = try self.machine(&random)
                let result = await self.testbed.client.withAccess(on: machine) {
                    access, loop, deadline in
                    do {
                        let uploads = FileUploads(DriveAccess(access))
                        let upload = try await uploads.upload(
                            name, of: Subject(user), deadline: deadline)
                        _ = try await uploads.store(
                            number, of: upload, name, BytesSource(part), declared: DeclaredBody(),
                            by: Subject(user), on: loop, deadline: deadline)
                        return true
                    } catch {
                        // The last part completed the upload, but its reply was lost.
                        if error as? DriveRefusal == .noSuchUpload { return true }
                        throw AccessError.unavailable("\(error)")
                    }
                }
                if case .success? = result { break }
            }
            if index == 1 { afterFirst() }
        }
    }

    /// Checks that each uploaded file exists once, with the right content.
    func checkUploads(_ count: Int) async throws {
        let state = try await self.state()
        expectEqual(state.sizes.count, count)
        for round in 0..<count {
            let name = try #require(ItemName("file \(round)"))
            let size = UInt64(3 * Self.partBytes + round)
            expectEqual(state.sizes[name.description], size)
            try await expectEqual(self.read(ItemPath([name])), Self.content(size))
        }
    }

    // MARK: Batches

    /// Uploads small files named by their indices, and retries until all are stored.
    ///
    /// - Parameter stored: The expected number of stored files, if not all.
    func storeBatch(_ sizes: [UInt64], storing stored: Int? = nil) async throws {
        let files = try sizes.enumerated().map { place, size in
            let name = try #require(ItemName("\(place)"))
            return FileBatch.File(Self.content(size), to: ItemPath([name]))
        }
        let user = self.user
        let machine = try #require(self.testbed.cluster.running.first)
        try await self.testbed.retry {
            await $0.withAccess(on: machine) { access, loop, _ in
                let results = await DriveAccess(access).store(
                    files, in: user.drive, by: Subject(user), on: loop,
                    deadline: loop.now + .seconds(60))
                let count = results.count { if case .success = $0 { true } else { false } }
                guard count == stored ?? sizes.count else {
                    throw AccessError.unavailable("\(count) stored")
                }
            }
        }
    }

    func checkBatch(_ sizes: [UInt64]) async throws {
        for (place, size) in sizes.enumerated() {
            let path = ItemPath([try #require(ItemName("\(place)"))])
            try await expectEqual(self.read(path), Self.content(size), "\(place)")
        }
    }

    // MARK: Sharing

    /// Shares a random item with the guest, or revokes its grant.
    func share(_ random: inout SeededGenerator) async throws {
        let item = try #require(
            self.model.numbers.filter(self.model.isPresent).randomElement(using: &random))
        let role: DriveRole? = self.shared.contains(item) ? nil : .viewer
        let machine = try self.machine(&random)
        let (user, guest) = (self.user, self.guest)
        // The command is idempotent, so retry it until it succeeds.
        try await self.testbed.retry {
            await $0.withAccess(on: machine) { access, _, deadline in
                do {
                    _ = try await DriveAccess(access).change(
                        SetGrant(
                            role, to: guest, on: ItemPath(from: item), in: user.drive, by: user),
                        deadline: deadline)
                } catch { throw AccessError.unavailable("\(error)") }
            }
        }
        if role == nil { self.shared.remove(item) } else { self.shared.insert(item) }
    }

    /// Checks the guest's access to a random item on every node.
    func checkReads(_ random: inout SeededGenerator) async throws {
        let (user, guest) = (self.user, self.guest)
        for machine in self.testbed.cluster.running {
            let item = try #require(
                self.model.numbers.filter(self.model.isPresent).randomElement(using: &random))
            let isFound = try await self.testbed.retry {
                await $0.withAccess(on: machine) { access, _, deadline in
                    do {
                        _ = try await DriveAccess(access).find(
                            ItemPath(from: item), in: user.drive, for: guest, deadline: deadline)
                        return true
                    } catch {
                        guard error as? DriveRefusal == .noSuchItem else {
                            throw AccessError.unavailable("\(error)")
                        }
                        return false
                    }
                }
            }
            expectEqual(isFound, self.isShared(item), "item \(item)")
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

        init(_ use: DriveUsage, _ sizes: [String: UInt64]) {
            self.sizes = sizes
            self.trashBytes = use.row.trashBytes
            self.versionBytes = use.row.versionBytes
            self.folders = use.root.sums?.folders ?? 0
        }
    }

    /// Reads the drive's complete state through a running node.
    private func state() async throws -> State {
        let user = self.user
        let machine = try #require(self.testbed.cluster.running.last)
        return try await self.testbed.retry {
            await $0.withAccess(on: machine) { access, _, deadline in
                let drives = DriveAccess(access)
                do {
                    var sizes: [String: UInt64] = [:]
                    var rest = [(ItemNumber.root, "")]
                    while let (folder, path) = rest.popLast() {
                        let page = try await drives.query(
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
                        try await drives.query(
                            DriveQuery(user.drive, for: user), deadline: deadline),
                        sizes)
                } catch { throw AccessError.unavailable("\(error)") }
            }
        }
    }

    func compare() async throws {
        // The leader finishes the purge of a deep folder in the background.
        try await self.testbed.simulator.loop.sleep(for: .seconds(10))
        let state = try await self.state()
        expectEqual(state, State(self.model))
    }

    /// Reads every file and checks its content.
    func readAll() async throws {
        for (path, size) in self.model.fileSizes {
            let names = path.split(separator: "/").compactMap { ItemName(String($0)) }
            try await expectEqual(self.read(ItemPath(names)), Self.content(size), "\(path)")
        }
    }

    private func read(_ path: ItemPath) async throws -> [UInt8] {
        let user = self.user
        let machine = try #require(self.testbed.cluster.running.first)
        return try await self.testbed.retry {
            await $0.withAccess(on: machine) { access, loop, deadline in
                do {
                    let found = try await DriveAccess(access).find(
                        path, in: user.drive, for: user, withBytes: true, deadline: deadline)
                    guard let object = found.object else { throw DriveRefusal.wrongKind }
                    return try await Self.body(of: object, access, user, loop, deadline)
                } catch { throw AccessError.unavailable("\(error)") }
            }
        }
    }

    private static func body(
        of object: FoundObject, _ access: ObjectAccess, _ user: UserName,
        _ loop: any EventLoop, _ deadline: Instant
    ) async throws -> [UInt8] {
        let reader = try await access.read(object, in: user.drive, on: loop, deadline: deadline)
        var body: [UInt8] = []
        while let part = try await reader.next() { body += part }
        return body
    }
}
