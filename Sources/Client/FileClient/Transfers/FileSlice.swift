import Cryptography
import HTTPTransport
import IORuntime
import Primitives

/// A byte range of a file as a replayable request body, with one buffer in memory at a time. It
/// must be used by a single task.
final class FileSlice {
    private let file: any File
    private let range: Range<UInt64>
    private let environment: any Environment
    private let progress: TransferProgress
    private let expected: ContentCheck
    private var offset: UInt64
    private var check = ContentCheck.none

    private struct Mismatch: Error {}

    /// The read error that ended the last attempt, if any.
    private(set) var error: FileError?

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

    /// Reads the whole range and returns its SHA-256.
    func hash() async throws(FileError) -> [UInt8] {
        var digest = SHA256Digest()
        var position = self.range.lowerBound
        while position < self.range.upperBound {
            let count = self.pieceBytes(at: position)
            let (file, offset, before) = (self.file, position, digest)
            let (read, after) = try await self.environment.blocking(.disk) {
                () throws(FileError) -> (Int, SHA256Digest) in
                let piece = try file.read(count, at: offset)
                var digest = before
                digest.update(piece)
                return (piece.count, digest)
            }
            // The file has shrunk since it was opened. Sending it will report that.
            guard read > 0 else { break }
            position += UInt64(read)
            digest = after
        }
        return digest.finish()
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
        let (file, offset, count) = (self.file, self.offset, self.pieceBytes(at: self.offset))
        let before = self.check
        let piece: [UInt8]
        do throws(FileError) {
            (piece, self.check) = try await self.environment.blocking(.disk) {
                () throws(FileError) -> ([UInt8], ContentCheck) in
                let piece = try file.read(count, at: offset)
                return (piece, before.updated(with: piece))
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

    private func pieceBytes(at position: UInt64) -> Int {
        Int(min(UInt64(TransferBounds.pieceBytes), self.range.upperBound - position))
    }
}
