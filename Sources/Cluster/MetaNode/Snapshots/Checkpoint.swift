import ClusterClient
import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives

/// A copy of a state, made below `outgoing/`. All calls block.
struct Checkpoint: Sendable {
    let state: GroupState
    /// The last entry that the state has applied.
    let applied: LogIndex
    let truncated: LogAnchor
    let tables: RaftLogTables
    let files: any FileSystem
    let directory: String

    /// Copies the state. Returns the entry that the copy ends with.
    func make() throws(SnapshotError) -> LogAnchor {
        let anchor: LogAnchor?
        do throws(RaftLogTables.Failure) {
            anchor =
                self.applied == self.truncated.index
                ? self.truncated
                : try self.tables.anchor(of: self.applied, in: self.state.group)
        } catch { throw .log(error) }
        guard let anchor else { throw .noAnchor(self.applied) }
        do throws(FileError) {
            let parent = self.directory.lastByteIndex(of: "/").map { self.directory[..<$0] }
            try self.files.makeDirectoryDurably(String(parent ?? "."))
        } catch { throw .file(error) }
        do throws(StoreError) { try self.state.store.checkpoint(into: self.directory) } catch {
            throw .store(error)
        }
        return anchor
    }

    func names() throws(SnapshotError) -> [String] {
        do throws(FileError) { return try self.files.list(self.directory) } catch {
            throw .file(error)
        }
    }

    /// Reads the whole file.
    func file(_ name: String) throws(SnapshotError) -> SnapshotManifest.File {
        do throws(FileError) {
            let (size, checksum) = try self.files.checksum(of: "\(self.directory)/\(name)")
            return SnapshotManifest.File(name: name, sizeBytes: size, checksum: checksum)
        } catch { throw .file(error) }
    }
}

/// Why a state could not be copied or fetched.
enum SnapshotError: Error, Equatable, Sendable {
    case store(StoreError)
    case file(FileError)
    case log(RaftLogTables.Failure)
    /// The state's last entry is not in the log.
    case noAnchor(LogIndex)
    /// The node that holds the copy refused, or could not be reached for too long.
    case call(CallError)
    case malformed(FormatError)
    /// The manifest describes another state than the one that was offered.
    case otherState
    /// A file still has the wrong checksum after it was fetched again.
    case checksum(file: String)
    /// A majority contradicts the state that was copied.
    case fenced
    /// The leader offered a newer state.
    case superseded
    /// The node stops.
    case stopped
}

extension FileSystem {
    /// The size of a file and the CRC-32C of all its bytes. Blocking.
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
