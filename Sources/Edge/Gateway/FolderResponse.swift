import Catalog
import DriveAccess
import Formats
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Serves a whole folder as an archive.
package enum FolderResponse {
    /// Sends a zip archive. Its length is known, and an interrupted download can be resumed as long
    /// as the folder hasn't changed.
    ///
    /// - Throws: 409 if the folder exceeds the limits of `ZipDownload`, or 416 for an unsatisfiable
    ///   range.
    package static func serveZip(
        of folder: LocatedItem, only: Set<ItemNumber>? = nil, in drive: BucketName,
        for subject: Subject, _ drives: DriveAccess, to exchange: APIExchange
    ) async throws {
        drives.reads.note(folder.item, in: drive, by: subject, on: exchange.loop)
        let name = folder.item.displayName(in: drive)
        let prepared = try await ZipDownload.prepare(
            folder, only: only, named: name, in: drive, for: subject, drives, exchange.memory,
            on: exchange.loop)
        guard let archive = prepared else {
            throw Refusal(
                .protocolSpecific, status: .conflict,
                "This folder has too many files for a zip archive, or very long paths. "
                    + "Download it as a tar archive instead"
            )
        }
        let size = archive.sizeBytes
        // A client resumes only if the ETag is the same, so it must cover all that decides the
        // archive's bytes. Besides the folder, that is the zip layout and the virus scan verdicts,
        // which change the archive's notes but not the folder.
        let notes = archive.notesChecksum == 0 ? "" : "-\(archive.notesChecksum)"
        let tag = "\"\(folder.item.etag)-zip\(ZipLayout.version)\(notes)\""
        var headers = self.headers("application/zip", "\(name).zip", exchange)
        headers.addChecked("ETag", tag)
        headers.addChecked("Accept-Ranges", "bytes")
        var range: Range<UInt64> = 0..<size
        var status = Status.ok
        if let wanted = try self.range(of: size, tag, exchange.head) {
            (range, status) = (wanted, .partialContent)
            headers.addChecked("Content-Range", ContentRange.bytes(wanted, size: size).description)
        }
        let length = range.upperBound - range.lowerBound
        if exchange.head.method == .head {
            return await exchange.respondToHead(status, headers, length: length)
        }
        let download = PlannedDownload(.one(range), etag: tag, sizeBytes: size)
        if let refusal = await exchange.admitDownload?(download) { throw refusal }
        archive.restrict(to: range)
        try await exchange.stream(status, headers, lengthBytes: length) {
            try await archive.next()
        }
    }

    /// Returns the requested range, or `nil` for the whole archive.
    private static func range(
        of size: UInt64, _ tag: String, _ head: RequestHead
    ) throws -> Range<UInt64>? {
        guard head.headers.text("if-range").map({ $0 == tag }) ?? true,
            let text = head.headers.first("range"), let wanted = RangeRequest(text)
        else { return nil }
        switch wanted.resolve(size: size) {
        case .partial(let range): return range
        case .whole, .several: return nil
        case .unsatisfiable:
            var refusal = Refusal(.unsatisfiableRange)
            refusal.unsatisfiedSize = size
            throw refusal
        }
    }

    /// Sends a tar archive. The folder may have any size, but the download has no length and can't
    /// be resumed.
    ///
    /// - Throws: `Refusal` if the folder can't be read.
    package static func serveTar(
        of folder: LocatedItem, in drive: BucketName, for subject: Subject, _ drives: DriveAccess,
        to exchange: APIExchange
    ) async throws {
        drives.reads.note(folder.item, in: drive, by: subject, on: exchange.loop)
        let name = folder.item.displayName(in: drive)
        var headers = self.headers("application/x-tar", "\(name).tar", exchange)
        headers.addChecked("Vary", "Accept-Encoding")
        guard exchange.head.method != .head else { return await exchange.respond(.ok, headers) }
        let archive = try await TarDownload(
            of: folder, named: name, in: drive, for: subject, drives, exchange.memory,
            on: exchange.loop)
        try await exchange.stream(.ok, headers, lengthBytes: nil, as: exchange.generatedCoding) {
            try await archive.next()
        }
    }

    private static func headers(
        _ type: String, _ name: String, _ exchange: APIExchange
    ) -> HeaderBlock {
        var headers = exchange.makeHeaders()
        headers.addChecked("Content-Type", type)
        headers.addChecked("Content-Disposition", HeaderText.attachment(named: name))
        headers.addChecked("Cache-Control", "private, no-cache")
        return headers
    }
}
