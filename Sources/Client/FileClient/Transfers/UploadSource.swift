import Cryptography
import HTTPTransport
import IORuntime
import Primitives

/// A file as a replayable request body. It must be used by a single task.
final class UploadSource {
    enum Content {
        /// The content of a file that fits in one buffer, and its SHA-256. The file is closed.
        case whole([UInt8], hash: [UInt8])
        /// A larger file, which closes when its last reference is released.
        case file(FileSection)
    }

    let path: String
    let sizeBytes: UInt64
    let content: Content
    /// The file's status when it was opened.
    let status: FileStatus
    private let tally: PartTally
    /// The result of `hash`, once that has been called.
    private var knownHash: [UInt8]?

    /// Opens the file, and reads it if it is small.
    init(
        _ path: String, _ environment: any Environment, _ progress: TransferProgress
    ) async throws(FileClientError) {
        let (file, size, status, whole) = try await environment.onDisk {
            () throws(FileError) -> (any File, UInt64, FileStatus, ([UInt8], [UInt8])?) in
            let file = try environment.files.open(path, .read)
            let size = try file.sizeBytes()
            guard let status = try environment.files.status(path) else {
                throw .notFound(path: path)
            }
            guard size <= TransferBounds.pieceBytes else { return (file, size, status, nil) }
            let bytes = try file.read(Int(size), at: 0)
            file.close()
            return (file, UInt64(bytes.count), status, (bytes, SHA256.hash(bytes)))
        }
        let tally = PartTally(progress)
        (self.path, self.sizeBytes, self.status, self.tally) = (path, size, status, tally)
        self.content =
            whole.map { .whole($0, hash: $1) }
            ?? .file(FileSection(file, 0..<size, environment, tally))
    }

    /// Returns the SHA-256 of the content, reading the whole file if necessary.
    func hash() async throws(FileClientError) -> [UInt8] {
        switch self.content {
        case .whole(_, let hash): return hash
        case .file(let section):
            let hash = try await section.hash()
            self.knownHash = hash
            return hash
        }
    }

    /// Returns the body for a new attempt.
    func body() -> RequestBody {
        switch self.content {
        case .whole(let bytes, _):
            self.tally.restart(0..<self.sizeBytes)
            self.tally.moved(bytes.count, of: 0..<self.sizeBytes)
            return .bytes(bytes)
        case .file(let section):
            if self.knownHash == nil { section.digest = SHA256Digest() }
            return section.body()
        }
    }

    /// The checksums of the bytes that the last attempt sent. Only small files have an MD5.
    var sent: (sha256: [UInt8]?, md5: [UInt8]?) {
        switch self.content {
        case .whole(let bytes, let hash): (hash, MD5.hash(bytes))
        case .file(let section): (self.knownHash ?? section.digest?.finish(), nil)
        }
    }

    /// Runs the request that sends the file. If it fails, its bytes no longer count as progress.
    func send(in permits: TransferPermits, _ request: () async throws(FileClientError) -> Void)
        async throws(FileClientError)
    {
        do { try await permits.holding(request) } catch {
            self.tally.end(isWhole: false)
            guard case .file(let section) = self.content else { throw error }
            throw section.cause(of: error, path: self.path)
        }
    }
}
