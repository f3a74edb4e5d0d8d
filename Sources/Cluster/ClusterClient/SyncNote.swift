import Catalog
import Primitives
import Wire

/// Something that a sync client has done in a drive, as an edge reports it to the drive's leader.
///
/// A list of `ancestors` is the path from the topmost visible folder down to and including the
/// item.
@Wire package enum SyncNote: WireMessage, Equatable {
    /// The client has listed its sync root, which is the folder or has it as a mount.
    @Tag(1) case runStarted(SyncRun, at: ItemNumber)
    /// The client has listed a folder.
    @Tag(2) @Limit(SyncNotesRequest.maxCount) case listed(ItemState, ancestors: [ItemNumber])
    /// The client has downloaded, uploaded or moved an item.
    @Tag(3) @Limit(SyncNotesRequest.maxCount) case transferred(ItemState, ancestors: [ItemNumber])
    /// A change below these folders was refused, so the device's copies of them differ.
    @Tag(4) @Limit(SyncNotesRequest.maxCount) case refused(below: [ItemNumber])
    /// These folders get new ETags, to find out whether the client syncs them. Release 0.3.0 can't
    /// read this.
    @Tag(5) @Limit(SyncNotesRequest.maxCount) case probed([ItemNumber])

    /// How many folders one deletion probes at once.
    package static let maxProbedCount = 4_000
}

/// An item at one moment. See `Item` for the members.
@Wire @Memberwise package struct ItemState: WireMessage, Equatable {
    @Label("_") package let number: ItemNumber
    package let revision: VersionID
    package let change: VersionID
    package let isFolder: Bool

    package init(_ item: Item) {
        self.init(
            item.number, revision: item.revision, change: item.change, isFolder: item.isFolder)
    }
}

/// The position of a request among all that have reached the leaders of a drive.
@Wire package struct SyncPosition: WireMessage, Equatable {
    /// The epoch of the drive's slot.
    package let epoch: Epoch
    /// Within an epoch, later requests have greater numbers.
    package let sequence: UInt64
}

/// One pass of a sync client over a folder: its listings, and then its transfers and deletions.
@Wire package struct SyncRun: WireMessage, Equatable {
    /// Listings at or after this position belong to the run. The edge gets it from an earlier
    /// response, so that a delayed or repeated note can't restart a run that is in progress.
    package let start: SyncPosition
    /// The folder's change number in the listing that began the run.
    package let change: VersionID
}

/// What a leader has noted about one item on one device.
@Wire package struct ItemNotes: WireMessage, Equatable {
    /// The folder's change number in its listing, or `nil` unless it was listed in this run.
    package var listed: VersionID?
    /// The latest revision of the item that the device is known to have.
    package var revision = VersionID(rawValue: 0)
    /// The change up to which the device has everything below the folder.
    package var complete = VersionID(rawValue: 0)
    /// Identifies the last refusal of a change below the folder.
    package var refusal: UInt64?
    /// The request that probed the folder, unless the client has listed it since.
    package var probe: UInt64?
}
