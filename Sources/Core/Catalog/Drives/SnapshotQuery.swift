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

    /// Returns an old snapshot's page with placeholders for the items that have left the share, or
    /// `nil` if it would need one that this query can't be given.
    func filtered(page: Answer, current: CatalogView) throws(StoreError) -> Answer?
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

    /// Applies `filtered(page:current:)` to an answer, if it has a page.
    public func filtered(
        _ answer: CatalogAnswer, current: CatalogView
    ) throws(StoreError) -> CatalogAnswer? {
        guard let page = answer.found(by: Self.self) else { return answer }
        return try self.filtered(page: page, current: current)
            .map { .found(AnyAnswer($0, to: Self.self)) }
    }
}
