import Primitives

// `Invalidation.drive` says that anything in a drive has changed. If Ada has shared one file with
// 300 users, each of her private writes would wake them all. The invalidations here are narrower.
//
// A listener of item X depends on X's own row, which changes with everything below it, and on the
// *placement* of X and each ancestor: its parent, whether it is in the trash, and its grants. So a
// write to `private/a` invalidates the contents of `a` and `private`, and wakes no listener of
// `shared`. Deleting `work` invalidates its placement, which wakes those of `work/shared`.
//
// Log entries store these as `Invalidation.file`, with numbers that no item has.

extension Invalidation {
    /// The item, or anything below it, has changed. For the root, use `drive`.
    public static func contents(of item: DriveItem) -> Self { Self.marking(item, with: 1) }

    /// The item was moved to another folder, deleted or restored, or its grants have changed.
    public static func placement(of item: DriveItem) -> Self { Self.marking(item, with: 2) }

    /// A user's or team's shares, drives or notifications have changed.
    public static func account(of name: UserName) -> Self {
        Self.marking(DriveItem(.none, in: name.drive), with: 3)
    }

    private static func marking(_ item: DriveItem, with mark: UInt64) -> Self {
        .file(DriveItem(ItemNumber(rawValue: item.number.rawValue | mark << 62), in: item.drive))
    }
}

/// The items of one drive whose listeners an entry wakes.
struct ItemInvalidations {
    /// An entry with more invalidations wakes all listeners of the drive instead. Far more would
    /// make the edges drop all that they have cached from the group.
    private static let maxPerEntry = 1_024

    var contents: Set<ItemNumber> = []
    var placements: Set<ItemNumber> = []

    /// Records a write of an item's row. Nobody listens to a new item.
    mutating func note(_ item: Item, over before: Item?) {
        guard let before, item.number != .root else { return }
        self.contents.insert(item.number)
        if before.folder != item.folder || before.state != item.state {
            self.placements.insert(item.number)
        }
    }

    func issue(for drive: BucketName, in entry: OpenEntry) {
        let count = self.contents.count + self.placements.count
        guard count > 0 else { return }
        guard entry.invalidationCount + count <= Self.maxPerEntry else {
            return entry.invalidate(.placement(of: DriveItem(.root, in: drive)))
        }
        for number in self.contents.sorted() {
            entry.invalidate(.contents(of: DriveItem(number, in: drive)))
        }
        for number in self.placements.sorted() {
            entry.invalidate(.placement(of: DriveItem(number, in: drive)))
        }
    }
}
