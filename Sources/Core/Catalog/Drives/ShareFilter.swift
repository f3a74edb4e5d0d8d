import OrderedStorage
import Primitives

/// Keeps an old snapshot from describing items that are no longer in a share or its trash. A purged
/// item counts as one, since it may have been moved out first.
///
/// For example, Ben lists a shared folder page by page from one snapshot, and the owner moves a.txt
/// out of it in between. The snapshot still has a.txt, but Ben may no longer see it, so his page
/// gets a placeholder without its name or content.
struct ShareFilter {
    private let drive: DriveView
    /// Whether each item visited so far is now in the share.
    private var isInside: [ItemNumber: Bool]
    private(set) var hasWithheld = false

    /// - Parameter drive: The current state of the drive.
    init(share: ItemNumber, in drive: DriveView) {
        self.drive = drive
        self.isInside = [share: true]
    }

    mutating func apply(to item: Item) throws(StoreError) -> Item {
        try self.admits(item.number) ? item : item.placeholder
    }

    mutating func apply(to located: LocatedItem) throws(StoreError) -> LocatedItem {
        var result = located
        result.item = try self.apply(to: located.item)
        for (index, folder) in located.folders.enumerated() where try !self.admits(folder.number) {
            result.folders[index] = .init(
                number: folder.number, name: located.item.placeholder.name,
                isPresent: folder.isPresent)
        }
        return result
    }

    private mutating func admits(_ number: ItemNumber) throws(StoreError) -> Bool {
        if self.isInside[.root] == true { return true }
        // Walk up to the first item whose answer is known, and give that answer to all on the way.
        // At the root or a missing item, `next` stays, and its provisional `false` ends the loop.
        var (path, next) = ([ItemNumber](), number)
        while self.isInside[next] == nil {
            self.isInside[next] = false
            path.append(next)
            if next != .root, let item = try self.drive.item(next) { next = item.folder }
        }
        let isInside = self.isInside[next] == true
        for step in path { self.isInside[step] = isInside }
        if !isInside { self.hasWithheld = true }
        return isInside
    }
}

extension Item {
    /// An item with only this one's number, parent and totals. Its change number is 0.
    fileprivate var placeholder: Item {
        let (text, none, time) = ("withheld", VersionID(rawValue: 0), Timestamp(milliseconds: 0))
        guard let name = ItemName(text), let user = UserName(text), let etag = ObjectETag(text)
        else { brokenInvariant("a word is a valid name") }
        let head = ObjectHead(
            version: none, manifest: ManifestID(none), isInline: false, sealedFor: none,
            size: self.bytes, modified: time, etag: etag, sha256: nil, checksums: [],
            attributes: ObjectAttributes())
        let file = StoredFile(head: head, details: FileDetails())
        return Item(
            self.number, in: self.folder, name, at: time, by: user, none,
            self.sums.map { .folder($0) } ?? .file(file))
    }
}
