import OrderedStorage
import Primitives
import Wire

/// Tells a user about one or more events of the same kind on the same item.
///
/// The group where an event happens queues it (`Notifications`). Its leader copies it to each
/// recipient's `Inbox`, and then removes it from the queue.
@Wire public struct UserNotification: WireMessage, Equatable {
    /// Raw values are stored and never change. The files API exposes the case names.
    public enum Kind: UInt8, CaseIterable, WireMessage {
        case shared = 1
        /// Files arrived in the item through a file request.
        case filesReceived = 2
        /// Somebody gave the recipient a role in the team that owns the drive.
        case addedToTeam = 3
        /// Somebody gave themselves a role in the recipient's team.
        case teamJoined = 4
        case passwordReset = 5
        case twoFactorReset = 6
        case massChange = 7
        case identityLinked = 10
        case identityUnlinked = 11
        /// The recipient must sign in at the identity provider by the `deadline`.
        case signInDue = 12
        case suspended = 13
        /// A webhook on the item was disabled. The name is the host of its URL.
        case webhookDisabled = 28
        /// An administrator set the recipient's email address.
        case emailChanged = 15
        /// The recipient's password was reset with a link from a mail.
        case passwordRecovered = 16
        /// A setting with `ConfigField.isBroadcast` changed. All users are notified.
        case configChanged = 17
        /// An administrator, or their rules for single sign-on, gave a user a role in a team that
        /// the recipient is in. The name is that user's.
        case memberAdded = 18
        /// A webhook lost its folder, or its creator's access or password changed. The name is the
        /// host of its URL.
        case webhookDeleted = 29
        /// The file is `HashState.damaged`.
        case fileDamaged = 19
        /// The file, or an old version of it, is infected.
        case fileQuarantined = 34
        /// The drive has an infected file. It goes to the administrators, and the name is the
        /// signature.
        case virusFound = 35
        /// The file, or an old version of it, couldn't be scanned, and so needs a release.
        case fileBlocked = 36
        /// The drive has such a file. It goes to the administrators.
        case releaseNeeded = 37
        /// An administrator has released the file, or an old version of it.
        case fileReleased = 38

        /// Whether only those with access to the item may learn of the event.
        public var concernsItem: Bool {
            [.shared, .filesReceived, .addedToTeam, .teamJoined, .memberAdded, .massChange]
                .contains(self) || self == .fileDamaged || self == .fileQuarantined
                || self == .fileBlocked || self == .fileReleased
        }
    }

    /// A user, or a team whose members are notified. See `concerns`.
    public let recipient: UserName
    public let kind: Kind
    public let item: DriveItem
    /// The drive whose slot queues the notification, and which orders its change numbers.
    public let origin: BucketName
    /// The item's name at the time of the last event.
    @Limit(CatalogLimits.itemNameBytes.upperBound) public let name: String
    /// The latest users who caused the events, or the names that senders gave, newest first.
    @Limit(Self.maxActors, Self.maxActorBytes) public internal(set) var actors: [String]
    public let time: Timestamp
    /// The change number of the event that added this topic to the queue.
    var first: VersionID
    /// The change number of the last event.
    let last: VersionID
    /// The number of events from `first` to `last`.
    var count: UInt32
    public internal(set) var massChange: MassChange?
    public internal(set) var deadline: Timestamp?

    private static let maxActors = 3
    /// Keeps a full inbox within `CatalogLimits.rowValueBytes`.
    static let maxActorBytes = 100

    /// The key in the queue. Notifications with the same key are combined.
    var topic: RowKey<Self> {
        var number = self.massChange.map { ItemNumber(rawValue: $0.id) } ?? self.item.number
        // A later member or host must not hide an earlier one.
        if self.kind == .memberAdded || self.kind == .webhookDeleted {
            number = ItemNumber(rawValue: StableHash.of(self.name.utf8))
        }
        let event = (self.kind, self.item.drive, number)
        return Tables.notifications[self.origin, self.recipient, event]
    }

    /// Returns whether a team's member is notified. Members aren't told what they did themselves,
    /// but a manager may not know what their own device does.
    public func concerns(_ member: UserName, as role: DriveRole) -> Bool {
        self.kind == .massChange ? role == .manager : self.actors != [member.text]
    }

    mutating func addActors(of earlier: UserNotification) {
        let others = earlier.actors.filter { actor in
            !self.actors.contains { $0.utf8.elementsEqual(actor.utf8) }
        }
        self.actors = Array((self.actors + others).prefix(Self.maxActors))
    }
}

/// Removes a notification that all its recipients have from the queue.
@Wire public struct ConfirmNotification: Command {
    public static let rules = CommandRules(
        tag: 110, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") public let notification: UserNotification

    public enum Outcome: UInt8, CommandOutcome {
        case noticeConfirmed = 57
    }

    public var slot: Slot? { self.notification.origin.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = self.notification.topic
        // If more events have been added since, it is delivered again.
        if try entry.view.get(key) == self.notification { entry.delete(key) }
        return .noticeConfirmed
    }
}

extension UserNotification.Kind: KeyNumber {}
