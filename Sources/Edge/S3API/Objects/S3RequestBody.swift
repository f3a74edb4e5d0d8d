import Catalog
import Cryptography
import Gateway
import IORuntime
import ObjectAccess
import Primitives
import Signing

/// The content of a request's body. Decodes `aws-chunked`, and verifies the chunk signatures and
/// the checksum.
package final class S3RequestBody: BodySource {
    private let source: any BodySource
    private let form: BodyFormat
    private var decoder: AWSChunkedDecoder?
    private var chain: SigV4ChunkChain?
    /// The digest of the current chunk, if chunks are signed.
    private var chunkDigest = SHA256Digest()
    private var checksum: BodyChecksum?
    private var undeclared: ChecksumAlgorithm?
    private var input: [UInt8] = []
    private var position = 0
    /// The range of `input` that is decoded but not yet returned.
    private var unread = 0..<0
    private var isEnded = false

    /// The read size for small chunks, which are cheaper to copy than to read one by one.
    private static let inputBytes = 64 << 10
    /// From this size on, a chunk is read straight into the caller's buffer.
    private static let largeChunkBytes = 32 << 10
    /// Enough for the size and signature between two chunks.
    private static let framingBytes = 128

    package private(set) var verifiedChecksums: [ObjectChecksum]

    /// Wraps a body.
    ///
    /// - Parameters:
    ///   - source: The body without its HTTP framing.
    ///   - chain: Verifies chunk signatures, starting from the request's. Required for signed
    ///     chunks.
    package init(_ source: any BodySource, _ form: BodyFormat, chain: SigV4ChunkChain?) {
        self.source = source
        self.form = form
        self.verifiedChecksums = form.verifiedElsewhere
        self.checksum = form.checksum.map { BodyChecksum($0.algorithm) }
        if case .chunks(let isSigned) = form.encoding {
            self.decoder = AWSChunkedDecoder()
            invariant(!isSigned || chain != nil, "signed chunks require a chunk signature chain")
            self.chain = isSigned ? chain : nil
        }
    }

    /// Gives a checksum to a body that declares none. Call it before reading.
    func compute(_ algorithm: ChecksumAlgorithm) {
        (self.undeclared, self.checksum) = (algorithm, BodyChecksum(algorithm))
    }

    package func next(upTo limit: Int) async throws -> [UInt8] {
        var bytes = [UInt8](repeating: 0, count: limit)
        let count = try await self.read(into: &bytes, at: 0..<limit)
        bytes.removeLast(limit - count)
        return bytes
    }

    package func read(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        if self.isEnded { return 0 }
        guard self.decoder != nil else {
            let count = try await self.source.read(into: &bytes, at: part)
            if count == 0 {
                self.isEnded = true
                try self.finish(trailer: [])
            } else {
                self.checksum?.update(bytes[part.prefix(count)])
            }
            return count
        }
        // Tiny chunks take much time for few bytes.
        await LoopAccount.awaitTurn()
        while true {
            if let run = try self.unwrapped() {
                let taken = run.prefix(part.count)
                self.unread = run.dropFirst(part.count)
                bytes.replaceSubrange(part.prefix(taken.count), with: self.input[taken])
                return taken.count
            }
            let isLarge = (self.decoder?.chunkBytes ?? 0) >= Self.largeChunkBytes
            if isLarge, let rest = self.decoder?.restBytes, rest > 0 {
                return try await self.readContent(upTo: rest, into: &bytes, at: part)
            }
            let limit = isLarge ? Self.framingBytes : Self.inputBytes
            self.input = try await self.source.next(upTo: limit)
            self.position = 0
            if self.input.isEmpty {
                try self.inputEnded()
                return 0
            }
        }
    }

    /// Reads the rest of a chunk in place. The same read takes the framing after it, for `input`.
    private func readContent(
        upTo restBytes: Int, into bytes: inout [UInt8], at part: Range<Int>
    ) async throws -> Int {
        let window: Range<Int> = part.prefix(restBytes + Self.framingBytes)
        let count = try await self.source.read(into: &bytes, at: window)
        guard count > 0 else { throw AWSChunkedDecoder.Failure.truncated }
        let content: Range<Int> = part.prefix(min(count, restBytes))
        self.decoder?.skip(content.count)
        self.digest(bytes[content])
        self.input = Array(bytes[content.upperBound..<part.lowerBound + count])
        self.position = 0
        return content.count
    }

    private func digest(_ content: ArraySlice<UInt8>) {
        if self.chain != nil { self.chunkDigest.update(content) }
        self.checksum?.update(content)
    }

    /// Returns the next range of content in `input`, or `nil` if more input is needed.
    private func unwrapped() throws -> Range<Int>? {
        if !self.unread.isEmpty { return self.unread }
        while let event = try self.decoder?.next(self.input, from: &self.position) {
            switch event {
            case .bytes(let range):
                self.digest(self.input[range])
                return range
            case .chunkEnded(let signature): try self.chunkEnded(signature)
            // Keep reading, to verify that nothing follows the trailer.
            case .ended(let trailer): try self.finish(trailer: trailer)
            }
        }
        return nil
    }

    private func inputEnded() throws {
        self.isEnded = true
        let event = try self.decoder?.inputEnded()
        if case .ended(let trailer) = event { try self.finish(trailer: trailer) }
    }

    private func chunkEnded(_ signature: String?) throws {
        guard self.chain != nil else { return }
        let hash = self.chunkDigest.finish()
        self.chunkDigest = SHA256Digest()
        let holds = self.chain?.accepts(
            chunkHash: hash, signature: signature ?? "", using: OpenSSLPrimitives())
        guard holds == true else { throw S3Refusal(Refusal.wrongSignature) }
    }

    private static let trailerSignature = "x-amz-trailer-signature"

    /// Verifies the content against the checksum from the headers or the trailer.
    private func finish(trailer: [AWSChunkedDecoder.TrailerLine]) throws {
        try self.checkSignature(of: trailer)
        if let algorithm = self.undeclared.take(), let value = self.checksum?.finish() {
            self.verifiedChecksums.append(ObjectChecksum(algorithm: algorithm, value: value))
        }
        guard let wanted = self.form.checksum, let checksum = self.checksum else { return }
        let expected: [UInt8]
        if let declared = wanted.expected {
            expected = declared
        } else {
            let name = "x-amz-checksum-\(wanted.algorithm.name)"
            guard let line = trailer.first(where: { $0.name == name }),
                let value = Base64.decode(line.value), value.count == wanted.algorithm.sizeBytes
            else { throw S3Refusal(.malformedTrailer) }
            expected = value
        }
        guard expected == checksum.finish() else { throw S3Refusal(.wrongDigest) }
        self.verifiedChecksums.append(ObjectChecksum(algorithm: wanted.algorithm, value: expected))
        self.checksum = nil
    }

    private func checkSignature(of trailer: [AWSChunkedDecoder.TrailerLine]) throws {
        guard self.chain != nil, !trailer.isEmpty else { return }
        let signed = trailer.filter { $0.name != Self.trailerSignature }
        let text = signed.map { "\($0.name):\($0.value)\n" }.joined()
        let signature = trailer.first { $0.name == Self.trailerSignature }?.value ?? ""
        let holds = self.chain?.accepts(
            trailer: Array(text.utf8), signature: signature, using: OpenSSLPrimitives())
        guard holds == true else { throw S3Refusal(Refusal.wrongSignature) }
    }
}
