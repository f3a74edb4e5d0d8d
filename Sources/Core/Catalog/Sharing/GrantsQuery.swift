package import OrderedStorage
package import Primitives
internal import Wire

/// Returns the grants on an item and its visible ancestors or, without a path, all grants in the
/// drive. The result has at most `CatalogLimits.listPage` grants.
package struct GrantsQuery: Query {
    package static let rules = QueryRules(tag: 72, answerTag: 72, mayAnswerFromMemory: false)

    package let drive: BucketName
    /// The requesting user, who must be a manager.
    package let subject: Subject
    package let path: ItemPath?

    package init(on path: ItemPath?, in drive: BucketName, for subject: some SubjectConvertible) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<[ItemGrant]> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner() else { return .noSuchBucket }
        let found = try drive.find(self.path ?? ItemPath())
        guard found.item != nil,
            let access = try drive.access(of: self.subject, to: found.items, ownedBy: owner),
            access.role >= .manager
        else { return .absent }
        guard self.path != nil else {
            return .found(
                try self.grants(CatalogKeys.grants(in: self.drive), drive, for: access))
        }
        var grants: [ItemGrant] = []
        for item in found.items.drop(while: { $0.number != access.top }) {
            let prefix = CatalogKeys.grants(on: item.number, in: self.drive)
            grants += try self.grants(prefix, drive, for: access)
        }
        return .found(Array(grants.prefix(CatalogLimits.listPage)))
    }

    private func grants(
        _ prefix: [UInt8], _ drive: DriveView, for access: ItemAccess
    ) throws(StoreError) -> [ItemGrant] {
        let cursor = drive.view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        var grants: [ItemGrant] = []
        while grants.count < CatalogLimits.listPage, let row = try cursor.next() {
            let (number, recipient) = try CatalogKeys.grant(ofKey: row.key)
            guard let item = try drive.item(number), let folders = try drive.folders(above: item)
            else { continue }
            grants.append(
                ItemGrant(
                    place: LocatedItem(item, in: folders, for: access), recipient: recipient,
                    grant: try CatalogView.decode(row.value, of: CatalogFamilies.rows, row.key)))
        }
        return grants
    }

    package static func write(_ answer: [ItemGrant], into writer: inout ByteWriter) {
        writer.writeMessages(answer)
    }

    package static func readAnswer(
        from reader: inout ByteReader
    ) throws(FormatError) -> [ItemGrant] {
        try reader.readMessages(field: "grants", limit: CatalogLimits.listPage)
    }
}

/// A grant, with its item and recipient.
package struct ItemGrant: Equatable, Sendable {
    package let place: LocatedItem
    package let recipient: UserName
    package let grant: Grant
}

extension GrantsQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.writeOptionalMessage(self.path)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.drive = try BucketName(from: &reader)
        self.subject = try Subject(from: &reader)
        self.path = try reader.readOptionalMessage()
    }
}

extension ItemGrant: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.place)
        writer.write(self.recipient)
        writer.write(self.grant)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            place: try LocatedItem(from: &reader), recipient: try UserName(from: &reader),
            grant: try Grant(from: &reader))
    }
}
