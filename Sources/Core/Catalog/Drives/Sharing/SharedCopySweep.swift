import OrderedStorage
import Primitives
import Wire

/// A pending pass over a drive's `SharedCopy` rows, which moves a copy to the trash if its original
/// has been deleted.
///
/// Deleting a folder writes none of the items in it, so the command can't tell which originals it
/// takes along. Instead, any deletion in a drive that has shared copies schedules this row. Its
/// expiry looks up the original of each copy, in as many commands as that takes.
///
/// For example, Ada shares `trip/a.jpg` as `Shared photos/Best/a.jpg`, and her phone deletes
/// `trip`. Five seconds later the pass finds the original below a deleted folder, and deletes the
/// copy. Editing or renaming `a.jpg` keeps its item number, so the copy would have stayed.
///
/// The pass also drops the rows of copies that are no longer tied. It can't see originals in other
/// drives, whose copies the web app deletes.
@Wire struct SharedCopySweep: WireMessage {
    /// Lets a series of deletions share one pass.
    private static let delay: Duration = .seconds(5)

    let scheduled: Timestamp
    /// The last copy that the pass has examined, or `nil` if it hasn't begun.
    var after: ItemNumber?
    /// Whether something was deleted during the pass, so that another must follow. Starting over
    /// instead would never reach the last copies while deletions go on.
    var repeats = false

    var lifespan: Lifespan { Lifespan(from: self.scheduled, for: Self.delay).stamped() }

    /// Makes sure that a whole pass begins after this command, if the drive has shared copies.
    static func schedule(in tree: DriveTree) throws(StoreError) {
        guard tree.drive.derived.hasSharedCopies else { return }
        let (entry, key) = (tree.entry, Tables.sharedCopySweeps[tree.name])
        if let sweep = try entry.view.get(key) {
            if sweep.after != nil { try entry.set(key, to: sweep.with(\.repeats, true)) }
        } else {
            try entry.add(key, Self(scheduled: entry.now))
        }
    }

    static func expire(_ old: Self, at key: RowKey<Self>, in entry: OpenEntry) throws(StoreError) {
        let drive = try key.fields(in: Tables.sharedCopySweeps)
        guard let tree = try entry.tree(of: drive) else { return try entry.set(key, to: nil) }
        let all = Tables.sharedCopies.prefix(drive)
        let rows = entry.view.scan(all.after(old.after.map { (drive, $0) }))
        var sweep = old
        while let row = try rows.next() {
            guard entry.hasSpareRows, entry.hasVersions(for: 1) else {
                return try entry.set(key, to: sweep)
            }
            let tie = try row.value()
            if try Self.release(tie, in: tree) { try entry.set(row.key, to: nil) }
            sweep.after = tie.copy
        }
        tree.drive.derived.hasSharedCopies = try entry.view.contains(all)
        try entry.set(key, to: old.repeats ? Self(scheduled: entry.now) : nil)
    }

    /// Deletes a tied copy whose original was deleted, and returns whether the tie has ended.
    private static func release(_ tie: SharedCopy, in tree: DriveTree) throws(StoreError) -> Bool {
        guard let copy = try tie.tiedCopy(in: tree.view) else { return true }
        guard tie.original.drive == tree.name else { return false }
        let original = try tree.view.find(ItemPath(from: tie.original.number))
        if original.item != nil, original.isPresent { return false }
        // A photo that its owner has moved to another drive lives on there, under another ID.
        if original.items.last(where: { !$0.isPresent })?.isLeaving == true { return true }
        tree.entry.takeNextVersion()
        try tree.delete(copy.item, in: copy.folders, by: tie.user)
        let event = AuditEntry(
            .deleted, by: tie.user, from: RequestOrigin(address: "", label: "Shared photos"),
            at: tree.entry.now, item: tie.copy, name: tree.title(of: copy.item))
        try tree.entry.audit(event, in: tree.name, ordinal: 0)
        return true
    }
}
