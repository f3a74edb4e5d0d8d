import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import HTTPSyntax
import Primitives

/// Lists a user's notifications, and marks them as read.
enum InboxOperations {
    static func list(_ request: FilesRequest) async throws -> InboxDocument {
        let documents = try await request.userDrives.notifications().map(self.describe)
        let unread = documents.count { !$0.read }
        return InboxDocument(notifications: documents, unread: unread)
    }

    private static func describe(_ item: InboxItem) -> InboxDocument.Entry {
        let entry = item.entry
        let notification = entry.notification
        return InboxDocument.Entry(
            id: String(entry.id.rawValue), kind: "\(notification.kind)",
            fileID: notification.item.fileID, name: notification.name, actors: notification.actors,
            count: Int(entry.count), time: ISOTime.text(notification.time),
            shareState: item.shareState.map { "\($0)" }, read: item.isRead,
            deadline: notification.deadline.map(ISOTime.text),
            massChange: notification.massChange.map {
                InboxDocument.Damage(
                    username: notification.actors.first ?? "", device: $0.device,
                    changed: $0.changed, deleted: $0.deleted, rewindTo: ISOTime.text($0.before))
            })
    }

    static func markRead(_ request: FilesRequest, _ body: Requests.ReadNotifications) async throws {
        let ids = body.ids.compactMap { UInt128($0) }
        guard ids.count == body.ids.count else {
            throw Refusal.invalid("ids", "ids must be a list of notification IDs")
        }
        try await request.userDrives.markNotificationsRead(ids.map { VersionID(rawValue: $0) })
    }
}
