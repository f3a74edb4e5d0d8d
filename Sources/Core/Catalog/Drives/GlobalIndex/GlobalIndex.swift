import OrderedStorage
import Primitives
import Wire

/// Maintains the global index: lists that gather, in one slot, rows which live in many.
///
/// **The problem.** A bucket's row is in the slot of its name, and an access key's in that of its
/// ID. So without an index, listing ada's buckets means asking every group, and finding a user by
/// a part of their name means reading all users.
///
/// **The mechanism.** A table declares in which lists each of its rows appears. Whenever a command
/// changes that, it queues an `IndexNotice` in the same log entry, and the leader delivers it to
/// the list's group. For example, when ada creates the bucket `photos`:
///
/// 1. The edge *preregisters* `photos` in the list of ada's buckets, which is in her slot.
/// 2. `CreateBucket` writes the bucket's row in another group, and queues a notice.
/// 3. The notice confirms the entry. If step 2 had failed, the entry would expire.
///
/// Step 1 lets the next request find the bucket, however late step 3 is.
///
/// **Invariants.**
///
/// - An entry is a hint. Readers look up the row that it points to, and that decides. So a stale
///   entry is harmless, and every doubt is resolved by keeping it.
/// - Once its `IndexBuild` is complete, a group has an entry for every row, or one is on its way.
///   Until then, readers wait.
///
/// See `ops/design/global-index.md`.
struct GlobalIndex {
    let entry: OpenEntry

    /// Queues a notice for each entry that a row gains or loses. Call it before the row is written.
    func note(_ row: SlotRowName, becoming value: [UInt8]?) throws(StoreError) {
        // A build that hasn't begun will find the row.
        guard let source = row.slot, try self.entry.view.contains(Tables.indexBuild.key)
        else { return }
        let old = try row.globalEntries(of: self.entry.view.value(of: row))
        let new: [GlobalEntry]
        do throws(StoreError) { new = try row.globalEntries(of: value) } catch {
            // The row is invalid, so writing it aborts the command.
            return
        }
        let (wasListed, isListed) = (Set(old), Set(new))
        for changed in old.filter({ !isListed.contains($0) })
            + new.filter({ !wasListed.contains($0) })
        {
            let notice = IndexNotice(
                changed, isListed: isListed.contains(changed), from: source,
                at: self.entry.version)
            if changed.list.slot == source {
                try self.record(notice)
            } else {
                self.entry.put(notice.key, notice)
            }
        }
    }

    /// Adds or removes an entry in a slot of this group.
    func record(_ notice: IndexNotice) throws(StoreError) {
        let key = notice.entry.rowKey
        let old = try self.entry.view.get(key)
        var row = old ?? IndexRow()
        // Notices can overtake each other. A late removal would hide a row that exists again.
        guard notice.isListed || row.change <= notice.change else { return }
        row.change = max(row.change, notice.change)
        row.state = notice.isListed ? .confirmed : .removed
        // A new row of the same name may be preregistered, and its notice still to come.
        let isKept = notice.isListed ? try self.isNeeded(notice.entry) : row.preregistered != nil
        guard isKept ? row != old : old != nil else { return }
        try self.entry.set(key, to: isKept ? row : nil)
        // Nothing else tells the listeners of a team's members that it has another drive.
        let list = notice.entry.list
        if list.kind == .drives, let owner = list.owner.flatMap({ UserName($0.text) }),
            notice.entry.key != Array(owner.drive.text.utf8)
        {
            self.entry.invalidateAccount(of: owner)
        }
    }

    /// Adds an entry for a row that the caller is about to write, or has just written.
    func preregister(_ new: GlobalEntry) throws(StoreError) {
        guard try self.isNeeded(new) else { return }
        var row = try self.entry.view.get(new.rowKey) ?? IndexRow()
        row.preregistered = self.entry.now
        if row.state == .removed { row.state = .preregistered }
        try self.entry.set(new.rowKey, to: row)
    }

    /// Policies are listed to keep a new user from taking a name that one of them grants access to.
    /// The name of a user or team is never free again, so it needs no entries, and nobody can pile
    /// up rows in another user's slot.
    private func isNeeded(_ new: GlobalEntry) throws(StoreError) -> Bool {
        guard new.list.kind == .policies, let name = new.list.owner.flatMap({ UserName($0.text) })
        else { return true }
        return try !self.entry.view.users.exists(name)
    }
}

/// What the index stores about a `GlobalEntry`.
@Wire struct IndexRow: WireMessage, Equatable {
    enum State: UInt8, WireMessage {
        /// No notice has arrived since the preregistration. The command may have failed.
        case preregistered = 1
        /// The last notice has added the entry. It stays until another removes it.
        case confirmed = 2
        /// The last notice has removed the entry, but may predate its preregistration.
        case removed = 3
    }

    var state: State = .preregistered
    /// The latest `IndexNotice.change`.
    var change: VersionID = VersionID(rawValue: 0)
    var preregistered: Timestamp?

    /// How long a preregistration stands in for a notice: a day, to outlast an outage of the row's
    /// group. After a removal it is short, or every deleted bucket would cost a lookup for a day.
    var lifespan: Lifespan? {
        guard self.state != .confirmed, let preregistered else { return nil }
        return Lifespan(from: preregistered, for: .seconds(self.state == .removed ? 60 : 86_400))
    }
}

extension SlotRowName {
    /// Returns the entries that this row has in the global index if its value is `value`.
    func globalEntries(of value: [UInt8]?) throws(StoreError) -> [GlobalEntry] {
        guard let value, let listing = self.section.kind.observer as? GlobalListing else {
            return []
        }
        do throws(FormatError) { return try listing.entries(value) } catch {
            throw .undecodable(self.key, error)
        }
    }
}

/// Keeps the entries of a table's rows in the `GlobalIndex`.
private struct GlobalListing: RowObserver {
    let entries: @Sendable (_ value: [UInt8]) throws(FormatError) -> [GlobalEntry]

    func note(_ row: SlotRowName, becoming value: [UInt8]?, in entry: OpenEntry) throws(StoreError)
    {
        try entry.globalIndex.note(row, becoming: value)
    }
}

extension TableObserver where Value: WireMessage {
    /// Declares the entries that each row has in the `GlobalIndex`.
    static func listed(_ entries: @escaping @Sendable (Value) -> [GlobalEntry]) -> Self {
        let listing = GlobalListing { (bytes) throws(FormatError) in
            entries(try Value(decoding: bytes))
        }
        return Self(base: listing)
    }
}

extension RowKind {
    /// Whether the table's rows have entries in the `GlobalIndex`.
    var isListed: Bool { self.observer is GlobalListing }
}
