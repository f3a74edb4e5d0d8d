import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives

/// The operations on the items of one drive, on behalf of one user.
///
/// Each operation has its own deadline. The drive's group checks the user's permission,
/// and a change returns the item in its new state. Methods throw the errors of `DriveAccess`.
package struct DriveHandle {
    let access: DriveAccess
    let name: BucketName
    let subject: Subject
    let deadline: () -> Instant

    // MARK: Reading

    /// Looks up an item that the user can see. It may be in the trash.
    ///
    /// - Parameter withBytes: Whether to include the manifest, which is needed to read the content.
    package func find(
        _ path: ItemPath, version: VersionID? = nil, withBytes: Bool = false
    ) async throws -> FoundItem {
        try await self.access.find(
            path, version: version, in: self.name, for: self.subject, withBytes: withBytes,
            deadline: self.deadline())
    }

    /// Like `find` with the bytes, but succeeds if virus scanning withholds them. Reading them
    /// still fails, except through `FoundObject.ignoringVerdict`.
    package func findEvenIfWithheld(_ path: ItemPath) async throws -> FoundItem {
        try await self.query(ItemQuery(path, in: self.name, for: self.subject, withManifest: true))
    }

    package var verdicts: VerdictWait {
        VerdictWait(in: self.name, for: self.subject, self.access, by: self.deadline())
    }

    /// Returns the user's resumable uploads.
    package func uploads() async throws -> [FileUpload] {
        try await self.all(FileUploadsQuery(of: self.subject.user, in: self.name))
            .sorted { $0.id < $1.id }
    }

    /// Returns a file's newest 1,000 old versions.
    package func versions(of path: ItemPath) async throws -> [FileVersion] {
        try await self.all(FileVersionsQuery(of: path, in: self.name, for: self.subject))
    }

    /// Returns the drive's bucket, with its key. This checks no permission.
    package func open() async throws -> OpenBucket {
        try await self.access.open(self.name, deadline: self.deadline())
    }

    /// Returns the permission to open an item that was just found, and what is derived from it. The
    /// request ends when the user loses it.
    ///
    /// - Parameter version: The version that is read, or `nil` for the current one or a folder.
    package func permission(
        toRead path: ItemPath, version: VersionID?, on loop: any EventLoop
    ) -> ReadPermission {
        ReadPermission(
            toRead: path, version: version, in: self.name, for: self.subject, self.access, on: loop)
    }

    /// Opens content that `find` has returned with `item`, under such a permission.
    package func read(
        _ object: FoundObject, of item: Item, on loop: any EventLoop
    ) async throws -> ObjectReader {
        let path = ItemPath(from: item.number)
        return try await self.permission(toRead: path, version: object.head.version, on: loop)
            .open(object)
    }

    /// Returns the block hashes that are recorded for content, even if virus scanning withholds it.
    /// They serve to confirm what its uploader has sent.
    package func recordedHashes(
        of object: FoundObject, on loop: any EventLoop
    ) async throws -> [[UInt8]] {
        let reader = try await ReadPermission(forSystemIn: self.name, self.access, on: loop)
            .open(object.ignoringVerdict)
        return try await FileBlocks(reader, forClients: true).recordedHashes()
    }

    /// Returns the drive's quota and usage, and the user's role in it.
    package func usage() async throws -> DriveUsage {
        try await self.query(DriveQuery(self.name, for: self.subject))
    }

    /// Returns one page of a folder's children, in the order of their name keys.
    ///
    /// - Parameters:
    ///   - after: The `nextKey` of the previous page, or `nil` for the first page.
    ///   - mayOmitFiles: Whether only folders are wanted. The page may have files all the same.
    package func page(
        of folder: ItemPath, after: [UInt8]? = nil, limit: Int = CatalogLimits.itemPage,
        withSharing: Bool = false, mayOmitFiles: Bool = false
    ) async throws -> FolderPage {
        var query = ChildrenQuery(
            of: folder, in: self.name, for: self.subject, after: after, limit: limit)
        query.withSharing = withSharing
        query.mayOmitFiles =
            mayOmitFiles && self.access.objects.metadata.cluster.isKnownToHave(.release04)
        return try await self.query(query)
    }

    /// Returns all children of a folder, which may be in the trash. Pages are fetched on demand.
    package func children(
        of folder: ItemNumber, pageSize: Int = CatalogLimits.itemPage
    ) -> Children {
        Children(drive: self, folder: ItemPath(from: folder), pageSize: pageSize)
    }

    /// The children of a folder, in the order of their name keys.
    package struct Children {
        fileprivate let drive: DriveHandle
        fileprivate let folder: ItemPath
        fileprivate let pageSize: Int
        fileprivate var buffered: ArraySlice<Item> = []
        fileprivate var after: [UInt8]?
        fileprivate var hasMore = true

        /// Returns the next child, or `nil` after the last one.
        ///
        /// - Throws: The errors of `DriveAccess` if the next page can't be read.
        package mutating func next() async throws -> Item? {
            if self.buffered.isEmpty, self.hasMore {
                let page = try await self.drive.page(
                    of: self.folder, after: self.after, limit: self.pageSize)
                self.buffered = page.children.items[...]
                self.after = page.nextKey
                self.hasMore = self.after != nil
            }
            return self.buffered.popFirst()
        }
    }

    /// Returns why the drive would refuse any file at or below a path, or `nil` if it wouldn't.
    package func refusalOfUpload(to path: ItemPath) async throws -> DriveRefusal? {
        try await self.query(
            UploadPreflightQuery(for: 0, at: path, in: self.name, by: self.subject)
        ).refusal
    }

    /// Returns the locks that cover an item or are on its descendants.
    package func locks(of path: ItemPath) async throws -> FoundLocks {
        let now = self.access.clusterTime
        return try await self.query(LocksQuery(path, in: self.name, for: self.subject, at: now))
    }

    /// Throws if a lock forbids moving or deleting an item. Commands check that too, but an
    /// operation that takes several shouldn't fail halfway.
    package func checkLocks(toRemove path: ItemPath) async throws {
        guard try await self.locks(of: path).allowsRemoving else {
            throw DriveRefusal.locked
        }
    }

    /// Like `checkLocks`, and throws `DriveRefusal.forbidden` unless the subject may edit the
    /// item's folder.
    package func checkRemoval(of item: Item) async throws {
        _ = try await self.checkRemoval(all: [item])[0].get()
    }

    /// Returns each item, or the error of its `checkRemoval`, with two calls for all of them.
    func checkRemoval(all items: [Item]) async -> [Result<Item, any Error>] {
        let numbers = Set(items.map(\.folder)).sorted()
        let lookups = numbers.map {
            ItemQuery(ItemPath(from: $0), in: self.name, for: self.subject)
        }
        let answers = await self.access.query(all: lookups, deadline: self.deadline())
        let folders = Dictionary(uniqueKeysWithValues: zip(numbers, answers))
        let editable = items.map { item in
            Result { () throws -> Item in
                do {
                    if try folders[item.folder]?.get().role ?? .viewer >= .editor { return item }
                } catch DriveRefusal.noSuchItem {}
                throw DriveRefusal.forbidden
            }
        }
        return await editable.continuing { items in
            let now = self.access.clusterTime
            let queries = items.map {
                LocksQuery(ItemPath(from: $0.number), in: self.name, for: self.subject, at: now)
            }
            let locks = await self.access.query(all: queries, deadline: self.deadline())
            return zip(items, locks).map { item, locks in
                locks.flatMap { $0.allowsRemoving ? .success(item) : .failure(DriveRefusal.locked) }
            }
        }
    }

    // MARK: Changing

    /// Creates a folder. With `createsParents` it behaves like `mkdir -p`.
    @discardableResult
    package func createFolder(
        _ path: ItemPath, createsParents: Bool = false
    ) async throws -> LocatedItem {
        try await self.change(
            CreateFolder(path, in: self.name, by: self.subject, createsParents: createsParents))
    }

    /// Moves or renames an item within the drive.
    ///
    /// - Parameter mayRestore: Whether a move without a precondition may take its item out of the
    ///   trash. Otherwise one that races with a deletion would undo it.
    @discardableResult
    package func move(
        _ source: ItemPath, to target: ItemPath, createsParents: Bool = false,
        replaces: Bool = false, precondition: ItemPrecondition = .none,
        mayRestore: Bool = false
    ) async throws -> LocatedItem {
        let precondition = precondition == .none && !mayRestore ? .present : precondition
        return try await self.change(
            MoveItem(
                source, to: target, in: self.name, by: self.subject,
                createsParents: createsParents, replaces: replaces, precondition: precondition))
    }

    /// Moves and deletes items all at once, or not at all.
    package func rearrange(
        _ changes: [RearrangeItems.Change]
    ) async throws -> RearrangeItems.Outcome {
        try await self.submit(RearrangeItems(changes, in: self.name, by: self.subject))
    }

    /// Copies a file within the drive, without moving any bytes.
    ///
    /// - Parameters:
    ///   - version: The version to copy, or `nil` for the current one. Copying an old version
    ///     onto its own file restores it.
    ///   - precondition: Applies to the target.
    @discardableResult
    package func copyFile(
        _ source: ItemPath, version: VersionID? = nil, to target: ItemPath,
        createsParents: Bool = false, precondition: ItemPrecondition = .none
    ) async throws -> LocatedItem {
        try await self.change(
            CopyFile(
                source, version: version, to: target, in: self.name, by: self.subject,
                missingFolders: createsParents ? .created : .refused, precondition: precondition))
    }

    /// Moves an item to the trash.
    @discardableResult
    package func delete(
        _ path: ItemPath, precondition: ItemPrecondition = .none
    ) async throws -> LocatedItem {
        try await self.change(
            DeleteItem(path, in: self.name, by: self.subject, precondition: precondition))
    }

    /// Restores a deleted item to its former folder, or to the nearest ancestor that still exists.
    /// A user who sees nothing above a shared folder restores to that folder.
    package func restore(_ located: LocatedItem, as name: ItemName) async throws -> LocatedItem {
        try await self.change(self.restoration(of: located, as: name))
    }

    /// Returns the command that `restore` submits.
    func restoration(of located: LocatedItem, as name: ItemName) -> MoveItem {
        let folder = located.folders.prefix { $0.isPresent }.last?.number ?? located.top
        // Someone else may have restored and moved it since `located` was read.
        return MoveItem(
            ItemPath(from: located.item.number), to: ItemPath(from: folder, [name]), in: self.name,
            by: self.subject, precondition: .absent)
    }

    /// Permanently deletes an item that is in the trash.
    @discardableResult
    package func purge(_ item: ItemNumber) async throws -> LocatedItem {
        try await self.change(PurgeItem(item, in: self.name, by: self.subject))
    }

    /// Permanently deletes one old version of a file, or all of them if `version` is `nil`.
    ///
    /// - Throws: `DriveRefusal.noSuchItem` if the file has no old version with that ID.
    package func deleteVersions(_ version: VersionID?, of path: ItemPath) async throws {
        let deadline = self.deadline()
        let oldest = version ?? VersionID(rawValue: 0)
        var latest: VersionID? = version ?? VersionID(rawValue: .max)
        while let start = latest {
            let command = DeleteFileVersions(
                oldest...start, of: path, in: self.name, by: self.subject)
            switch try await self.access.submit(command, deadline: deadline) {
            case .driveRefused(let refusal): throw refusal
            case .fileVersionsDeleted(let count, let next):
                guard version == nil || count > 0 else { throw DriveRefusal.noSuchItem }
                latest = next
            }
        }
    }

    /// Permanently deletes everything in the drive's trash.
    package func emptyTrash() async throws {
        let deadline = self.deadline()
        while true {
            switch try await self.access.submit(
                EmptyTrash(of: self.name, by: self.subject), deadline: deadline)
            {
            case .trashNotEmpty: continue
            case .trashEmptied: return
            case .noSuchBucket: throw DriveRefusal.noSuchDrive
            case .forbidden: throw DriveRefusal.forbidden
            }
        }
    }

    /// Grants a user or team a role on an item, or revokes the grant if `role` is `nil`.
    ///
    /// - Parameter expires: When the grant expires, or `nil` to keep that as it is.
    @discardableResult
    package func setRole(
        _ role: DriveRole?, of recipient: UserName, on path: ItemPath,
        expires: NewSetting<Timestamp>? = nil
    ) async throws -> LocatedItem {
        var set = SetGrant(role, to: recipient, on: path, in: self.name, by: self.subject)
        set.expires = expires
        return try await self.change(set)
    }

    /// Releases a lock that covers an item: the user's own, or as a manager, anyone's.
    package func unlock(_ path: ItemPath, token: LockToken) async throws {
        _ = try await self.change(UnlockItem(token, on: path, in: self.name, by: self.subject))
    }

    /// Cancels a client's requests that are still on their way, and returns its new epoch.
    package func fence(_ writer: UInt64, at path: ItemPath) async throws -> UInt64 {
        let command = FenceWriter(writer, at: path, in: self.name, by: self.subject)
        switch try await self.submit(command) {
        case .writerFenced(let epoch): return epoch
        case .noSuchItem: throw DriveRefusal.noSuchItem
        }
    }

    /// Ties a file in the user's own drive to an original, which the caller has found for them.
    package func recordCopy(_ path: ItemPath, of original: DriveItem) async throws {
        _ = try await self.change(
            RecordSharedCopy(path, in: self.name, of: original, by: self.subject))
    }

    /// Replaces a folder's encoded WebDAV properties.
    @discardableResult
    package func setProperties(
        _ properties: [UInt8], of path: ItemPath, precondition: ItemPrecondition = .none
    ) async throws -> LocatedItem {
        try await self.change(
            SetProperties(
                properties, of: path, in: self.name, by: self.subject, precondition: precondition))
    }

    /// Replaces a file's attributes and client modification time, and keeps its content.
    package func setMetadata(
        _ attributes: ObjectAttributes, modifiedNanoseconds: Int64?, of path: ItemPath,
        precondition: ItemPrecondition
    ) async throws {
        _ = try await self.change(
            SetFileMetadata(
                path, in: self.name, by: self.subject, attributes: attributes,
                modifiedNanoseconds: modifiedNanoseconds, precondition: precondition))
    }

    /// Gives a file the time, flags and encoding that `details` states, without creating a version.
    ///
    /// - Throws: `DriveRefusal.wrongKind` for a folder, unless only `isOwnerOnly` is set.
    package func setDetails(
        _ details: FileDetails, of path: ItemPath, precondition: ItemPrecondition
    ) async throws -> LocatedItem {
        let acceptsFolder = details == FileDetails(isOwnerOnly: details.isOwnerOnly)
        return try await self.change(
            SetFileMetadata(
                path, in: self.name, by: self.subject, details: details,
                precondition: precondition, acceptsFolder: acceptsFolder))
    }

    func all<Q: PagedQuery, Element>(
        _ query: Q
    ) async throws -> [Element] where Q.Answer == Page<Element, KeySuffix> {
        try await self.access.all(query, deadline: self.deadline())
    }

    func submit<C: Command>(_ command: C) async throws -> C.Outcome {
        try await self.access.submit(command, deadline: self.deadline())
    }

    func query<Q: Query>(_ query: Q) async throws -> Q.Answer {
        try await self.access.query(query, deadline: self.deadline())
    }

    func change<C: Command>(
        _ command: C
    ) async throws -> LocatedItem where C.Outcome == DriveOutcome {
        try await self.access.change(command, deadline: self.deadline())
    }
}

extension DriveAccess {
    /// Returns a handle on a drive, for one user.
    ///
    /// - Parameter deadline: Evaluated for each operation, so `now + timeout` gives each its own.
    package func drive(
        _ name: BucketName, for subject: Subject, deadline: @autoclosure @escaping () -> Instant
    ) -> DriveHandle {
        DriveHandle(access: self, name: name, subject: subject, deadline: deadline)
    }

    /// Returns a handle for the steps of a long operation.
    func drive(_ name: BucketName, for subject: Subject) -> DriveHandle {
        self.drive(name, for: subject, deadline: self.stepDeadline)
    }
}

extension FolderPage {
    /// The key after which the next page begins, or `nil` if this is the last page.
    package var nextKey: [UInt8]? { self.children.next?.bytes }
}
