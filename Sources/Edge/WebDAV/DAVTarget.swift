import Catalog

/// A path that a request reads or changes, and its current state.
package struct DAVTarget {
    package let drive: BucketName
    package let path: ItemPath
    /// The item at the path, or `nil` if there is none.
    package let place: LocatedItem?
    /// The parent of a missing item, or `nil` if it is also missing or wasn't looked up.
    package let folder: LocatedItem?

    package var item: Item? { self.place?.item }

    /// The item's ancestors, starting at the drive's root if locks require it. A missing item has
    /// those of its parent, whose locks it inherits.
    package let ancestors: [ItemNumber]

    init(
        drive: BucketName, path: ItemPath, place: LocatedItem?, folder: LocatedItem?,
        ancestors: [ItemNumber]? = nil
    ) {
        self.drive = drive
        self.path = path
        self.place = place
        self.folder = folder
        self.ancestors = ancestors ?? (place ?? folder)?.ancestors ?? []
    }

    /// The precondition that the target is unchanged at commit, so that earlier checks still apply.
    package var precondition: ItemPrecondition {
        self.item.map { .revision($0.revision) } ?? .absent
    }
}
