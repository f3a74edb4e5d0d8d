import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

extension DriveAccess {
    /// How often the background work checks whether requests still need the processes.
    private static let idlePollInterval: Duration = .milliseconds(250)

    /// Generates the thumbnails of uploaded files until the task is cancelled: one file at a time,
    /// and only while no request is generating any. A failure is left to the file's first view.
    package func generateThumbnailsAhead(on loop: any EventLoop) async {
        while let file = await self.newFiles.next(on: loop) {
            while self.thumbnails.slots.held > 0 {
                do { try await loop.sleep(for: Self.idlePollInterval) } catch { return }
            }
            do {
                let deadline = self.objects.callDeadline
                let drive = try await self.open(file.drive, deadline: deadline)
                guard let owner = UserName(drive.bucket.owner.text) else { continue }
                let query = ThumbnailQuery(
                    of: ItemPath(from: file.number), in: file.drive, for: owner)
                try await self.generateThumbnails(query, on: loop, startingBy: deadline)
            } catch { continue }
        }
    }

    /// Waits for a process, and generates the thumbnails if they are still missing then.
    fileprivate func generateThumbnails(
        _ query: ThumbnailQuery, on loop: any EventLoop, startingBy deadline: Instant
    ) async throws {
        guard let slot = await self.thumbnails.slots.take(1, on: loop, by: deadline) else {
            throw AccessError.overloaded
        }
        defer { self.thumbnails.slots.release(slot) }
        let found = try await self.query(query, deadline: self.objects.callDeadline)
        guard case .missing(let file) = found else { return }
        let reader = try await self.objects.read(
            file, in: query.drive, on: loop, deadline: self.objects.callDeadline)
        guard case .decoded(let images, let taken) = try await self.thumbnails.decode(reader)
        else { return }
        let thumbnails = try await self.write(images, in: query.drive, on: loop)
        _ = try await self.objects.metadata.submit(
            StoreThumbnail(thumbnails, taken: taken, of: file.head.manifest, in: query.drive),
            deadline: self.objects.callDeadline)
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
        if case .missing = found {
            // The result is kept even if the client has stopped waiting for it.
            try await self.access.withoutRequest.generateThumbnails(
                query, on: loop, startingBy: self.deadline())
            found = try await self.query(query)
        }
        if case .stored(let thumbnail) = found { return thumbnail }
        return nil
    }
}
