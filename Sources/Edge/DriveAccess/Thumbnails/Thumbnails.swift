import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives
import Synchronization

extension DriveAccess {
    /// How often a request checks whether another has generated its thumbnails.
    private static let attemptPollInterval: Duration = .milliseconds(20)
    /// How long background work on a file stands back for requests.
    private static let maxYield: Duration = .seconds(2)

    /// Generates thumbnails for which nobody waits yet.
    func generateThumbnailsAhead(
        _ query: ThumbnailQuery, on loop: any EventLoop
    ) async throws -> WorkVerdict {
        let limit = loop.now + Self.maxYield
        while self.thumbnails.slots.held > 0, loop.now < limit {
            try await loop.sleep(for: Self.attemptPollInterval)
        }
        guard case .missing(let file) = try await self.query(query, deadline: self.stepDeadline)
        else { return .done }
        return try await self.generateThumbnails(
            of: file, query, on: loop, startingBy: self.stepDeadline)
    }

    /// Waits for a process, and generates the thumbnails unless another request has done so.
    ///
    /// A request joins only an attempt that is running, never one that waits in another's queue.
    fileprivate func generateThumbnails(
        of file: FoundObject, _ query: ThumbnailQuery, on loop: any EventLoop,
        startingBy deadline: Instant
    ) async throws -> WorkVerdict {
        let (decoder, slots) = (self.thumbnails, self.thumbnails.slots)
        let content = ThumbnailDecoder.Content(drive: query.drive, manifest: file.head.manifest)
        func isMissing() async throws -> Bool {
            let found = try await self.query(query, deadline: self.stepDeadline)
            if case .missing = found { return true } else { return false }
        }
        while true {
            var hasJoined = false
            while decoder.running.withLock({ $0.contains(content) }) {
                guard loop.now < deadline, !Task.isCancelled, !TenantContext.current.isAbandoned()
                else { throw OverloadError(.thumbnails) }
                do { try await loop.sleep(for: Self.attemptPollInterval) } catch {}
                hasJoined = true
            }
            if hasJoined, try await !isMissing() { return .done }
            guard let slot = await slots.take(1, on: loop, by: deadline) else {
                throw OverloadError(.thumbnails)
            }
            defer { slots.release(slot) }
            guard decoder.running.withLock({ $0.insert(content).inserted }) else { continue }
            defer { decoder.running.withLock { _ = $0.remove(content) } }
            guard try await isMissing() else { return .done }
            // The result is kept even if the client stops waiting for it.
            return try await TenantContext.current.detached.run {
                try await self.attempt(file, in: query.drive, releasing: slot, on: loop)
            }
        }
    }

    /// Decodes a file, releases the process, and stores the result.
    private func attempt(
        _ file: FoundObject, in drive: BucketName, releasing slot: FairBudget.Ticket,
        on loop: any EventLoop
    ) async throws -> WorkVerdict {
        let began = loop.now
        let reader = try await self.objects.read(
            file, in: drive, on: loop, deadline: self.objects.callDeadline)
        let result = try await self.thumbnails.decode(reader, in: drive)
        self.thumbnails.slots.release(slot, charging: Int((loop.now - began) / .milliseconds(1)))
        if case .failed = result { return .failed }
        if case .blocked = result { return .blocked }
        guard case .decoded(let images, let details) = result else { return .impossible }
        func store() async throws -> StoreThumbnail.Outcome {
            let thumbnails = try await self.write(images, in: drive, on: loop)
            return try await self.objects.metadata.submit(
                StoreThumbnail(thumbnails, details: details, of: file.head.manifest, in: drive),
                deadline: self.objects.callDeadline)
        }
        let rule = self.objects.bodies.holderRule
        guard case .thumbnailUnusable = try await store() else { return .done }
        // The group may have learned of a drain before this edge.
        try await self.objects.bodies.agreeOnLayout(
            for: drive, on: loop, by: self.objects.callDeadline)
        if self.objects.bodies.holderRule != rule { _ = try await store() }
        return .done
    }

    private func write(
        _ images: [[UInt8]], in drive: BucketName, on loop: any EventLoop
    ) async throws -> NewThumbnail? {
        guard let largest = images.last else { return nil }
        let etag = ObjectETag(digest: Array(SHA256.hash(largest).prefix(16)))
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
            let verdict = try await self.access.withoutRequest.generateThumbnails(
                of: file, query, on: loop, startingBy: self.deadline())
            if verdict == .failed { throw ThumbnailDecoder.failure }
            found = try await self.query(query)
        }
        if case .stored(let thumbnail) = found { return thumbnail }
        return nil
    }
}
