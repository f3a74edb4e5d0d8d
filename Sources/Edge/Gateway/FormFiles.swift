import Formats
import HTTPSyntax
import ObjectAccess

/// The files of a form that a browser sends, one after the other. Each is a body that must be read before the next one.
package final class FormFiles: BodySource {
    private static let pieceBytes = 64 << 10

    private let source: ExchangeBody
    private var decoder: FormDecoder
    /// Decoded and not returned yet.
    private var rest: ArraySlice<UInt8> = []
    private var isInFile = false
    /// The fields that came so far, by their names in lower case.
    package private(set) var fields: [String: String] = [:]

    /// Nil unless the body is a form with files.
    package init?(_ exchange: APIExchange) {
        guard let type = exchange.head.headers.first("content-type"),
            let decoder = FormDecoder(contentType: type)
        else { return nil }
        self.source = ExchangeBody(exchange)
        self.decoder = decoder
    }

    package var refusal: Refusal? { self.source.refusal }

    /// The name of the next file; nil if there is none. What was left of the file before is skipped.
    package func nextFile() async throws(BodyError) -> String? {
        while true {
            switch try await self.nextEvent() {
            case .fileBegan(let name):
                self.isInFile = true
                return name
            case .field(let name, let value):
                self.fields[name] = String(decoding: value, as: UTF8.self)
            case .fileBytes, .fileEnded: self.rest = []
            case .ended, .needsMore: return nil
            }
        }
    }

    package func next(upTo limit: Int) async throws(BodyError) -> [UInt8] {
        while self.rest.isEmpty, self.isInFile {
            switch try await self.nextEvent() {
            case .fileBytes(let bytes): self.rest = bytes[...]
            case .fileEnded: self.isInFile = false
            case .field, .fileBegan, .ended, .needsMore:
                throw .malformed("the form has no such file")
            }
        }
        defer { self.rest = self.rest.dropFirst(limit) }
        return Array(self.rest.prefix(limit))
    }

    private func nextEvent() async throws(BodyError) -> FormDecoder.Event {
        while true {
            let event: FormDecoder.Event
            do throws(FormError) { event = try self.decoder.next() } catch {
                if error == .noFile { return .ended }
                throw .malformed("the form is malformed")
            }
            guard event == .needsMore else { return event }
            let bytes = try await self.source.next(upTo: Self.pieceBytes)
            // Without the last delimiter a file may be incomplete.
            guard !bytes.isEmpty else { throw .truncated }
            self.decoder.take(bytes)
        }
    }
}
