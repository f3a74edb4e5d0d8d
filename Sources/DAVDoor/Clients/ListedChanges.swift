import CachePolicy
import Catalog
import Synchronization

/// The last change of each folder that this edge has listed for a sync client.
///
/// A sync client lists folders, makes a plan, and then deletes files without a condition, perhaps hours later. This table
/// supplies the condition: the client can't know a change that came after its listing.
///
/// The table is a cache. Without an entry, the file goes to the trash as the client asks. With a stale one, the client has
/// to list once more.
final class ListedChanges: Sendable {
    private struct Key: Hashable, Sendable {
        let session: SessionToken
        let folder: DriveItem
    }

    /// An estimate, for the cache's limit.
    private static let entryBytes = 256

    private let changes = Mutex(SieveCache<Key, VersionID>(capacityBytes: 4 << 20))

    /// Notes that a client has got the tag of a folder. It then lists everything below that has changed, so most clients need
    /// only the entries of their top folders.
    func note(_ folder: LocatedItem, in drive: BucketName, for session: SessionToken) {
        if let known = self.latest(folder, drive, session), known >= folder.item.change { return }
        let key = Key(session: session, folder: DriveItem(folder.item.number, in: drive))
        self.changes.withLock {
            $0.insert(folder.item.change, for: key, sizeBytes: Self.entryBytes)
        }
    }

    /// Whether an item has changed since the client listed the folders above it. False if this edge has listed none.
    func isUnseen(_ place: LocatedItem, in drive: BucketName, by session: SessionToken) -> Bool {
        self.latest(place, drive, session).map { $0 < place.item.change } ?? false
    }

    private func latest(
        _ place: LocatedItem, _ drive: BucketName, _ session: SessionToken
    ) -> VersionID? {
        let keys = place.lineage.map { Key(session: session, folder: DriveItem($0, in: drive)) }
        return self.changes.withLock { changes in keys.compactMap { changes.value(for: $0) }.max() }
    }
}
