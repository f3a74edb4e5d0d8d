import OrderedStorage
import Primitives
import Wire

/// Queues notifications while a log entry is evaluated.
struct Notifications {
    /// How many members stand in for a team's missing managers. Notifying all of them would make
    /// filling a team quadratic.
    private static let maxDeputies = 5

    let entry: OpenEntry

    /// Queues a notification in the slot of `origin`, which must be the current command's.
    ///
    /// - Parameter actor: Who caused the event, or `nil` for an anonymous sender.
    func queue(
        _ kind: UserNotification.Kind, for recipient: UserName, about item: DriveItem,
        named name: String, by actor: String?, from origin: BucketName
    ) throws(StoreError) {
        var new = UserNotification(
            recipient: recipient, kind: kind, item: item, origin: origin, name: name,
            actors: actor.map { [$0.prefix(bytes: UserNotification.maxActorBytes)] } ?? [],
            time: self.entry.now, first: self.entry.version,
            last: self.entry.version, count: 1)
        let key = new.topic
        if let queued = try self.entry.view.get(key) {
            new.addActors(of: queued)
            (new.first, new.count) = (queued.first, queued.count &+ 1)
        }
        self.entry.put(key, new)
    }

    /// Notifies all users that a section of the configuration has changed.
    func broadcast(changeOf section: ConfigSection) {
        let (everyone, version) = (UserName.everyone, self.entry.version)
        let topic = ItemNumber(rawValue: StableHash.of(section.name.utf8))
        let notification = UserNotification(
            recipient: everyone, kind: .configChanged, item: DriveItem(topic, in: everyone.drive),
            origin: everyone.drive, name: section.title, actors: [], time: self.entry.now,
            first: version, last: version, count: 1)
        self.entry.put(notification.topic, notification)
    }

    /// Notifies the users whom an entry of a drive's audit log concerns, if any.
    func audited(_ event: AuditEntry, in drive: Bucket) throws(StoreError) {
        guard let owner = UserName(drive.owner.text) else { return }
        // A guest's webhook is logged in this drive too.
        let isWebhook = event.action == .webhookCreated && event.user == owner
        if event.action == .accessKeyCreated || isWebhook, drive.name == owner.drive,
            let user = try self.entry.view.users.user(owner)
        {
            try self.entry.outbox.report(
                isWebhook ? .webhookCreated : .accessKeyCreated, event.name, to: user)
        }
        // A reset is logged in all of the user's drives, but one notification is enough.
        let isByOther = event.user != owner && drive.name == owner.drive
        var recipient = owner
        let kind: UserNotification.Kind
        if event.action == .passwordReset, isByOther {
            kind = .passwordReset
        } else if event.action == .twoFactorChanged, isByOther {
            kind = .twoFactorReset
        } else if event.action == .emailChanged, isByOther {
            kind = .emailChanged
        } else if event.action == .identityUnlinked, isByOther {
            kind = .identityUnlinked
        } else if event.action == .memberAdded, let member = UserName(event.name) {
            kind = member == event.user ? .teamJoined : .addedToTeam
            if kind == .addedToTeam { recipient = member }
        } else {
            return
        }
        try self.queue(
            kind, for: recipient, about: DriveItem(.root, in: drive.name), named: drive.name.text,
            by: event.user.text, from: drive.name)
    }

    /// Tells a team's managers that somebody has given another user a role. If it has no others,
    /// the members with the highest roles are notified. They are chosen now, so that changing
    /// roles before the delivery hides nothing.
    func memberAdded(_ event: AuditEntry, in drive: Bucket) throws(StoreError) {
        guard event.action == .memberAdded, let team = UserName(drive.owner.text),
            drive.name == team.drive, let member = UserName(event.name), member != event.user
        else { return }
        let members = try self.entry.view.users.team(team)?.members ?? []
        let others = members.filter { $0.user != member }.sorted { $0.role > $1.role }
        let managers = others.count { $0.role == .manager }
        for other in others.prefix(managers > 0 ? managers : Self.maxDeputies)
        where other.user != event.user {
            try self.queue(
                .memberAdded, for: other.user, about: DriveItem(.root, in: drive.name),
                named: member.text, by: event.user.text, from: drive.name)
        }
    }
}

extension UserName {
    /// Stands for all users in a notification. It was chosen for being in `AccountPolicy.slot`.
    public static let everyone: UserName = {
        guard let name = UserName("all-users-74928"), name.slot == AccountPolicy.slot else {
            brokenInvariant("the name is valid, and in the configuration's slot")
        }
        return name
    }()
}
