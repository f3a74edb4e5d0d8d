package import OrderedStorage
package import Primitives
internal import Wire

/// Asks for one page of a drive's audit log, the latest first. Only managers of the whole drive may.
package struct AuditQuery: Query {
    package static let rules = QueryRules(tag: 80, answerTag: 80, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    /// Where the page before ended; nil: the first page.
    package let after: AuditPlace?
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    package init(
        of drive: BucketName, for subject: some SubjectConvertible, after: AuditPlace? = nil,
        limit: Int = CatalogLimits.listPage
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.after = after
        self.limit = limit
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<AuditPage> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner(), let root = try drive.item(.root) else {
            return .noSuchBucket
        }
        let access = try drive.access(of: self.subject, to: [root], ownedBy: owner)
        guard let access, access.role >= .manager else { return .absent }
        let prefix = CatalogKeys.audit(of: self.drive)
        let cursor = view.scan(CatalogFamilies.rows, KeyRange(prefix: prefix))
        if let after { cursor.seek(prefix + after.bytes + [0]) }
        var page = AuditPage()
        while let row = try cursor.next() {
            page.entries.append(
                try CatalogView.decode(row.value, of: CatalogFamilies.rows, row.key))
            guard page.entries.count < self.limit else {
                page.next = AuditPlace(bytes: Array(row.key.dropFirst(prefix.count)))
                break
            }
        }
        return .found(page)
    }
}

package struct AuditPage: Equatable, Sendable {
    package fileprivate(set) var entries: [AuditEntry] = []
    /// Where the next page begins; nil: there is none.
    package fileprivate(set) var next: AuditPlace?
}

/// The place of an entry in its log.
package struct AuditPlace: Equatable, Sendable {
    package static let sizeBytes = 18
    package let bytes: [UInt8]

    /// Nil for what is no place.
    package init?(bytes: [UInt8]) {
        guard bytes.count == Self.sizeBytes else { return nil }
        self.bytes = bytes
    }
}

extension AuditQuery: WireMessage {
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

extension AuditPage: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.writeMessages(self.entries)
        writer.writeOptionalMessage(self.next)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.entries = try reader.readMessages(field: "entries", limit: CatalogLimits.listPage)
        self.next = try reader.readOptionalMessage()
    }
}

extension AuditPlace: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeRaw(self.bytes) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let place = Self(bytes: Array(try reader.readRaw(Self.sizeBytes))) else {
            throw .invalid(field: "place", offset: at)
        }
        self = place
    }
}
