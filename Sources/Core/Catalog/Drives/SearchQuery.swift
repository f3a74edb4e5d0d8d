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
    package let start: [TreePosition]
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    private static let maxItems = 20_000

    package init(
        for text: [UInt8], below folder: ItemPath, in drive: BucketName,
        for subject: some SubjectConvertible,
        start: [TreePosition] = [], limit: Int = CatalogLimits.listPage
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
        var walk = try TreeWalk(below: folder.number, in: drive, from: self.start)
        var above = found.items
        for _ in 0..<Self.maxItems {
            guard page.items.count < self.limit, let item = try walk.next() else { break }
            guard item.name.key.contains(self.text) else { continue }
            if above.last?.number != item.folder { above = try drive.folders(above: item) ?? [] }
            page.items.append(LocatedItem(item, in: above, for: access))
        }
        page.next = walk.positions
        return .found(page)
    }
}

/// One page of search results.
package struct SearchPage: Equatable, Sendable {
    package fileprivate(set) var items: [LocatedItem] = []
    /// The start of the next page, or empty if this is the last one.
    package fileprivate(set) var next: [TreePosition] = []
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
