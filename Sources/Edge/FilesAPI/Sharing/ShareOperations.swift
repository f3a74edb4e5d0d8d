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
    static func withMe(_ request: FilesRequest) async throws -> DocumentPage<ShareDocument> {
        let (subject, user) = (try request.subject, try request.userDrives)
        let page = try await user.sharePage(
            from: try request.cursor(parsedBy: { ShareCursor($0) }), limit: try request.listLimit)
        let items = try await user.find(page.items.map(\.notice.item)).map {
            try $0.unlessRefused()
        }
        // The item was deleted or access was just revoked, unless the user is an uploader, who
        // sees only its name.
        let refused = zip(page.items, items).filter { $0.1 == nil }.map { $0.0 }
        let uploadOnly = try await user.confirmedUploadOnly(among: refused)
        var entries: [ShareDocument] = []
        for (share, located) in zip(page.items, items) {
            let notice = share.notice
            let file: FileDocument
            if let located {
                guard located.isPresent else { continue }
                file = FileDocument.make(located, in: notice.item.drive)
            } else {
                guard notice.role == .uploader, uploadOnly.contains(notice.item) else { continue }
                file = FileDocument.make(notice)
            }
            entries.append(
                ShareDocument(
                    file: file, sharedBy: notice.sharedBy.text,
                    team: notice.recipient == subject.user ? nil : notice.recipient.text,
                    sharedAt: ISOTime.text(share.recorded), state: "\(share.state)"))
        }
        return DocumentPage(entries, nextCursor: page.next?.text)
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
    }

    /// Lists the grants and links in the user's drives, and the user's own links in other drives
    /// that they have as a whole. Deleted items are left out.
    static func byMe(_ request: FilesRequest) async throws -> SharedByMeDocument {
        let page = try await request.userDrives.sharedByUser(
            after: try request.cursor(parsedBy: { ItemShare.Cursor($0) }),
            limit: try request.listLimit)
        var grants: [GrantDocument] = []
        var links: [FileShareLinkDocument] = []
        for share in page.items {
            switch share.access {
            case .grant(let grant, let recipient, let item):
                let given = ItemGrant(located: share.located, recipient: recipient, grant: grant)
                grants.append(GrantOperations.describe(given, in: item.drive))
            case .link(let link):
                links.append(
                    FileShareLinkDocument(
                        settings: ShareLinkOperations.describe(link),
                        file: .make(share.located, in: link.item.drive)))
            }
        }
        return SharedByMeDocument(grants: grants, links: links, nextCursor: page.next?.text)
    }
}
