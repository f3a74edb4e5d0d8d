import Catalog
import Documents
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Answers with a whole folder as an archive.
package enum FolderResponse {
    /// The length is known, and a client can go on with a download that was cut, as long as the folder has not changed.
    package static func serveZip(
        of folder: LocatedItem, in drive: BucketName, for subject: Subject, _ drives: DriveAccess,
        to exchange: DoorExchange
    ) async throws(Refusal) {
        drives.reads.note(folder.item, in: drive, by: subject, on: exchange.loop)
        drives.requireReadPermission(to: DriveItem(folder.item.number, in: drive), for: subject)
        let name = self.name(of: folder, in: drive)
        let prepared: ZipDownload?
        do throws(DriveFault) {
            prepared = try await ZipDownload.prepare(
                folder, named: name, in: drive, for: subject, drives, on: exchange.loop)
        } catch { throw Refusal(of: error) }
        guard let archive = prepared else {
            throw Refusal(
                .ofProtocol, status: .conflict,
                "The folder has more than \(ZipDownload.mostFiles) files, or very long paths. "
                    + "Ask for it as a tar archive"
            )
        }
        let size = archive.sizeBytes
        let tag = "\"\(folder.item.number)-\(folder.item.change)-zip\(ZipLayout.version)\""
        var fields = self.fields("application/zip", "\(name).zip", exchange)
        fields.addChecked("ETag", tag)
        fields.addChecked("Accept-Ranges", "bytes")
        var range: Range<UInt64> = 0..<size
        var status = Status.ok
        if let wanted = try self.range(of: size, tag, exchange.head) {
            (range, status) = (wanted, .partialContent)
            fields.addChecked("Content-Range", ContentRange.bytes(wanted, size: size).description)
        }
        let length = range.upperBound - range.lowerBound
        if exchange.head.method == .head {
            return exchange.respondToHead(status, fields, length: length)
        }
        let download = PlannedDownload(.one(range), etag: tag, sizeBytes: size)
        if let refusal = await exchange.admitDownload?(download) { throw refusal }
        archive.restrict(to: range)
        try await exchange.stream(status, fields, lengthBytes: length) { () throws(Refusal) in
            do throws(DriveFault) { return try await archive.next() } catch {
                throw Refusal(of: error)
            }
        }
    }

    /// Nil: the whole.
    private static func range(
        of size: UInt64, _ tag: String, _ head: RequestHead
    ) throws(Refusal) -> Range<UInt64>? {
        guard head.fields.text("if-range").map({ $0 == tag }) ?? true,
            let text = head.fields.first("range"), let wanted = RangeRequest(text)
        else { return nil }
        switch wanted.answer(size: size) {
        case .partial(let range): return range
        case .whole, .several: return nil
        case .unsatisfiable:
            var refusal = Refusal(.unsatisfiableRange)
            refusal.unsatisfiedSize = size
            throw refusal
        }
    }

    /// A folder of any size, without a length, and without the possibility to go on later.
    package static func serveTar(
        of folder: LocatedItem, in drive: BucketName, for subject: Subject, _ drives: DriveAccess,
        to exchange: DoorExchange, statesHashes: Bool = false
    ) async throws(Refusal) {
        drives.reads.note(folder.item, in: drive, by: subject, on: exchange.loop)
        drives.requireReadPermission(to: DriveItem(folder.item.number, in: drive), for: subject)
        let name = self.name(of: folder, in: drive)
        let fields = self.fields("application/x-tar", "\(name).tar", exchange)
        guard exchange.head.method != .head else { return await exchange.respond(.ok, fields) }
        let archive = TarDownload(
            of: folder, named: name, in: drive, for: subject, drives, on: exchange.loop,
            statesHashes: statesHashes)
        try await exchange.stream(.ok, fields, lengthBytes: nil) { () throws(Refusal) in
            do throws(DriveFault) { return try await archive.next() } catch {
                throw Refusal(of: error)
            }
        }
    }

    private static func name(of folder: LocatedItem, in drive: BucketName) -> String {
        folder.item.number == .root ? drive.text : folder.item.name.description
    }

    private static func fields(
        _ type: String, _ name: String, _ exchange: DoorExchange
    ) -> FieldBlock {
        var fields = exchange.makeFields()
        let escaped = String(decoding: PercentCoding.encode(Array(name.utf8)), as: UTF8.self)
        fields.addChecked("Content-Type", type)
        fields.addChecked("Content-Disposition", "attachment; filename*=UTF-8''\(escaped)")
        fields.addChecked("Cache-Control", "private, no-cache")
        return fields
    }
}

extension Refusal {
    /// For doors without words of their own for drives.
    package init(of fault: DriveFault) {
        switch fault {
        case .access(let fault): self.init(of: fault)
        case .refused(.quotaExceeded), .refused(.trashFull):
            self.init(.ofProtocol, status: .insufficientStorage, "The drive has no room for this")
        case .refused(.forbidden): self.init(.forbidden)
        case .refused(let refusal): self.init(.noSuchKey, "The drive refused this: \(refusal)")
        }
    }
}
