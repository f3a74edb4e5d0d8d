import OrderedStorage
import Primitives
import Wire

/// Applies a `ShareNotice` from a drive's group to the recipient's list of shares. A new share is
/// pending, and the recipient is notified.
@Wire public struct RecordShare: Command {
    public static let rules = CommandRules(
        tag: 73, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") public let notice: ShareNotice

    public enum Outcome: UInt8, CommandOutcome {
        case shareRecorded = 58
        case noSuchUser = 51
    }

    public var slot: Slot? { self.notice.recipient.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let notice = self.notice
        guard try entry.view.users.exists(notice.recipient) else { return .noSuchUser }
        let key = Tables.shares[notice.recipient.drive, notice.item.drive, notice.item.number]
        let before = try entry.view.get(key)
        // Notices may be repeated or late, so only a newer one replaces the row. Revoking a share
        // that was never listed needs no row.
        guard before.map({ $0.notice.change < notice.change }) ?? (notice.role != nil) else {
            return .shareRecorded
        }
        // A change of role keeps the recipient's answer. A share that was revoked starts anew.
        let current = before?.revoked == nil ? before : nil
        let share = Share(
            notice: notice, recorded: current?.recorded ?? entry.now,
            revoked: notice.role == nil ? entry.now : nil, state: current?.state ?? .pending,
            answers: current?.answers ?? [])
        try entry.set(key, to: share)
        // Nobody is woken by a new fingerprint, nor by the sender's changes to a declined share.
        let isRefresh =
            current?.notice.role == notice.role && current?.notice.fingerprint != notice.fingerprint
        if !isRefresh, share.state != .declined || share.revoked != nil || !share.answers.isEmpty {
            entry.invalidateAccount(of: notice.recipient)
        }
        if current == nil, notice.role != nil {
            try entry.notifications.queue(
                .shared, for: notice.recipient, about: notice.item, named: notice.name,
                by: notice.sharedBy.text, from: notice.recipient.drive)
        }
        return .shareRecorded
    }
}

/// Accepts or declines a share. The user's access is unaffected.
@Wire public struct AnswerShare: ScopedCommand {
    public static let rules = CommandRules(
        tag: 74, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    @Label("_") public let item: DriveItem
    @Label("by") @Convertible public let subject: Subject
    /// The user's team that the item is shared with, or `nil` if it is shared with the user.
    @Label("in") public private(set) var team: UserName?
    public let isDeclined: Bool

    public enum Outcome: UInt8, CommandOutcome {
        case shareRecorded = 58
        case noSuchShare = 59
        case forbidden = 92
    }

    private var user: UserName { self.subject.user }
    public var slot: Slot? { (self.team ?? self.user).slot }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome { .forbidden }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = Tables.shares[(self.team ?? self.user).drive, self.item.drive, self.item.number]
        guard var share = try entry.view.get(key),
            share.revoked == nil
        else { return .noSuchShare }
        if self.team == nil {
            share.state = self.isDeclined ? .declined : .accepted
        } else {
            let others = share.answers.filter { $0.member != self.user }
            share.answers =
                Array(others.suffix(Share.maxAnswers - 1))
                + [Share.Answer(member: self.user, isDeclined: self.isDeclined)]
        }
        try entry.set(key, to: share)
        entry.invalidateAccount(of: self.user)
        return .shareRecorded
    }
}
