import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// A Raft group that holds one user's drive.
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
            try expectEqual(
                group.apply(operation: AnyCommand(create)), .init(CreateUser.Outcome.userCreated))
        }
        self.sealedFor = unwrap(try group.view.bucket(owner.drive)).version
    }

    @discardableResult
    func send<C: Command>(_ command: C) throws -> C.Outcome {
        try unwrap(try self.group.send(AnyCommand(command))).outcome(of: C.self)
    }

    /// Applies a command that must succeed, and returns the changed item.
    @discardableResult
    func change<C: Command>(
        _ command: C
    ) throws -> LocatedItem where C.Outcome == DriveOutcome {
        let outcome = try self.send(command)
        guard case .itemChanged(let item) = outcome else {
            Issue.record("\(outcome)")
            throw Refused()
        }
        return item
    }

    struct Refused: Error {}

    func put(
        _ path: ItemPath, size: UInt64 = 3, createsParents: Bool = false,
        if precondition: ItemPrecondition = .none, by user: UserName? = nil
    ) -> PutFile {
        PutFile(
            NewFile(size: size, etag: tag("t\(size)")),
            .object(
                ObjectContent(
                    .inline(name: ChunkName(high: 9, low: 1), sealed: [1, 2, 3]),
                    placedBy: LayoutVersion(1), sealedFor: self.sealedFor)),
            to: path, in: self.drive, by: user ?? self.owner,
            missingFolders: createsParents ? .created : .refused,
            precondition: precondition)
    }

    func file(_ path: ItemPath, size: UInt64) -> PutFiles.File {
        let put = self.put(path, size: size)
        guard case .object(let content) = put.content else {
            fatalError("a small file is an object")
        }
        return PutFiles.File(put.file, content, to: path)
    }

    /// Returns a command that stores thumbnails of 10 and 20 bytes for a file.
    func storeThumbnail(of path: ItemPath, sealed: Timestamp? = neverStale) throws -> StoreThumbnail
    {
        let file = unwrap(try self.item(path)?.file)
        let chunks = [UInt32(10), 20].map {
            ChunkReference(
                name: ChunkName(high: 99, low: UInt64($0)), plainLength: $0,
                sealedLength: $0 + 16, holders: chunk(1).holders)
        }
        let thumbnail = NewThumbnail(
            size: 30, etag: tag("p"), contentType: "image/jpeg",
            ObjectContent(
                .chunks(chunks), placedBy: LayoutVersion(1), sealedFor: self.sealedFor,
                oldestSealed: sealed))
        return StoreThumbnail(thumbnail, of: file.head.manifest, in: self.drive)
    }

    func makeFolder(_ path: ItemPath, createsParents: Bool = false) -> CreateFolder {
        CreateFolder(path, in: self.drive, by: self.owner, createsParents: createsParents)
    }

    func move(_ source: ItemPath, to target: ItemPath, replaces: Bool = false) -> MoveItem {
        MoveItem(source, to: target, in: self.drive, by: self.owner, replaces: replaces)
    }

    func delete(_ path: ItemPath) -> DeleteItem {
        DeleteItem(path, in: self.drive, by: self.owner)
    }

    /// Runs a query, and round-trips the result through its wire format.
    func query<Q: Query>(_ query: Q) throws -> QueryResult<Q.Answer> {
        let answer = try self.group.view.answer(AnyQuery(query))
        return unwrap(try CatalogAnswer(decoding: answer.encoded).result(of: Q.self))
    }

    func item(_ path: ItemPath) throws -> Item? {
        try self.query(ItemQuery(path, in: self.drive, for: self.owner)).found?.item
    }

    func children(_ folder: ItemNumber, limit: Int = 10_000) throws -> [Item] {
        var children: [Item] = []
        while true {
            let page = unwrap(
                try self.query(
                    ChildrenQuery(
                        of: ItemPath(from: folder), in: self.drive, for: self.owner,
                        after: children.last?.name.key, limit: limit)
                ).found)
            children += page.children
            if !page.children.hasMore { return children }
        }
    }

    /// Removes all expired rows, as the leader would.
    func expireRows() throws {
        while let due = try ExpireRows.due(at: self.group.reading, in: self.group.view) {
            try self.group.apply(operation: AnyCommand(due))
        }
    }

    // MARK: Model operations

    func command(_ operation: DriveModel.Operation) -> AnyCommand {
        switch operation {
        case .put(let path, let size, let createsParents):
            AnyCommand(self.put(path, size: size, createsParents: createsParents))
        case .makeFolder(let path, let createsParents):
            AnyCommand(self.makeFolder(path, createsParents: createsParents))
        case .move(let item, let path, let replaces):
            AnyCommand(self.move(ItemPath(from: item), to: path, replaces: replaces))
        case .copy(let item, let path):
            AnyCommand(CopyFile(ItemPath(from: item), to: path, in: self.drive, by: self.owner))
        case .delete(let item): AnyCommand(self.delete(ItemPath(from: item)))
        case .purge(let item): AnyCommand(PurgeItem(item, in: self.drive, by: self.owner))
        }
    }
}

extension PutFile {
    func with(_ conditions: SaveConditions) -> PutFile {
        var put = self
        put.conditions = conditions
        return put
    }
}
