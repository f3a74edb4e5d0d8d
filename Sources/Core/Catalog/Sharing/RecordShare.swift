package import OrderedStorage
package import Primitives
internal import Wire

/// Applies a `ShareNotice` from a drive's group to the recipient's list of shares.
package struct RecordShare: Command {
    package static let rules = CommandRules(
        tag: 73, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    package let notice: ShareNotice
    package init(_ notice: ShareNotice) { self.notice = notice }

    package enum Outcome: UInt8, CommandOutcome {
        case shareRecorded = 58
        case noSuchUser = 51
    }

    package var slot: Slot? { self.notice.recipient.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let notice = self.notice
        guard try entry.view.users.exists(notice.recipient) else { return .noSuchUser }
        let key = CatalogKeys.share(of: notice.item, with: notice.recipient)
        let before = try entry.view.row(CatalogFamilies.rows, key, as: Share.self)
        guard before.map({ $0.notice.change < notice.change }) ?? (notice.role != nil) else {
            return .shareRecorded
        }
        let share = Share(
            notice: notice, recorded: before?.recorded ?? entry.now,
            revoked: notice.role == nil ? entry.now : nil, isHidden: before?.isHidden ?? false)
        try entry.slotRows.set(ShareRows.self, key, to: share.encoded)
        entry.invalidate(.drive(notice.recipient.drive))
        return .shareRecorded
    }
}

/// Hides or unhides a shared item in the recipient's list. Their access is unaffected.
package struct HideShare: Command {
    package static let rules = CommandRules(
        tag: 74, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    package let item: DriveItem
    package let user: UserName
    package let isHidden: Bool

    package init(_ item: DriveItem, of user: UserName, isHidden: Bool) {
        self.item = item
        self.user = user
        self.isHidden = isHidden
    }

    package enum Outcome: UInt8, CommandOutcome {
        case shareRecorded = 58
        case noSuchShare = 59
    }

    package var slot: Slot? { self.user.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = CatalogKeys.share(of: self.item, with: self.user)
        guard var share = try entry.view.row(CatalogFamilies.rows, key, as: Share.self) else {
            return .noSuchShare
        }
        share.isHidden = self.isHidden
        try entry.slotRows.set(ShareRows.self, key, to: share.encoded)
        return .shareRecorded
    }
}

extension RecordShare: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.notice) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ShareNotice(from: &reader))
    }
}

extension HideShare: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.item)
        writer.write(self.user)
        writer.write(self.isHidden)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let item = try DriveItem(from: &reader)
        self.init(
            item, of: try UserName(from: &reader), isHidden: try reader.readBool())
    }
}
