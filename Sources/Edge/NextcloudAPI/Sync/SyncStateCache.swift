import CachePolicy
import Catalog
import Primitives
import Synchronization

/// What each device has seen of a drive, as far as this edge can infer from its requests.
///
/// A sync client works in runs. It lists its root folder, and then each folder whose ETag differs
/// from the one in its journal. Then it transfers files, and deletes without a condition. This
/// cache supplies the condition:
///
/// - The device has all of a folder that the client didn't list in this run, as of the run's start.
/// - The device has the files that the client downloaded or uploaded, and their ancestors.
/// - The client compares the item that it deletes and its children, but misses deeper changes.
///
/// An item whose entry was evicted counts as unseen.
package final class SyncStateCache: Sendable {
    /// A sync client in one drive.
    package struct Device: Hashable, Sendable {
        private let hash: UInt64

        /// Creates a device from a name that uniquely identifies the client.
        package init(named name: some Sequence<UInt8>, in drive: BucketName) {
            self.hash = StableHash.of(Array(drive.text.utf8) + [0] + name)
        }
    }

    /// An item at one moment. See `Item` for the members.
    package struct State: Equatable, Sendable {
        package let number: ItemNumber
        package let revision: VersionID
        package let change: VersionID
        package let isFolder: Bool

        package init(_ number: ItemNumber, revision: VersionID, change: VersionID, isFolder: Bool) {
            self.number = number
            self.revision = revision
            self.change = change
            self.isFolder = isFolder
        }
    }

    /// How much of an item a device has seen.
    package enum Verdict: Equatable, Sendable {
        case unseen
        /// The item, and everything below it.
        case seen
        /// The folder itself. Each item in it needs a verdict of its own, from this evidence.
        case folderSeen(Evidence)
    }

    /// What an item's ancestors imply about the device's copy of it.
    package struct Evidence: Equatable, Sendable {
        fileprivate let device: Device
        /// The listing that began the run.
        fileprivate let run: Listing
        /// The device has everything below the item's folder up to this change.
        fileprivate var complete = VersionID(rawValue: 0)
        /// The client has compared the item with its own copy up to this change.
        fileprivate var compared: VersionID
        fileprivate var isBelowTarget = false
    }

    fileprivate struct Listing: Equatable, Sendable {
        /// Later listings have greater numbers.
        let order: UInt64
        let folder: State
    }

    /// The device's copy of an item.
    private struct Copy: Sendable {
        var revision = VersionID(rawValue: 0)
        /// The change up to which a folder's copy is complete.
        var complete = VersionID(rawValue: 0)
        /// The number of listings at the time when a change below this folder was last refused.
        var refusal: UInt64?
    }

    private struct Key: Hashable, Sendable {
        let device: Device
        let item: ItemNumber
    }

    /// The most recent listings. The oldest are evicted first, so a run is complete if its first
    /// listing is present. With a gap, a folder that the client has listed would count as complete.
    private struct Listings {
        private static let generationCount = 16_384

        private var recent: [Key: Listing] = [:]
        private var older: [Key: Listing] = [:]
        private(set) var count: UInt64 = 0

        subscript(key: Key) -> Listing? { self.recent[key] ?? self.older[key] }

        mutating func add(_ folder: State, listedBy device: Device) {
            if self.recent.count == Self.generationCount {
                self.older = self.recent
                self.recent = [:]
            }
            self.count += 1
            self.recent[Key(device: device, item: folder.number)] = Listing(
                order: self.count, folder: folder)
        }

        /// Returns the latest listing of the topmost folder that has one.
        func run(of device: Device, in ancestors: [ItemNumber]) -> Listing? {
            ancestors.lazy.compactMap { self[Key(device: device, item: $0)] }.first
        }

        func listing(of key: Key, in run: Listing) -> Listing? {
            self[key].flatMap { $0.order >= run.order ? $0 : nil }
        }
    }

    private struct Tables {
        var listings = Listings()
        var copies = SieveCache<Key, Copy>(capacityBytes: 8 << 20)
    }

    /// The estimated size of an entry, which counts against the cache's capacity.
    private static let entryBytes = 128

    private let tables = Mutex(Tables())

    package init() {}

    /// Records that a client has listed a folder.
    package func noteListing(of folder: State, by device: Device) {
        self.tables.withLock { $0.listings.add(folder, listedBy: device) }
    }

    /// Returns whether a client has listed a folder in its current run.
    ///
    /// - Parameter ancestors: The path from the root down to and including the folder.
    package func isListed(_ ancestors: [ItemNumber], by device: Device) -> Bool {
        self.tables.withLock { tables in
            guard let run = tables.listings.run(of: device, in: ancestors),
                let folder = ancestors.last
            else {
                return false
            }
            return tables.listings.listing(of: Key(device: device, item: folder), in: run) != nil
        }
    }

    /// Records that a client has downloaded, uploaded or moved an item. Its listings are complete
    /// by then.
    ///
    /// - Parameter ancestors: The path from the root down to and including the item.
    package func noteCopy(of item: State, at ancestors: [ItemNumber], on device: Device) {
        self.tables.withLock { tables in
            let run = tables.listings.run(of: device, in: ancestors)
            for number in ancestors {
                let key = Key(device: device, item: number)
                var copy = tables.copies.peek(key) ?? Copy()
                if number == item.number { copy.revision = max(copy.revision, item.revision) }
                if let run, number != item.number || item.isFolder {
                    if let listing = tables.listings.listing(of: key, in: run) {
                        copy.revision = max(copy.revision, listing.folder.revision)
                    } else {
                        copy.complete = max(copy.complete, run.folder.change)
                    }
                }
                tables.copies.insert(copy, for: key, sizeBytes: Self.entryBytes)
            }
        }
    }

    /// Records that a change below these folders was refused, so the device's copies of them
    /// differ.
    package func noteRefusal(below folders: [ItemNumber], on device: Device) {
        self.tables.withLock { tables in
            for folder in folders {
                let key = Key(device: device, item: folder)
                var copy = tables.copies.peek(key) ?? Copy()
                copy.refusal = tables.listings.count
                tables.copies.insert(copy, for: key, sizeBytes: Self.entryBytes)
            }
        }
    }

    /// Returns a folder's ETag for one device. It changes with each run that has a refusal below
    /// the folder.
    ///
    /// - Parameter etag: The ETag that all other clients see.
    package func etag(_ etag: String, of folder: ItemNumber, for device: Device) -> String {
        let copy = self.tables.withLock { $0.copies.value(for: Key(device: device, item: folder)) }
        return copy?.refusal.map { "\(etag)-r\($0)" } ?? etag
    }

    /// Returns how much a device has seen of an item that it deletes, or `nil` if it has listed
    /// none of the item's ancestors at this edge.
    ///
    /// - Parameter ancestors: The path from the root down to and including the item.
    package func verdict(on item: State, at ancestors: [ItemNumber], for device: Device) -> Verdict?
    {
        let evidence = self.tables.withLock { (tables) -> Evidence? in
            guard let run = tables.listings.run(of: device, in: ancestors) else { return nil }
            // Later listings of folders further up prove nothing: the item may have moved below
            // them since.
            let changes = ancestors.suffix(2).compactMap {
                tables.listings[Key(device: device, item: $0)]?.folder.change
            }
            return Evidence(
                device: device, run: run, compared: changes.reduce(run.folder.change, max))
        }
        return evidence.map { self.verdict(on: item, from: $0) }
    }

    /// Returns how much the device has seen of a child of a folder that it has seen.
    package func verdict(on item: State, from evidence: Evidence) -> Verdict {
        let key = Key(device: evidence.device, item: item.number)
        let (listing, copy) = self.tables.withLock {
            ($0.listings.listing(of: key, in: evidence.run), $0.copies.value(for: key) ?? Copy())
        }
        var complete = evidence.complete
        if item.isFolder, listing == nil { complete = max(complete, evidence.run.folder.change) }
        // A folder that has moved here since may bring old files that the device has never had.
        complete = item.revision <= complete ? max(complete, copy.complete) : copy.complete
        guard item.revision <= max(complete, copy.revision, evidence.compared) else {
            return .unseen
        }
        guard item.isFolder, item.change > complete else { return .seen }
        let compared = evidence.isBelowTarget ? nil : listing?.folder.change
        return .folderSeen(
            Evidence(
                device: evidence.device, run: evidence.run, complete: complete,
                compared: compared ?? VersionID(rawValue: 0), isBelowTarget: true))
    }
}

extension SyncStateCache.State {
    init(_ item: Item) {
        self.init(
            item.number, revision: item.revision, change: item.change, isFolder: item.isFolder)
    }
}
