import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

extension DriveAccess {
    /// How often a request checks whether another has generated its thumbnails.
    private static let attemptPollInterval: Duration = .milliseconds(20)

    /// Generates the thumbnails of uploaded files until the task is cancelled: one file at a time,
    /// and only while its uploader is requesting none. A failure is left to the file's first view.
    package func generateThumbnailsAhead(on loop: any EventLoop) async {
        let isBusy = { (uploader: Tenant) in self.thumbnails.slots.held(by: uploader) > 0 }
        await self.newFiles.forEach(on: loop, unless: isBusy) { file in
            do {
                let deadline = self.objects.callDeadline
                let drive = try await self.open(file.drive, deadline: deadline)
                guard let owner = UserName(drive.bucket.owner.text) else { return }
                let query = ThumbnailQuery(
                    of: ItemPath(from: file.number), in: file.drive, for: owner)
                guard case .missing(let found) = try await self.query(query, deadline: deadline)
                else { return }
                try await self.generateThumbnails(
                    of: found, in: file.drive, on: loop, startingBy: deadline)
            } catch { return }
        }
    }

    /// Waits for a process, and generates the thumbnails unless another request has done so.
    ///
    /// A request joins only an attempt that is running, never one that waits in another's queue.
    fileprivate func generateThumbnails(
        of file: FoundObject, in drive: BucketName, on loop: any EventLoop,
        startingBy deadline: Instant
    ) async throws {
        let (slots, attempts) = (self.thumbnails.slots, self.thumbnails.attempts)
        let content = ThumbnailAttempts.Content(drive: drive, manifest: file.head.manifest)
        while true {
            switch attempts.stage(of: content, at: loop.now) {
            case .finished: return
            case .failed: throw ThumbnailDecoder.failure
            case .running:
                guard loop.now < deadline, !Task.isCancelled, !TenantContext.current.isAbandoned()
                else { throw OverloadError(.thumbnails) }
                do { try await loop.sleep(for: Self.attemptPollInterval) } catch {}
            case nil:
                guard let slot = await slots.take(1, on: loop, by: deadline) else {
                    throw OverloadError(.thumbnails)
                }
                defer { slots.release(slot) }
                guard attempts.begin(content, at: loop.now) else { continue }
                var stage: ThumbnailAttempts.Stage?
                defer { attempts.end(content, as: stage, at: loop.now) }
                // The result is kept even if the client stops waiting for it.
                stage = try await TenantContext.current.detached.run {
                    try await self.attempt(file, in: drive, releasing: slot, on: loop)
                }
            }
        }
    }

    /// Decodes a file, releases the process, and stores the result.
    private func attempt(
        _ file: FoundObject, in drive: BucketName, releasing slot: FairBudget.Ticket,
        on loop: any EventLoop
    ) async throws -> ThumbnailAttempts.Stage {
        let began = loop.now
        let reader = try await self.objects.read(
            file, in: drive, on: loop, deadline: self.objects.callDeadline)
        let result = try await self.thumbnails.decode(reader)
        self.thumbnails.slots.release(slot, charging: Int((loop.now - began) / .milliseconds(1)))
        if case .failed = result { return .failed }
        guard case .decoded(let images, let taken) = result else { return .finished }
        let thumbnails = try await self.write(images, in: drive, on: loop)
        _ = try await self.objects.metadata.submit(
            StoreThumbnail(thumbnails, taken: taken, of: file.head.manifest, in: drive),
            deadline: self.objects.callDeadline)
        return .finished
    }

    private func write(
        _ images: [[UInt8]], in drive: BucketName, on loop: any EventLoop
    ) async throws -> NewThumbnail? {
        guard let largest = images.last else { return nil }
        guard let etag = ObjectETag(Hex.encode(SHA256.hash(largest).prefix(16))) else {
            throw AccessError.broken("a thumbnail's hash is not a valid ETag")
        }
        let deadline = self.objects.callDeadline
        let bucket = try await self.objects.buckets.open(drive, deadline: deadline)
        let content = try await self.objects.bodies.write(
            chunks: images, in: bucket, on: loop, deadline: deadline)
        return NewThumbnail(
            size: images.reduce(0) { $0 + UInt64($1.count) }, etag: etag,
            contentType: largest.starts(with: "RIFF".utf8) ? "image/webp" : "image/jpeg", content)
    }
}

extension DriveHandle {
    /// Returns a file's thumbnail, or `nil` if it can't have one. If it is missing, all sizes are
    /// generated and stored with the file's content.
    ///
    /// - Parameter version: The version, or `nil` for the current one.
    package func thumbnail(
        of path: ItemPath, size: ThumbnailSize = .small, version: VersionID? = nil,
        on loop: any EventLoop
    ) async throws -> FoundObject? {
        let query = ThumbnailQuery(
            of: path, size: size, version: version, in: self.name, for: self.subject)
        var found = try await self.query(query)
        if case .missing(let file) = found {
            try await self.access.withoutRequest.generateThumbnails(
                of: file, in: self.name, on: loop, startingBy: self.deadline())
            found = try await self.query(query)
        }
        if case .stored(let thumbnail) = found { return thumbnail }
        return nil
    }
}
