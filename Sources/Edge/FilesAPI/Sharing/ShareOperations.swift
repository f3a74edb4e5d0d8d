import Catalog
import Formats
import DriveAccess
import Gateway
import HTTPSyntax
import Primitives

/// What others share with a user, and what the user shares.
enum ShareOperations {
    /// What is shared with the user or one of their teams now, hidden items included.
    static func shares(_ request: FilesRequest) async throws(Problem) -> [Share] {
        let subject = try request.subject
        return try await mappingErrors { () throws(DriveError) in
            var shares: [Share] = []
            for recipient in [subject.user] + subject.teams.map(\.team) {
                var last: DriveItem?
                while true {
                    let page = try await request.drives.ask(
                        SharesQuery(with: recipient, after: last),
                        deadline: request.exchange.deadline)
                    // Users may share with their own teams.
                    shares += page.filter {
                        $0.ended == nil && $0.notice.sharedBy != subject.user
                    }
                    last = page.last?.notice.item
                    if page.count < CatalogLimits.listPage { break }
                }
            }
            return shares
        }
    }

    static func withMe(_ request: FilesRequest) async throws(Problem) {
        let subject = try request.subject
        var entries: [JSONValue] = []
        for share in try await self.shares(request) {
            let notice = share.notice
            let file: JSONValue
            do throws(DriveError) {
                let place = try await request.drives.find(
                    ItemPath(from: notice.item.number), in: notice.item.drive, for: subject,
                    deadline: request.exchange.deadline
                ).place
                guard place.isPresent else { continue }
                file = FileDocument.make(place, in: notice.item.drive)
            } catch {
                guard case .refused = error else { throw Problem(error) }
                // It was deleted, or the right has just ended. An uploader sees nothing but the name.
                guard notice.role == .uploader else { continue }
                file = FileDocument.make(notice)
            }
            entries.append(
                .object([
                    Member("file", file), Member("shared_by", .text(notice.sharedBy.text)),
                    Member(
                        "team",
                        notice.recipient == subject.user ? .null : .text(notice.recipient.text)),
                    Member("shared_at", .text(ISOTime.text(share.recorded))),
                    Member("hidden", .bool(share.isHidden)),
                ]))
        }
        await request.respond(.ok, .object([Member("shares", .array(entries))]))
    }

    /// Hides an item from the list, or shows it again.
    static func hide(_ request: FilesRequest) async throws(Problem) {
        let file = try FileReference(id: request.captures[0], field: "id")
        let subject = try request.subject
        guard let isHidden = try await request.document().choice("hidden") else {
            throw .invalid("hidden", "hidden must be true or false")
        }
        let hide = HideShare(
            DriveItem(file.path.start, in: file.drive), of: subject.user, isHidden: isHidden)
        let outcome = try await mappingErrors { () throws(DriveError) in
            try await request.drives.submit(hide, deadline: request.exchange.deadline)
        }
        guard outcome == .shareRecorded else {
            throw Problem(.notFound, "no-such-share", "This is not shared with you")
        }
        await request.respond(.noContent)
    }

    /// The roles and links that others have in the drives of the user. Deleted files are left out.
    static func byMe(_ request: FilesRequest) async throws(Problem) {
        let subject = try request.subject
        // Drives that the user has from others are among what is shared with them.
        let others = try await self.shares(request).map(\.notice.item).filter { $0.number == .root }
        var grants: [JSONValue] = []
        var links: [JSONValue] = []
        for drive in [subject.user.drive] + others.map(\.drive) {
            do throws(DriveError) {
                let given = try await request.drives.ask(
                    GrantsQuery(on: nil, in: drive, for: subject),
                    deadline: request.exchange.deadline)
                grants += given.filter { self.isShared($0.place, by: subject) }
                    .map { GrantOperations.describe($0, in: drive) }
                links += try await self.links(into: drive, request, subject)
            } catch {
                // It belongs to somebody else.
                guard case .refused = error, drive != subject.user.drive else {
                    throw Problem(error)
                }
            }
        }
        await request.respond(
            .ok, .object([Member("grants", .array(grants)), Member("links", .array(links))]))
    }

    private static func isShared(_ place: LocatedItem, by subject: Subject) -> Bool {
        place.isPresent && place.owner == subject.user.owner
    }

    private static func links(
        into drive: BucketName, _ request: FilesRequest, _ subject: Subject
    ) async throws(DriveError) -> [JSONValue] {
        let deadline = request.exchange.deadline
        let links = try await request.drives.ask(
            AllDriveLinksQuery(in: drive, for: subject), deadline: deadline)
        let places = try await request.drives.places(
            of: links.map(\.item), for: subject, deadline: deadline)
        return links.compactMap { link in
            guard let place = places[link.item], self.isShared(place, by: subject) else {
                return nil
            }
            let file = Member("file", FileDocument.make(place, in: drive))
            return .object(LinkOperations.describe(link) + [file])
        }
    }
}
