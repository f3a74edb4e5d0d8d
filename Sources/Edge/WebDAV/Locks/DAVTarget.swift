import Catalog
import Primitives

/// A place that a request reads or changes, and what is there.
struct DAVTarget {
    let drive: BucketName
    let path: ItemPath
    /// Nil if nothing is there.
    let place: LocatedItem?
    /// Of the folder that a missing item would be in; nil if that is missing, too.
    let folder: LocatedItem?

    var item: Item? { self.place?.item }

    /// That of the item, from the drive's root down where that matters for locks. A new item takes on the locks of its
    /// folder.
    let ancestors: [ItemNumber]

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

    /// What must still hold when the change is decided, so that conditions that were checked before count.
    var precondition: ItemPrecondition { self.item.map { .revision($0.revision) } ?? .absent }
}
