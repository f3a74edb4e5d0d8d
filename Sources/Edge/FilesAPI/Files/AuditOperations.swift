import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// The audit log. Managers see a drive's log, and administrators also see the entries about any
/// account.
enum AuditOperations {
    static func list(_ request: FilesRequest) async throws -> AuditDocument {
        let drive = try DriveOperations.drive(request)
        let isAboutAccount = try self.isAboutAccount(request)
        var subject = try request.subject
        if isAboutAccount, let account = UserName(drive.text), account != subject.user,
            try await request.actsAsAdministrator()
        {
            // An administrator has no role in the drive, so read as its owner. The filter below
            // keeps only the entries without an item, which hides those about files.
            subject = account.subject
        } else {
            try await GrantOperations.checkManager(of: FileReference(drive, ItemPath()), request)
        }
        var place: KeySuffix?
        if let cursor = request.parameter("cursor") {
            place = Base64.decodeForURL(cursor).map { KeySuffix($0) }
            guard place?.bytes.count == AuditQuery.cursorBytes else {
                throw Refusal.invalidCursor()
            }
        }
        let limit = try request.number("limit", in: 1...CatalogLimits.listPage, default: 100)
        let page: AuditPage
        if isAboutAccount {
            page = try await request.visiblePage(after: place, limit: limit) {
                (after: KeySuffix?, limit: Int, deadline: Instant) -> AuditPage in
                try await self.accountEntries(limit: limit) { count in
                    try await request.drives.query(
                        AuditQuery(of: drive, for: subject, after: after, limit: count),
                        deadline: deadline)
                }
            }
        } else {
            page = try await request.query(
                AuditQuery(of: drive, for: subject, after: place, limit: limit))
        }
        return AuditDocument(
            entries: page.items.map { self.describe($0, in: drive) },
            nextCursor: page.next.map { Base64.encodeForURL($0.bytes) })
    }

    /// Returns up to `limit` entries without an item. With that many, the page ends at the last.
    ///
    /// - Parameter read: Returns up to a number of entries, always from the same position.
    private static func accountEntries(
        limit: Int, read: (Int) async throws -> AuditPage
    ) async throws -> AuditPage {
        // Most entries are about files.
        var count = CatalogLimits.listPage
        while true {
            let page = try await read(count)
            let found = page.items.indices.filter { page.items[$0].item == nil }
            guard found.count >= limit, found[limit - 1] < page.count - 1 else {
                return AuditPage(found.map { page.items[$0] }, next: page.next)
            }
            // An entry doesn't have its position, so only a shorter read gives that.
            count = found[limit - 1] + 1
        }
    }

    /// Lists who changed an item and when. Addresses and former locations are for managers only.
    static func listActivity(_ request: FilesRequest) async throws -> ItemActivityDocument {
        let file = try request.file
        let entries = try await request.query(
            ActivityQuery(of: file.start, for: try request.subject))
        let documents = entries.map {
            ActivityDocument(
                time: ISOTime.text($0.time), action: "\($0.action)", username: $0.user.text)
        }
        // The entries are newest first. Unless they reach back to the item's creation, earlier ones
        // are missing.
        let isComplete = entries.last?.action == .created
        return ItemActivityDocument(entries: documents, complete: isComplete)
    }

    private static func isAboutAccount(_ request: FilesRequest) throws -> Bool {
        switch request.parameter("about") {
        case nil: return false
        case "account": return true
        default: throw Refusal.invalid("about", "about can only be account")
        }
    }

    private static func describe(_ entry: AuditEntry, in drive: BucketName) -> AuditDocument.Entry {
        let description = AuditDescription(entry)
        return AuditDocument.Entry(
            time: ISOTime.text(entry.time), action: "\(entry.action)", username: entry.user.text,
            name: description.name, description: description.text,
            changes: description.changes.map(\.rawValue),
            details: NamedValues(description.details.pairs.map { ("\($0.key)", $0.value) }),
            fileID: entry.item.map { FileDocument.id($0, in: drive) }, count: Int(entry.count),
            address: entry.origin.address, session: entry.origin.label)
    }
}
