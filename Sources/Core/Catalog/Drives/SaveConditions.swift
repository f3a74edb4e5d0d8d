import OrderedStorage
import Primitives
import Wire

/// A WebDAV client's conditions on a `PutFile`, which is refused as `changed` unless they hold.
@Wire public struct SaveConditions: WireMessage, Equatable {
    /// Whether an existing file must have the very spelling that the path has.
    public var isCaseSensitive = false
    /// The stamp that the file must have.
    public var stamp: FileStamp?
    /// A lock that must cover the path.
    public var lock: LockToken?

    func check(_ put: PutFile, at found: FoundPath, in tree: DriveTree) throws {
        try tree.view.require(.editor, of: put.subject, on: found.items)
        if self.isCaseSensitive, let name = found.item?.name, put.path.names.last ?? name != name {
            throw DriveRefusal.changed
        }
        if let stamp, stamp != found.item?.stamp { throw DriveRefusal.changed }
        if let lock, try !tree.locks.view.covering(found.items).map(\.token).contains(lock) {
            throw DriveRefusal.changed
        }
    }
}

/// Identifies a file with its content and modification time. Moving the file doesn't change it.
@Wire public struct FileStamp: WireMessage, Equatable {
    public let item: ItemNumber
    public let version: VersionID
    /// See `FileDetails.modifiedNanoseconds`.
    public let modifiedMilliseconds: Int64?
}

extension Item {
    /// The file's stamp, or `nil` for a folder.
    public var stamp: FileStamp? {
        self.file.map { file in
            FileStamp(
                item: self.number, version: file.head.version,
                modifiedMilliseconds: file.details.modifiedNanoseconds.map { $0 / 1_000_000 })
        }
    }
}
