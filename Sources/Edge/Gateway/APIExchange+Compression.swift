import Catalog
import Compression
import DriveAccess
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives
import Wire

extension APIExchange {
    /// The amount of a streamed body that is compressed at a time.
    private static let compressedPieceBytes = 1 << 20
    /// The size of a piece if the tenant has no memory for a large one.
    private static let smallPieceBytes = 32 << 10

    /// Reads and decodes a whole body, within the edge's memory budget.
    package func collectBody(limitBytes: Int) async throws -> [UInt8] {
        let sizeBytes = Int(min(self.head.contentLength ?? .max, UInt64(limitBytes)))
        return try await self.memory.collect(
            ExchangeBody(self, limitBytes: UInt64(sizeBytes)), maxBytes: sizeBytes)
    }

    /// The best coding that the client accepts, or `nil` if there is none or the edge is too busy.
    var responseCoding: ContentCoding? {
        guard !self.compression.isOverloaded else { return nil }
        return ContentCoding.allCases.first(where: self.head.accepts)
    }

    /// The coding for a response that is assembled from several sources, or `nil` for none.
    ///
    /// Such a response may contain both secrets and text that an attacker chose. If another site
    /// could make a browser request it compressed, its size would reveal the secrets (BREACH).
    package var generatedCoding: ContentCoding? {
        let isForgeable =
            UserAuthenticator.isFromCookie(self.head)
            && !self.head.headers.contains("x-requested-with")
            && self.head.headers.text("sec-fetch-site") != "same-origin"
        return isForgeable ? nil : self.responseCoding
    }

    /// Sends a complete response, compressed unless `coding` is `nil`.
    package func respond(
        _ status: Status, _ headers: HeaderBlock, body: [UInt8], as coding: ContentCoding?
    ) async {
        guard let coding else { return await self.respond(status, headers, body: body) }
        var headers = headers
        var compressor = Self.compressor(for: coding, &headers)
        let body = await self.compression.compress(body[...], isLast: true, with: &compressor)
        await self.respond(status, headers, body: body)
    }

    /// Streams a body like `stream(_:_:lengthBytes:_:)`, compressed unless `coding` is `nil`. A
    /// response to HEAD gets only the headers.
    ///
    /// - Parameters:
    ///   - lengthBytes: The length of the uncompressed body, or `nil` if it is unknown.
    ///   - object: The object that is the whole body, if its compressed form may be cached.
    package func stream(
        _ status: Status, _ headers: HeaderBlock, lengthBytes: UInt64?, as coding: ContentCoding?,
        caching object: ObjectHead? = nil, _ next: () async throws -> ArraySlice<UInt8>?
    ) async throws {
        var headers = headers
        let chosen = coding.map { Self.compressor(for: $0, &headers) }
        guard self.head.method != .head else {
            return await self.respondToHead(
                status, headers, length: coding == nil ? lengthBytes : nil)
        }
        guard let coding, var compressor = chosen else {
            return try await self.stream(status, headers, lengthBytes: lengthBytes, next)
        }
        let largeBytes = Int(min(lengthBytes ?? .max, UInt64(Self.compressedPieceBytes)))
        let isLarge =
            largeBytes <= Self.smallPieceBytes
            || self.memory.reserveNow(2 * largeBytes, for: .pieces)
        let pieceBytes = isLarge ? Self.compressedPieceBytes : Self.smallPieceBytes
        var (offset, isAtEnd) = (0, false)
        var rest: ArraySlice<UInt8> = []
        try await self.stream(status, headers, lengthBytes: nil) {
            guard !isAtEnd else { return nil }
            var piece: ArraySlice<UInt8> = []
            while !isAtEnd, piece.count < pieceBytes {
                if rest.isEmpty {
                    if let bytes = try await next() { rest = bytes } else { isAtEnd = true }
                }
                // An `ArraySlice` retains its whole slice, which is charged only until the next
                // call.
                let part = rest.prefix(pieceBytes - piece.count)
                if part.count == pieceBytes { piece = part } else { piece += part }
                rest = part.count < rest.count ? rest.dropFirst(part.count) : []
            }
            let output: [UInt8]
            if let object {
                let key = CompressionBudget.PieceKey(
                    object: object.encoded, coding: coding, range: offset..<offset + piece.count,
                    isLast: isAtEnd)
                output = await self.compression.compress(piece, for: key, with: &compressor)
            } else {
                output = await self.compression.compress(piece, isLast: isAtEnd, with: &compressor)
            }
            offset += piece.count
            // The bandwidth limit counts uncompressed bytes, and writing counts the rest.
            await self.moved(max(piece.count - output.count, 0))
            return output[...]
        }
    }

    /// Declares a coding, and returns its compressor. Both levels outrun a line of 500 Mbit/s.
    private static func compressor(
        for coding: ContentCoding, _ headers: inout HeaderBlock
    ) -> StreamCompressor {
        headers.addChecked("Content-Encoding", coding.rawValue)
        return StreamCompressor(coding, level: coding == .zstd ? 3 : 1)
    }
}

extension RequestHead {
    /// Whether the body has a content coding other than `identity`.
    package var hasContentEncoding: Bool {
        guard let value = self.headers.combined("content-encoding") else { return false }
        return ObjectAttributes.isEncoding(String(repairing: value))
    }

    /// Returns whether `Accept-Encoding` names a coding with a weight above zero (RFC 9110
    /// §12.5.3).
    package func accepts(_ coding: ContentCoding) -> Bool {
        guard let value = self.headers.joined("accept-encoding") else { return false }
        let text = String(repairing: value.filter { $0 > 0x20 }).lowercased()
        return text.splitBytes(separator: ",").contains { entry in
            let words = entry.splitBytes(separator: ";")
            let weight = words.first { $0.hasBytePrefix("q=") }.flatMap { Double($0.dropFirst(2)) }
            return words.first == coding.rawValue[...] && weight != 0
        }
    }
}
