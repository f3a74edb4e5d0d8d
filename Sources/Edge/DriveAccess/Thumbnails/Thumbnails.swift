import Catalog
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

extension DriveAccess {
    /// How long background work on a file stands back for requests.
    private static let maxYield: Duration = .seconds(2)

    /// Generates thumbnails for which nobody waits yet, or refreshes outdated ones.
    ///
    /// - Throws: `DecodeError` if there is no result to store.
    func generateThumbnailsAhead(_ query: ThumbnailQuery, on loop: any EventLoop) async throws {
        let limit = loop.now + Self.maxYield
        while self.thumbnails.permits.isContended, loop.now < limit {
            try await loop.sleep(for: Self.attemptPollInterval)
        }
        var query = query
        var found = try await self.query(query, deadline: self.stepDeadline)
        if case .stored = found {
            query.refreshes = true
            found = try await self.query(query, deadline: self.stepDeadline)
        }
        guard case .missing(let file) = found else { return }
        try await self.generateThumbnails(
            of: file.ignoringVerdict, query, isAhead: true, on: loop, startingBy: self.stepDeadline)
    }

    /// Generates the thumbnails, unless another request does so. If the query `refreshes`, the file
    /// has them already, and they are replaced only if their format is now decoded better.
    fileprivate func generateThumbnails(
        of file: FoundObject, _ query: ThumbnailQuery, isAhead: Bool, on loop: any EventLoop,
        startingBy deadline: Instant
    ) async throws {
        // The result is stored for all readers, even if this one leaves.
        let (drive, shared) = (query.drive, self.asSystem)
        let format = try await self.find(
            query.path, version: query.version, in: drive, for: query.subject, deadline: deadline
        ).item.format
        var (source, latestStart) = (file, deadline)
        if format.decoder == .office {
            // The conversion takes a permit of its own, and there may be only one.
            do {
                source = try await OfficeConversion.pdf(
                    of: file, format, in: drive, self, on: loop, startingBy: deadline)
            } catch {
                guard let reason = error as? DecodeError else { throw error }
                let result = ThumbnailDecoder.Result(error: reason)
                return try await shared.storeThumbnails(result, of: file, format, query, on: loop)
            }
            latestStart = self.stepDeadline
        }
        let content = ThumbnailDecoder.Content(drive: drive, manifest: file.head.manifest)
        try await self.decodeOnce(content, on: loop, startingBy: latestStart) {
            let found = try await self.query(query, deadline: self.stepDeadline)
            if case .missing = found { return true } else { return false }
        } work: { [source] permit in
            let began = loop.now
            let reader = try await ReadPermission(forSystemIn: drive, shared, on: loop).open(source)
            let result = try await self.thumbnails.decode(
                reader, named: format.decoder, wantsDetails: isAhead, in: drive)
            self.release(permit, after: loop.now - began)
            // A request stores nothing about an unknown format, since the file may be renamed.
            guard result != nil || isAhead else { return }
            try await shared.storeThumbnails(
                result ?? ThumbnailDecoder.Result(), of: file, format, query, on: loop)
        }
    }

    /// Stores a result. If its error isn't final, stores any new details, and throws the error.
    private func storeThumbnails(
        _ result: ThumbnailDecoder.Result, of file: FoundObject, _ format: FileFormat,
        _ query: ThumbnailQuery, on loop: any EventLoop
    ) async throws {
        let obstacle = result.error?.failure == nil ? result.error : nil
        let details = result.details
        let derivation = Derivation(
            revision: Coverage.currentRevision, failure: result.error?.failure,
            isProvisional: obstacle != nil)
        if let obstacle {
            let known = MediaDetailsQuery(of: query.path, in: query.drive, for: query.subject)
            guard details != MediaDetails(),
                try await self.query(known, deadline: self.stepDeadline) != details
            else { throw obstacle }
        }
        let isImproved =
            format.thumbnailRevision > 0 && format.thumbnailRevision <= derivation.revision
        let images = query.refreshes && !isImproved ? [] : result.records
        let largest = images.last ?? []
        let size: UInt64 = images.reduce(0) { $0 + UInt64($1.count) }
        let etag = ObjectETag(digest: Array(SHA256.hash(largest).prefix(16)))
        let type = largest.starts(with: "RIFF".utf8) ? "image/webp" : "image/jpeg"
        _ = try await self.commitDerived(images, in: query.drive, on: loop) { content in
            StoreThumbnail(
                content.map { NewThumbnail(size: size, etag: etag, contentType: type, $0) },
                details: details, of: file.head.manifest, in: query.drive, derivation: derivation)
        }
        if let obstacle { throw obstacle }
    }
}

extension DriveHandle {
    /// Returns a file's thumbnail, or `nil` if it can't have one. If it is missing, all sizes are
    /// generated and stored with the file's content.
    ///
    /// - Parameters:
    ///   - version: The version, or `nil` for the current one.
    ///   - explains: Whether to throw a `DecodeError` instead of returning `nil`, if one is known.
    package func thumbnail(
        of path: ItemPath, size: ThumbnailSize = .small, version: VersionID? = nil,
        explains: Bool = false, on loop: any EventLoop
    ) async throws -> FoundObject? {
        var query = ThumbnailQuery(
            of: path, size: size, version: version, in: self.name, for: self.subject)
        var found = try await self.query(query)
        if case .missing(let file) = found {
            try file.scan?.requireReadable()
            do {
                try await self.access.generateThumbnails(
                    of: file, query, isAhead: false, on: loop, startingBy: self.deadline())
            } catch {
                let reason = error as? DecodeError
                if reason == .timedOut { throw ThumbnailDecoder.failure }
                if reason == nil || explains { throw error }
                return nil
            }
            found = try await self.query(query)
        }
        if case .stored(let thumbnail) = found {
            try thumbnail.scan?.requireReadable()
            return thumbnail
        }
        guard explains, found == .unsupported else { return nil }
        query.refreshes = true
        guard case .failed(let failure) = try await self.query(query) else { return nil }
        throw DecodeError.failed(failure)
    }
}
