import HTTPTransport
import ObjectAccess

/// The body of a request, without its HTTP framing and content coding.
package final class ExchangeBody: BodySource {
    private let exchange: APIExchange
    private var remainingBytes: UInt64

    /// - Parameter limitBytes: The maximum size. Reading beyond it throws, and sets `refusal`.
    package init(_ exchange: APIExchange, limitBytes: UInt64 = .max) {
        self.exchange = exchange
        self.remainingBytes = limitBytes
    }

    /// Why the body was rejected, if there is a more specific reason than the `BodyError`.
    package private(set) var refusal: Refusal?

    package func next(upTo limit: Int) async throws(BodyError) -> [UInt8] {
        let bytes: [UInt8]
        if let compressed = self.exchange.compressedBody {
            defer { self.refusal = compressed.refusal }
            bytes = try await compressed.next(upTo: limit, from: self.exchange)
        } else {
            bytes = try await self.exchange.readBody(upTo: limit)
        }
        try self.take(bytes.count)
        return bytes
    }

    package func read(
        into bytes: inout [UInt8], at part: Range<Int>
    ) async throws(BodyError) -> Int {
        guard self.exchange.compressedBody == nil else {
            let next = try await self.next(upTo: part.count)
            bytes.replaceSubrange(part.prefix(next.count), with: next)
            return next.count
        }
        let count = try await self.exchange.readBody(into: &bytes, at: part)
        try self.take(count)
        return count
    }

    /// Reads the whole body into memory.
    ///
    /// - Parameter capacityBytes: The expected size, if it is known.
    package func collect(capacityBytes: Int = 0) async throws -> [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(capacityBytes)
        do {
            while case let next = try await self.next(upTo: 64 << 10), !next.isEmpty {
                bytes += next
            }
        } catch { throw self.refusal ?? error }
        return bytes
    }

    private func take(_ count: Int) throws(BodyError) {
        guard UInt64(count) <= self.remainingBytes else {
            self.refusal = Refusal(.bodyTooLarge)
            throw .malformed("the body exceeds the size limit")
        }
        self.remainingBytes -= UInt64(count)
    }
}

extension BodyError {
    package init(_ error: HTTPExchangeError) {
        switch error {
        case .bodyTruncated: self = .truncated
        case .bodyMalformed(let refusal): self = .malformed("\(refusal)")
        case .tooSlow: self = .tooSlow
        case .connection(let error): self = .connection("\(error)")
        case .aborted(let reason): self = .connection(reason)
        case .bodyTooLarge, .outOfOrder, .lengthMismatch: self = .malformed("\(error)")
        }
    }
}
