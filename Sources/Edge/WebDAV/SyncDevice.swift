import Catalog

/// Hooks for a client that mirrors a drive, so that it can't delete changes it has never seen.
///
/// `NextcloudAPI` supplies one for desktop sync clients. An instance serves one request and drive.
package protocol SyncDevice {
    /// Records a page of a listing with ETags, before the client gets it.
    ///
    /// - Returns: The ETags of those subfolders and mounts that differ for this client.
    func willList(_ page: ListedPage) async throws -> [DriveItem: String]

    /// Records that the client has asked how one item may be shared, as its details dialog does.
    func didOpenDetails(of item: Item) async

    /// Records that the client has the current state of items, after a transfer or a move.
    func didTransfer(_ items: [LocatedItem]) async

    /// Records that the client has downloaded or uploaded all of a file's current version.
    func didTransferContent(of file: Item) async

    /// Returns the version of a file that the client last transferred, or `nil` if it is unknown
    /// or the client may mean another file by this path.
    func lastVersion(of file: LocatedItem) async throws -> VersionID?

    /// Prepares for a file to be stored at `target`, and returns the target's new state.
    func prepareForFile(at target: DAVTarget) async throws -> DAVTarget

    /// Prepares for an item to be moved.
    func prepareToMove(_ located: LocatedItem) async throws

    /// Performs a `DELETE` that has no conditions. `located` is the item at `target`.
    func delete(_ located: LocatedItem, at target: DAVTarget) async throws
}

/// One page of a folder's listing.
package struct ListedPage {
    package let children: [Item]
    /// The folder. Only the first page has it, and the members below.
    package var folder: LocatedItem?
    /// Whether the folder is the topmost one that the client syncs.
    package var isSyncRoot = false
    package var mounts: [FoundMount] = []
}
