import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// The audit log. Managers see a drive's log, and administrators also see the entries about any
/// account.
enum AuditOperations {
    /// The maximum number of pages scanned for account entries, since most entries are about files.
    private static let maxPages = 20

    static func list(_ request: FilesRequest) async throws {
        let drive = try DriveOperations.drive(request)
        let isAboutAccount = try self.isAboutAccount(request)
        var subject = try request.subject
        if isAboutAccount, let account = UserName(drive.text), account != subject.user,
            try await request.actsAsAdministrator()
        {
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
        var entries: [AuditEntry] = []
        for _ in 0..<(isAboutAccount ? Self.maxPages : 1) {
            let query = AuditQuery(
                of: drive, for: subject, after: place, limit: limit - entries.count)
            let page = try await request.query(query)
            entries += page.filter { !isAboutAccount || $0.item == nil }
            place = page.next
            if place == nil || entries.count >= limit { break }
        }
        await request.respond(
            .ok,
            .object([
                Member("entries", .array(entries.map { self.describe($0, in: drive) })),
                Member(
                    "next_cursor", place.map { .text(Base64.encodeForURL($0.bytes)) } ?? .null),
            ]))
    }

    /// Lists who changed an item and when. Addresses and former locations are for managers only.
    static func listActivity(_ request: FilesRequest) async throws {
        let file = try request.file
        let entries = try await request.query(
            ActivityQuery(of: DriveItem(file.path.start, in: file.drive), for: try request.subject))
        let documents = entries.map { entry -> JSONValue in
            [
                "time": .text(ISOTime.text(entry.time)), "action": .text("\(entry.action)"),
                "username": .text(entry.user.text),
            ]
        }
        await request.respond(.ok, ["entries": .array(documents)])
    }

    private static func isAboutAccount(_ request: FilesRequest) throws -> Bool {
        switch request.parameter("about") {
        case nil: return false
        case "account": return true
        default: throw Refusal.invalid("about", "about can only be account")
        }
    }

    private static func describe(_ entry: AuditEntry, in drive: BucketName) -> JSONValue {
        let description = AuditDescription(entry)
        return .object([
            Member("time", .text(ISOTime.text(entry.time))),
            Member("action", .text("\(entry.action)")),
            Member("username", .text(entry.user.text)),
            Member("name", .text(description.name)),
            Member("description", .text(description.text)),
            Member("changes", .array(description.changes.map { .text($0.rawValue) })),
            Member(
                "details",
                .object(description.details.pairs.map { Member("\($0.key)", .text($0.value)) })),
            Member(
                "file_id", entry.item.map { .text(FileDocument.id($0, in: drive)) } ?? .null),
            Member("count", .integer(entry.count)), Member("address", .text(entry.origin.address)),
            Member("session", .text(entry.origin.label)),
        ])
    }
}
