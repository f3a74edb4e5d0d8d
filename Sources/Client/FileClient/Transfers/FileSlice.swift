import Cryptography
import HTTPTransport
import IORuntime
import Primitives

/// A range of a file as the body of a request, for any number of attempts. One piece is in memory
/// at a time. Only one task may use it.
final class FileSlice {
    private let file: any File
    private let range: Range<UInt64>
    private let environment: any Environment
    private let progress: TransferProgress
    private var offset: UInt64

    /// Why the file ended the last attempt's body early; nil if it did not.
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

    /// The SHA-256 of the bytes as they are now; reads all of them.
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
            // The file is shorter than when it was opened. Sending it will report that.
            guard read > 0 else { break }
            position += UInt64(read)
            digest = after
        }
        return digest.finish()
    }

    /// The body for a new attempt.
    func body() -> RequestBody {
        self.takeBack()
        self.error = nil
        return .stream(length: self.sizeBytes) { try await self.next() }
    }

    /// Subtracts the bytes of a failed attempt from the progress.
    func takeBack() {
        self.progress.takenBack(self.offset - self.range.lowerBound)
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
        Int(min(UInt64(TransferBounds.pieceBytes), self.range.upperBound - position))
    }
}
