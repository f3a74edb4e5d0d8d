import Catalog
import Formats
import IORuntime
import ObjectAccess
import Primitives

/// Checks a search's candidates against their text. A filter has false positives, and doesn't know
/// the order of words.
struct Snippets: Sendable {
    /// The memory for one batch of texts, and for their conversion to UTF-8.
    static let memoryBytes = 4 * PlainText.maxBytes
    private static let textsPerBatch = 16
    /// The amount of text and the time after which a page ends.
    private static let pageBytes = 4 << 20
    private static let pageTime: Duration = .seconds(1)

    let words: WordQuery
    let subject: Subject
    let drives: DriveAccess
    let loop: any EventLoop

    /// Checks the first candidate, and as many of the next ones as the limits allow.
    ///
    /// - Returns: For each of those, its snippet, or `nil` if it doesn't match.
    func check(_ candidates: [SearchResult]) async -> [Result<[String]?, any Error>] {
        let end = self.drives.environment.now + Self.pageTime
        var checked: [Result<[String]?, any Error>] = []
        var bytesLeft = Self.pageBytes
        repeat {
            var (batch, batchBytes) = ([SearchResult](), 0)
            for candidate in candidates.dropFirst(checked.count).prefix(Self.textsPerBatch) {
                let size = min(Int(clamping: candidate.text?.head.size ?? 0), PlainText.maxBytes)
                guard batchBytes + size <= PlainText.maxBytes else { break }
                batch.append(candidate)
                batchBytes += size
            }
            let snippets = await batch.concurrentResults { (candidate) async throws -> [String]? in
                try await self.snippet(of: candidate)
            }
            checked += snippets
            bytesLeft -= batchBytes
        } while checked.count < candidates.count && bytesLeft > 0
            && self.drives.environment.now < end
        return checked
    }

    private func snippet(of candidate: SearchResult) async throws -> [String]? {
        guard let text = candidate.text else { return nil }
        let reader = try await ReadPermission(
            toRead: ItemPath(from: candidate.located.item.number), version: nil,
            in: candidate.position.drive, for: self.subject, self.drives, ending: .readers,
            on: self.loop
        ).open(text)
        reader.mayStore = false
        let bytes = try await reader.collect(0..<UInt64(PlainText.maxBytes))
        let isComplete = UInt64(bytes.count) == text.head.size
        let file = candidate.located.item.file
        // Text that was extracted from a document is UTF-8, whatever it declares.
        let isExtracted = text.head.manifest != file?.head.manifest
        let hint: DecodedText.Hint? = isExtracted ? .chosen(.utf8) : file?.details.encoding?.hint
        return await self.drives.environment.blocking(.compute) { () -> [String]? in
            DecodedText(bytes, isComplete: isComplete, hint: hint)
                .flatMap { self.words.snippet(in: $0.utf8) }
        }
    }
}
