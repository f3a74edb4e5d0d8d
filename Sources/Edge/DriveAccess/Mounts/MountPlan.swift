import Catalog
import Primitives

/// Gives mounts their names. An item keeps its name for as long as it is mounted, unless an item of the own drive gets the
/// same one.
///
/// Each name says whose the item is. A sync client merges a folder of its device with the server's folder of that name. If a
/// share were called `Photos`, the first sync would send the user's own photos to the owner. For the same reason a mount
/// never gets a name that an earlier one had: what a device keeps of an ended share becomes the user's own folder.
package enum MountPlan {
    /// An item of another drive that a user should find in their own.
    package struct Wanted: Equatable, Sendable {
        package let item: DriveItem
        package let name: String
        /// Whose it is.
        package let from: String
        package let isFolder: Bool

        package init(_ item: DriveItem, named name: String, from: String, isFolder: Bool) {
            self.item = item
            self.name = name
            self.from = from
            self.isFolder = isFolder
        }
    }

    /// - Parameter taken: the keys of names that items of the own drive have.
    package static func mounts(
        for wanted: [Wanted], after table: MountTable, taken: Set<[UInt8]>
    ) -> [Mount] {
        let items = Set(wanted.map(\.item))
        let hidden = Set(table.hidden)
        var mounts = table.mounts.filter {
            items.contains($0.item) && !hidden.contains($0.item) && !taken.contains($0.name.key)
        }
        var used = taken.union(table.mounts.map(\.name.key))
        let kept = Set(mounts.map(\.item))
        for item in wanted where !kept.contains(item.item) {
            guard mounts.count < CatalogLimits.mountsPerUser else { break }
            let name = self.names(for: item).first {
                !table.formerNames.contains($0) && used.insert($0.key).inserted
            }
            if let name { mounts.append(Mount(item.item, named: name)) }
        }
        return mounts
    }

    /// `Plans (anna)`, `Plans (anna 2)` and so on.
    private static func names(for item: Wanted) -> some Sequence<ItemName> {
        let name = ItemName(item.name) ?? ItemName("Shared")
        return (1...).lazy.compactMap { (count: Int) -> ItemName? in
            let mark = count == 1 ? " (\(item.from))" : " (\(item.from) \(count))"
            return name?.with(mark, isFolder: item.isFolder)
        }
    }
}
