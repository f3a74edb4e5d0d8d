import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import Primitives

/// A point-in-time copy of a state in `outgoing/`. All calls block.
struct Checkpoint: Sendable {
    let state: GroupState
    /// The state's applied index.
    let applied: LogIndex
    let truncated: LogAnchor
    let tables: RaftLogTables
    let files: any FileSystem
    let directory: String

    /// Creates the checkpoint and returns its last entry.
    func make() throws -> LogAnchor {
        // If the last applied entry has been truncated, the log no longer has it, and its anchor is
        // only in the metadata.
        let anchor =
            self.applied == self.truncated.index
            ? self.truncated
            : try self.tables.anchor(of: self.applied, in: self.state.group)
        guard let anchor else { throw SnapshotError.noAnchor(self.applied) }
        let parent = self.directory.lastByteIndex(of: "/").map { self.directory[..<$0] }
        try self.files.makeDirectoryDurably(String(parent ?? "."))
        try self.state.store.checkpoint(into: self.directory)
        return anchor
    }

    /// Reads every row of the checkpoint, and returns what is corrupt, if anything is. The files'
    /// checksums are computed here, so they would vouch for a flipped bit and pass it on.
    func findCorruption(with stores: any StoreFactory) throws(StoreError) -> String? {
        do throws(StoreError) {
            let store = try stores.openReadOnly(self.directory, GroupState.options)
            defer { store.close() }
            return try store.findCorruption()
        } catch {
            guard case .corrupt(let reason) = error else { throw error }
            return reason
        }
    }

    func names() throws -> [String] { try self.files.list(self.directory) }

    /// Reads a file to compute its size and checksum.
    func file(_ name: String) throws -> SnapshotManifest.File {
        let (size, checksum) = try self.files.checksum(of: "\(self.directory)/\(name)")
        return SnapshotManifest.File(name: name, sizeBytes: size, checksum: checksum)
    }
}

/// An error from creating, fetching or installing a snapshot.
enum SnapshotError: Error, Equatable, Sendable {
    case noAnchor(LogIndex)
    case otherState
    case corrupt(String)
    /// A file's checksum is still wrong after it was fetched again.
    case checksum(file: String)
    case fenced
    case unconfirmedHistory
    case superseded
    case stopped
}

extension SnapshotError: CustomStringConvertible {
    var description: String {
        switch self {
        case .noAnchor(let index): "entry \(index) is not in the log"
        case .otherState: "the snapshot does not match the offer"
        case .corrupt(let reason): "the state is corrupt: \(reason)"
        case .checksum(let file): "checksum mismatch in \(file)"
        case .fenced: "the replica is fenced"
        case .unconfirmedHistory: "the voters haven't confirmed the entries that it would replace"
        case .superseded: "a newer snapshot was offered"
        case .stopped: "the node is stopping"
        }
    }
}

extension FileSystem {
    /// Returns a file's size and CRC-32C. Blocking.
    func checksum(of path: String) throws(FileError) -> (sizeBytes: UInt64, checksum: UInt32) {
        let file = try self.open(path, .read)
        defer { file.close() }
        var checksum: UInt32 = 0
        var offset: UInt64 = 0
        while true {
            let bytes = try file.read(SnapshotFormat.maxPieceBytes, at: offset)
            checksum = CRC32C.of(bytes, after: checksum)
            offset += UInt64(bytes.count)
            if bytes.count < SnapshotFormat.maxPieceBytes { return (offset, checksum) }
        }
    }
}
