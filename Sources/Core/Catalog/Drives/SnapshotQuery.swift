import OrderedStorage
import Primitives

/// A query of a folder whose pages may all be read from one snapshot that the leader keeps.
public protocol SnapshotQuery: Query {
    var folder: ItemPath { get }
    var drive: BucketName { get }
    var subject: Subject { get set }
    /// The ID from the previous answer, 0 to ask for a snapshot, or `nil` to do without. The leader
    /// replaces it with the ID of the snapshot that it reads, which the answer repeats.
    var snapshot: UInt64? { get set }
}

extension SnapshotQuery {
    /// Returns whether the subject still has the drive or share that had the folder in `old`.
    public func mayRead(_ old: CatalogView, current: CatalogView) throws(StoreError) -> Bool {
        guard try current.owns(self.drive.slot),
            try old.bucket(self.drive)?.created == current.bucket(self.drive)?.created,
            let then = try old.drive(self.drive).opened(),
            let now = try current.drive(self.drive).opened()
        else { return false }
        return try DriveRefusal.catching(as: { _ in false }) {
            let top = try then.require(self.folder, for: self.subject).access.top
            _ = try now.require(ItemPath(from: top), for: self.subject)
            return true
        }
    }

    /// Returns whether all items that an answer names are still in the folder's share or its trash.
    /// A purged item isn't, since it may have been moved out first.
    public func isStillShared(
        _ answer: CatalogAnswer, current: CatalogView
    ) throws(StoreError) -> Bool {
        guard let (folder, items) = self.page(in: answer), folder.top != .root else { return true }
        let drive = current.drive(self.drive)
        var inside: Set = [folder.top]
        for var next in folder.folders.map(\.number) + [folder.item.number] + items {
            while inside.insert(next).inserted {
                guard next != .root, let item = try drive.item(next) else { return false }
                next = item.folder
            }
        }
        return true
    }

    private func page(in answer: CatalogAnswer) -> (LocatedItem, [ItemNumber])? {
        let found = answer.found(by: Self.self)
        if let page = found as? TreePage { return (page.folder, page.items.items.map(\.number)) }
        guard let page = found as? ItemChanges else { return nil }
        let named = page.entries.compactMap { entry -> ItemNumber? in
            if case .item(let item) = entry { item.number } else { nil }
        }
        return (page.folder, named)
    }
}
