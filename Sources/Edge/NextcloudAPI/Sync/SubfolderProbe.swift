import Catalog
import ClusterClient
import DriveAccess
import Gateway
import Primitives
import WebDAV

/// Finds out which subfolders a desktop client syncs, before it deletes their parent.
///
/// The client doesn't list a folder that is unchanged. Nor does it list one that it leaves on the
/// server, because the user has deselected it, or hasn't confirmed its size. It deletes both with
/// their parent, and the server can't tell them apart.
///
/// So the first deletion is refused with 423, after which clients start another run at once, and
/// the folders get new ETags for this device. That run lists every folder that the client syncs.
///
/// Invariant: a subfolder is deleted with its parent only if the client has listed it in this run.
/// A lost note only causes another probe.
///
/// For example, ada deletes Photos, of which her laptop syncs 2026 but not 2019. After the probe it
/// lists Photos and Photos/2026, and deletes Photos again. Only Photos/2019 remains.
struct SubfolderProbe {
    /// Small enough that a request doesn't hold up the leader.
    private static let requestNotes = 500

    private let device: DesktopDevice
    private let run: SyncRun
    /// The path of item numbers that ends with the deleted folder.
    private let ancestors: [ItemNumber]
    /// The folders to ask the client about.
    private var unlisted: [ItemNumber] = []
    /// Notes that the device has all of the folders that this run has skipped, if it syncs them.
    /// The next run lists them, and then no longer shows that.
    private var skipped: [SyncNote] = []
    private var listedCount = 0

    /// Returns `nil` if there is nothing to find out.
    ///
    /// - Parameter page: The notes on the item's folder and on the item.
    init?(_ located: LocatedItem, _ page: SyncNotesPage, of device: DesktopDevice) {
        guard located.item.hasSubfolders, let run = page.run,
            ClusterView(device.request.drives).isSupportedByAllNodes(.release04)
        else { return nil }
        // On Windows, the client never lists a virtual folder that the user hasn't opened. They
        // delete it knowing that its contents are on the server.
        if page.items.first?.listed != nil, page.items.last?.isLeftOut(in: run) == true {
            return nil
        }
        (self.device, self.run, self.ancestors) = (device, run, located.ancestors)
    }

    /// Whether the client hasn't been asked about some subfolder.
    var isNeeded: Bool { !self.unlisted.isEmpty }
    /// Whether the tree must be deleted in several rounds, since the leader can't keep all the
    /// listings of a run that has too many.
    var isLarge: Bool { self.listedCount + self.unlisted.count >= SyncNote.maxProbedCount }
    private var isFull: Bool { self.unlisted.count >= SyncNote.maxProbedCount }

    /// Returns whether the client has listed a folder. If it hasn't been asked about that yet, adds
    /// it and the folders below it.
    ///
    /// - Parameter ancestors: The path of item numbers that ends with the folder.
    mutating func isListed(
        _ folder: Item, _ notes: ItemNotes, at ancestors: [ItemNumber]
    ) async throws -> Bool {
        if notes.listed != nil {
            self.listedCount += 1
            return true
        }
        guard !self.isFull, ancestors == self.ancestors || !notes.isLeftOut(in: self.run) else {
            return false
        }
        self.skipped.append(.transferred(ItemState(folder), ancestors: ancestors))
        // Depth first, so that a full probe has whole subtrees, which the next round can delete.
        var pending = [folder]
        while !self.isFull, let next = pending.popLast() {
            self.unlisted.append(next.number)
            guard next.hasSubfolders else { continue }
            var children = DesktopDevice.Children(
                device: self.device, ancestors: self.ancestors + [next.number], run: self.run)
            while let (child, _) = try await children.next() {
                if child.isFolder { pending.append(child) }
            }
        }
        return false
    }

    /// Gives the folders new ETags for this device. Those above the deleted one get theirs as after
    /// any refusal. The listed ones in it are listed again, since the client records nothing there.
    func send() async throws {
        let batches = self.skipped.batches(of: Self.requestNotes).map { Array($0) }
        // The deleted folder is always among them, which tells `prepareForFile` to wait.
        for notes in batches + [[.probed(self.unlisted + self.ancestors.suffix(1))]] {
            try await self.device.notes.send(notes, deadline: self.device.request.deadline)
        }
    }
}

extension ItemNotes {
    /// Returns whether the client has not listed a folder although it was probed before this run.
    /// That holds only if the client has listed the folder's parent.
    fileprivate func isLeftOut(in run: SyncRun) -> Bool {
        self.listed == nil && self.probe.map { $0 < run.start.sequence } == true
    }
}

extension Item {
    var hasSubfolders: Bool { (self.sums?.folders ?? 0) > 0 }
}
