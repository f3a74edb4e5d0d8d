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
    private var offset: UInt64

    /// The read error that ended the last attempt, if any.
    private(set) var error: FileError?

    init(
        _ file: any File, _ range: Range<UInt64>, _ environment: any Environment,
        _ progress: TransferProgress
    ) {
        self.file = file
        self.range = range
        self.environment = environment
        self.progress = progress
        self.offset = range.lowerBound
    }

    var sizeBytes: UInt64 { self.range.upperBound - self.range.lowerBound }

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
        return .stream(length: self.sizeBytes) { try await self.next() }
    }

    /// Subtracts the bytes of a failed attempt from the progress.
    func rollBack() {
        self.progress.rolledBack(self.offset - self.range.lowerBound)
        self.offset = self.range.lowerBound
    }

    private func next() async throws(FileError) -> ArraySlice<UInt8>? {
        guard self.offset < self.range.upperBound else { return nil }
        let (file, offset, count) = (self.file, self.offset, self.pieceBytes(at: self.offset))
        do throws(FileError) {
            let piece = try await self.environment.blocking(.disk) {
                () throws(FileError) in try file.read(count, at: offset)
            }
            self.offset += UInt64(piece.count)
            self.progress.moved(piece.count)
            return piece.isEmpty ? nil : piece[...]
        } catch {
            self.error = error
            throw error
        }
    }

    private func pieceBytes(at position: UInt64) -> Int {
        Int(min(UInt64(TransferLimits.pieceBytes), self.range.upperBound - position))
    }
}
