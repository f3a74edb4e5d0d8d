import Catalog
import ClusterClient

/// What the notes on an item's ancestors imply about a device's copy of the item.
///
/// A sync client works in runs. It lists its root folder, and then each folder whose ETag differs
/// from the one in its journal. Then it transfers files, and deletes without a condition. These
/// rules supply the condition:
///
/// - The device has all of a folder that the client didn't list in this run, as of the run's start,
///   if it syncs that folder at all. `SubfolderProbe` finds that out.
/// - The device has the files that the client downloaded or uploaded, and their ancestors.
/// - The client compares the item that it deletes and its children, but misses deeper changes.
package struct SyncEvidence: Equatable, Sendable {
    /// How much of an item a device has seen.
    package enum Verdict: Equatable, Sendable {
        case unseen
        /// The item, and everything below it.
        case seen
        /// The folder itself. Each item in it needs a verdict of its own, from this evidence.
        case folderSeen(SyncEvidence)
    }

    let run: SyncRun
    /// The device has everything below the item's folder up to this change.
    private var complete = VersionID(rawValue: 0)
    /// The client has compared the item with its own copy up to this change.
    private var compared: VersionID
    private var isBelowTarget = false

    /// Creates the evidence for an item that the client deletes.
    ///
    /// - Parameter notes: The notes on the item's folder and on the item. Listings of folders
    ///   further up prove nothing: the item may have moved below them since.
    package init(_ run: SyncRun, _ notes: [ItemNotes]) {
        self.run = run
        self.compared = notes.compactMap(\.listed).reduce(run.change, max)
    }

    /// Returns how much the device has seen of an item.
    ///
    /// - Parameter hasSubfolders: If so, the verdict is never `.seen`, since the device may not
    ///   sync them.
    package func verdict(
        on item: ItemState, _ notes: ItemNotes, hasSubfolders: Bool = false
    ) -> Verdict {
        var complete = self.complete
        if item.isFolder, notes.listed == nil { complete = max(complete, self.run.change) }
        // A folder that has moved here since may bring old files that the device has never had.
        complete = item.revision <= complete ? max(complete, notes.complete) : notes.complete
        guard item.revision <= max(complete, notes.revision, self.compared) else { return .unseen }
        guard item.isFolder, hasSubfolders || item.change > complete else { return .seen }
        var inner = self
        inner.complete = complete
        inner.compared = (self.isBelowTarget ? nil : notes.listed) ?? VersionID(rawValue: 0)
        inner.isBelowTarget = true
        return .folderSeen(inner)
    }
}
