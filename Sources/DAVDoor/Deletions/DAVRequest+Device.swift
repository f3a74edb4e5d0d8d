import Catalog
import Gateway
import HTTPTransport
import IORuntime
import Primitives

extension DAVRequest {
    /// Nil unless a sync client for desktops asks.
    func device(in drive: BucketName) -> SeenItems.Device? {
        guard ClientHabits(self.head).isDesktopSync else { return nil }
        // A password opens a new session every hour. Several machines may have the same password or token.
        let session = self.signedIn.session
        let hasPassword = session.label == DAVDoor.sessionLabel(self.head)
        let client = hasPassword ? "\(self.person) \(session.label)" : session.token.description
        return SeenItems.Device(
            named: "\(self.exchange.request.remoteAddress.host) \(client)".utf8, in: drive)
    }

    /// Notes that the client has an item as it is now.
    func noteCopy(of place: LocatedItem, in drive: BucketName) {
        guard let device = self.device(in: drive) else { return }
        self.seen.noteCopy(of: SeenItems.State(place.item), at: place.lineage, on: device)
    }
}
