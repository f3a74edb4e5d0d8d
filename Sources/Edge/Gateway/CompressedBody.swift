import Compression
import HTTPSyntax
import IORuntime
import ObjectAccess

/// Decodes a request body that has a `Content-Encoding`, up to its declared length.
final class CompressedBody {
    /// The most that is decoded before other tasks of the loop get their turn.
    private static let stepBytes = 256 << 10
    /// The most that is read in one turn. A few bytes can make a decoder build its tables for a
    /// block without content, so input can cost far more than output.
    private static let inputStepBytes = 64 << 10

    /// The length after decoding, or `nil` if the client hasn't declared it.
    let lengthBytes: UInt64?
    private let coding: ContentCoding
    private let budget: CompressionBudget
    /// Taken at the first read, when authentication has found the tenant.
    private var permit: FairBudget.Permit?
    private lazy var decoder: any StreamDecoder = self.coding.makeDecoder()
    private var decodedBytes: UInt64 = 0
    /// The input that hasn't been matched by output yet. It was counted against the client's
    /// bandwidth limit when it arrived.
    private var paidBytes = 0

    /// - Throws: 400 if the declared length is malformed or too large.
    init(_ head: RequestHead, _ coding: ContentCoding, _ budget: CompressionBudget) throws {
        let text = head.headers.text(ContentCoding.decodedLengthHeader)
        let length = text.flatMap { UInt64($0) }
        guard text == nil || length != nil else {
            throw Refusal(.invalidArgument, "X-Decoded-Content-Length must be a number")
        }
        guard length ?? 0 <= ContentCoding.maxDecodedBytes else { throw Self.tooLarge }
        self.lengthBytes = length
        self.coding = coding
        self.budget = budget
    }

    deinit { if let permit { self.budget.decoders.release(permit) } }

    private static let tooLarge = Refusal(
        .bodyTooLarge,
        "A compressed body may have at most \(ContentCoding.maxDecodedBytes >> 20) MiB of content")
    private static let wrongLength = Refusal(
        .invalidArgument, "The content's length differs from X-Decoded-Content-Length")

    /// Returns at most `limit` more bytes, or an empty array at the end.
    ///
    /// - Throws: 415 if the tenant has its share of decoders, or 400 if the body is invalid.
    func next(upTo limit: Int, from exchange: APIExchange) async throws -> [UInt8] {
        // A body that is shorter than the window uses only its own length of it.
        let windowBytes = min(self.lengthBytes ?? .max, self.coding.maxWindowBytes)
        let sizeBytes = Int(windowBytes) + Self.stepBytes
        if self.permit == nil, exchange.memory.reserveNow(sizeBytes, for: .decoder) {
            self.permit = self.budget.decoders.takeNow(1, cost: Int(self.lengthBytes ?? 1))
        }
        guard self.permit != nil else {
            exchange.extendHeaders { $0.addChecked("Accept-Encoding", "identity") }
            throw Refusal.encodedContent
        }
        while true {
            let bytes: [UInt8]
            do { bytes = try self.decoder.read(upTo: min(limit, Self.stepBytes)) } catch {
                throw Refusal(
                    .invalidArgument, "The body isn't valid \(self.coding.rawValue): \(error)")
            }
            guard bytes.isEmpty else {
                try await self.count(bytes.count, exchange)
                return bytes
            }
            let input = try await exchange.readBody(upTo: Self.inputStepBytes)
            guard !input.isEmpty else { break }
            // Headers and frames without content would otherwise allow an endless body.
            guard exchange.receivedBytes <= 2 * ContentCoding.maxDecodedBytes else {
                throw Self.tooLarge
            }
            self.paidBytes += input.count
            self.decoder.supply(input)
            try await Self.endTurn(exchange)
        }
        guard self.decoder.isBetweenFrames, exchange.receivedBytes > 0 else {
            throw Refusal(.invalidArgument, "The \(self.coding.rawValue) body is truncated")
        }
        guard self.decodedBytes == self.lengthBytes ?? self.decodedBytes else {
            throw Self.wrongLength
        }
        return []
    }

    /// Counts decoded bytes against the body's length and the client's bandwidth limit.
    private func count(_ count: Int, _ exchange: APIExchange) async throws {
        let before = self.decodedBytes
        self.decodedBytes += UInt64(count)
        guard self.decodedBytes <= self.lengthBytes ?? ContentCoding.maxDecodedBytes else {
            throw self.lengthBytes == nil ? Self.tooLarge : Self.wrongLength
        }
        let paid = min(self.paidBytes, count)
        self.paidBytes -= paid
        await exchange.moved(count - paid)
        guard before / UInt64(Self.stepBytes) < self.decodedBytes / UInt64(Self.stepBytes) else {
            return
        }
        try await Self.endTurn(exchange)
    }

    private static func endTurn(_ exchange: APIExchange) async throws {
        do { try await exchange.loop.sleep(for: .zero) } catch {
            throw BodyError.connection("closed")
        }
    }
}
