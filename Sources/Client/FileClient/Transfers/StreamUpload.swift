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
            try await StreamUpload(client: self, object: object, progress: progress).run(
                first, Int(partBytes), read)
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
private struct StreamUpload: Sendable {
    let client: FileClient
    let object: RemotePath
    let progress: TransferProgress

    func run(
        _ first: [UInt8], _ partBytes: Int,
        _ read: @Sendable (Int) async throws(FileClientError) -> [UInt8]
    ) async throws(FileClientError) {
        let upload = try await self.client.objects.openUpload(
            of: self.object, partBytes: UInt64(partBytes))
        self.client.streamedUploads.withLock { $0[upload.id] = upload }
        defer { self.client.streamedUploads.withLock { $0[upload.id] = nil } }
        do { try await upload.complete(self.sendParts(of: upload, first, partBytes, read)) } catch {
            await upload.abandon()
            throw error
        }
    }

    private func sendParts(
        of upload: MultipartUpload, _ first: [UInt8], _ partBytes: Int,
        _ read: @Sendable (Int) async throws(FileClientError) -> [UInt8]
    ) async throws(FileClientError) -> [UploadedPart] {
        let stop = TransferStop()
        let parts = Mutex<[UploadedPart]>([])
        let keep: @Sendable (UploadedPart) -> Void = { part in parts.withLock { $0.append(part) } }
        let jobs = self.client.permits.count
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
                group.addTask { [piece, number] in
                    do throws(FileClientError) {
                        let part = try await upload.put(
                            part: number, SHA256.hash(piece), sizeBytes: UInt64(piece.count),
                            subject: self.object.description
                        ) { .bytes(piece) }
                        self.progress.moved(piece.count)
                        keep(part)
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
        return parts.withLock { $0 }.sorted { $0.number < $1.number }
    }
}
