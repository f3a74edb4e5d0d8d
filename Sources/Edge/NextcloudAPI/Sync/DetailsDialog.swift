import Catalog
import ClusterClient
import DriveAccess
import Gateway
import IORuntime
import Primitives
import WebDAV

/// Tells which item a desktop client's details dialog shows.
///
/// Its activity tab sends 0 for a file ID of more than 31 bits, which nearly all have. But its
/// sharing tab requests the item by path at the same moment, possibly at another edge. The two meet
/// in the device's notes, where a time and a file ID take the place of a revision.
struct DetailsDialog {
    /// The keys of the latest dialog, and of the latest one whose activity has been requested.
    private static let openedKey = ItemNumber(rawValue: 1)
    private static let claimedKey = ItemNumber(rawValue: 2)
    /// The longest time between a dialog's two requests, in either order.
    private static let window: Duration = .seconds(5)
    private static let pollInterval: Duration = .milliseconds(250)

    private let device: DesktopDevice

    init(_ request: DAVRequest) {
        self.device = DesktopDevice(request, in: request.user.drive, table: .dialogs)
    }

    func noteOpened(for id: SyncID) async {
        let now = self.device.request.drives.environment.wallClock
        // Comparisons ignore a flag among the bits of the ordinal.
        let position = UInt64(clamping: now.milliseconds) << VersionID.ordinalBits
        let dialog = VersionID(position: position, history: id.number)
        await self.note(dialog, at: Self.openedKey)
    }

    /// Waits for a new dialog, and returns its numeric file ID, or `nil` if none opens in time.
    func claimFileID() async throws -> UInt64? {
        // Known bug: ops/reference/known-bugs.md#activity-of-another-file
        let request = self.device.request
        let start = request.drives.environment.wallClock
        let end = request.exchange.loop.now + Self.window
        while request.exchange.loop.now < end {
            try await request.exchange.loop.sleep(for: Self.pollInterval)
            let page = try await self.device.notes.send(
                reading: [Self.openedKey, Self.claimedKey], deadline: request.deadline)
            let (opened, claimed) = (page.items[0].revision, page.items[1].revision)
            let time = Timestamp(milliseconds: Int64(opened.position >> VersionID.ordinalBits))
            guard opened > claimed, time + Self.window >= start else { continue }
            await self.note(opened, at: Self.claimedKey)
            return opened.history
        }
        return nil
    }

    /// The leader keeps the greatest value for each key.
    private func note(_ dialog: VersionID, at key: ItemNumber) async {
        let state = ItemState(key, revision: dialog, change: dialog, isFolder: false)
        await self.device.note([.transferred(state, ancestors: [key])])
    }
}
