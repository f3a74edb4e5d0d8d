import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import Testing
import Wire

/// Sends well-formed but hostile commands to a drive, as its owner and as users with few
/// permissions.
///
/// After each entry it checks that no command exceeded its budget or wrote an invalid row, that the
/// sums are correct, and that no user changed an item outside the subtree that they can access.
struct DriveFuzzer {
    let world: DriveWorld
    private var random: SeededGenerator
    private var state: DriveChecker
    private var uploads: [FileUpload] = []
    /// The items on which `bob` has ever been given a role.
    private var shared: Set<ItemNumber> = []
    /// Everything sent so far.
    private(set) var history: [AnyCommand] = []

    private static let bob = user("bob")

    init(_ world: DriveWorld, seed: UInt64) throws {
        self.world = world
        self.random = SeededGenerator(seed: seed)
        self.state = try DriveChecker(world.drive, in: world.group)
    }

    mutating func step() throws {
        let subject = self.subject()
        switch self.number(0..<60) {
        case 0, 1:
            self.world.group.pass(.seconds(86_400 * self.number(1..<20)))
            try self.world.group.open(client)
            try self.world.expireRows()
            try self.world.group.apply(operation: AnyCommand(SampleDrives([self.world.drive])))
            self.state = try DriveChecker(self.world.drive, in: self.world.group)
        case 2..<12: try self.upload(by: self.flag() ? subject : self.uploader())
        case 12..<24: try self.completeUpload(by: self.flag() ? subject : Subject(ada))
        default:
            try self.send(
                (0..<self.number(1..<4)).map { _ in self.command(by: subject) }, by: subject)
        }
    }

    // MARK: Sending and checking

    @discardableResult
    private mutating func send(
        _ commands: [any Command], by subject: Subject = Subject(ada)
    ) throws -> [CommandResult] {
        let group = self.world.group
        self.history += commands.map { AnyCommand($0) }
        let results = try group.apply(commands.map { group.command(AnyCommand($0)) }).results
        for (command, result) in zip(commands, results) {
            try Self.checkOutcome(result, of: command)
            if let grant = command as? SetGrant, grant.role != nil,
                case .itemChanged(let found) = result.read(as: DriveOutcome.self)
            {
                self.shared.insert(found.item.number)
            }
        }
        let before = self.state
        self.state = try DriveChecker(self.world.drive, in: group)
        try self.state.checkSums()
        if let scope = subject.scope?.item {
            try self.checkChanges(since: before, areWithin: [scope.number], by: commands)
        } else if subject.user != ada {
            try self.checkChanges(since: before, areWithin: self.shared, by: commands)
        }
        return results
    }

    private static func checkOutcome<C: Command>(_ result: CommandResult, of command: C) throws {
        try #require(result.read(as: C.Outcome.self) != nil, "\(C.self): \(result)")
    }

    private func checkChanges(
        since before: DriveChecker, areWithin tops: Set<ItemNumber>, by commands: [any Command]
    ) throws {
        func isOpen(_ number: ItemNumber, in state: DriveChecker) -> Bool {
            state.ancestry(of: number).contains { tops.contains($0.number) }
        }
        for item in self.state.items.values {
            let old = before.items[item.number]
            guard old?.revision != item.revision else { continue }
            let isMoved =
                old?.folder != item.folder || old?.name != item.name || old?.state != item.state
            let checked = isMoved ? item.folder : item.number
            try #require(
                isOpen(checked, in: self.state) || isOpen(checked, in: before),
                "\(commands.map { type(of: $0) }) changed an item without permission")
        }
    }

    // MARK: Arguments

    private mutating func number(_ range: Range<Int>) -> Int {
        .random(in: range, using: &self.random)
    }
    private mutating func flag() -> Bool { .random(using: &self.random) }
    private mutating func pick<Value>(_ values: [Value]) -> Value {
        values[self.number(values.indices)]
    }

    /// Picks any item, including deleted ones, with a bias towards shared, recent and deep items.
    private mutating func item() -> ItemNumber {
        let all = self.state.items.keys.sorted()
        return switch self.number(0..<8) {
        case 0: .root
        case 1, 2: self.pick(self.shared.sorted() + [.root])
        case 3, 4: self.pick(all.suffix(3))
        case 5: self.state.deepest
        default: self.pick(all)
        }
    }

    private mutating func subject() -> Subject {
        var subject = Subject(self.number(0..<4) == 0 ? Self.bob : ada)
        if subject.user == ada, self.flag() {
            let top = DriveItem(self.item(), in: self.world.drive)
            subject.scope = AccessScope(self.pick([.uploader, .uploader, .editor]), on: top)
        }
        subject.origin = RequestOrigin(address: "10.0.0.1", label: "fuzzer")
        return subject
    }

    private mutating func uploader(into folder: ItemNumber? = nil) -> Subject {
        var subject = Subject(ada)
        let top = folder ?? self.pick([.root, self.item()])
        subject.scope = AccessScope(.uploader, on: DriveItem(top, in: self.world.drive))
        return subject
    }

    private mutating func itemName() -> ItemName {
        let next = self.number(2..<5)
        return name(
            self.pick([
                "a", "a", "A", "b", "a~", "a.tmp", ".a", "a (\(next))",
                String(repeating: "x", count: 255),
            ])
        )
    }

    private mutating func itemPath(for subject: Subject, isLong: Bool = false) -> ItemPath {
        let start = self.number(0..<4) > 0 ? subject.scope?.item?.number : nil
        let other = isLong && self.flag() ? self.state.deepest : self.item()
        let depth = isLong ? 40 : self.pick([0, 0, 1, 1, 1, 1, 1, 2, 2, 3, 3, 40])
        return ItemPath(from: start ?? other, (0..<depth).map { _ in self.itemName() })
    }

    private mutating func precondition() -> ItemPrecondition {
        self.pick([.none, .none, .none, .absent, .present, .revision(VersionID(rawValue: 1))])
    }

    private func put(_ path: ItemPath, size: Int, _ folders: MissingFolders, by subject: Subject)
        -> PutFile
    {
        let file = self.world.file(path, size: UInt64(size))
        return PutFile(
            file.file, .object(file.content), to: path, in: self.world.drive, by: subject,
            missingFolders: folders)
    }

    private mutating func command(by subject: Subject) -> any Command {
        let (drive, path) = (self.world.drive, self.itemPath(for: subject))
        let folders = self.pick(MissingFolders.allCases)
        switch self.number(0..<18) {
        case 0..<3: return self.put(path, size: self.number(0..<500), folders, by: subject)
        case 3:
            let paths = [path, path, self.itemPath(for: subject)]
            return PutFiles(paths.map { self.world.file($0, size: 7) }, in: drive, by: subject)
        case 4, 5: return CreateFolder(path, in: drive, by: subject, createsParents: self.flag())
        case 6..<9:
            return MoveItem(
                ItemPath(from: self.item()), to: path, in: drive, by: subject,
                createsParents: self.flag(), replaces: self.flag())
        case 9:
            return CopyFile(
                ItemPath(from: self.item()), to: path, in: drive, by: subject,
                missingFolders: folders, precondition: self.precondition())
        case 10, 11:
            return DeleteItem(
                ItemPath(from: self.item()), in: drive, by: subject,
                prunesImplicitParents: self.flag())
        case 12:
            let versions = VersionID(rawValue: 0)...VersionID(rawValue: .max)
            return self.flag()
                ? PurgeItem(self.item(), in: drive, by: subject)
                : DeleteFileVersions(
                    versions, of: ItemPath(from: self.item()), in: drive, by: subject)
        case 13:
            return self.flag()
                ? EmptyTrash(of: drive, by: subject)
                : SetProperties([1], of: path, in: drive, by: subject)
        case 14, 15:
            let changes = (0..<self.number(1..<4)).map { _ in
                RearrangeItems.Change(
                    self.item(), to: self.number(0..<4) == 0 ? nil : self.itemPath(for: subject),
                    readers: self.pick([nil, nil, .same]))
            }
            return RearrangeItems(changes, in: drive, by: subject)
        default:
            return SetGrant(
                self.pick([nil, .uploader, .viewer, .editor, .editor]), to: Self.bob,
                on: ItemPath(
                    from: self.pick([self.item(), self.item()].filter { $0 != .root } + [.none])),
                in: drive, by: subject)
        }
    }

    // MARK: Sequences

    /// Opens an upload and sends its only part. Sometimes also deletes its folder.
    private mutating func upload(by subject: Subject) throws {
        var plan = FileUpload.Plan(sizeBytes: 4, partBytes: 4)
        plan.precondition = self.precondition()
        plan.keepsBoth = self.flag()
        let open = OpenFileUpload(
            plan, to: self.itemPath(for: subject, isLong: self.flag()), in: self.world.drive,
            by: subject,
            createsParents: true)
        let result = try self.send([open], by: subject)[0]
        guard case .fileUploadOpened(let upload) = result.read(as: OpenFileUpload.Outcome.self)
        else { return }
        self.uploads.append(upload)
        let content = ObjectContent(
            .chunks([chunk(upload.id.version.position, length: 4)]), placedBy: LayoutVersion(1),
            sealedFor: self.world.sealedFor, oldestSealed: neverStale)
        let name = UploadName(bucket: self.world.drive, id: upload.id)
        try self.send([
            PutPart(
                upload: name, number: .min, size: 4, etag: tag("p"),
                source: .content(content))
        ])
        if self.number(0..<4) == 0 {
            try self.send([self.world.delete(ItemPath(from: upload.folder))])
        }
    }

    /// Completes or aborts an upload, often with a different path than it was opened with.
    private mutating func completeUpload(by subject: Subject) throws {
        guard !self.uploads.isEmpty else { return }
        let upload = self.pick(self.uploads.suffix(3))
        let (drive, parts) = (self.world.drive, UploadTests.table([(1, 4)]))
        let path = self.itemPath(for: subject, isLong: self.flag())
        let command: any Command =
            switch self.number(0..<12) {
            case 0: AbortUpload(upload: UploadName(bucket: drive, id: upload.id))
            case 1:
                PutFile(
                    NewFile(size: 4, etag: tag("x")), .upload(upload.id, revision: 1, parts),
                    to: path, in: drive, by: subject)
            case let way:
                CompleteFileUpload(
                    upload.id, parts, revision: 1, etag: tag("x"), contentHash: nil,
                    to: way < 5 ? nil : path, in: drive, by: subject)
            }
        try self.send([command], by: subject)
    }

    /// Attacks the choice of an unused name: repeatedly finds out which name an uploader's file or
    /// folder would get, and renames a file to it.
    mutating func occupyChosenNames() throws {
        let folder = try self.world.change(self.world.makeFolder(path("in\(self.history.count)")))
        let top = folder.item.number
        let uploader = self.uploader(into: top)
        let spares = (0..<64).map { path("\($0)", from: top) }
        try self.send(spares.map { self.world.put($0, size: 0) })
        // The drive's next item number goes into the name, and doesn't fit into a long one.
        let next = ItemNumber(rawValue: top.rawValue + UInt64(spares.count) + 1)
        let wanted = self.pick(["(\(next))", String(repeating: "x", count: 240)])
        let put = self.put(
            path(wanted + self.pick(["", "/file"]), from: top), size: 1, .created, by: uploader)
        for spare in spares {
            guard let chosen = try self.chosenName(by: put, in: top) else { break }
            try self.world.change(self.world.move(spare, to: ItemPath(from: top, [chosen])))
        }
        self.state = try DriveChecker(self.world.drive, in: self.world.group)
        try self.send([put], by: uploader)
    }

    /// Returns the name that a command would create in a folder, without committing the command.
    private func chosenName(by put: PutFile, in folder: ItemNumber) throws -> ItemName? {
        let group = self.world.group
        let applied = try group.catalog.execute(
            [group.command(AnyCommand(put))], at: group.index.next, clock: group.time,
            reading: group.store)
        try Self.checkOutcome(applied.results[0], of: put)
        for case .put(CatalogFamilies.rows, let key, let value) in applied.batch.changes
        where key.first == 0x4a {
            let item = try Item(decoding: value)
            if item.folder == folder { return item.name }
        }
        return nil
    }
}
