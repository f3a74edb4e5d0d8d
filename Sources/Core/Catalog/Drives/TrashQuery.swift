package import OrderedStorage
package import Primitives
internal import Wire

/// Returns one page of a drive's trash, most recently deleted first.
package struct TrashQuery: Query {
    package static let rules = QueryRules(tag: 66, answerTag: 66, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    /// The previous page's `next`, or `nil` for the first page.
    package let after: TrashPosition?
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    package init(
        of drive: BucketName, for subject: some SubjectConvertible, after: TrashPosition? = nil,
        limit: Int = CatalogLimits.listPage
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.after = after
        self.limit = limit
    }

    package var slot: Slot? { self.drive.slot }

    /// The maximum number of rows that one query reads, including each item's ancestors and their
    /// grants. A user who may see little of a large trash gets short pages.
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
        // Each level costs two rows to find the item, one for the user's grant, and one per team.
        let rowsPerLevel = 3 + self.subject.teams.count
        var rows = 0
        while let row = try cursor.next() {
            let position = try Self.position(ofKey: row.key, prefixBytes: prefix.count)
            // The ancestors are unavailable if one is permanently deleted or the path is too deep.
            if let item = try drive.item(position.item),
                let folders = try drive.folders(above: item)
            {
                rows += (folders.count + 1) * rowsPerLevel
                let access = try drive.access(
                    of: self.subject, to: folders + [item], ownedBy: owner)
                if let access, access.seesHistory(at: position.deleted) {
                    page.items.append(LocatedItem(item, in: folders, for: access))
                }
            } else {
                rows += 2 * CatalogLimits.itemDepth
            }
            guard page.items.count < self.limit, rows < Self.maxRows else {
                page.next = position
                break
            }
        }
        return .found(page)
    }

    private static func position(ofKey key: [UInt8], prefixBytes: Int) throws(StoreError)
        -> TrashPosition
    {
        var reader = KeyReader(Array(key.dropFirst(prefixBytes)))
        do throws(FormatError) {
            let milliseconds: Int64 = try reader.readDescending()
            return TrashPosition(
                deleted: Timestamp(milliseconds: milliseconds), item: ItemNumber(atEndOf: key))
        } catch { throw .corrupt("invalid trash index key \(Hex.encode(key)): \(error)") }
    }
}

/// One page of a drive's trash.
package struct TrashPage: Equatable, Sendable {
    package fileprivate(set) var items: [LocatedItem] = []
    /// The start of the next page, or `nil` if this is the last one.
    package fileprivate(set) var next: TrashPosition?

    package init() {}
}

/// A pagination cursor in the trash.
package struct TrashPosition: Equatable, Sendable {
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

extension TrashPosition: WireMessage {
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
