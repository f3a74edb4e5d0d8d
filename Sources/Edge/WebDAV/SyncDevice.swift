import Catalog

/// Hooks for a client that mirrors a drive, so that it can't delete changes it has never seen.
///
/// `NextcloudAPI` supplies one for desktop sync clients. An instance serves one request and drive.
package protocol SyncDevice {
    /// Records that the client listed a folder with ETags.
    func didList(_ folder: Item)

    /// Records that the client has the current state of an item, after a transfer or a move.
    func didTransfer(_ place: LocatedItem)

    /// Returns the ETag under which a subfolder appears in this client's listings.
    func etag(ofSubfolder folder: Item) -> String

    /// Prepares for a file to be stored at `target`, and returns the target's new state.
    func prepareForFile(at target: DAVTarget) async throws(DAVProblem) -> DAVTarget

    /// Prepares for an item to be moved.
    func prepareToMove(_ place: LocatedItem) async throws(DAVProblem)

    /// Performs a `DELETE` that has no conditions. `place` is the item at `target`.
    func delete(_ place: LocatedItem, at target: DAVTarget) async throws(DAVProblem)
}
