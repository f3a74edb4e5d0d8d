import OrderedStorage
import Primitives
import Wire

/// The cluster-wide ID of an item.
package struct DriveItem: Hashable, Sendable {
    package let drive: BucketName
    package let number: ItemNumber

    package init(_ number: ItemNumber, in drive: BucketName) {
        self.drive = drive
        self.number = number
    }
}

/// A message to a recipient's group that an item was shared or unshared.
///
/// The drive's group is the authority on grants. It keeps each notice until the recipient's group
/// has recorded it, so that the recipient's list is complete even if a node fails in between.
package struct ShareNotice: Equatable, Sendable {
    package let item: DriveItem
    package var recipient: UserName
    /// The new role, or `nil` if it was revoked.
    package let role: DriveRole?
    /// The item's name at the time of the notice.
    package let name: String
    package let isFolder: Bool
    package let sharedBy: UserName
    /// The change number in the drive. A later notice supersedes an earlier one.
    package let change: VersionID
}

/// Notices that the recipient's group hasn't recorded yet.
enum ShareNoticeRows: SlotRowKind {
    static let section: UInt8 = 25
    static let firstByte: CatalogKeys.Kind? = .shareNotice
}

/// Deletes a notice that the recipient's group has recorded.
package struct ConfirmNotice: Command {
    package static let rules = CommandRules(
        tag: 72, scope: .dataGroups, proposer: .edge, isIdempotent: true)

    package let notice: ShareNotice
    package init(_ notice: ShareNotice) { self.notice = notice }

    package enum Outcome: UInt8, CommandOutcome {
        case noticeConfirmed = 57
    }

    package var slot: Slot? { self.notice.item.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = CatalogKeys.shareNotice(self.notice)
        // A newer notice may have replaced this one.
        if try entry.view.row(CatalogFamilies.rows, key, as: ShareNotice.self) == self.notice {
            entry.delete(CatalogFamilies.rows, key)
        }
        return .noticeConfirmed
    }
}

extension ConfirmNotice: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.notice) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try ShareNotice(from: &reader))
    }
}

extension DriveItem: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.number.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        self.init(ItemNumber(rawValue: try reader.read()), in: drive)
    }
}

extension ShareNotice: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.item)
        writer.write(self.recipient)
        writer.writeOptional(self.role) { $0.write($1.rawValue) }
        writer.writeString(self.name)
        writer.write(self.isFolder)
        writer.write(self.sharedBy)
        writer.write(self.change.rawValue)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        self.item = try DriveItem(from: &reader)
        self.recipient = try UserName(from: &reader)
        self.role = try reader.readOptional { (reader) throws(FormatError) in
            try DriveRole(from: &reader)
        }
        self.name = try reader.readString(
            field: "name", limit: CatalogLimits.itemNameBytes.upperBound)
        self.isFolder = try reader.readBool()
        self.sharedBy = try UserName(from: &reader)
        self.change = VersionID(rawValue: try reader.read())
    }
}
