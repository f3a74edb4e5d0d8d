import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Lists a user's notifications, and marks them as read.
enum InboxOperations {
    static func list(_ request: FilesRequest) async throws {
        let inbox = try await request.query(InboxQuery(of: try request.subject.user))
        var states: [DriveItem: ShareState] = [:]
        if inbox.entries.contains(where: { $0.notification.kind == .shared }) {
            for share in try await request.userDrives.shares() {
                states[share.notice.item] = share.state
            }
        }
        // The notification of a share ends with the share.
        let entries = inbox.entries.filter {
            $0.notification.kind != .shared || states[$0.notification.item] != nil
        }
        let documents = entries.map { entry in
            let notification = entry.notification
            return self.describe(
                entry, state: notification.kind == .shared ? states[notification.item] : nil)
        }
        let unread = documents.count { !$0.read }
        await request.respond(.ok, InboxDocument(notifications: documents, unread: unread))
    }

    /// - Parameter state: The state of the share, if the entry announces one. Once the user has
    ///   answered it, on any device, the entry counts as read.
    private static func describe(
        _ entry: Inbox.Entry, state: ShareState?
    ) -> InboxDocument.Entry {
        let notification = entry.notification
        return InboxDocument.Entry(
            id: String(entry.id.rawValue), kind: "\(notification.kind)",
            fileID: notification.item.fileID, name: notification.name, actors: notification.actors,
            count: Int(entry.count), time: ISOTime.text(notification.time),
            shareState: state.map { "\($0)" }, read: entry.isRead || state ?? .pending != .pending,
            deadline: notification.deadline.map(ISOTime.text),
            massChange: notification.massChange.map {
                InboxDocument.Damage(
                    username: notification.actors.first ?? "", device: $0.device,
                    changed: $0.changed, deleted: $0.deleted, rewindTo: ISOTime.text($0.before))
            })
    }

    static func markRead(_ request: FilesRequest) async throws {
        let values = try await request.document().list("ids", limit: Inbox.maxEntries)
        let ids = (values ?? []).compactMap { $0.text.flatMap { UInt128($0) } }
        guard ids.count == values?.count else {
            throw Refusal.invalid("ids", "ids must be a list of notification IDs")
        }
        let mark = MarkNotificationsRead(
            ids.map { VersionID(rawValue: $0) }, of: try request.subject.user)
        _ = try await request.submit(mark)
        await request.respond(.noContent)
    }
}
