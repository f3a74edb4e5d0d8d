import Cryptography
import HTTPTransport
import IORuntime
import Primitives

/// A byte range of a file as a replayable request body, with one buffer in memory at a time. It
/// must be used by a single task.
final class FileSection {
    let file: any File
    private let range: Range<UInt64>
    private let environment: any Environment
    private let tally: PartTally
    private let expected: ContentCheck
    private var offset: UInt64
    private var check = ContentCheck.none
    /// The read error that ended the last attempt, if any.
    private var error: FileError?

    private struct Mismatch: Error {}

    /// The running hash of the current attempt. It is computed only if the caller sets one.
    var digest: SHA256Digest?

    /// - Parameter check: If the bytes fail it, the body fails before its last piece.
    init(
        _ file: any File, _ range: Range<UInt64>, _ environment: any Environment,
        _ tally: PartTally, _ check: ContentCheck = .none
    ) {
        self.file = file
        self.range = range
        self.environment = environment
        self.tally = tally
        self.expected = check
        self.offset = range.lowerBound
    }

    /// Reads the whole range and returns its SHA-256. If the file has shrunk, sending reports that.
    func hash() async throws(FileClientError) -> [UInt8] {
        let (file, range) = (self.file, self.range)
        return try await self.environment.onDisk { () throws(FileError) in try file.sha256(range) }
    }

    /// Returns the body for a new attempt.
    func body() -> RequestBody {
        self.tally.restart(self.range)
        (self.offset, self.error, self.check) = (self.range.lowerBound, nil, self.expected)
        return .stream(length: UInt64(self.range.count)) { try await self.next() }
    }

    /// Returns what to report after the request has failed with `error`.
    func cause(of error: FileClientError, path: String) -> FileClientError {
        if let cause = self.error { return .file(cause) }
        // With these, an edge says that the body didn't have the hash or length that we declared.
        let codes = ["XAmzContentSHA256Mismatch", "BadDigest", "IncompleteBody", "wrong-digest"]
        guard case .refused(let refusal, _) = error, codes.contains(refusal.code) else {
            return error
        }
        return .changedWhileSent(path: path)
    }

    private func next() async throws -> ArraySlice<UInt8>? {
        guard self.offset < self.range.upperBound else { return nil }
        let (file, offset, check, digest) = (self.file, self.offset, self.check, self.digest)
        let count = Int(min(UInt64(TransferBounds.pieceBytes), self.range.upperBound - offset))
        let piece: [UInt8]
        do throws(FileError) {
            (piece, self.check, self.digest) = try await self.environment.blocking(.disk) {
                () throws(FileError) -> ([UInt8], ContentCheck, SHA256Digest?) in
                let piece = try file.read(count, at: offset)
                var digest = digest
                digest?.update(piece)
                return (piece, check.updated(with: piece), digest)
            }
        } catch {
            self.error = error
            throw error
        }
        self.offset += UInt64(piece.count)
        self.tally.moved(piece.count, of: self.range)
        if self.offset == self.range.upperBound, self.check.mismatch != nil { throw Mismatch() }
        return piece.isEmpty ? nil : piece[...]
    }
}
