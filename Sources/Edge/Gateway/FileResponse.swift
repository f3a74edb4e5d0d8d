import Catalog
import DriveAccess
import HTTPSyntax
import ObjectAccess
import Primitives

/// Answers with the bytes of a file in a drive, for every door that lets users open files in a browser.
package enum FileResponse {
    /// - Parameters:
    ///   - isDownload: whether browsers save the file. They show it otherwise.
    ///   - stated: the modification time to send; nil: that of the file.
    ///   - tag: the entity tag to send; nil: `Item.tag`.
    package static func serve(
        _ found: FoundItem, in drive: BucketName, for subject: Subject, of drives: DriveAccess,
        to exchange: APIExchange, isDownload: Bool = false,
        modified stated: Timestamp? = nil, tag: String? = nil
    ) async throws(Refusal) {
        drives.reads.note(found.item, in: drive, by: subject, on: exchange.loop)
        guard let object = found.object, let tag = ObjectETag(tag ?? found.item.tag) else {
            throw Refusal(.noSuchKey)
        }
        var response = ObjectResponse()
        response.ranges = .several
        response.policy = .noScripts
        response.overrides = [("cache-control", "private, no-cache")]
        if isDownload {
            let name = String(decoding: PercentCoding.encode(found.item.name.utf8), as: UTF8.self)
            response.overrides.append(
                ("content-disposition", "attachment; filename*=UTF-8''\(name)"))
        }
        var head = object.head
        var modified = head.modified
        response.changed = head.modified
        if let latest = found.item.file, latest.head.version == head.version {
            head = head.with(latest.details)
            // As WebDAV lists it (RFC 4918 §15.7). Sync clients give it to the file that they save.
            modified = stated ?? found.item.modified
            response.changed = found.item.updated
        }
        drives.requireReadPermission(to: DriveItem(found.item.number, in: drive), for: subject)
        try await response.serve(
            FoundObject(head.with(tag, modified: modified).named(found.item.name), object.manifest),
            in: drive,
            of: drives.bytes, to: exchange)
    }
}

extension Item {
    /// The entity tag of a file or folder: its number and its last change, which never come back together.
    /// A folder's ETag changes with everything below it.
    package var tag: String { "\(self.number)-\(self.change)" }

    /// When a file was last modified on its device, if that is known, or when it was stored.
    package var modified: Timestamp {
        guard let file = self.file else { return self.updated }
        guard let nanoseconds = file.details.modifiedNanoseconds else { return file.head.modified }
        return Timestamp(milliseconds: nanoseconds / 1_000_000)
    }
}

extension ObjectHead {
    /// The head with another entity tag and date.
    fileprivate func with(_ tag: ObjectETag, modified: Timestamp) -> ObjectHead {
        ObjectHead(
            version: self.version, manifest: self.manifest, isInline: self.isInline,
            sealedFor: self.sealedFor, size: self.size, modified: modified, etag: tag,
            sha256: self.sha256, checksums: self.checksums, attributes: self.attributes)
    }
}
