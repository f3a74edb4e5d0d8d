package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for files and folders below a folder whose names contain a text. Ignores case.
///
/// One answer reads a bounded number of items, so it may be short, or empty, and still have a next page.
package struct SearchQuery: Query {
    package static let rules = QueryRules(tag: 75, answerTag: 75, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    package let folder: ItemPath
    /// As `FoldedName.of` makes it.
    package let text: [UInt8]
    /// Where the page before ended; empty: the first page.
    package let start: [SearchPlace]
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    private static let maxItems = 20_000

    package init(
        for text: [UInt8], below folder: ItemPath, in drive: BucketName,
        for subject: some SubjectConvertible,
        start: [SearchPlace] = [], limit: Int = CatalogLimits.listPage
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.folder = folder
        self.text = text
        self.start = start
        self.limit = limit
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<SearchPage> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner() else { return .noSuchBucket }
        let found = try drive.find(self.folder)
        guard let folder = found.item, found.isPresent,
            let access = try drive.access(of: self.subject, to: found.items, ownedBy: owner)
        else { return .absent }
        var page = SearchPage()
        let steps = try drive.countOfSteps(self.start.lazy.map(\.folder), from: folder.number)
        var places = steps == 0 ? [SearchPlace(folder: folder.number)] : Array(self.start[..<steps])
        var read = 0
        while let place = places.last, page.items.count < self.limit, read < Self.maxItems {
            // A folder that was moved or deleted since the page before has left the search.
            guard let item = try drive.item(place.folder), item.isPresent,
                let above = try drive.folders(above: item)
            else {
                places.removeLast()
                continue
            }
            let prefix = CatalogKeys.children(of: place.folder, in: self.drive)
            let cursor = view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
            if let after = place.after { cursor.seek(prefix + after + [0]) }
            var entered = false
            while page.items.count < self.limit, read < Self.maxItems, !entered {
                guard let row = try cursor.next() else { break }
                read += 1
                let child: Item = try CatalogView.decode(
                    row.value, of: CatalogFamilies.rows, row.key)
                places[places.count - 1].after = child.name.key
                if child.name.key.contains(self.text) {
                    page.items.append(LocatedItem(child, in: above + [item], for: access))
                }
                if child.isFolder, places.count < CatalogLimits.itemDepth {
                    places.append(SearchPlace(folder: child.number))
                    entered = true
                }
            }
            let isFull = page.items.count >= self.limit || read >= Self.maxItems
            if !entered, !isFull { places.removeLast() }
        }
        page.next = places
        return .found(page)
    }
}

package struct SearchPage: Equatable, Sendable {
    package fileprivate(set) var items: [LocatedItem] = []
    /// Where the next page begins; empty: there is none.
    package fileprivate(set) var next: [SearchPlace] = []
}

/// How far a search has come in one folder.
package struct SearchPlace: Equatable, Sendable {
    package let folder: ItemNumber
    /// The key of the last name; nil: none yet.
    package fileprivate(set) var after: [UInt8]?

    fileprivate init(folder: ItemNumber) { self.folder = folder }
}

extension SearchQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.folder)
        writer.writeBytes(self.text)
        writer.writeMessages(self.start)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        let folder = try ItemPath(from: &reader)
        let text = try reader.readBytes(
            field: "text", limit: CatalogLimits.itemKeyBytes.upperBound)
        self.init(
            for: Array(text), below: folder, in: drive, for: subject,
            start: try reader.readMessages(field: "places", limit: CatalogLimits.itemDepth),
            limit: try reader.readPageLimit(CatalogLimits.listPage))
    }
}

extension SearchPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.items)
        writer.writeMessages(self.next)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.items = try reader.readMessages(field: "items", limit: CatalogLimits.listPage)
        self.next = try reader.readMessages(field: "places", limit: CatalogLimits.itemDepth)
    }
}

extension SearchPlace: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.folder.rawValue)
        writer.writeOptional(self.after) { $0.writeBytes($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(folder: ItemNumber(rawValue: try reader.read()))
        self.after = try reader.readOptional { (reader) throws(FormatError) in
            Array(
                try reader.readBytes(
                    field: "key of a name", limit: CatalogLimits.itemKeyBytes.upperBound))
        }
    }
}
