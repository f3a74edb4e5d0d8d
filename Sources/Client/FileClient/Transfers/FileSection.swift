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
    private let progress: TransferProgress
    private let expected: ContentCheck
    private var offset: UInt64
    private var check = ContentCheck.none

    private struct Mismatch: Error {}

    /// The read error that ended the last attempt, if any.
    private(set) var error: FileError?
    /// The running hash of the current attempt. It is computed only if the caller sets one.
    var digest: SHA256Digest?

    /// - Parameter check: If the bytes fail it, the body fails before its last piece.
    init(
        _ file: any File, _ range: Range<UInt64>, _ environment: any Environment,
        _ progress: TransferProgress, _ check: ContentCheck = .none
    ) {
        self.file = file
        self.range = range
        self.environment = environment
        self.progress = progress
        self.expected = check
        self.offset = range.lowerBound
    }

    var sizeBytes: UInt64 { self.range.upperBound - self.range.lowerBound }
    /// The bytes of the current attempt that the progress includes.
    var countedBytes: UInt64 { self.offset - self.range.lowerBound }

    /// Reads the whole range and returns its SHA-256. If the file has shrunk, sending reports that.
    func hash() async throws(FileClientError) -> [UInt8] {
        let (file, range) = (self.file, self.range)
        return try await self.environment.onDisk { () throws(FileError) in try file.sha256(range) }
    }

    /// Returns the body for a new attempt.
    func body() -> RequestBody {
        self.rollBack()
        self.error = nil
        self.check = self.expected
        return .stream(length: self.sizeBytes) { try await self.next() }
    }

    /// Subtracts the bytes of a failed attempt from the progress.
    func rollBack() {
        self.progress.rolledBack(self.countedBytes)
        self.offset = self.range.lowerBound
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
        self.progress.moved(piece.count)
        if self.offset == self.range.upperBound, self.check.mismatch != nil { throw Mismatch() }
        return piece.isEmpty ? nil : piece[...]
    }
}
