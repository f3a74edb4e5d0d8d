import Catalog
import ClusterClient
import Cryptography
import DriveAccess
import Gateway
import IORuntime
import ObjectAccess
import Primitives
import WebDAV

/// The notes that the leader of a drive's group keeps on the sync client behind a request.
struct DeviceNotes: Sendable {
    /// Separates the notes on one device, which may run both a sync engine and a File Provider.
    enum Table: String {
        case syncEngine, placeholders, contents, values
    }

    private let cluster: ClusterView
    private let drive: BucketName
    private let device: UInt64

    init(_ request: DAVRequest, in drive: BucketName, table: Table = .syncEngine) {
        // A password opens a session at each edge and every hour, so that can't identify a device.
        // The address and the label separate machines that share a password or token.
        let (session, label) = (request.signedIn.session, WebDAVAPI.sessionLabel(request.head))
        let hasPassword = WebDAVAPI.isOpenedByPassword(session)
        let credential = hasPassword ? "password" : session.token.description
        // A File Provider's notes must outlast a change of network, since no run renews them.
        let address = hasPassword || table == .syncEngine ? "\(request.exchange.clientAddress)" : ""
        let prefix = table == .syncEngine ? "" : "\(table.rawValue)/"
        let name = "\(prefix)\(drive) \(request.user) \(credential) \(address) \(label)"
        self.cluster = ClusterView(request.drives)
        self.drive = drive
        // The client chooses its label, and must not be able to pass for another device.
        self.device = Self.hash(Array(name.utf8))
    }

    /// Returns a collision-resistant key for a name.
    static func hash(_ name: [UInt8]) -> UInt64 {
        SHA256.hash(name).prefix(8).reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Adds notes, and then reads those on `items` and the device's latest sync run that has
    /// started at one of `ancestors`, which are the folders on a path from the top down.
    @discardableResult
    func send(
        _ notes: [SyncNote] = [], reading items: [ItemNumber] = [],
        below ancestors: [ItemNumber] = [], deadline: Instant
    ) async throws -> SyncNotesPage {
        let request = SyncNotesRequest(
            notes, reading: items, below: ancestors, in: self.drive, of: self.device)
        return try await self.cluster.syncNotes(request, deadline: deadline)
    }

    /// Notes this drive's part of a listing.
    ///
    /// - Parameters:
    ///   - folder: The listed folder, unless it is in another drive or was noted with an earlier
    ///     page.
    ///   - entries: The subfolders or mounts in the listing.
    ///   - roots: The folders at which the listing starts a run.
    /// - Returns: The ETags of those entries that have had a change refused below them.
    func noteListing(
        of folder: LocatedItem?, entries: [Item], startingRunsAt roots: [Item], deadline: Instant
    ) async throws -> [DriveItem: String] {
        let listed = folder.map { [SyncNote.listed(ItemState($0.item), ancestors: $0.ancestors)] }
        guard listed != nil || !entries.isEmpty else { return [:] }
        let page = try await self.send(
            listed ?? [], reading: entries.map(\.number), deadline: deadline)
        let runs = roots.map {
            SyncNote.runStarted(SyncRun(start: page.position, change: $0.change), at: $0.number)
        }
        if !runs.isEmpty { try await self.send(runs, deadline: deadline) }
        var etags: [DriveItem: String] = [:]
        for (entry, notes) in zip(entries, page.items) {
            guard let refusal = notes.refusal else { continue }
            etags[DriveItem(entry.number, in: self.drive)] = "\(entry.davETag)-r\(refusal)"
        }
        return etags
    }
}
