import Catalog
import Primitives
import TestSupport
import Testing

/// Notifications, on `ada`'s drive with the folder `in`.
@Suite struct InboxTests {
    private let world: DriveWorld

    init() throws {
        self.world = try DriveWorld()
        try self.world.change(self.world.makeFolder(path("in")))
    }

    /// Commands for the format tests.
    static let samples: [AnyCommand] = unwrap(
        try? {
            let tests = try InboxTests()
            try tests.upload(1)
            let queued = try tests.queued()
            var grant = SetGrant(.viewer, to: user("bob"), on: path("c"), in: ada.drive, by: ada)
            grant.expires = .value(Timestamp(milliseconds: 1 << 50))
            return [
                AnyCommand(RecordNotification(queued, for: ada)),
                AnyCommand(ConfirmNotification(queued)),
                AnyCommand(MarkNotificationsRead([VersionID(rawValue: 9)], of: ada)),
                AnyCommand(AnswerShare(queued.item, by: ada, in: user("crew"), isDeclined: false)),
                AnyCommand(grant),
            ]
        }())

    /// A command that carries an entry, for the format tests.
    static func markWithBroadcast() throws -> AnyCommand {
        let tests = try InboxTests()
        try tests.upload(1)
        try tests.deliver()
        return AnyCommand(MarkNotificationsRead([], of: ada, broadcasts: try tests.entries()))
    }

    /// Stores files as a file request does.
    private func upload(_ count: Int, to name: String = "in") throws {
        let folder = unwrap(try self.world.item(path(name))).number
        var subject = Subject(ada)
        subject.scope = AccessScope(.uploader, on: DriveItem(folder, in: ada.drive))
        let put = self.world.put(path("a", from: folder))
        var details = FileDetails()
        details.sender = "Eve"
        let file = NewFile(size: put.file.size, etag: put.file.etag, details: details)
        for _ in 0..<count {
            try self.world.change(
                PutFile(file, put.content, to: put.path, in: ada.drive, by: subject))
        }
    }

    private func queued() throws -> UserNotification {
        unwrap(try self.world.group.view.queuedNotifications(limit: 1).first)
    }

    private func deliver() throws {
        for notification in try self.world.group.view.queuedNotifications(limit: 1_000) {
            try self.world.send(RecordNotification(notification, for: ada))
            try self.world.send(ConfirmNotification(notification))
        }
    }

    private func entries() throws -> [Inbox.Entry] {
        unwrap(try self.world.query(InboxQuery(of: ada)).found).entries
    }

    @Test func `an ordinary write queues nothing`() throws {
        try self.world.change(self.world.put(path("in/a")))
        try expectEqual(self.world.group.view.queuedNotifications(limit: 1), [])
    }

    @Test func `each file is counted once, although deliveries are repeated or late`() throws {
        try self.upload(2)
        let early = try self.queued()
        try self.world.send(RecordNotification(early, for: ada))
        try self.upload(3)
        try self.world.send(ConfirmNotification(early))
        try self.deliver()
        try self.upload(1)
        try self.deliver()
        try self.world.send(RecordNotification(early, for: ada))
        try expectEqual(self.entries().map(\.count), [6])
        try expectEqual(self.world.group.view.queuedNotifications(limit: 1), [])
    }

    @Test func `marking as read covers only the events that the user has seen`() throws {
        try self.upload(2)
        try self.deliver()
        let seen = try self.entries().map(\.id)
        try self.world.send(MarkNotificationsRead(seen, of: ada))
        try expectEqual(self.entries().map(\.isRead), [true])
        try self.upload(1)
        try self.deliver()
        try self.world.send(MarkNotificationsRead(seen, of: ada))
        try expectEqual(self.entries().map(\.isRead), [false])
        try expectEqual(self.entries().map(\.count), [1])
    }

    @Test func `a flood of uploads doesn't push out a password reset`() throws {
        let reset = AuditEntry(
            .passwordReset, by: user("admin"), from: RequestOrigin(address: "", label: ""),
            at: self.world.group.time, name: "ada")
        try self.world.send(RecordAudit([reset], in: ada.drive))
        try self.deliver()
        for number in 0..<Inbox.maxEntries {
            try self.world.change(self.world.makeFolder(path("f\(number)")))
            try self.upload(1, to: "f\(number)")
        }
        try self.deliver()
        try expectEqual(self.entries().count, Inbox.maxEntries)
        let oldest = unwrap(try self.entries().last).notification
        #expect(oldest.kind == .passwordReset && oldest.actors == ["admin"])
    }
}
