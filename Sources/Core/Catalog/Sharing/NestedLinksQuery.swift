package import OrderedStorage
package import Primitives
internal import Wire

/// Returns one page of the links to an item and its descendants, which a move to another drive
/// would revoke. Editors may perform such a move, but only see the number of links.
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

/// One page of the links to an item and its descendants.
package struct NestedLinks: Equatable, Sendable {
    package let count: UInt32
    /// The links, or empty unless the subject is a manager.
    package let links: [DriveLink]
    /// The start of the next page, or empty if this is the last one.
    package let next: [UInt8]
}

extension DriveView {
    /// The row budget for one page of `links(below:from:)`. It may be exceeded by the ancestors of
    /// one item.
    private static let maxRowsPerLinkPage = 512

    /// Returns one page of the links to `top` and its descendants, and the start of the next page.
    /// For a folder, the pages together examine every link in the drive.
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
    /// Reads the start of a page of nested links: an item number followed by a link's token.
    mutating func readLinkPageStart() throws(FormatError) -> [UInt8] {
        Array(try self.readBytes(field: "start", limit: 8 + TokenHash.bytes))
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
