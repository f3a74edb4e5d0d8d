// SyncAgent keeps a local folder equal to a folder in a drive.

import FileClient
import IORuntime
import OrderedStorage

/// What to sync.
package struct SyncOptions: Sendable {
    /// The local folder, which must exist.
    package var folder: String
    /// The remote folder: `DRIVE[/PATH]`, `ID[/PATH]`, or a shared folder's name.
    package var remotePath: String
    /// The relative paths that stay only on the server (selective sync).
    package var excludedPaths: [String]
    /// Whether to create `.holdfast` and the remote folder if this is the first sync. Otherwise a
    /// missing `.holdfast` means that the folder is not mounted.
    package var mayInitialize: Bool
    /// Receives events, on any thread.
    package var log: @Sendable (SyncEvent) -> Void

    package init(
        folder: String, remotePath: String, excludedPaths: [String] = [],
        mayInitialize: Bool = false, log: @escaping @Sendable (SyncEvent) -> Void = { _ in }
    ) {
        self.folder = folder
        self.remotePath = remotePath
        self.excludedPaths = excludedPaths
        self.mayInitialize = mayInitialize
        self.log = log
    }
}

/// Syncs one folder.
package final class SyncAgent: Sendable {
    package init(
        _ environment: any Environment, loop: any EventLoop, client: FileClient,
        stores: any StoreFactory, options: SyncOptions
    ) {}
    package func run() async {}
    package func runOnce() async -> SyncStatus { self.status }
    package var status: SyncStatus { SyncStatus() }
    package func confirmDeletions() {}
    package func restoreDeletions() {}
    package func verify() {}
}
