package import OrderedStorage
package import Primitives
internal import Wire

/// Searches a folder's descendants for names that contain a string, ignoring case.
///
/// Each query examines a bounded number of items, so a page may be short or empty without being the
/// last one.
package struct SearchQuery: Query {
    package static let rules = QueryRules(tag: 75, answerTag: 75, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    package let folder: ItemPath
    /// The search string, folded with `FoldedName.of`.
    package let text: [UInt8]
    /// The previous page's `next`, or empty for the first page.
    package let start: [SearchPosition]
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    private static let maxItems = 20_000

    package init(
        for text: [UInt8], below folder: ItemPath, in drive: BucketName,
        for subject: some SubjectConvertible,
        start: [SearchPosition] = [], limit: Int = CatalogLimits.listPage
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
        let steps = try drive.validDepth(self.start.lazy.map(\.folder), from: folder.number)
        var positions =
            steps == 0 ? [SearchPosition(folder: folder.number)] : Array(self.start[..<steps])
        var read = 0
        while let position = positions.last, page.items.count < self.limit, read < Self.maxItems {
            // Skip a folder that was moved or deleted since the previous page.
            guard let item = try drive.item(position.folder), item.isPresent,
                let above = try drive.folders(above: item)
            else {
                positions.removeLast()
                continue
            }
            let prefix = CatalogKeys.children(of: position.folder, in: self.drive)
            let cursor = view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
            if let after = position.after { cursor.seek(prefix + after + [0]) }
            var entered = false
            while page.items.count < self.limit, read < Self.maxItems, !entered {
                guard let row = try cursor.next() else { break }
                read += 1
                let child: Item = try CatalogView.decode(
                    row.value, of: CatalogFamilies.rows, row.key)
                positions[positions.count - 1].after = child.name.key
                if child.name.key.contains(self.text) {
                    page.items.append(LocatedItem(child, in: above + [item], for: access))
                }
                if child.isFolder, positions.count < CatalogLimits.itemDepth {
                    positions.append(SearchPosition(folder: child.number))
                    entered = true
                }
            }
            let isFull = page.items.count >= self.limit || read >= Self.maxItems
            if !entered, !isFull { positions.removeLast() }
        }
        page.next = positions
        return .found(page)
    }
}

/// One page of search results.
package struct SearchPage: Equatable, Sendable {
    package fileprivate(set) var items: [LocatedItem] = []
    /// The start of the next page, or empty if this is the last one.
    package fileprivate(set) var next: [SearchPosition] = []
}

/// The position of a search in one folder.
package struct SearchPosition: Equatable, Sendable {
    package let folder: ItemNumber
    /// The `ItemName.key` of the last child examined, or `nil` if there is none yet.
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
            start: try reader.readMessages(field: "positions", limit: CatalogLimits.itemDepth),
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
        self.next = try reader.readMessages(field: "positions", limit: CatalogLimits.itemDepth)
    }
}

extension SearchPosition: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.folder.rawValue)
        writer.writeOptional(self.after) { $0.writeBytes($1) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(folder: ItemNumber(rawValue: try reader.read()))
        self.after = try reader.readOptional { (reader) throws(FormatError) in
            Array(
                try reader.readBytes(
                    field: "name key", limit: CatalogLimits.itemKeyBytes.upperBound))
        }
    }
}
