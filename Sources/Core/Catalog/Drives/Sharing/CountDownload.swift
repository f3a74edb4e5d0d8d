import OrderedStorage
import Primitives
import Wire

/// Counts a download through a link that has a download limit.
///
/// An interrupted download may resume for a day without being counted again. Its responses may
/// total twice the size of the file, since bytes in flight are lost at each interruption.
@Wire public struct CountDownload: Command {
    public static let rules = CommandRules(tag: 82, scope: .dataGroups, proposer: .edge)

    @Wire public enum Step: WireMessage, Equatable {
        /// A response of this length starts at offset 0. It counts unless its ticket covers it and
        /// has had less than the whole file, as when a download manager takes over from a browser.
        @Tag(0) case start(lengthBytes: UInt64)
        /// A response of this length starts at a later offset. It counts unless its ticket covers
        /// it.
        @Tag(1) case resume(lengthBytes: UInt64)
        /// A response was interrupted before these bytes were sent. They are credited to its
        /// ticket.
        @Tag(2) case refund(unsentBytes: UInt64)
    }

    @Label("_") public let step: Step
    @Label("of") public let ticket: DownloadTicket
    /// The size of the whole file or archive.
    public let sizeBytes: UInt64
    @Label("by") public let token: TokenHash
    @Label("in") public let tokenSlot: Slot

    public enum Outcome: UInt8, CommandOutcome {
        case downloadCounted = 86
        /// The link has no downloads left.
        case downloadLimitReached = 87
        case noSuchLink = 61
    }

    public var slot: Slot? { self.tokenSlot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = Tables.links[self.tokenSlot, self.token.sha256]
        guard var link = try entry.view.get(key) else { return .noSuchLink }
        guard let limit = link.options.maxDownloads else { return .downloadCounted }
        let known = link.downloads.lastIndex {
            $0.ticket == self.ticket && $0.counted + CatalogLimits.downloadLifetime > entry.now
        }
        let allowance = min(self.sizeBytes, .max / 2) * 2
        switch (self.step, known) {
        case (.refund(let bytes), let index?):
            let remaining = min(link.downloads[index].remainingBytes, allowance)
            link.downloads[index].remainingBytes = remaining + min(bytes, allowance - remaining)
        case (.refund, nil): return .downloadCounted
        case (.resume(let bytes), let index?) where bytes <= link.downloads[index].remainingBytes:
            link.downloads[index].remainingBytes -= bytes
        // The allowance is twice the size. So more than one size remains only if the ticket has had
        // less than the whole file.
        case (.start(let bytes), let index?)
        where max(bytes, self.sizeBytes) < link.downloads[index].remainingBytes:
            link.downloads[index].remainingBytes -= bytes
        case (.start(let bytes), _), (.resume(let bytes), _):
            guard link.downloads.count < limit else { return .downloadLimitReached }
            link.downloads.append(
                CountedDownload(
                    ticket: self.ticket, counted: entry.now,
                    remainingBytes: allowance - min(bytes, allowance)))
        }
        try entry.set(key, to: link)
        return .downloadCounted
    }
}

/// Identifies the requests that belong to one download of one version of a file.
@Wire public struct DownloadTicket: WireMessage, Equatable {
    /// A random number that the client sends with every request of the download.
    @Label("_") public let number: UInt64
    /// A hash of the ETag.
    public let content: UInt64
}

/// A download that was counted against a link's limit.
@Wire public struct CountedDownload: WireMessage, Equatable {
    public let ticket: DownloadTicket
    public let counted: Timestamp
    /// The bytes that further responses may carry without counting as a new download.
    public internal(set) var remainingBytes: UInt64
}
