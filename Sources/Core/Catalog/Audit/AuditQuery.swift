package import OrderedStorage
package import Primitives
internal import Wire

/// Returns one page of a drive's audit log, newest first. Requires the manager role on the root.
package struct AuditQuery: Query {
    package static let rules = QueryRules(tag: 80, answerTag: 80, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    /// The previous page's `next`, or `nil` for the first page.
    package let after: AuditPosition?
    /// At most `CatalogLimits.listPage`.
    package let limit: Int

    package init(
        of drive: BucketName, for subject: some SubjectConvertible, after: AuditPosition? = nil,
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
                page.next = AuditPosition(bytes: Array(row.key.dropFirst(prefix.count)))
                break
            }
        }
        return .found(page)
    }
}

/// One page of an audit log.
package struct AuditPage: Equatable, Sendable {
    package fileprivate(set) var entries: [AuditEntry] = []
    /// The start of the next page, or `nil` if this is the last one.
    package fileprivate(set) var next: AuditPosition?
}

/// The position of an entry in its audit log.
package struct AuditPosition: Equatable, Sendable {
    package static let sizeBytes = 18
    package let bytes: [UInt8]

    /// Returns `nil` unless there are exactly `sizeBytes` bytes.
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

extension AuditPosition: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.writeRaw(self.bytes) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let position = Self(bytes: Array(try reader.readRaw(Self.sizeBytes))) else {
            throw .invalid(field: "position", offset: at)
        }
        self = position
    }
}
