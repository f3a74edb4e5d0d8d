import Catalog
import DriveAccess
import Gateway
import IORuntime
import Primitives
import WebDAV

/// Tells which item a desktop client's details dialog shows.
///
/// Its activity tab sends 0 for a file ID of more than 31 bits, which nearly all have. But its
/// sharing tab requests the item by path at the same moment, possibly at another edge. The two meet
/// in the device's notes, under the second in which each has arrived.
///
/// Nothing else connects them. If dialogs for a.txt and b.txt open together, the first request for
/// a path may be that of either. So the activity tab waits until its own must have arrived, and
/// gets an item only if there was no sign of another dialog.
struct DetailsDialog {
    /// The longest time between a dialog's two requests, in either order.
    private static let windowSeconds: Int64 = 5

    private let request: DAVRequest
    private let second: Int64

    init(_ request: DAVRequest) {
        self.request = request
        self.second = request.drives.environment.wallClock.seconds
    }

    func noteOpened(for id: SyncID) async {
        do { try await NotedValues(self.request).add([("path \(self.second)", id.number)]) } catch {
            // The sharing tab works without it.
        }
    }

    /// Returns the numeric file ID of the activity tab's dialog, or `nil` unless it is certain.
    func fileID() async throws -> UInt64? {
        let notes = NotedValues(self.request)
        let tab = StableHash.of(self.request.exchange.id.text.utf8)
        try await notes.add([("tab \(self.second)", tab)])
        try await self.request.exchange.loop.sleep(for: .seconds(Self.windowSeconds))
        let seconds = (self.second - Self.windowSeconds)...(self.second + Self.windowSeconds)
        let files = try await notes.values(of: seconds.map { "path \($0)" })
        let tabs = try await notes.values(of: seconds.map { "tab \($0)" })
        return files.count == 1 && tabs == [tab] ? files.first : nil
    }
}
