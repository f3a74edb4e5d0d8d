import Primitives

/// A remote folder at one moment.
package struct FolderState: Equatable, Sendable {
    /// The position in the change feed.
    package var cursor: String
    /// The number of the last change to the folder or to anything below it.
    package var change: UInt64
    package var totals: FolderTotals
    package var isWritable: Bool
    /// The edge's clock when it answered.
    package var serverTime: Timestamp

    package init(
        cursor: String, change: UInt64, totals: FolderTotals, isWritable: Bool,
        serverTime: Timestamp
    ) {
        self.cursor = cursor
        self.change = change
        self.totals = totals
        self.isWritable = isWritable
        self.serverTime = serverTime
    }
}

/// The result of reading the change feed to its end.
package enum ChangePass: Equatable, Sendable {
    case changes([RemoteEvent], FolderState)
    /// The history is the same, but the cursor is too old. The caller must list the folder again.
    case expired
    /// The drive was restored from a backup, so the cursor's history is lost.
    case restored
}

/// A change below a remote folder.
package enum RemoteEvent: Equatable, Sendable {
    case changed(RemoteItem)
    /// The item was deleted or moved out of the folder. Its contents go with it, unless they are
    /// reported elsewhere.
    case left(UInt64)
}

package struct TreeDigest: Equatable, Sendable {
    package init() {}
    package mutating func add(number: UInt64, parent: UInt64, name: String, version: String?) {}
}

package final class RemoteWatcher: Sendable {
    package init(_ folder: RemoteFolder) {}
    package func wait(after change: UInt64, isActive: Bool) async {}
    package func close() {}
}

extension RemoteFolder {
    package static func open(
        _ path: String, createsMissing: Bool, client: FileClient
    ) async throws(FileClientError) -> RemoteFolder { throw .cancelled }

    package func items(
        below folder: UInt64, _ take: ([RemoteItem]) async -> Void
    ) async throws(FileClientError) -> FolderState { throw .cancelled }

    package func changes(
        since cursor: String, isKnown: (UInt64) async -> Bool
    ) async throws(FileClientError) -> ChangePass { throw .cancelled }

    package func digest() async throws(FileClientError) -> (digest: TreeDigest, change: UInt64)? {
        throw .cancelled
    }

    package func contentHashes(
        ofVersionsOf file: UInt64
    ) async throws(FileClientError) -> [(version: String, hash: [UInt8]?)] { throw .cancelled }

    package func isRevoked() async throws(FileClientError) -> Bool { throw .cancelled }
}
