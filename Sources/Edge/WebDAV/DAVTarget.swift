import Catalog

/// A path that a request reads or changes, and its current state.
package struct DAVTarget {
    package let drive: BucketName
    package let path: ItemPath
    /// The item at the path, or `nil` if there is none.
    package let located: LocatedItem?
    /// The parent of a missing item, or `nil` if it is also missing or wasn't looked up.
    package let folder: LocatedItem?

    package var item: Item? { self.located?.item }

    /// See `LocatedItem.ancestors`. A missing item has those of its parent.
    package var ancestors: [ItemNumber] { (self.located ?? self.folder)?.ancestors ?? [] }

    /// The precondition that the target is unchanged at commit, so that earlier checks still apply.
    package var precondition: ItemPrecondition {
        self.item.map { .revision($0.revision) } ?? .absent
    }
}
