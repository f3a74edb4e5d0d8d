import OrderedStorage
import Primitives

/// What one user's locks and unfinished uploads in one drive depend on, as of one snapshot.
public struct HeldClaims: Sendable {
    public let holder: UserName
    let drive: BucketName
    private var bases: [ClaimBasis] = []
    private var ids: Set<UInt64> = []
    /// The uploads whose destination has left the item whose grant allowed them.
    private var moved: [FileUpload] = []

    /// Returns the claims of the group's next holder, or `nil` if `last` was the last one.
    ///
    /// - Throws: `StoreError` if a row can't be read.
    public static func next(after last: HeldClaims?, in view: CatalogView) throws(StoreError)
        -> HeldClaims?
    {
        let cursor = view.scan(Tables.claims.all)
        if let last { cursor.seek(past: Tables.claims.prefix(last.drive, last.holder)) }
        while let row = try cursor.next() {
            let (drive, holder, _) = try row.fields()
            if try view.owns(drive.slot) { return try HeldClaims(of: holder, in: drive, view) }
            cursor.seek(past: Tables.claims.prefix(drive, holder))
        }
        return nil
    }

    private init(of holder: UserName, in name: BucketName, _ view: CatalogView) throws(StoreError) {
        self.holder = holder
        self.drive = name
        let drive = view.drive(name)
        let locks = view.scan(ClaimKind.lock.rows(of: holder, in: name, startingWith: []))
        while let row = try locks.next() {
            let (_, _, (_, _, number)) = try row.fields()
            let found = try drive.find(
                ItemPath(from: ItemNumber(rawValue: UInt64(clamping: number))))
            let all = try view.get(Tables.locks[name, ItemLocks.path(found.items)])?.locks ?? []
            for lock in all where lock.holder == holder {
                self.bases.append(lock.basis)
                self.ids.insert(lock.claimID)
            }
        }
        // `RevokeClaims` spares the owner's uploads.
        guard try drive.owner() != holder.owner else { return }
        for upload in try view.fileUploads(of: holder, in: name) {
            self.bases.append(upload.basis)
            self.ids.insert(upload.claimID)
            guard upload.basis.grantedOn != .none else { continue }
            let items = try Self.destinations(of: upload, in: drive).joined()
            if !items.contains(where: { $0.number == upload.basis.grantedOn }) {
                self.moved.append(upload)
            }
        }
    }

    public var isEmpty: Bool { self.bases.isEmpty }

    /// Returns the commands that release the claims that the holder can no longer use.
    ///
    /// - Parameter user: The holder's account, read after the claims. An earlier copy could lack a
    ///   team that they have just joined, and a valid claim would be released.
    /// - Throws: `StoreError` if a row can't be read.
    public func releases(given user: User, in view: CatalogView) throws(StoreError) -> [AnyCommand]
    {
        let revoke = RevokeClaims(
            of: self.holder, in: self.drive, keeping: user.isActive ? user.teams : nil,
            only: self.ids.sorted())
        guard self.bases.allSatisfy(revoke.remains) else { return [AnyCommand(revoke)] }
        let drive = view.drive(self.drive)
        let subject = Subject(self.holder, teams: user.teams)
        var commands: [AnyCommand] = []
        uploads: for upload in self.moved {
            for items in try Self.destinations(of: upload, in: drive) {
                if try drive.rights(of: subject, to: items)?.mayAdd == true { continue uploads }
            }
            let name = UploadName(bucket: self.drive, id: upload.id)
            commands.append(AnyCommand(AbortUpload(upload: name)))
        }
        return commands
    }

    /// Returns the paths of an upload's folder, and of the file that it follows.
    private static func destinations(of upload: FileUpload, in drive: DriveView) throws(StoreError)
        -> [[Item]]
    {
        let folder = try drive.find(ItemPath(from: upload.folder))
        let file = try drive.find(ItemPath(from: upload.item))
        return [folder.items, file.items]
    }
}
