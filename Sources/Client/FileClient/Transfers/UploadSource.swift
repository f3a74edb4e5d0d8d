import Cryptography
import HTTPTransport
import IORuntime
import Primitives

/// A file as a replayable request body. It must be used by a single task.
final class UploadSource {
    let sizeBytes: UInt64
    let content: Content
    /// The file's status when it was opened.
    let status: FileStatus
    private let environment: any Environment
    private let progress: TransferProgress
    private var offset: UInt64 = 0
    /// The running hash of the current attempt, if the hash wasn't known in advance.
    private var digest: SHA256Digest?

    /// The read error that ended the last attempt, if any.
    private var error: FileError?
    /// The SHA-256 of the content, or `nil` for a large file until `hash` is called.
    private var knownHash: [UInt8]?

    enum Content: Sendable {
        /// The content of a file that fits in one buffer. The file is already closed.
        case whole([UInt8])
        /// A larger file, which closes when its last reference is released.
        case file(any File)
    }

    private struct Opened: Sendable {
        let content: Content
        let status: FileStatus
        let sizeBytes: UInt64
        let sha256: [UInt8]?
    }

    /// Opens the file, and reads it if it is small.
    init(
        _ path: String, _ environment: any Environment, _ progress: TransferProgress
    ) async throws(FileClientError) {
        let files = environment.files
        let opened = try await environment.onDisk { () throws(FileError) -> Opened in
            let file = try files.open(path, .read)
            let size = try file.sizeBytes()
            guard let status = try files.status(path) else { throw .notFound(path: path) }
            guard size <= UInt64(TransferBounds.pieceBytes) else {
                return Opened(
                    content: .file(file), status: status, sizeBytes: size, sha256: nil)
            }
            let bytes = try file.read(Int(size), at: 0)
            file.close()
            return Opened(
                content: .whole(bytes), status: status, sizeBytes: UInt64(bytes.count),
                sha256: SHA256.hash(bytes))
        }
        self.content = opened.content
        self.status = opened.status
        self.sizeBytes = opened.sizeBytes
        self.knownHash = opened.sha256
        self.environment = environment
        self.progress = progress
    }

    /// Returns the SHA-256 of the content, reading the whole file if necessary.
    func hash() async throws(FileError) -> [UInt8] {
        if let hash = self.knownHash { return hash }
        let file: any File
        switch self.content {
        case .whole(let bytes): return SHA256.hash(bytes)
        case .file(let open): file = open
        }
        let hash = try await FileSlice(file, 0..<self.sizeBytes, self.environment, self.progress)
            .hash()
        self.knownHash = hash
        return hash
    }

    /// Returns the body for a new attempt.
    func body() -> RequestBody {
        self.progress.rolledBack(self.offset)
        self.offset = 0
        self.error = nil
        if case .whole(let whole) = self.content {
            self.offset = self.sizeBytes
            self.progress.moved(whole.count)
            return .bytes(whole)
        }
        self.digest = self.knownHash == nil ? SHA256Digest() : nil
        return .stream(length: self.sizeBytes) { try await self.next() }
    }

    /// The SHA-256 of the bytes that the last attempt sent.
    var sentHash: [UInt8]? { self.knownHash ?? self.digest?.finish() }

    /// The MD5 of the content, for small files only.
    var sentMD5: [UInt8]? {
        if case .whole(let whole) = self.content { MD5.hash(whole) } else { nil }
    }

    /// Runs the request that sends the file. If it fails, its bytes no longer count as progress.
    func send(in slots: TransferSlots, _ request: () async throws(FileClientError) -> Void)
        async throws(FileClientError)
    {
        do throws(FileClientError) { try await slots.holding(request) } catch {
            self.progress.rolledBack(self.offset)
            throw self.error.map { .file($0) } ?? error
        }
    }

    private func next() async throws(FileError) -> ArraySlice<UInt8>? {
        guard case .file(let file) = self.content, self.offset < self.sizeBytes else { return nil }
        let count = Int(min(UInt64(TransferBounds.pieceBytes), self.sizeBytes - self.offset))
        let (offset, before) = (self.offset, self.digest)
        do throws(FileError) {
            let (piece, after) = try await self.environment.blocking(.disk) {
                () throws(FileError) -> ([UInt8], SHA256Digest?) in
                let piece = try file.read(count, at: offset)
                var digest = before
                digest?.update(piece)
                return (piece, digest)
            }
            self.digest = after
            self.offset += UInt64(piece.count)
            self.progress.moved(piece.count)
            return piece.isEmpty ? nil : piece[...]
        } catch {
            self.error = error
            throw error
        }
    }
}
