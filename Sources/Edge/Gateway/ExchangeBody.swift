import HTTPTransport
import ObjectAccess

/// The body of a request, without its HTTP framing and content coding.
package final class ExchangeBody: BodySource {
    private let exchange: APIExchange
    private let limitBytes: UInt64
    private var remainingBytes: UInt64

    /// - Parameter limitBytes: The maximum size. Reading beyond it throws.
    package init(_ exchange: APIExchange, limitBytes: UInt64 = .max) {
        self.exchange = exchange
        (self.limitBytes, self.remainingBytes) = (limitBytes, limitBytes)
    }

    package func next(upTo limit: Int) async throws -> [UInt8] {
        let bytes: [UInt8]
        if let compressed = self.exchange.compressedBody {
            bytes = try await compressed.next(upTo: limit, from: self.exchange)
        } else {
            bytes = try await self.exchange.readBody(upTo: limit)
        }
        try self.take(bytes.count)
        return bytes
    }

    package func read(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        guard self.exchange.compressedBody == nil else {
            return try await self.copyNext(into: &bytes, at: part)
        }
        // A rate limit pauses after each read, in proportion to its size.
        let limit = self.exchange.rateLimit == nil ? part.count : FrameCodec.frameBytes
        let count = try await self.exchange.readBody(into: &bytes, at: part.prefix(limit))
        try self.take(count)
        return count
    }

    /// Discards the rest of a compressed body, whose checksum and length are verified at its end.
    ///
    /// - Throws: 400 if the body is invalid.
    func finishDecoding() async throws {
        guard self.exchange.compressedBody != nil else { return }
        while try await !self.next(upTo: .max).isEmpty {}
    }

    private func take(_ count: Int) throws {
        guard UInt64(count) <= self.remainingBytes else {
            throw Refusal.tooLarge(limitBytes: self.limitBytes)
        }
        self.remainingBytes -= UInt64(count)
    }
}

extension BodyError {
    package init(_ error: HTTPExchangeError) {
        switch error {
        case .bodyTruncated: self = .truncated
        case .bodyMalformed(let refusal): self = .malformed("\(refusal)")
        case .tooSlow, .stalled: self = .tooSlow
        case .connection(let error): self = .connection("\(error)")
        case .aborted(let reason): self = .connection(reason)
        case .bodyTooLarge, .outOfOrder, .lengthMismatch: self = .malformed("\(error)")
        }
    }
}
