import IORuntime
import Primitives

/// What to sync.
@Memberwise package struct SyncOptions: Sendable {
    /// The local folder. It counts as not mounted unless it contains the folder `.holdfast`, which
    /// is empty before the first sync.
    package var folder: String
    /// The remote folder: `DRIVE[/PATH]`, `ID[/PATH]`, or a shared folder's name.
    package var remotePath: String
    /// Its ID, if the session is limited to it, and so may be unable to follow `remotePath`.
    package var remoteID: String?
    /// The relative paths that stay only on the server (selective sync).
    package var excludedPaths: [String] = []
    /// The machine's name, which labels its conflict copies.
    package var hostName = "localhost"
    /// Receives events, on any thread.
    package var log: @Sendable (SyncEvent) -> Void = { _ in }
    /// Durably replaces excluded paths whose folders have moved, given by old path. It may block.
    package var moveExclusions: @Sendable ([String: String]) throws(FileError) -> Void = { _ in }
    /// Whether accepted shares and team drives appear at the top of the folder.
    package var includesShares = false
    /// The limit of the local trash, however large the disk is.
    package var maxTrashBytes: UInt64 = 100_000_000_000
    /// Overrides `RemoteFolder.pageItems`, so that a test can have a long pass with few items.
    package var pageItems: Int?
}
