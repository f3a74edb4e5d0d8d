import OrderedStorage
import Primitives
import Wire

/// Looks up a shared link by token. The result is absent if the link has expired or was revoked.
package struct DriveLinkQuery: Query {
    package static let rules = QueryRules(tag: 73, answerTag: 73, mayAnswerFromMemory: true)

    package let token: TokenHash
    /// The slot that is encoded in the link's secret.
    package let tokenSlot: Slot

    package init(_ token: TokenHash, in slot: Slot) {
        self.token = token
        self.tokenSlot = slot
    }

    package var slot: Slot? { self.tokenSlot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<DriveLink> {
        let key = CatalogKeys.driveLink(self.token, in: self.tokenSlot)
        let now = try view.applied()?.time ?? AppliedPosition.start.time
        guard let link = try view.row(CatalogFamilies.rows, key, as: DriveLink.self),
            link.expires.map({ $0 > now }) ?? true
        else { return .absent }
        return .found(link)
    }
}

/// Returns the shared links to an item.
package struct DriveLinksQuery: Query {
    package static let rules = QueryRules(tag: 74, answerTag: 74, mayAnswerFromMemory: false)

    package let path: ItemPath
    package let drive: BucketName
    /// The requesting user, who must be a manager of the item.
    package let subject: Subject

    package init(to path: ItemPath, in drive: BucketName, for subject: some SubjectConvertible) {
        self.path = path
        self.drive = drive
        self.subject = subject.subject
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[DriveLink]> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner() else { return .noSuchBucket }
        let found = try drive.find(self.path)
        guard let item = found.item,
            let access = try drive.access(of: self.subject, to: found.items, ownedBy: owner),
            access.role >= .manager
        else { return .absent }
        return .found(try view.links(to: DriveItem(item.number, in: self.drive)))
    }

    package static func write(_ answer: [DriveLink], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [DriveLink] {
        try reader.readMessages(field: "links", limit: CatalogLimits.linksPerItem)
    }
}

/// Returns one page of the shared links to any item of a drive.
package struct AllDriveLinksQuery: PagedQuery {
    package static let rules = QueryRules(tag: 89, answerTag: 89, mayAnswerFromMemory: false)

    package let drive: BucketName
    /// The requesting user, who must be a manager of the root.
    package let subject: Subject
    package var after: KeySuffix?

    package init(in drive: BucketName, for subject: some SubjectConvertible) {
        self.drive = drive
        self.subject = subject.subject
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(
        from view: CatalogView
    ) throws(StoreError) -> QueryResult<Page<DriveLink, KeySuffix>> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner(), let root = try drive.item(.root) else {
            return .noSuchBucket
        }
        guard let access = try drive.access(of: self.subject, to: [root], ownedBy: owner),
            access.role >= .manager
        else { return .absent }
        let budget = PageBudget(CatalogLimits.listPage, in: view)
        return .found(
            try budget.page(at: CatalogKeys.links(in: self.drive), after: self.after?.bytes) {
                (row) throws(StoreError) in try view.link(indexedAs: row.key, in: self.drive)
            })
    }
}

extension AllDriveLinksQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.writeOptionalMessage(self.after)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        self.init(in: drive, for: try Subject(from: &reader))
        self.after = try reader.readOptionalMessage()
    }
}

extension DriveLinkQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.token)
        writer.write(self.tokenSlot.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let token = try TokenHash(from: &reader)
        self.init(token, in: Slot(rawValue: try reader.read()))
    }
}

extension DriveLinksQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.path)
        writer.write(self.drive)
        writer.write(self.subject)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let path = try ItemPath(from: &reader)
        let drive = try BucketName(from: &reader)
        self.init(to: path, in: drive, for: try Subject(from: &reader))
    }
}
