/// What to sync.
package struct SyncOptions: Sendable {
    /// The local folder. It counts as not mounted unless it contains the folder `.holdfast`, which
    /// is empty before the first sync.
    package var folder: String
    /// The remote folder: `DRIVE[/PATH]`, `ID[/PATH]`, or a shared folder's name.
    package var remotePath: String
    /// The relative paths that stay only on the server (selective sync).
    package var excludedPaths: [String]
    /// The limit of the local trash, however large the disk is.
    package var maxTrashBytes: UInt64 = 100_000_000_000
    /// Receives events, on any thread.
    package var log: @Sendable (SyncEvent) -> Void

    package init(
        folder: String, remotePath: String, excludedPaths: [String] = [],
        log: @escaping @Sendable (SyncEvent) -> Void = { _ in }
    ) {
        self.folder = folder
        self.remotePath = remotePath
        self.excludedPaths = excludedPaths
        self.log = log
    }
}
