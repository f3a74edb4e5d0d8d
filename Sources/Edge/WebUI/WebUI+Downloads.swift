import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// The download limit of links.
extension WebUI {
    private static let refundTimeout: Duration = .seconds(10)

    static let downloadLimitReached = Refusal(
        .forbidden,
        "This link has reached its download limit. Ask the sender for a new link")

    /// Runs `send`, and counts what it sends if the link has a download limit.
    ///
    /// A request without a ticket is redirected to a URL with one, by which the client can resume.
    /// Counting follows the response, not the request's headers, so a range that is ignored counts
    /// as a whole download, and 304 or 416 as none.
    ///
    /// - Throws: `downloadLimitReached` if the response would exceed the limit.
    func countingDownload(
        by link: DriveLink, _ exchange: APIExchange, send: () async throws(Refusal) -> Void
    ) async throws(Refusal) {
        guard link.terms.maxDownloads != nil, exchange.head.method != .head else {
            return try await send()
        }
        let parameters = QueryParameter.split(exchange.head.query ?? [])
        let ticket = parameters.first { $0.name.elementsEqual("ticket".utf8) }?.value
        guard let number = UInt64(String(decoding: ticket ?? [], as: UTF8.self), radix: 16) else {
            let random = Hex.encode(self.drives.environment.randomBytes(8))
            let path = String(decoding: exchange.path, as: UTF8.self)
            let first = parameters.first.map { String(decoding: $0.name, as: UTF8.self) }
            let action = first == "archive" || first == "show" ? first : nil
            return await Self.redirect(
                to: "\(path)?\(action ?? "download")&ticket=\(random)", exchange)
        }
        var admitted: PlannedDownload?
        exchange.admitDownload = { [deadline = exchange.deadline] (download) async -> Refusal? in
            let length = download.lengthBytes
            let step: CountDownload.Step =
                download.isResumed ? .resume(lengthBytes: length) : .start(lengthBytes: length)
            let refusal = await self.count(step, of: download, number, link, deadline)
            if refusal == nil { admitted = download }
            return refusal
        }
        var failure: Refusal?
        do throws(Refusal) { try await send() } catch { failure = error }
        if let admitted, admitted.lengthBytes > exchange.offeredBytes {
            // If this fails, the client has fewer bytes left to resume with.
            _ = await self.count(
                .refund(unsentBytes: admitted.lengthBytes - exchange.offeredBytes), of: admitted,
                number, link, exchange.loop.now + Self.refundTimeout)
        }
        if let failure { throw failure }
    }

    /// Returns why the download is refused, or `nil` if it is allowed.
    private func count(
        _ step: CountDownload.Step, of download: PlannedDownload, _ number: UInt64,
        _ link: DriveLink, _ deadline: Instant
    ) async -> Refusal? {
        let ticket = DownloadTicket(number, content: StableHash.of(Array(download.etag.utf8)))
        do throws(DriveError) {
            let isAllowed = try await self.drives.count(
                step, of: ticket, sizeBytes: download.sizeBytes, by: link, deadline: deadline)
            return isAllowed ? nil : Self.downloadLimitReached
        } catch { return Refusal(of: error) }
    }
}
