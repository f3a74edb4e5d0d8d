package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for one page of the links to an item and to everything below it. A move to another drive
/// revokes them. Editors, who can make such a move, learn only their number.
package struct NestedLinksQuery: Query {
    package static let rules = QueryRules(tag: 221, answerTag: 221, mayAnswerFromMemory: false)

    package let item: DriveItem
    package let subject: Subject
    /// `NestedLinks.next` of the previous page, or empty for the first page.
    package let start: [UInt8]

    package init(below item: DriveItem, for subject: some SubjectConvertible, start: [UInt8] = []) {
        self.item = item
        self.subject = subject.subject
        self.start = start
    }

    package var slot: Slot? { self.item.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<NestedLinks> {
        let drive = view.drive(self.item.drive)
        guard let owner = try drive.owner() else { return .noSuchBucket }
        let found = try drive.find(ItemPath(from: self.item.number))
        guard let item = found.item, found.isPresent,
            let access = try drive.access(of: self.subject, to: found.items, ownedBy: owner),
            access.role >= .editor
        else { return .absent }
        let (links, next) = try drive.links(below: item, from: self.start)
        return .found(
            NestedLinks(
                count: UInt32(links.count), links: access.role >= .manager ? links : [], next: next)
        )
    }
}

/// One page of the links to an item and to everything below it.
package struct NestedLinks: Equatable, Sendable {
    package let count: UInt32
    /// Empty unless a manager asks.
    package let links: [DriveLink]
    /// Where the next page starts. Empty after the last page.
    package let next: [UInt8]
}

extension DriveView {
    /// Rows that one page of `links(below:from:)` reads, give or take the depth of one item.
    private static let maxRowsPerLinkPage = 512

    /// Returns a page of the links to `top` and to items below it, and the start of the next page.
    /// For a folder, all pages together examine every link of the drive.
    func links(
        below top: Item, from start: [UInt8]
    ) throws(StoreError) -> (links: [DriveLink], next: [UInt8]) {
        let all = CatalogKeys.links(in: self.name)
        let prefix =
            top.isFolder ? all : CatalogKeys.links(to: DriveItem(top.number, in: self.name))
        let cursor = self.view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        if KeyOrder.precedes(prefix, all + start) { cursor.seek(all + start) }
        var isBelow: [ItemNumber: Bool] = [top.number: true, .none: false]
        var (links, rowsLeft) = ([DriveLink](), Self.maxRowsPerLinkPage)
        while let row = try cursor.next() {
            guard rowsLeft > 0 else { return (links, Array(row.key.dropFirst(all.count))) }
            let link = try self.view.link(indexedAs: row.key, in: self.name)
            var (ancestors, number) = ([ItemNumber](), link.item.number)
            while isBelow[number] == nil, ancestors.count <= CatalogLimits.itemDepth {
                ancestors.append(number)
                number = try self.item(number)?.folder ?? .none
            }
            let isMatch = isBelow[number] ?? false
            for step in ancestors { isBelow[step] = isMatch }
            if isMatch { links.append(link) }
            rowsLeft -= 2 + 2 * ancestors.count
        }
        return (links, [])
    }
}

extension ByteReader {
    /// Reads the start of a page of nested links: an item's number and a link's token.
    mutating func readLinkPageStart() throws(FormatError) -> [UInt8] {
        Array(try self.readBytes(field: "start", limit: 8 + SessionToken.bytes))
    }
}

extension NestedLinksQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.item)
        writer.write(self.subject)
        writer.writeBytes(self.start)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let item = try DriveItem(from: &reader)
        let subject = try Subject(from: &reader)
        self.init(below: item, for: subject, start: try reader.readLinkPageStart())
    }
}

extension NestedLinks: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.count)
        writer.writeMessages(self.links)
        writer.writeBytes(self.next)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.count = try reader.read()
        self.links = try reader.readMessages(field: "links", limit: CatalogLimits.listPage)
        self.next = try reader.readLinkPageStart()
    }
}
