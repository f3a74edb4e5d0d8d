import Catalog
import Cryptography
import Gateway
import ObjectAccess
import Primitives
import S3API
import Signing
import SimulatedRuntime
import Testing

@Suite struct AWSChunkedTests {
    /// The seed of the published example ("Transferring Payload in Multiple Chunks", Amazon S3 API
    /// Reference): 66,560 times the byte `a` in chunks of 65,536, 1,024 and 0 bytes.
    private static let signatures = [
        "ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
        "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
        "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9",
    ]

    /// Verifies the example's request signature through the same calls as the API.
    private static func chain() throws -> SigV4ChunkChain {
        let request = SignableRequest(
            method: "PUT", target: "/examplebucket/chunkObject.txt",
            headers: [
                .init("host", "s3.amazonaws.com"), .init("x-amz-date", "20130524T000000Z"),
                .init("x-amz-storage-class", "REDUCED_REDUNDANCY"),
                .init("content-encoding", "aws-chunked"),
                .init("x-amz-decoded-content-length", "66560"),
                .init("content-length", "66824"),
                .init("x-amz-content-sha256", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"),
                .init(
                    "authorization",
                    "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/"
                        + "aws4_request,SignedHeaders=content-encoding;content-length;host;"
                        + "x-amz-content-sha256;x-amz-date;x-amz-decoded-content-length;"
                        + "x-amz-storage-class,Signature="
                        + "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9"),
            ])
        let parsed = try #require(try ParsedSigV4.read(request))
        let key = SigV4SigningKey(
            secret: "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", scope: parsed.scope,
            using: OpenSSLPrimitives())
        let verdict = parsed.verdict(
            on: request, key: key, now: parsed.time,
            using: OpenSSLPrimitives())
        guard case .accepted(let acceptance) = verdict else {
            throw S3Refusal(.wrongSignature)
        }
        return SigV4ChunkChain(acceptance, key: key)
    }

    private static func signedBody(_ signatures: [String] = Self.signatures) -> [UInt8] {
        let content = [UInt8](repeating: UInt8(ascii: "a"), count: 66_560)
        return Array("10000;chunk-signature=\(signatures[0])\r\n".utf8) + content[..<65_536]
            + Array("\r\n400;chunk-signature=\(signatures[1])\r\n".utf8) + content[65_536...]
            + Array("\r\n0;chunk-signature=\(signatures[2])\r\n\r\n".utf8)
    }

    private static let signed: BodyFormat = {
        var form = BodyFormat()
        form.encoding = .chunks(isSigned: true)
        return form
    }()

    private static func unsigned(_ algorithm: ChecksumAlgorithm?) -> BodyFormat {
        var form = BodyFormat()
        form.encoding = .chunks(isSigned: false)
        form.checksum = algorithm.map { .init(algorithm: $0, expected: nil) }
        return form
    }

    private struct Reading {
        var bytes: [UInt8] = []
        var refusal: String?
        var error: (any Error)?
        var checksums: [ObjectChecksum] = []
    }

    /// Reads a body to its end, `step` bytes of the wire at a time.
    private static func read(
        _ wire: [UInt8], _ form: BodyFormat, step: Int = 65_536
    ) async throws -> Reading {
        let body = S3RequestBody(BytesSource(wire), form, chain: try Self.chain())
        var mappingRefusals = Reading()
        do {
            while true {
                let bytes = try await body.next(upTo: step)
                if bytes.isEmpty { break }
                mappingRefusals.bytes += bytes
            }
            mappingRefusals.checksums = body.verifiedChecksums
        } catch {
            mappingRefusals.error = error
            mappingRefusals.refusal = S3Refusal(of: error).code
        }
        return mappingRefusals
    }

    @Test(arguments: [66_824, 4_096, 1_000])
    func `the published example is accepted however the input is split`(step: Int) async throws {
        let mappingRefusals = try await Self.read(Self.signedBody(), Self.signed, step: step)
        #expect(mappingRefusals.error == nil)
        #expect(mappingRefusals.bytes == [UInt8](repeating: UInt8(ascii: "a"), count: 66_560))
    }

    @Test(arguments: [40_000, 65_600])
    func `a body that differs from its signature by one byte is refused`(offset: Int) async throws {
        var wire = Self.signedBody()
        wire[offset] = UInt8(ascii: "b")
        let mappingRefusals = try await Self.read(wire, Self.signed)
        #expect(mappingRefusals.refusal == "SignatureDoesNotMatch")
    }

    @Test func `the end of the body is signed too`() async throws {
        let forged = Array(Self.signatures.dropLast()) + [Self.signatures[1]]
        let mappingRefusals = try await Self.read(Self.signedBody(forged), Self.signed)
        #expect(mappingRefusals.refusal == "SignatureDoesNotMatch")
    }

    /// Encodes `content` in chunks of the given sizes, with a CRC-32 in the trailer.
    private static func encode(_ content: [UInt8], sizes: [Int]) -> [UInt8] {
        var wire: [UInt8] = []
        var rest = content[...]
        for size in sizes {
            wire += Array("\(String(size, radix: 16))\r\n".utf8)
            wire += rest.prefix(size)
            wire += Array("\r\n".utf8)
            rest = rest.dropFirst(size)
        }
        let checksum = Base64.encode(BodyChecksum.of(content, .crc32))
        return wire + Array("0\r\nx-amz-checksum-crc32:\(checksum)\r\n\r\n".utf8)
    }

    @Test(arguments: [1, 16])
    func `a large chunk takes one read, and is not copied`(chunks: Int) async throws {
        let content = [UInt8](repeating: 7, count: 1 << 20)
        let sizes = [Int](repeating: content.count / chunks, count: chunks)
        let source = CountingSource(Self.encode(content, sizes: sizes))
        let body = S3RequestBody(source, Self.unsigned(.crc32), chain: nil)
        var bytes = [UInt8](repeating: 0, count: content.count)
        let address = bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) }
        var free = bytes.indices
        while !free.isEmpty {
            let count = try await body.read(into: &bytes, at: free)
            try #require(count > 0)
            free = free.dropFirst(count)
        }
        #expect(source.addresses == [Int](repeating: address, count: chunks))
        #expect(source.copiedBytes == 65_536, "only the first read, which finds the chunk size")
        let isSame = bytes == content
        #expect(isSame)
    }

    @Test(arguments: [1_000, 4_471, 4_472, 4_473, 4_476, 200_000])
    func `large and small chunks are decoded wherever a read ends`(step: Int) async throws {
        // The first read leaves 4,471 bytes of the first chunk.
        let sizes = [70_000, 32_768, 1, 40_000, 200, 100_000]
        var random = SeededGenerator(seed: 1)
        let content = random.bytes(sizes.reduce(0, +))
        let wire = Self.encode(content, sizes: sizes)
        let whole = try await Self.read(wire, Self.unsigned(.crc32), step: step)
        let isSame = whole.bytes == content
        #expect(isSame && whole.checksums.count == 1)
        let cut = try await Self.read(Array(wire[..<90_000]), Self.unsigned(.crc32), step: step)
        #expect(cut.refusal == "IncompleteBody")
    }

    /// What botocore 1.43 sends for `hello world`.
    private static let botocore = Array(
        "b\r\nhello world\r\n0\r\nx-amz-checksum-crc32:DUoRhQ==\r\n\r\n".utf8)

    @Test(arguments: [1, 3, 100])
    func `the trailer's checksum is verified and kept`(step: Int) async throws {
        let mappingRefusals = try await Self.read(Self.botocore, Self.unsigned(.crc32), step: step)
        #expect(mappingRefusals.error == nil)
        #expect(mappingRefusals.bytes == Array("hello world".utf8))
        #expect(
            mappingRefusals.checksums == [
                ObjectChecksum(algorithm: .crc32, value: [0x0d, 0x4a, 0x11, 0x85])
            ])
    }

    @Test(arguments: [
        ("b\r\nhello worlD\r\n0\r\nx-amz-checksum-crc32:DUoRhQ==\r\n\r\n", "BadDigest"),
        ("b\r\nhello world\r\n0\r\n\r\n", "MalformedTrailerError"),
        ("b\r\nhello world\r\n0\r\nx-amz-checksum-crc32:!\r\n\r\n", "MalformedTrailerError"),
        ("b\r\nhello world\r\n0\r\nnonsense\r\n\r\n", "MalformedTrailerError"),
        ("b\r\nhello worldX\r\n0\r\n\r\n", "InvalidRequest"),
        ("zz\r\nhello world\r\n0\r\n\r\n", "InvalidRequest"),
        ("\r\nhello world\r\n0\r\n\r\n", "InvalidRequest"),
        (
            "b\r\nhello world\r\n0\r\nx-amz-checksum-crc32:DUoRhQ==\r\n\r\nmore", "InvalidRequest"
        ),
    ])
    func `a malformed body is refused`(
        text: String, expected: String
    ) async throws {
        let mappingRefusals = try await Self.read(Array(text.utf8), Self.unsigned(.crc32))
        #expect(mappingRefusals.refusal == expected)
    }

    @Test func `a body truncated anywhere before the end of its trailer is refused`() async throws {
        for length in 0..<(Self.botocore.count - 2) {
            let mappingRefusals = try await Self.read(
                Array(Self.botocore[..<length]), Self.unsigned(.crc32))
            #expect(mappingRefusals.error != nil, "cut at \(length)")
        }
    }

    /// The first is what `mc cp --checksum` sends.
    @Test(arguments: ["\n\r\n\r\n", "\n\r\nother:field\r\n\r\n", "\n\n"])
    func `a trailer field may end with a bare line feed`(ending: String) async throws {
        let wire = Array(Self.botocore.dropLast(4)) + Array(ending.utf8)
        let reading = try await Self.read(wire, Self.unsigned(.crc32))
        #expect(reading.error == nil && reading.checksums.count == 1)
    }

    @Test func `the last empty line may be missing`() async throws {
        let mappingRefusals = try await Self.read(
            Array(Self.botocore.dropLast(2)), Self.unsigned(.crc32))
        #expect(mappingRefusals.error == nil && mappingRefusals.checksums.count == 1)
    }

    @Test func `mutated bodies are decoded correctly or refused`() async throws {
        var random = SeededGenerator(seed: 3)
        for _ in 0..<3_000 {
            var wire = Self.botocore
            for _ in 0..<Int.random(in: 1...3, using: &random) {
                let place = Int.random(in: 0..<wire.count, using: &random)
                switch Int.random(in: 0..<3, using: &random) {
                case 0: wire[place] = UInt8.random(in: 0...255, using: &random)
                case 1: wire.remove(at: place)
                default: wire.insert(UInt8.random(in: 0...255, using: &random), at: place)
                }
            }
            let mappingRefusals = try await Self.read(wire, Self.unsigned(.crc32), step: 7)
            if mappingRefusals.error == nil, let kept = mappingRefusals.checksums.first {
                #expect(kept.value == BodyChecksum.of(mappingRefusals.bytes, .crc32))
            }
        }
    }

    @Test(arguments: [
        (ChecksumAlgorithm.crc32, "hello world", "DUoRhQ=="),
        (.crc32c, "hello world", "yZRlqg=="),
        (.crc64nvme, "hello world", "jSnVw/bqjr4="),
        (.sha1, "hello world", "Kq5sNclPz7QV2+lfQIuc6R7oRu0="),
        (.sha256, "hello world", "uU0nuZNNPgilLlLX2n2r+sSE7+N6U4DukIj3rOLvzek="),
        (.crc32, "123456789", "y/Q5Jg=="),
        (.crc32c, "123456789", "4waSgw=="),
        (.crc64nvme, "123456789", "rosUhgp5mIg="),
    ])
    func `checksums are those of the published examples`(
        algorithm: ChecksumAlgorithm, text: String, expected: String
    ) {
        #expect(Base64.encode(BodyChecksum.of(Array(text.utf8), algorithm)) == expected)
        var pieces = BodyChecksum(algorithm)
        for byte in text.utf8 { pieces.update([byte]) }
        #expect(Base64.encode(pieces.finish()) == expected)
        #expect(pieces.finish().count == algorithm.sizeBytes)
    }
}

private final class CountingSource: BodySource {
    private let source: BytesSource
    /// The bytes that were returned in arrays of their own.
    private(set) var copiedBytes = 0
    /// The buffer of each read in place.
    private(set) var addresses: [Int] = []

    init(_ bytes: [UInt8]) { self.source = BytesSource(bytes) }

    func next(upTo limit: Int) async throws -> [UInt8] {
        let next = try await self.source.next(upTo: limit)
        self.copiedBytes += next.count
        return next
    }

    func read(into bytes: inout [UInt8], at part: Range<Int>) async throws -> Int {
        self.addresses.append(bytes.withUnsafeBytes { Int(bitPattern: $0.baseAddress) })
        let next = try await self.source.next(upTo: part.count)
        bytes.replaceSubrange(part.prefix(next.count), with: next)
        return next.count
    }
}
