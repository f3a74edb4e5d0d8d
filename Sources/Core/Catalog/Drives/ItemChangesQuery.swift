package import OrderedStorage
package import Primitives
internal import Wire

/// Asks what changed below a folder since a change number.
///
/// The answer enters only folders in which something changed, and finds their changed children by the order
/// of changes, however many others there are. A folder that came from elsewhere is reported without its
/// contents: a reader that doesn't have it lists it whole.
///
/// Every entry states what is true when its page is read. A pass ends only when it has caught up
/// with the changes made between its pages, so the reader then has the tree of the last page.
package struct ItemChangesQuery: Query {
    package static let rules = QueryRules(tag: 68, answerTag: 68, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    package let folder: ItemPath
    package let since: VersionID
    /// `ItemChanges.life`, as the reader knows it; nil: not yet.
    package let life: Timestamp?
    /// Where the page before ended; empty: the first page.
    package let start: [ChangePlace]
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    package init(
        below folder: ItemPath, since: VersionID, life: Timestamp? = nil, in drive: BucketName,
        for subject: some SubjectConvertible, start: [ChangePlace] = [],
        limit: Int = CatalogLimits.listPage
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.folder = folder
        self.since = since
        self.life = life
        self.start = start
        self.limit = limit
    }

    package var slot: Slot? { self.drive.slot }

    /// Index rows that one page examines. A page that reaches this limit is short.
    private static let maxStepsPerPage = 10_000

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<ItemChanges> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner(), let row = try drive.row() else {
            return .noSuchBucket
        }
        let found = try drive.find(self.folder)
        guard let folder = found.item, folder.isFolder,
            let access = try drive.access(of: self.subject, to: found.items, ownedBy: owner),
            found.isVisible(with: access)
        else { return .absent }
        // What happened before the user got access is hidden.
        let first = max(row.forgotten, access.since?.change ?? row.forgotten)
        let life = (found.folders.first ?? folder).created
        var changes = ItemChanges(
            folder: LocatedItem(folder, in: found.folders, for: access), life: life,
            isComplete: self.since >= first && self.life ?? life == life)
        guard changes.isComplete else { return .found(changes) }
        let steps = try drive.countOfSteps(self.start.lazy.map(\.folder), from: folder.number)
        var walk = ChangeWalk(
            view: drive, top: folder, since: self.since,
            places: steps == 0
                ? [ChangePlace(entering: folder, since: self.since)]
                : self.start[..<steps].map { $0.notBefore(self.since) })
        var reported: Set<ItemNumber> = []
        for _ in 0..<Self.maxStepsPerPage {
            guard changes.entries.count < self.limit, !walk.places.isEmpty else { break }
            if let entry = try walk.step(), reported.insert(entry.number).inserted {
                changes.entries.append(entry)
            }
        }
        changes.next = walk.places
        return .found(changes)
    }
}

package struct ItemChanges: Equatable, Sendable {
    /// The folder as it is now. Its change number is the one to ask from next time, if this is the last page.
    package let folder: LocatedItem
    /// When the drive was created. A drive that was restored from a backup has the same name and another life, in which
    /// older change numbers mean nothing.
    package let life: Timestamp
    /// False: what happened since is partly forgotten, so the reader must list everything again.
    package let isComplete: Bool
    package fileprivate(set) var entries: [Entry] = []
    /// Where the next page begins; empty: there is none.
    package fileprivate(set) var next: [ChangePlace] = []

    package enum Entry: Equatable, Sendable {
        /// The item is below the folder, at this location.
        case item(Item)
        /// The item is nowhere below the folder any more. It was in `from` at some time.
        ///
        /// There is no name: the item may have left before the reader was allowed to see `from`.
        case left(ItemNumber, from: ItemNumber)

        fileprivate var number: ItemNumber {
            switch self {
            case .item(let item): item.number
            case .left(let number, _): number
            }
        }
    }
}

/// How far a reader has come in one folder: first in what left it, then in what changed in it.
package struct ChangePlace: Equatable, Sendable {
    package let folder: ItemNumber
    /// Changes in the folder up to this one are not reported.
    fileprivate var since: VersionID
    /// The folder's last change when the walk entered it.
    fileprivate let entered: VersionID
    fileprivate var isPastTombstones = false
    fileprivate var change: VersionID
    fileprivate var item = ItemNumber(rawValue: .max)

    fileprivate init(entering folder: Item, since: VersionID) {
        self.folder = folder.number
        self.since = since
        self.entered = folder.change
        self.change = since
    }

    fileprivate func notBefore(_ change: VersionID) -> Self {
        var place = self
        place.since = max(self.since, change)
        place.change = max(self.change, self.isPastTombstones ? change.listed : change)
        return place
    }
}

extension VersionID {
    /// Smaller than every change by which folders list items that changed after this one.
    fileprivate var listed: VersionID { self.before(entries: CatalogLimits.changeDelay) }
}

private struct ChangeWalk {
    let view: DriveView
    /// The folder that was asked for.
    let top: Item
    /// The change up to which the reader knew the tree when the pass began.
    let since: VersionID
    /// From `top` down to the folder that is read now. Empty at the end of the pass.
    var places: [ChangePlace]

    /// Examines one index row, and returns its entry if it has one.
    mutating func step() throws(StoreError) -> ItemChanges.Entry? {
        guard let place = self.places.last else { return nil }
        if !place.isPastTombstones {
            if let tombstone = try self.tombstone(after: place) {
                self.advance(to: tombstone.change, tombstone.number)
                return try self.itemBelowTop(tombstone.number).map { .item($0) }
                    ?? .left(tombstone.number, from: place.folder)
            }
            self.places[self.places.count - 1].isPastTombstones = true
            self.advance(to: place.since.listed, ItemNumber(rawValue: .max))
            return nil
        }
        guard let (item, listed) = try self.item(after: place) else {
            self.places.removeLast()
            if self.places.isEmpty, place.entered != self.top.change {
                // Something changed between two pages, perhaps where the walk had already been.
                // Places come from the client, and must not reach back beyond the checked `since`.
                let since = max(place.entered, self.since)
                self.places = [ChangePlace(entering: self.top, since: since)]
            }
            return nil
        }
        self.advance(to: listed, item.number)
        guard item.change > place.since else { return nil }
        let isChanged = item.revision > place.since
        if item.isFolder, self.places.count < CatalogLimits.itemDepth {
            // A folder that moved between two pages may have escaped the walk so far.
            self.places.append(
                ChangePlace(entering: item, since: isChanged ? self.since : place.since))
        }
        return isChanged ? .item(item) : nil
    }

    /// The item, or `nil` if it was deleted or is not below `top`.
    private func itemBelowTop(_ number: ItemNumber) throws(StoreError) -> Item? {
        guard let item = try self.view.item(number), item.isPresent,
            let folders = try self.view.folders(above: item),
            let start = folders.firstIndex(where: { $0.number == self.top.number })
        else { return nil }
        return folders[(start + 1)...].allSatisfy(\.isPresent) ? item : nil
    }

    private mutating func advance(to change: VersionID, _ item: ItemNumber) {
        self.places[self.places.count - 1].change = change
        self.places[self.places.count - 1].item = item
    }

    private func tombstone(after place: ChangePlace) throws(StoreError) -> Tombstone? {
        let prefix = CatalogKeys.tombstones(from: place.folder, self.view.name)
        let cursor = self.view.view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        cursor.seek(
            CatalogKeys.tombstone(place.change, place.item, from: place.folder, self.view.name)
                + [0])
        guard let row = try cursor.next() else { return nil }
        return try CatalogView.decode(row.value, of: CatalogFamilies.rows, row.key)
    }

    /// The next item in the order of changes, and its place there.
    private func item(
        after place: ChangePlace
    ) throws(StoreError) -> (Item, listed: VersionID)? {
        let prefix = CatalogKeys.itemChanges(of: place.folder, self.view.name)
        let cursor = self.view.view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        cursor.seek(
            CatalogKeys.itemChange(place.change, place.item, in: place.folder, self.view.name)
                + [0])
        guard let row = try cursor.next() else { return nil }
        guard let item = try self.view.item(ItemNumber(atEndOf: row.key)) else {
            throw .corrupt("rows \(Hex.encode(row.key)) names no item")
        }
        return (item, item.listedChange)
    }
}

extension ItemChangesQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.folder)
        writer.write(self.since.rawValue)
        writer.writeOptional(self.life) { $0.write($1) }
        writer.writeMessages(self.start)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        let folder = try ItemPath(from: &reader)
        let since = VersionID(rawValue: try reader.read())
        let life = try reader.readOptional { (reader) throws(FormatError) in
            try reader.readTimestamp()
        }
        self.init(
            below: folder, since: since, life: life, in: drive, for: subject,
            start: try reader.readMessages(field: "places", limit: CatalogLimits.itemDepth),
            limit: try reader.readPageLimit(CatalogLimits.listPage))
    }
}

extension ChangePlace: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.folder.rawValue)
        writer.write(self.since.rawValue)
        writer.write(self.entered.rawValue)
        writer.write(self.isPastTombstones)
        writer.write(self.change.rawValue)
        writer.write(self.item.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.folder = ItemNumber(rawValue: try reader.read())
        self.since = VersionID(rawValue: try reader.read())
        self.entered = VersionID(rawValue: try reader.read())
        self.isPastTombstones = try reader.readBool()
        self.change = VersionID(rawValue: try reader.read())
        self.item = ItemNumber(rawValue: try reader.read())
    }
}

extension ItemChanges: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.folder)
        writer.write(self.life)
        writer.write(self.isComplete)
        writer.writeMessages(self.entries)
        writer.writeMessages(self.next)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            folder: try LocatedItem(from: &reader), life: try reader.readTimestamp(),
            isComplete: try reader.readBool())
        self.entries = try reader.readMessages(field: "changes", limit: CatalogLimits.listPage)
        self.next = try reader.readMessages(field: "places", limit: CatalogLimits.itemDepth)
    }
}

extension ItemChanges.Entry: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .item(let item): writer.write(tag: 1) { $0.write(item) }
        case .left(let item, let folder):
            writer.write(tag: 2) {
                $0.write(item.rawValue)
                $0.write(folder.rawValue)
            }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1: self = .item(try Item(from: &reader))
        case 2:
            let item = ItemNumber(rawValue: try reader.read())
            self = .left(item, from: ItemNumber(rawValue: try reader.read()))
        default: throw .invalid(field: "change", offset: at)
        }
    }
}
