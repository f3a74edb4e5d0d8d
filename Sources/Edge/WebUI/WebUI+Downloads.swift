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
    /// The longest *probe*: a request for a file's first bytes, which doesn't count as a download.
    private static let maxProbeBytes: UInt64 = 2
    /// In a smaller file, a probe could reveal much of a secret.
    private static let minProbedBytes: UInt64 = 256

    static let downloadLimitReached = Refusal(
        .link(.usedUp),
        "This link has reached its download limit. Ask the sender for a new link")

    /// Runs `send`, and counts what it sends or returns if the link has a download limit.
    ///
    /// A request without a ticket is redirected to a URL with one, by which the client can resume.
    /// curl would save the redirect, so it gets that URL in `Content-Location` instead. Counting
    /// follows the response, not the request's headers, so a range that is ignored counts as a
    /// whole download, and 304 or 416 as none.
    ///
    /// - Throws: `downloadLimitReached` if the response would exceed the limit.
    func countingDownload(of opened: ShareLinkVisit, send: () async throws -> Download?)
        async throws -> Download?
    {
        let (link, request, exchange) = (opened.link, opened.request, opened.exchange)
        guard link.options.maxDownloads != nil else { return try await send() }
        let ticket = request["ticket"].flatMap { UInt64($0, radix: 16) }
        if ticket == nil, link.isUsedUp { throw Self.downloadLimitReached }
        guard exchange.head.method != .head else { return try await send() }
        // No list of robots is complete. An unknown client may be a mail scanner, which would use
        // up a download before the recipient opens the link. So it must ask explicitly.
        guard request.action != nil || request.client != .unknown else {
            throw Refusal(
                .link(.unknownClient),
                "This link has a download limit. To download, add ?download to it")
        }
        let number = ticket ?? self.gateway.environment.randomNumber()
        if ticket == nil {
            let action = request.action == .show ? "show" : "download"
            let url =
                "\(request.urls.last ?? request.root)?\(action)&ticket=\(String(number, radix: 16))"
            guard request.client == .curl else {
                await Self.redirect(to: url, exchange)
                return nil
            }
            exchange.extendHeaders { $0.addChecked("Content-Location", url) }
        }
        var admitted: PlannedDownload?
        // The exchange keeps this closure, which therefore must not capture it or `opened`.
        let (drives, deadline) = (opened.drives, exchange.deadline)
        exchange.admitDownload = { (download) async -> Refusal? in
            let length = download.lengthBytes
            // Players and download managers ask for the first bytes to learn the size.
            let isProbe = !download.isResumed && length <= Self.maxProbeBytes
            if isProbe, download.sizeBytes >= Self.minProbedBytes, !link.isUsedUp { return nil }
            let step: CountDownload.Step =
                download.isResumed ? .resume(lengthBytes: length) : .start(lengthBytes: length)
            let refusal = await self.count(step, of: download, number, link, drives, deadline)
            if refusal == nil { admitted = download }
            return refusal
        }
        // The whole response was charged to the ticket in advance. If it was interrupted, credit
        // the unsent bytes, so that the client can resume without using another download.
        func refund() async {
            guard let admitted, admitted.lengthBytes > exchange.offeredBytes else { return }
            // If this fails, the client has fewer bytes left to resume with.
            _ = await self.count(
                .refund(unsentBytes: admitted.lengthBytes - exchange.offeredBytes), of: admitted,
                number, link, drives, exchange.loop.now + Self.refundTimeout)
        }
        var download: Download?
        do { download = try await send() } catch {
            await refund()
            throw error
        }
        // An archive has been sent by now, and a file is yet to be.
        if download == nil { await refund() } else { download?.completions.append(refund) }
        return download
    }

    /// Returns why the download is refused, or `nil` if it is allowed.
    private func count(
        _ step: CountDownload.Step, of download: PlannedDownload, _ number: UInt64,
        _ link: ShareLink, _ drives: DriveAccess, _ deadline: Instant
    ) async -> Refusal? {
        let ticket = DownloadTicket(number, content: StableHash.of(Array(download.etag.utf8)))
        do {
            let isAllowed = try await drives.count(
                step, of: ticket, sizeBytes: download.sizeBytes, by: link, deadline: deadline)
            return isAllowed ? nil : Self.downloadLimitReached
        } catch { return Refusal(of: error) }
    }
}
