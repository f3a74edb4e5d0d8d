import Catalog
import DriveAccess
import Formats
import Gateway
import Primitives
import WebDAV

/// The team drives to suggest to a desktop client, which syncs them only once selected.
///
/// Each device dismisses its hints separately. Their IDs are a dead property of the user's root.
@Memberwise struct TeamDriveHints {
    private static let property = "dismissed-hints"
    /// Beyond this, the oldest hint returns.
    private static let maxDismissed = 200

    @Label("_") private let request: DAVRequest

    /// Returns the ID of a drive's notification on this device.
    func id(of mount: MountedItem) -> UInt64 {
        OCSNotifications.id(for: "\(self.request.signedIn.session.token) \(mount.item.drive)")
    }

    /// Returns the drives whose hints the device hasn't dismissed.
    func pending() async throws -> [MountedItem] {
        let subject = self.request.subject
        guard ClientQuirks(self.request.head).isDesktopSync, subject.scope == nil,
            !subject.teams.isEmpty
        else { return [] }
        let mounts = try await self.request.mounts.list(
            of: subject, bypassCache: true, deadline: self.request.deadline)
        let dismissed = Self.dismissed(in: try await self.root())
        return mounts.items.filter {
            $0.origin == .teamDrive && !dismissed.contains(String(self.id(of: $0)))
        }
    }

    func dismiss(_ mounts: [MountedItem]) async throws {
        guard !mounts.isEmpty else { return }
        let root = try await self.root()
        let ids = Self.dismissed(in: root) + mounts.map { String(self.id(of: $0)) }
        var xml = XMLWriter(hasDeclaration: false)
        xml.element(named: Self.property, ids.suffix(Self.maxDismissed).joined(separator: " "))
        var properties = DeadProperties(of: root)
        properties.set(try XMLElement.read(xml.bytes))
        guard properties.fits(root) else { return }
        do {
            try await self.request.drive(self.request.user.drive).setProperties(
                properties.bytes, of: ItemPath(), precondition: .revision(root.revision))
        } catch is DriveRefusal {
            // The hint returns. An error would stop the client's notifications.
        }
    }

    private func root() async throws -> Item {
        try await self.request.drive(self.request.user.drive).find(ItemPath()).item
    }

    private static func dismissed(in root: Item) -> [String] {
        let element = DeadProperties(of: root).all.first {
            $0.fullName == XMLName("", Self.property)
        }
        return (element?.text ?? "").splitBytes(separator: " ").map { String($0) }
    }
}
