import Cryptography
import HTTPTransport
import IORuntime
import Primitives
import Synchronization

extension FileClient {
    /// Uploads a stream of unknown length, such as a pipe. Buffers one part per job for retries. A
    /// stream can't be resumed, so the object is stored completely or not at all. For another's
    /// drive, a stream of several parts is buffered in the state directory.
    ///
    /// - Parameter read: Returns `count` bytes, fewer only at the end, and none after that.
    /// - Throws: `.streamTooLong` if the stream needs too many parts, or the error of `read`.
    package func put(
        readingFrom read:
            @escaping @Sendable (_ count: Int) async throws(FileClientError) -> [UInt8],
        as object: RemotePath, progress: TransferProgress = TransferProgress()
    ) async throws(FileClientError) {
        let partBytes = self.options.partBytes ?? PartPlan.defaultPartBytes
        let first = try await read(Int(partBytes))
        progress.found(files: 1, bytes: UInt64(first.count))
        if first.count < Int(partBytes) {
            progress.foundAll()
            try await self.store(of: object).put(bytes: first, as: object)
            progress.moved(first.count)
        } else if let object = object.overS3 {
            try await StreamUpload(self, object, progress).run(first, Int(partBytes), read)
        } else if let directory = self.options.stateDirectory {
            // The files API needs the size in advance.
            let file = try await self.environment.unnamedFile(in: directory)
            var piece = first
            while !piece.isEmpty {
                try await self.environment.onDisk { [piece] () throws(FileError) in
                    try file.write(piece, at: file.sizeBytes())
                }
                piece = piece.count < Int(partBytes) ? [] : try await read(Int(partBytes))
                progress.found(files: 0, bytes: UInt64(piece.count))
            }
            progress.foundAll()
            try await DriveStore(client: self).put(
                file, at: object.description, nil, as: object, UploadAttributes(), progress)
        } else {
            throw .streamTooLong(object, limitBytes: partBytes)
        }
        progress.finished()
    }

    /// Aborts the stream uploads in progress, which can't be resumed. Call it before exiting;
    /// otherwise the cluster deletes them after a week.
    package func abortStreams() async {
        for upload in self.streamedUploads.withLock({ $0 }).values.sorted(by: { $0.id < $1.id }) {
            await upload.abandon()
        }
    }
}

/// A multipart upload whose parts are read as they are sent.
private final class StreamUpload: Sendable {
    private let client: FileClient
    private let object: RemotePath
    private let progress: TransferProgress
    private let parts = Mutex<[(part: UploadedPart, hash: [UInt8])]>([])

    init(_ client: FileClient, _ object: RemotePath, _ progress: TransferProgress) {
        self.client = client
        self.object = object
        self.progress = progress
    }

    func run(
        _ first: [UInt8], _ partBytes: Int,
        _ read: @Sendable (Int) async throws(FileClientError) -> [UInt8]
    ) async throws(FileClientError) {
        let upload = try await self.client.objects.openUpload(
            of: self.object, partBytes: UInt64(partBytes))
        self.client.streamedUploads.withLock { $0[upload.id] = upload }
        defer { self.client.streamedUploads.withLock { $0[upload.id] = nil } }
        do throws(FileClientError) {
            try await self.sendParts(of: upload, first, partBytes, read)
            let done = self.parts.withLock { $0 }.sorted { $0.part.number < $1.part.number }
            try await upload.complete(
                done.map(\.part),
                checksum: PartsDigest<SHA256>.joined(done.map(\.hash), Base64.encode))
        } catch {
            await upload.abandon()
            throw error
        }
    }

    private func sendParts(
        of upload: MultipartUpload, _ first: [UInt8], _ partBytes: Int,
        _ read: @Sendable (Int) async throws(FileClientError) -> [UInt8]
    ) async throws(FileClientError) {
        let stop = TransferStop()
        let jobs = self.client.slots.count
        await withTaskGroup(of: Void.self) { group in
            var piece = first
            var number = 0
            while !piece.isEmpty, stop.error == nil {
                number += 1
                guard number <= PartPlan.maxParts else {
                    let limit = UInt64(partBytes) * PartPlan.maxParts
                    return stop.end(with: .streamTooLong(self.object, limitBytes: limit))
                }
                if number > jobs { await group.next() }
                let (bytes, part) = (piece, number)
                group.addTask {
                    do throws(FileClientError) {
                        try await self.send(bytes, as: part, of: upload)
                    } catch {
                        stop.end(with: error)
                    }
                }
                guard piece.count == partBytes else { break }
                do throws(FileClientError) { piece = try await read(partBytes) } catch {
                    return stop.end(with: error)
                }
                self.progress.found(files: 0, bytes: UInt64(piece.count))
            }
            self.progress.foundAll()
        }
        if let failure = stop.error { throw failure }
    }

    private func send(
        _ bytes: [UInt8], as number: Int, of upload: MultipartUpload
    ) async throws(FileClientError) {
        let hash = SHA256.hash(bytes)
        let sha256 = Base64.encode(hash)
        let etag = try await upload.put(
            part: number, hash, sizeBytes: UInt64(bytes.count), subject: self.object.description
        ) { .bytes(bytes) }
        self.progress.moved(bytes.count)
        let part = UploadedPart(
            number: number, etag: etag, sizeBytes: UInt64(bytes.count), sha256: sha256)
        self.parts.withLock { $0.append((part, hash)) }
    }
}
