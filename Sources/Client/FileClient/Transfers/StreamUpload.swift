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
            let upload = try await self.objects.openUpload(of: object, partBytes: partBytes)
            self.streamedUploads.withLock { $0[upload.id] = upload }
            defer { self.streamedUploads.withLock { $0[upload.id] = nil } }
            try await StreamUpload(
                client: self, upload: upload, tally: PartTally(progress, isResumable: false),
                partBytes: partBytes, read: read, last: first
            ).sendParts()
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
private struct StreamUpload: PartUpload {
    typealias Part = (number: Int, bytes: [UInt8])

    let client: FileClient
    let upload: MultipartUpload
    let tally: PartTally
    let partBytes: UInt64
    let read: @Sendable (Int) async throws(FileClientError) -> [UInt8]
    /// The bytes that were read last. The first part is read before the upload begins.
    var last: [UInt8]
    var partCount = 0

    var isResumable: Bool { false }

    mutating func nextPart() async throws(FileClientError) -> Part? {
        if self.partCount > 0 {
            // A short part is the last. Another read would make a terminal wait for more input.
            self.last =
                self.last.count < self.partBytes ? [] : try await self.read(Int(self.partBytes))
            self.tally.progress.found(files: 0, bytes: UInt64(self.last.count))
        }
        guard !self.last.isEmpty else {
            self.tally.progress.foundAll()
            return nil
        }
        self.partCount += 1
        guard self.partCount <= PartPlan.maxParts else {
            throw .streamTooLong(self.upload.object, limitBytes: self.partBytes * PartPlan.maxParts)
        }
        return (self.partCount, self.last)
    }

    func send(_ part: Part) async throws(FileClientError) -> UploadedPart {
        let uploaded = try await self.upload.put(
            part: part.number, SHA256.hash(part.bytes), sizeBytes: UInt64(part.bytes.count),
            subject: self.upload.object.description
        ) { .bytes(part.bytes) }
        self.tally.progress.moved(part.bytes.count)
        return uploaded
    }

    func complete(_ parts: [UploadedPart]) async throws(FileClientError) {
        try await self.upload.complete(parts)
    }

    func abort() async { await self.upload.abandon() }
}
