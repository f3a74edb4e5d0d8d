import Catalog
import DriveAccess
import HTTPSyntax
import Primitives

/// Serves a page of a PDF as an image, for browsers that have no viewer of their own.
package enum PDFPageResponse {
    package static let countHeader = "Holdfast-Page-Count"

    /// Responds with a page, and records the read in the audit log.
    ///
    /// - Throws: 404 with a message for the user if the page can't be rendered.
    package static func serve(
        _ page: String, of found: FoundItem, in drive: BucketName, for subject: Subject,
        _ drives: DriveAccess, to exchange: APIExchange
    ) async throws {
        func missing(_ reason: String) -> Refusal { Refusal(.notFound, code: "no-page", reason) }
        guard found.located.isPresent, let file = found.object, let etag = ETag(file.head.etag.text)
        else { throw DriveRefusal.noSuchItem }
        let noSuchPage = missing("This PDF has no such page")
        guard let number = UInt32(page), number > 0 else { throw noSuchPage }
        drives.reads.note(found.item, in: drive, by: subject, on: exchange.loop)
        drives.requireReadPermission(to: DriveItem(found.item.number, in: drive), for: subject)
        var headers = exchange.makeHeaders()
        headers.add(etag: etag)
        headers.addChecked("Cache-Control", "private, no-cache")
        if case .tags(let tags)? = Conditions(exchange.head.headers)?.noneMatch, tags.contains(etag)
        {
            return await exchange.respond(.notModified, headers)
        }
        switch try await PDFPage.render(
            number, of: file, in: drive, drives, on: exchange.loop, startingBy: exchange.deadline)
        {
        case .rendered(let jpeg, let count):
            headers.addChecked("Content-Type", "image/jpeg")
            headers.addChecked(Self.countHeader, "\(count)")
            await exchange.respond(.ok, headers, body: jpeg)
        case .noSuchPage: throw noSuchPage
        case .encrypted: throw missing("This PDF is password protected")
        case .unreadable: throw missing("This PDF is damaged, or too complex to preview")
        case .tooLarge: throw missing("This PDF is too large to preview")
        case .unsupported: throw missing("This server isn't set up to preview PDFs")
        }
    }
}
