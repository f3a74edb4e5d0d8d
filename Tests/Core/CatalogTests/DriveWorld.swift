import Catalog
import CatalogNames
import OrderedStorage
import Placement
import Primitives
import Testing
import Wire

/// A group with the drive of one user.
final class DriveWorld {
    let group: CatalogGroup
    let owner: UserName
    var drive: BucketName { self.owner.drive }
    let sealedFor: VersionID

    init(
        _ group: CatalogGroup = CatalogGroup(), owner: UserName = ada, quotaBytes: UInt64? = nil
    ) throws {
        self.group = group
        self.owner = owner
        if try group.view.ownership(of: owner.slot) == nil {
            try group.own([owner.slot])
            try group.open(client)
        }
        if try group.view.users.user(owner) == nil {
            let create = CreateUser(
                name: owner, isAdministrator: false, password: UsersTests.password,
                wrappedKey: [1, 2, 3], quotaBytes: quotaBytes)
            #expect(
                try group.apply(operation: AnyCommand(create))
                    == .init(CreateUser.Outcome.userCreated))
        }
        self.sealedFor = unwrap(try group.view.bucket(owner.drive)).version
    }

    @discardableResult
    func send<Asked: Command>(_ command: Asked) throws -> Asked.Outcome {
        try unwrap(try self.group.send(AnyCommand(command))).outcome(of: Asked.self)
    }

    /// The item as a command left it.
    @discardableResult
    func change<Asked: Command>(
        _ command: Asked
    ) throws -> LocatedItem where Asked.Outcome == DriveOutcome {
        let outcome = try self.send(command)
        guard case .itemChanged(let item) = outcome else {
            Issue.record("\(outcome)")
            throw Refused()
        }
        return item
    }

    struct Refused: Error {}

    func put(
        _ path: ItemPath, size: UInt64 = 3, makesFolders: Bool = false,
        if precondition: ItemPrecondition = .none, by user: UserName? = nil
    ) -> PutFile {
        PutFile(
            NewFile(size: size, etag: tag("t\(size)")),
            .object(
                ObjectContent(
                    .inline(name: ChunkName(incarnation: 9, counter: 1), sealed: [1, 2, 3]),
                    placedBy: LayoutVersion(1), sealedFor: self.sealedFor)),
            to: path, in: self.drive, by: user ?? self.owner,
            missingFolders: makesFolders ? .made : .refused,
            precondition: precondition)
    }

    func file(_ path: ItemPath, size: UInt64) -> PutFiles.File {
        let put = self.put(path, size: size)
        guard case .object(let content) = put.content else {
            fatalError("a small file is an object")
        }
        return PutFiles.File(put.file, content, to: path)
    }

    /// The picture of a file, of three bytes.
    func storeThumbnail(of path: ItemPath) throws -> StoreThumbnail {
        let file = unwrap(try self.item(path)?.file)
        let thumbnail = NewThumbnail(
            size: 3, etag: tag("p"), contentType: "image/webp",
            ObjectContent(
                .inline(name: ChunkName(incarnation: 9, counter: 2), sealed: [4, 5, 6]),
                placedBy: LayoutVersion(1), sealedFor: self.sealedFor))
        return StoreThumbnail(thumbnail, of: file.head.manifest, in: self.drive)
    }

    func makeFolder(_ path: ItemPath, makesFolders: Bool = false) -> CreateFolder {
        CreateFolder(path, in: self.drive, by: self.owner, makesFolders: makesFolders)
    }

    func move(_ source: ItemPath, to target: ItemPath, replaces: Bool = false) -> MoveItem {
        MoveItem(source, to: target, in: self.drive, by: self.owner, replaces: replaces)
    }

    func delete(_ path: ItemPath) -> DeleteItem {
        DeleteItem(path, in: self.drive, by: self.owner)
    }

    /// What the group answers, as it travels.
    func ask<Asked: Query>(_ query: Asked) throws -> QueryResult<Asked.Answer> {
        let answer = try self.group.view.answer(AnyQuery(query))
        return unwrap(try CatalogAnswer(decoding: answer.encoded).result(of: Asked.self))
    }

    func item(_ path: ItemPath) throws -> Item? {
        try self.ask(ItemQuery(path, in: self.drive, for: self.owner)).found?.item
    }

    func children(_ folder: ItemNumber, limit: Int = 10_000) throws -> [Item] {
        var children: [Item] = []
        while true {
            let page = unwrap(
                try self.ask(
                    ChildrenQuery(
                        of: ItemPath(from: folder), in: self.drive, for: self.owner,
                        after: children.last?.name.key, limit: limit)
                ).found)
            children += page.children
            if !page.hasMore { return children }
        }
    }

    /// Ends everything whose time is over, as the leader does.
    func endRows() throws {
        while let due = try EndRows.due(at: self.group.time, in: self.group.view) {
            try self.group.apply(operation: AnyCommand(due))
        }
    }

    // MARK: Random work

    func command(_ operation: DriveModel.Operation) -> AnyCommand {
        switch operation {
        case .put(let path, let size, let makesFolders):
            AnyCommand(self.put(path, size: size, makesFolders: makesFolders))
        case .makeFolder(let path, let makesFolders):
            AnyCommand(self.makeFolder(path, makesFolders: makesFolders))
        case .move(let item, let path, let replaces):
            AnyCommand(self.move(ItemPath(from: item), to: path, replaces: replaces))
        case .copy(let item, let path):
            AnyCommand(CopyFile(ItemPath(from: item), to: path, in: self.drive, by: self.owner))
        case .delete(let item): AnyCommand(self.delete(ItemPath(from: item)))
        case .purge(let item): AnyCommand(PurgeItem(item, in: self.drive, by: self.owner))
        }
    }
}
