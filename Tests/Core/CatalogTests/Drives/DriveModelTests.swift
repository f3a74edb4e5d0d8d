import Catalog
import CatalogSupport
import Primitives
import TestSupport
import Testing

@Suite struct DriveModelTests {
    @Test(.full, arguments: 1...12 as ClosedRange<UInt64>)
    func `a drive behaves like a model tree, with correct sums and change feed`(
        seed: UInt64
    ) throws {
        let world = try DriveWorld()
        var model = DriveModel()
        var random = SeededGenerator(seed: seed)
        var reader = ChangeReader(world)
        try reader.readAll()
        for step in 0..<200 {
            world.group.pass(.milliseconds(10))
            try Self.applyRandomBatch(world, &model, &random)
            if step % 10 == 0 {
                try Self.compare(world, with: model)
                // Clients poll rarely, and must still see every change.
                if Int.random(in: 0..<3, using: &random) == 0 {
                    try reader.readChanges(pageSize: Int.random(in: 1...20, using: &random))
                }
            }
        }
        try reader.readChanges(pageSize: 3)
        try world.expireRows()
        try Self.compare(world, with: model)
        let drive = unwrap(try world.group.drive(world.drive))
        expectEqual(drive.trashBytes, model.trashBytes)
        expectEqual(drive.versionBytes, model.versionBytes)

        try Self.comparePaths(world, with: model, &random)

        // After a month, the trash and all old versions have expired.
        world.group.pass(.seconds(Int64(CatalogLimits.defaultRetentionDays) * 86_400 + 1))
        try world.group.open(client)
        try world.expireRows()
        let later = unwrap(try world.group.drive(world.drive))
        #expect(later.trashBytes == 0 && later.versionBytes == 0)
        try expectEqual(
            world.query(TrashQuery(of: world.drive, for: ada)).found?.items
                .filter { !$0.isPresent }, [])
        try Self.compare(world, with: model)
        try expectEqual(world.group.manifestCount(of: world.drive), Int(model.files(.root)))
    }

    @Test(.ci, arguments: 1...12 as ClosedRange<UInt64>)
    func `a pass of the change feed ends with the current tree, whatever changes between pages`(
        seed: UInt64
    ) throws {
        let world = try DriveWorld()
        var model = DriveModel()
        var random = SeededGenerator(seed: seed)
        var reader = ChangeReader(world)
        try reader.readAll()
        for _ in 0..<15 {
            for _ in 0..<4 { try Self.applyRandomBatch(world, &model, &random) }
            var interruptions = Int.random(in: 1...5, using: &random)
            try reader.readChanges(pageSize: Int.random(in: 1...3, using: &random)) {
                guard interruptions > 0 else { return }
                interruptions -= 1
                try Self.applyRandomBatch(world, &model, &random)
            }
        }
    }

    @Test(.full, arguments: [1, 12], [false, true])
    func `a pass ends although folders with unread changes keep changing`(
        folders: Int, renames: Bool
    ) throws {
        let world = try DriveWorld()
        var names = (0..<folders).map { "a/b/\($0)" }
        let files = (0..<120).map { path("\(names[$0 % folders])/\($0)") }
        for file in files { try world.change(world.put(file, createsParents: true)) }
        var reader = ChangeReader(world)
        try reader.readAll()
        for file in files { try world.change(world.put(file, size: 5)) }
        var pages = 0
        try reader.readChanges(pageSize: 20) {
            pages += 1
            try #require(pages < 40)
            for index in (0..<3).map({ (3 * pages + $0) % folders }) {
                let name = names[index]
                for _ in 0..<6 { try world.change(world.put(path(name + "/busy"))) }
                guard renames else { continue }
                names[index] += "x"
                try world.change(world.move(path(name), to: path(names[index])))
            }
        }
    }

    @Test(.ci, arguments: 1...12 as ClosedRange<UInt64>)
    func `a pass misses no edit in folders that are written, renamed, moved and restored`(
        seed: UInt64
    ) throws {
        let world = try DriveWorld()
        var random = SeededGenerator(seed: seed)
        let files = (0..<36).map { path("\($0 % 3)/\($0 % 9)/\($0)") }
        let folders = try files.map {
            try world.change(world.put($0, createsParents: true)).item.folder
        }
        var reader = ChangeReader(world)
        try reader.readAll()
        for file in files.shuffled(using: &random) { try world.change(world.put(file, size: 5)) }
        var rest = Int.random(in: 5...60, using: &random)
        try reader.readChanges(pageSize: Int.random(in: 1...4, using: &random)) {
            guard rest > 0 else { return }
            rest -= 1
            let folder = ItemPath(from: unwrap(folders.randomElement(using: &random)))
            let name = "\(Int.random(in: 0..<3, using: &random))/n\(rest)"
            if rest % 4 == 0 { try world.change(world.delete(folder)) }
            try world.change(world.move(folder, to: path(name)))
            if Bool.random(using: &random) { try world.change(world.put(path(name + "/busy"))) }
        }
    }

    @Test(arguments: ["c/y", "c"], 1...4)
    func `an item that moves into an already visited folder keeps its changes`(
        moved: String, page: Int
    ) throws {
        let world = try DriveWorld()
        let files = ["a/x", "b/1", "b/2", "b/3", "c/y"]
        for file in files { try world.change(world.put(path(file), createsParents: true)) }
        var reader = ChangeReader(world)
        try reader.readAll()
        for file in files { try world.change(world.put(path(file), size: 5)) }
        var pages = 0
        try reader.readChanges(pageSize: 1) {
            pages += 1
            if pages == page { try world.change(world.move(path(moved), to: path("a/moved"))) }
        }
        #expect(pages >= page)
    }

    @Test func `the feed reports a file that was purged from a folder in the trash`() throws {
        let world = try DriveWorld()
        let file = try world.change(world.put(path("g/x"), createsParents: true)).item
        var reader = ChangeReader(world)
        try reader.readAll()
        try world.change(world.delete(path("g")))
        try world.change(PurgeItem(file.number, in: world.drive, by: ada))
        try world.change(world.move(ItemPath(from: file.folder), to: path("g")))
        try reader.readChanges(pageSize: 10)
    }

    /// Applies a few random operations in one log entry, and checks their outcomes against the
    /// model.
    private static func applyRandomBatch(
        _ world: DriveWorld, _ model: inout DriveModel, _ random: inout SeededGenerator
    ) throws {
        var operations: [DriveModel.Operation] = []
        var expected: [DriveRefusal?] = []
        for _ in 0..<Int.random(in: 1...4, using: &random) {
            let operation = model.operation(&random)
            operations.append(operation)
            expected.append(model.apply(operation))
        }
        let found = try Self.send(operations, to: world)
        for (place, operation) in operations.enumerated() {
            try #require(found[place] == expected[place], "\(operation)")
        }
    }

    /// Applies operations, batching consecutive files into one command. Returns each operation's
    /// refusal, or `nil` if it succeeded.
    private static func send(
        _ operations: [DriveModel.Operation], to world: DriveWorld
    ) throws -> [DriveRefusal?] {
        var commands: [AnyCommand] = []
        var files: [PutFiles.File] = []
        func sendFiles() {
            if !files.isEmpty {
                commands.append(AnyCommand(PutFiles(files, in: world.drive, by: ada)))
            }
            files = []
        }
        for operation in operations {
            if case .put(let path, let size, createsParents: true) = operation {
                files.append(world.file(path, size: size))
            } else {
                sendFiles()
                commands.append(world.command(operation))
            }
        }
        sendFiles()
        let results = try world.group.apply(commands.map { world.group.command($0) }).results
        return try zip(commands, results).flatMap { command, result -> [DriveRefusal?] in
            guard command.command is PutFiles else {
                switch try result.outcome(of: PutFile.self) {
                case .itemChanged: return [nil]
                case .driveRefused(let refusal): return [refusal]
                case .bucketReplaced, .chunkMarkedForDeletion: throw DriveWorld.Refused()
                }
            }
            return try result.outcome(of: PutFiles.self).files.map { file in
                switch file {
                case .stored: return nil
                case .refused(let refusal): return refusal
                case .bucketReplaced, .chunkMarkedForDeletion: throw DriveWorld.Refused()
                }
            }
        }
    }

    /// Lists the drive like an S3 client, and compares the result with the model's sorted paths.
    private static func comparePaths(
        _ world: DriveWorld, with model: DriveModel, _ random: inout SeededGenerator
    ) throws {
        let paths = model.paths.map { Array($0.utf8) }
            .sorted { $0.lexicographicallyPrecedes($1) }
        for prefix in ["", "a", "a/", "b/c", "b/a/", "x/"].map({ Array($0.utf8) }) {
            for delimiter in [[], [UInt8(ascii: "/")]] {
                var expected: [[UInt8]] = []
                for path in paths where path.starts(with: prefix) {
                    let rest = path.dropFirst(prefix.count)
                    let end = delimiter.isEmpty ? nil : rest.firstIndex(of: delimiter[0])
                    let line = end.map { Array(path[...$0]) } ?? path
                    if expected.last != line { expected.append(line) }
                }
                let limit = Int.random(in: 1...5, using: &random)
                var found: [[UInt8]] = []
                var start: ListStart? = .beginning
                while let from = start {
                    let list = ListObjects(
                        bucket: world.drive, prefix: prefix, delimiter: delimiter, start: from,
                        limit: limit)
                    let page = unwrap(try world.query(PathsQuery(list, for: world.owner)).found)
                    found += (page.entries.map(\.key.utf8) + page.commonPrefixes)
                        .sorted { $0.lexicographicallyPrecedes($1) }
                    start = page.next
                }
                try #require(found == expected, "\(String(decoding: prefix, as: UTF8.self))")
            }
        }
    }

    /// Compares the whole tree with the model.
    static func compare(_ world: DriveWorld, with model: DriveModel) throws {
        var rest = [ItemNumber.root]
        while let number = rest.popLast() {
            let item = unwrap(try world.item(ItemPath(from: number)))
            expectEqual(item.bytes, model.bytes(number))
            expectEqual(item.sums?.files, model.files(number))
            expectEqual(item.sums?.folders, model.folders(number))
            let children = try world.children(number, limit: 7)
            expectEqual(Set(children.map(\.number)), Set(model.children(of: number)))
            for child in children {
                #expect(child.change <= item.change && child.revision <= child.change)
                expectEqual(child.name, model.nodes[child.number]?.name)
                if child.isFolder {
                    rest.append(child.number)
                } else {
                    expectEqual(child.bytes, model.nodes[child.number]?.size)
                }
            }
        }
    }
}

/// A sync client that maintains a copy of a drive's tree from the change feed.
struct ChangeReader {
    private let world: DriveWorld
    private var items: [ItemNumber: Item] = [:]
    private var since = VersionID(rawValue: 0)

    init(_ world: DriveWorld) { self.world = world }

    /// Records the current change number, and then lists the whole tree.
    mutating func readAll() throws {
        self.since = unwrap(try self.world.item(ItemPath())).change
        self.items = [:]
        try self.list(.root)
    }

    private mutating func list(_ folder: ItemNumber) throws {
        for child in try self.world.children(folder) {
            self.items[child.number] = child
            if child.isFolder { try self.list(child.number) }
        }
    }

    /// Reads one pass of the change feed, and checks that the copy then equals the drive.
    mutating func readChanges(pageSize: Int, betweenPages: () throws -> Void = {}) throws {
        var locatedItems: [ChangePosition] = []
        var left: Set<ItemNumber> = []
        while true {
            let page = unwrap(
                try self.world.query(
                    ItemChangesQuery(
                        below: ItemPath(), since: self.since, in: self.world.drive,
                        for: self.world.owner, start: locatedItems, limit: pageSize)
                ).found)
            #expect(page.isComplete)
            for entry in page.entries {
                switch entry {
                case .item(let item):
                    let isNew = self.items.updateValue(item, forKey: item.number) == nil
                    left.remove(item.number)
                    if item.isFolder, isNew { try self.list(item.number) }
                case .left(let number, _):
                    let now = ItemQuery(
                        ItemPath(from: number), in: self.world.drive, for: self.world.owner)
                    #expect(try self.world.query(now).found?.located.isPresent != true)
                    left.insert(number)
                }
            }
            locatedItems = page.next
            if locatedItems.isEmpty { break }
            try betweenPages()
        }
        for item in left { self.remove(item) }
        let copy = self.items.mapValues { "\($0.folder) \($0.name) \($0.revision)" }
        try self.readAll()
        expectEqual(copy, self.items.mapValues { "\($0.folder) \($0.name) \($0.revision)" })
    }

    private mutating func remove(_ item: ItemNumber) {
        self.items[item] = nil
        for child in self.items.values where child.folder == item { self.remove(child.number) }
    }
}
