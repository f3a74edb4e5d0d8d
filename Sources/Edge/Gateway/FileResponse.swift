import Catalog
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Prepares the download of a file in a drive, in a way that is safe to open in a browser.
package enum FileResponse {
    /// Larger attachments aren't compressed, because browsers could then neither show their
    /// progress nor resume them.
    private static let maxCompressedAttachmentBytes: UInt64 = 64 << 20

    /// Returns the download for a GET or HEAD, and records the read in the audit log.
    ///
    /// - Parameters:
    ///   - isDownload: Whether to send the file as an attachment.
    ///   - mayCompress: Whether to honor `Accept-Encoding`.
    ///   - publicMaxAge: The seconds for which any cache may keep the file, unless it allows less.
    ///   - declared: The `Last-Modified` to send, or `nil` for the file's own.
    ///   - etag: The ETag to send, or `nil` for `Item.etag`.
    /// - Throws: 404 if the item has no content.
    package static func download(
        _ found: FoundItem, in drive: BucketName, for request: some DriveRequest,
        isDownload: Bool = false, mayCompress: Bool = false, publicMaxAge: Int64? = nil,
        modified declared: Timestamp? = nil, etag: String? = nil
    ) throws -> Download {
        let (subject, drives, exchange) = (try request.subject, request.drives, request.exchange)
        let read = drives.reads.recorder(of: found.item, in: drive, by: subject)
        read(exchange.auditAddress, 1, exchange.loop)
        var etag = etag ?? found.item.etag
        // A visitor resumes at the link, which must not append the new version to an old one.
        if subject.link != nil, let version = found.object?.head.version,
            version != found.item.file?.head.version
        {
            etag = "\(version)"
        }
        guard let object = found.object, let tag = ObjectETag(etag) else {
            throw Refusal(.noSuchKey)
        }
        var response = Self.response(
            for: found.item, size: object.head.size, isDownload: isDownload,
            mayCompress: mayCompress)
        var head = object.head
        var modified = head.modified
        response.changed = head.modified
        if let latest = found.item.file, latest.head.version == head.version {
            head = head.with(latest.details)
            // This must match WebDAV listings (RFC 4918 §15.7). Sync clients set it on the local
            // file.
            modified = declared ?? found.item.modified
            response.changed = found.item.updated
        }
        let own = head.cacheControl(at: drives.clusterTime)
        if let publicMaxAge, own?.mayStore != false {
            response.defaultMaxAge = min(publicMaxAge, own?.lifetime?.components.seconds ?? .max)
            response.isPublic = true
        } else if subject.link != nil, let own {
            // Only the link may allow caching, because that delays its expiry and its revocation.
            let control = own.mayStore ? "private, no-cache" : "no-store"
            response.overrides.append(ObjectHeader(name: "cache-control", value: control))
        } else if exchange.requestClass.reuseKey == nil, own?.mayStore == true {
            // A file's own lifetime mustn't let shared caches keep what needs a credential.
            response.overrides.append(
                ObjectHeader(name: "cache-control", value: "private, no-cache"))
        }
        let permission = try request.drive(drive).permission(
            toRead: ItemPath(from: found.item.number), version: head.version, on: exchange.loop)
        head = head.with(tag, modified: modified).named(found.item.name)
        var download = Download(FoundObject(head, object.manifest), under: permission, as: response)
        // Later requests may be served from a lease, which calls only `audit`.
        let (link, traffic) = (isDownload ? subject.link : nil, drives.traffic)
        download.audit = { address, count, loop in
            read(address, count, loop)
            guard let link else { return }
            traffic.add(LinkVisits(downloads: UInt64(count)), to: link, in: drive, on: loop)
        }
        download.completions.append {
            guard let link, exchange.hasBegunContent else { return }
            traffic.add(LinkVisits(downloads: 1), to: link, in: drive, on: exchange.loop)
        }
        return download
    }

    /// Returns the options that don't depend on who may cache the file.
    private static func response(
        for item: Item, size: UInt64, isDownload: Bool, mayCompress: Bool
    ) -> ObjectResponse {
        var response = ObjectResponse(maxAge: 0, ranges: .several)
        response.policy = .noScripts
        response.mayCompress =
            mayCompress && (!isDownload || size <= Self.maxCompressedAttachmentBytes)
        if isDownload {
            response.overrides.append(
                ObjectHeader(
                    name: "content-disposition",
                    value: HeaderText.attachment(named: item.name.description)))
        }
        return response
    }

    /// Returns the thumbnail of a file's version, or of its current one.
    ///
    /// - Parameter maxAge: The seconds for which a browser may keep that of the current version.
    /// - Throws: 404 with the reason if the file can't have one.
    package static func thumbnail(
        of path: ItemPath, _ size: ThumbnailSize, version: VersionID?, in drive: BucketName,
        for request: some DriveRequest, maxAge: Int64 = 0
    ) async throws -> Download {
        let thumbnail: FoundObject?
        do {
            thumbnail = try await request.drive(drive).thumbnail(
                of: path, size: size, version: version, explains: true, on: request.exchange.loop)
        } catch let reason as DecodeError {
            throw Refusal(.notFound, code: "no-thumbnail", reason.message)
        }
        guard let thumbnail else {
            throw Refusal(
                .notFound, code: "no-thumbnail", "No thumbnail is available for this file")
        }
        // A thumbnail that is due to be replaced has a `Cache-Control` of its own.
        let response = ObjectResponse(maxAge: version == nil ? maxAge : 365 * 86_400)
        let permission = try request.drive(drive).permission(
            toRead: path, version: version, on: request.exchange.loop)
        return Download(thumbnail, under: permission, as: response)
    }
}

extension Item {
    /// The item's ETag: its number and last change, a pair that never repeats. A folder's ETag
    /// changes whenever anything below it does.
    package var etag: String { "\(self.number)-\(self.change)" }
}

extension ObjectHead {
    /// Returns a copy with another ETag and modification time.
    fileprivate func with(_ tag: ObjectETag, modified: Timestamp) -> ObjectHead {
        ObjectHead(
            version: self.version, manifest: self.manifest, isInline: self.isInline,
            sealedFor: self.sealedFor, size: self.size, modified: modified, etag: tag,
            sha256: self.sha256, checksums: self.checksums, attributes: self.attributes)
    }
}
