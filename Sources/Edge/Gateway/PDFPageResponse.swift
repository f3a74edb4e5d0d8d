import Catalog
import DriveAccess
import Formats
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Serves a page of a PDF, office, TIFF or HEIF file as an image, for browsers that can't show it.
/// It also serves a document as a whole PDF, a spreadsheet as a grid, and a saved mail as text.
package enum PDFPageResponse {
    package static let countHeader = "Holdfast-Page-Count"
    /// A mail, the copies of its parts, and their conversion to UTF-8.
    private static let mailMemoryBytes = 8 * PlainText.maxBytes

    /// Responds with a page, and records the read in the audit log.
    ///
    /// - Parameter page: A number from 1, `count` for only the header with the number of pages,
    ///   `grid`, `text` for a mail, or `all` for the PDF. A name that ends in `.pdf` means `all`,
    ///   because a browser's viewer takes its title from the URL.
    /// - Returns: The download of a grid, which is stored content, or `nil` if it has responded.
    /// - Throws: 404 with a message for the user if the page can't be rendered.
    package static func serve(
        _ page: String, of found: FoundItem, in drive: BucketName, for subject: Subject,
        _ drives: DriveAccess, to exchange: APIExchange
    ) async throws -> Download? {
        guard found.located.isPresent, var file = found.object, let etag = ETag(file.head.etag.text)
        else { throw DriveRefusal.noSuchItem }
        try found.scan?.requireReadable()
        let (format, number) = (found.item.format, UInt32(page) ?? 0)
        let isOffice = format.decoder == .office
        let isWhole =
            (page == "all" || page.hasByteSuffix(".pdf")) && (isOffice || format.decoder == .pdf)
        let isGrid = page == "grid" && isOffice && format.type == .spreadsheet
        let isMail = page == "text" && format.viewer == .mail
        guard number > 0 || isWhole || isGrid || isMail || page == "count" else { throw noSuchPage }
        guard file.head.size > 0 else { throw missing("This file is empty") }
        drives.reads.note(found.item, in: drive, by: subject, on: exchange.loop)
        let permission = drives.drive(drive, for: subject, deadline: exchange.deadline).permission(
            toRead: ItemPath(from: found.item.number), version: file.head.version, on: exchange.loop
        )
        var headers = exchange.makeHeaders()
        headers.add(etag: etag)
        headers.addChecked("Cache-Control", "private, no-cache")
        if case .tags(let tags)? = Conditions(exchange.head.headers)?.noneMatch, tags.contains(etag)
        {
            await exchange.respond(.notModified, headers)
            return nil
        }
        do {
            let (loop, start) = (exchange.loop, exchange.deadline)
            if isGrid {
                let grid = try await OfficeConversion.grid(
                    of: file, in: drive, drives, on: loop, startingBy: start)
                var response = ObjectResponse(maxAge: 0)
                (response.policy, response.mayCompress) = (.noScripts, true)
                var download = Download(grid, under: permission, as: response)
                // This read is noted above. The recorder is for those that a cache serves later.
                download.audit = drives.reads.recorder(of: found.item, in: drive, by: subject)
                return download
            } else if isOffice {
                file = try await OfficeConversion.pdf(
                    of: file, format, in: drive, drives, on: loop, startingBy: start)
            }
        } catch let reason as DecodeError { throw missing(reason.message) }
        if isMail {
            guard let text = try await Self.text(ofMail: file, permission, drives, exchange) else {
                throw missing("This file isn't a mail")
            }
            headers.addChecked("Content-Type", "text/plain; charset=utf-8")
            await exchange.respond(.ok, headers, body: text)
        } else {
            let page = isWhole ? nil : number
            try await Self.respond(with: page, of: file, permission, drives, headers, exchange)
        }
        return nil
    }

    private static var noSuchPage: Refusal { missing("This file has no such page") }

    private static func missing(_ reason: String) -> Refusal {
        Refusal(.notFound, code: "no-page", reason)
    }

    /// Responds with a page of a PDF, with only their count for page 0, or for `nil` with the PDF.
    private static func respond(
        with number: UInt32?, of file: FoundObject, _ permission: ReadPermission,
        _ drives: DriveAccess,
        _ common: HeaderBlock, _ exchange: APIExchange
    ) async throws {
        var headers = common
        guard let number else {
            let reader = try await permission.open(file)
            headers.addChecked("Content-Type", "application/pdf")
            return try await exchange.stream(.ok, headers, lengthBytes: file.head.size, as: nil) {
                try await reader.next()
            }
        }
        let page = try await PDFPage.render(
            number, of: file, under: permission, drives, on: exchange.loop,
            startingBy: exchange.deadline)
        switch page {
        case .rendered(let jpeg, let count):
            headers.addChecked("Content-Type", "image/jpeg")
            headers.addChecked(Self.countHeader, "\(count)")
            await exchange.respond(.ok, headers, body: jpeg)
        case .noSuchPage(let count):
            guard number == 0 else { throw noSuchPage }
            headers.addChecked(Self.countHeader, "\(count)")
            await exchange.respond(.noContent, headers)
        case .encrypted: throw missing("This file is password protected")
        case .unreadable: throw missing("This file is damaged, or too complex to preview")
        case .tooLarge: throw missing("This file is too large to preview")
        case .unsupported: throw missing("This server isn't set up to preview this file")
        }
    }

    /// Renders the first `PlainText.maxBytes` of a saved mail. Returns `nil` for binary content.
    private static func text(
        ofMail file: FoundObject, _ permission: ReadPermission, _ drives: DriveAccess,
        _ exchange: APIExchange
    ) async throws -> [UInt8]? {
        try await exchange.memory.reserve(forDocumentOf: Self.mailMemoryBytes, growth: 0)
        let reader = try await permission.open(file)
        let bytes = try await reader.collect(0..<UInt64(PlainText.maxBytes))
        let isComplete = UInt64(bytes.count) == file.head.size
        return await drives.environment.blocking(.compute) {
            ReadableText.utf8(ofMail: bytes, isComplete: isComplete)
        }
    }
}
