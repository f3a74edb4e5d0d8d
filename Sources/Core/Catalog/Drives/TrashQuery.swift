package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for one page of what is in the trash of a drive, the latest first.
package struct TrashQuery: Query {
    package static let rules = QueryRules(tag: 66, answerTag: 66, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    /// The last item of the page before, and when it was deleted; nil: the first page.
    package let after: TrashPlace?
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    package init(
        of drive: BucketName, for subject: some SubjectConvertible, after: TrashPlace? = nil,
        limit: Int = CatalogLimits.listPage
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.after = after
        self.limit = limit
    }

    package var slot: Slot? { self.drive.slot }

    /// The rows that one answer may read, including the folders above each item and their grants.
    /// A user who sees little of a large trash gets it in short pages.
    private static let maxRows = 150_000

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<TrashPage> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner() else { return .noSuchBucket }
        let prefix = CatalogKeys.trash(of: self.drive)
        let cursor = view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        if let after {
            cursor.seek(CatalogKeys.trash(after.item, at: after.deleted, in: self.drive) + [0])
        }
        var page = TrashPage()
        // Two rows find an item. One more holds the grant to the user, and one that to each team.
        let rowsPerLevel = 3 + self.subject.teams.count
        var rows = 0
        while let row = try cursor.next() {
            let place = try Self.place(ofKey: row.key, prefixBytes: prefix.count)
            // The folders are missing if one was permanently deleted, or if they are too deep.
            if let item = try drive.item(place.item), let folders = try drive.folders(above: item) {
                rows += (folders.count + 1) * rowsPerLevel
                let access = try drive.access(
                    of: self.subject, to: folders + [item], ownedBy: owner)
                if let access, access.reaches(back: place.deleted) {
                    page.items.append(LocatedItem(item, in: folders, for: access))
                }
            } else {
                rows += 2 * CatalogLimits.itemDepth
            }
            guard page.items.count < self.limit, rows < Self.maxRows else {
                page.next = place
                break
            }
        }
        return .found(page)
    }

    private static func place(ofKey key: [UInt8], prefixBytes: Int) throws(StoreError) -> TrashPlace
    {
        var reader = KeyReader(Array(key.dropFirst(prefixBytes)))
        do throws(FormatError) {
            let milliseconds: Int64 = try reader.readDescending()
            return TrashPlace(
                deleted: Timestamp(milliseconds: milliseconds), item: ItemNumber(atEndOf: key))
        } catch { throw .corrupt("\(Hex.encode(key)) names no item in the trash: \(error)") }
    }
}

package struct TrashPage: Equatable, Sendable {
    package fileprivate(set) var items: [LocatedItem] = []
    /// Where the next page begins; nil: there is none.
    package fileprivate(set) var next: TrashPlace?

    package init() {}
}

package struct TrashPlace: Equatable, Sendable {
    package let deleted: Timestamp
    package let item: ItemNumber

    package init(deleted: Timestamp, item: ItemNumber) {
        self.deleted = deleted
        self.item = item
    }
}

extension TrashQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.writeOptionalMessage(self.after)
        writer.write(UInt32(self.limit))
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        self.init(
            of: drive, for: subject, after: try reader.readOptionalMessage(),
            limit: try reader.readPageLimit(CatalogLimits.listPage))
    }
}

extension TrashPlace: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.deleted)
        writer.write(self.item.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            deleted: try reader.readTimestamp(), item: ItemNumber(rawValue: try reader.read()))
    }
}

extension TrashPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.items)
        writer.writeOptionalMessage(self.next)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.items = try reader.readMessages(field: "items", limit: CatalogLimits.listPage)
        self.next = try reader.readOptionalMessage()
    }
}
