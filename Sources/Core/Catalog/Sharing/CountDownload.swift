import OrderedStorage
import Primitives
import Wire

/// Counts a download through a link that has a download limit.
///
/// An interrupted download may resume for a day without being counted again. Its responses may
/// total twice the size of the file, since bytes in flight are lost at each interruption.
package struct CountDownload: Command {
    package static let rules = CommandRules(
        tag: 82, scope: .dataGroups, proposer: .edge)

    package enum Step: Equatable, Sendable {
        /// A response of this length starts at offset 0. It counts unless its ticket covers it and
        /// has had less than the whole file, as when a download manager takes over from a browser.
        case start(lengthBytes: UInt64)
        /// A response of this length starts at a later offset. It counts unless its ticket covers
        /// it.
        case resume(lengthBytes: UInt64)
        /// A response was interrupted before these bytes were sent. They are credited to its
        /// ticket.
        case refund(unsentBytes: UInt64)
    }

    package let token: TokenHash
    package let tokenSlot: Slot
    package let ticket: DownloadTicket
    /// The size of the whole file or archive.
    package let sizeBytes: UInt64
    package let step: Step

    package init(
        _ step: Step, of ticket: DownloadTicket, sizeBytes: UInt64, by token: TokenHash,
        in slot: Slot
    ) {
        self.token = token
        self.tokenSlot = slot
        self.ticket = ticket
        self.sizeBytes = sizeBytes
        self.step = step
    }

    package enum Outcome: UInt8, CommandOutcome {
        case downloadCounted = 86
        /// The link has no downloads left.
        case downloadLimitReached = 87
        case noSuchLink = 61
    }

    package var slot: Slot? { self.tokenSlot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let key = CatalogKeys.driveLink(self.token, in: self.tokenSlot)
        guard var link = try entry.view.row(CatalogFamilies.rows, key, as: DriveLink.self) else {
            return .noSuchLink
        }
        guard let limit = link.terms.maxDownloads else { return .downloadCounted }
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
        try entry.slotRows.set(DriveLinkRows.self, key, to: link.encoded)
        return .downloadCounted
    }
}

/// Identifies the requests that belong to one download of one version of a file.
package struct DownloadTicket: Equatable, Sendable {
    /// A random number that the client sends with every request of the download.
    package let number: UInt64
    /// A hash of the ETag.
    package let content: UInt64

    package init(_ number: UInt64, content: UInt64) {
        self.number = number
        self.content = content
    }
}

/// A download that was counted against a link's limit.
package struct CountedDownload: Equatable, Sendable {
    package let ticket: DownloadTicket
    package let counted: Timestamp
    /// The bytes that further responses may carry without counting as a new download.
    package internal(set) var remainingBytes: UInt64
}

extension CountDownload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.token)
        writer.write(self.tokenSlot.rawValue)
        writer.write(self.ticket.number)
        writer.write(self.ticket.content)
        writer.write(self.sizeBytes)
        let (tag, bytes): (UInt8, UInt64) =
            switch self.step {
            case .start(let bytes): (0, bytes)
            case .resume(let bytes): (1, bytes)
            case .refund(let bytes): (2, bytes)
            }
        writer.write(tag)
        writer.write(bytes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.token = try TokenHash(from: &reader)
        self.tokenSlot = Slot(rawValue: try reader.read())
        self.ticket = DownloadTicket(try reader.read(), content: try reader.read())
        self.sizeBytes = try reader.read()
        let offset = reader.offset
        switch try reader.read(UInt8.self) {
        case 0: self.step = .start(lengthBytes: try reader.read())
        case 1: self.step = .resume(lengthBytes: try reader.read())
        case 2: self.step = .refund(unsentBytes: try reader.read())
        default: throw .invalid(field: "step", offset: offset)
        }
    }
}

extension CountedDownload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.ticket.number)
        writer.write(self.ticket.content)
        writer.write(self.counted)
        writer.write(self.remainingBytes)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            ticket: DownloadTicket(try reader.read(), content: try reader.read()),
            counted: try reader.readTimestamp(), remainingBytes: try reader.read())
    }
}

/// A download as stored in version 2 of a link's row. It still counts, but can't be resumed.
struct CountedDownloadVersion2: WireMessage {
    let download: CountedDownload

    func encode(into writer: inout ByteWriter) {
        writer.write(self.download.ticket.number)
        writer.write(self.download.counted)
    }

    init(from reader: inout ByteReader) throws(FormatError) {
        self.download = CountedDownload(
            ticket: DownloadTicket(try reader.read(), content: 0),
            counted: try reader.readTimestamp(), remainingBytes: 0)
    }
}
