import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

/// Lists what is shared with a user and by a user.
enum ShareOperations {
    static func withMe(_ request: FilesRequest) async throws {
        let subject = try request.subject
        var entries: [ShareDocument] = []
        let (shares, next) = try await self.page(request)
        let items = try await request.userDrives.find(shares.map(\.notice.item))
        let user = try request.userDrives
        let uploaders = await shares.concurrentResults(limit: DriveAccess.maxCalls) { share in
            try await user.confirmsUploader(share)
        }
        for (share, (found, isUploader)) in zip(shares, zip(items, uploaders)) {
            let notice = share.notice
            let file: FileDocument
            do {
                let located = try found.get()
                guard located.isPresent else { continue }
                file = FileDocument.make(located, in: notice.item.drive)
            } catch is DriveRefusal {
                // The item was deleted or access was just revoked, unless the user is an uploader,
                // who sees only its name.
                guard try isUploader.get() else { continue }
                file = FileDocument.make(notice)
            }
            entries.append(
                ShareDocument(
                    file: file, sharedBy: notice.sharedBy.text,
                    team: notice.recipient == subject.user ? nil : notice.recipient.text,
                    sharedAt: ISOTime.text(share.recorded), state: "\(share.state)"))
        }
        let cursor = next.map { "\($0.recipient):\(Hex.encode($0.after?.bytes ?? []))" }
        await request.respond(.ok, SharedWithMeDocument(shares: entries, nextCursor: cursor))
    }

    /// The first page has every sender's newest shares, so that a flood hides nobody else's.
    private static func page(_ request: FilesRequest) async throws -> (
        shares: [Share], next: UserDrives.ShareCursor?
    ) {
        let listed = try await request.userDrives.shares()
        guard let cursor = request.parameter("cursor") else {
            return (listed, UserDrives.truncatedRecipients(in: listed).first.map { ($0, nil) })
        }
        let parts = cursor.utf8.split(
            separator: UInt8(ascii: ":"), omittingEmptySubsequences: false
        ).map { String(repairing: Array($0)) }
        guard parts.count == 2, let recipient = UserName(parts[0]), let key = Hex.decode(parts[1]),
            key.count <= CatalogLimits.objectKeyBytes.upperBound
        else { throw Refusal.invalid("cursor", "The cursor is invalid") }
        return try await request.userDrives.olderShares(
            than: listed, from: (recipient, key.isEmpty ? nil : KeySuffix(key)))
    }

    /// Accepts or declines a share.
    static func answer(_ request: FilesRequest, _ body: Requests.ShareAnswer) async throws {
        let file = try request.file
        let state = body.state
        guard state == "accepted" || state == "declined" else {
            throw Refusal.invalid("state", "state must be accepted or declined")
        }
        do {
            try await request.userDrives.answerShare(
                of: file.start, isDeclined: state == "declined")
        } catch DriveRefusal.noSuchItem {
            throw Refusal(.notFound, code: "no-such-share", "This is not shared with you")
        }
        await request.respond(.noContent)
    }

    /// Lists the grants and links in the user's drives, and the user's own links in other drives
    /// that they have as a whole. Deleted items are left out.
    static func byMe(_ request: FilesRequest) async throws {
        let subject = try request.subject
        var grants: [GrantDocument] = []
        var links: [FileShareLinkDocument] = []
        for drive in try await request.userDrives.wholeDrives() {
            do {
                links += try await self.links(into: drive, request, subject)
                let given = try await request.drive(drive).grants(on: nil)
                grants += given.filter { self.isShared($0.located, by: subject) }
                    .map { GrantOperations.describe($0, in: drive) }
            } catch {
                // Skip drives that belong to other users.
                guard error is DriveRefusal, drive != subject.user.drive else {
                    throw error
                }
            }
        }
        await request.respond(.ok, SharedByMeDocument(grants: grants, links: links))
    }

    private static func isShared(_ item: LocatedItem, by subject: Subject) -> Bool {
        item.isPresent && item.owner == subject.user.owner
    }

    private static func links(
        into drive: BucketName, _ request: FilesRequest, _ subject: Subject
    ) async throws -> [FileShareLinkDocument] {
        let links = try await request.drive(drive).allLinks()
        let items = try await request.userDrives.locatedItems(of: links.map(\.item))
        return links.compactMap { link in
            guard let located = items[link.item],
                link.creator == subject.user || self.isShared(located, by: subject)
            else {
                return nil
            }
            return FileShareLinkDocument(
                settings: ShareLinkOperations.describe(link), file: .make(located, in: drive))
        }
    }
}
