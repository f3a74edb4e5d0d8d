import OrderedStorage
import Primitives
import Wire

/// Revokes one page of the links to a deleted item and its descendants, so that restoring it
/// doesn't revive them. This is the last step of a move to another drive.
///
/// Only the user who deleted the item may do this.
package struct RevokeNestedLinks: ScopedCommand {
    package static let rules = CommandRules(tag: 222, scope: .dataGroups, proposer: .edge)

    package let item: DriveItem
    package let subject: Subject
    /// `next` of the previous outcome, or empty for the first page.
    package let start: [UInt8]

    package init(below item: DriveItem, by subject: some SubjectConvertible, start: [UInt8] = []) {
        self.item = item
        self.subject = subject.subject
        self.start = start
    }

    package enum Outcome: CommandOutcome {
        /// `next` is the start of the next page, or empty if this was the last one.
        case nestedLinksRevoked(next: [UInt8])
        case forbidden

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .nestedLinksRevoked(let next): writer.write(tag: 222) { $0.writeBytes(next) }
            case .forbidden: writer.write(UInt8(92))
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            switch try reader.read(UInt8.self) {
            case 222: self = .nestedLinksRevoked(next: try reader.readLinkPageStart())
            case 92: self = .forbidden
            default: throw reader.unknownOutcome
            }
        }
    }

    package var slot: Slot? { self.item.drive.slot }

    func outcome(refusedFor reason: DriveRefusal) -> Outcome { .forbidden }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let drive = self.item.drive
        guard let tree = try entry.tree(of: drive), let item = try tree.view.item(self.item.number),
            case .deleted(_, let deleter) = item.state, deleter == self.subject.user
        else { return .forbidden }
        if self.subject.scope != nil {
            let items = try tree.view.find(ItemPath(from: item.number)).items
            guard try tree.rights(of: self.subject, to: items) != nil else { return .forbidden }
        }
        let links = try tree.view.links(below: item, from: self.start)
        for link in links {
            try entry.slotRows.set(
                DriveLinkRows.self, CatalogKeys.driveLink(link.token, in: drive.slot), to: nil)
        }
        if !links.isEmpty {
            entry.invalidateAccess(to: drive)
            try entry.audit(
                .linkDeleted, by: self.subject, item: item.number, name: tree.title(of: item),
                in: drive, count: UInt32(links.count))
        }
        return .nestedLinksRevoked(next: links.next?.bytes ?? [])
    }
}

extension RevokeNestedLinks: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.item)
        writer.write(self.subject)
        writer.writeBytes(self.start)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let item = try DriveItem(from: &reader)
        let subject = try Subject(from: &reader)
        self.init(below: item, by: subject, start: try reader.readLinkPageStart())
    }
}
