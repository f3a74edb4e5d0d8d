import Formats
import HTTPSyntax
import ObjectAccess
import Primitives

/// Reads the files of a `multipart/form-data` body in order. It acts as the body of the current
/// file. A compressed form yields only one file, which ends once the whole body is verified.
package final class FormFiles: BodySource {
    private static let pieceBytes = 64 << 10

    private let source: ExchangeBody
    private var decoder: MultipartDecoder
    /// Bytes that were decoded but not returned yet.
    private var rest: ArraySlice<UInt8> = []
    private var isInFile = false
    private var hasSeenFile = false
    /// The fields before the first file, keyed by lowercased name. Later ones have no total limit.
    package private(set) var fields: [String: String] = [:]

    /// Returns `nil` unless the body is `multipart/form-data`.
    package init?(_ exchange: APIExchange) {
        guard let type = exchange.head.headers.first("content-type"),
            let decoder = MultipartDecoder(.formData, contentType: type)
        else { return nil }
        self.source = ExchangeBody(exchange)
        self.decoder = decoder
    }

    /// Skips the rest of the current file, and returns the name of the next one, or `nil` at the
    /// end.
    ///
    /// - Throws: `BodyError` if the form is malformed or truncated.
    package func nextFile() async throws -> String? {
        while true {
            switch try await self.nextEvent() {
            case .fileBegan(let name):
                (self.isInFile, self.hasSeenFile) = (true, true)
                return name
            case .field(let name, let value):
                if !self.hasSeenFile { self.fields[name] = String(repairing: value) }
            case .fileBytes, .fileEnded: self.rest = []
            case .part, .ended, .needsMore: return nil
            }
        }
    }

    package func next(upTo limit: Int) async throws -> [UInt8] {
        while self.rest.isEmpty, self.isInFile {
            switch try await self.nextEvent() {
            case .fileBytes(let bytes): self.rest = bytes[...]
            case .fileEnded:
                try await self.source.finishDecoding()
                self.isInFile = false
            case .field, .fileBegan, .part, .ended, .needsMore:
                throw BodyError.malformed("unexpected part inside a file of the form")
            }
        }
        defer { self.rest = self.rest.dropFirst(limit) }
        return Array(self.rest.prefix(limit))
    }

    private func nextEvent() async throws -> MultipartDecoder.Event {
        while true {
            let event: MultipartDecoder.Event
            do { event = try self.decoder.next() } catch {
                if error == .noFile { return .ended }
                throw BodyError.malformed("the form is malformed")
            }
            guard event == .needsMore else { return event }
            let bytes = try await self.source.next(upTo: Self.pieceBytes)
            // Without the closing delimiter, the last file may be incomplete.
            guard !bytes.isEmpty else { throw BodyError.truncated }
            self.decoder.take(bytes)
        }
    }
}
