import Catalog
import Cryptography
import Primitives

/// A chunk boundary and hash chosen by the client. Each becomes one chunk, and those that the
/// bucket already has are not stored again.
package struct DeclaredChunk: Equatable, Sendable {
    package let sizeBytes: Int
    package let sha256: [UInt8]

    /// Returns `nil` unless the size is between 1 byte and 16 MiB and the hash has 32 bytes.
    package init?(sizeBytes: Int, sha256: [UInt8]) {
        guard (1...Int(CatalogLimits.chunkBytes)).contains(sizeBytes), sha256.count == 32 else {
            return nil
        }
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
    }
}

/// Tracks an arriving body against the chunks that its client declared.
struct DeclaredChunks: Sendable {
    /// All or part of a declared chunk.
    struct Arrival: Sendable {
        /// The fingerprint, or `nil` if the chunk was split and so can't be deduplicated.
        let fingerprint: ChunkFingerprint?
        /// An existing chunk of the bucket with the same content.
        let known: ChunkReference?
        fileprivate let digest: SHA256Digest
        /// The declared hash, or `nil` if more of the chunk follows.
        fileprivate let expected: [UInt8]?

        /// Returns the digest to continue with, or `nil` if the bytes don't match the declared
        /// hash.
        func verify(_ bytes: [UInt8]) -> SHA256Digest? {
            var digest = self.digest
            bytes.withUnsafeBytes { digest.update($0) }
            guard let expected = self.expected else { return digest }
            return digest.finish() == expected ? SHA256Digest() : nil
        }
    }

    private let chunks: [DeclaredChunk]
    private let fingerprints: [ChunkFingerprint]
    private let known: [ChunkFingerprint: ChunkReference]
    private var index = 0
    /// The bytes of the current chunk that were stored early because memory was low.
    private var doneBytes = 0
    /// The digest of those bytes.
    var digest = SHA256Digest()

    /// Looks up which of the chunks the bucket already has.
    init(
        _ chunks: [DeclaredChunk], in bucket: OpenBucket, _ metadata: Metadata, deadline: Instant
    ) async throws {
        var fingerprints: [ChunkFingerprint] = []
        for chunk in chunks {
            guard let fingerprint = bucket.key.fingerprint(ofChunk: chunk.sha256) else {
                throw AccessError.broken("an HMAC is not a valid fingerprint")
            }
            fingerprints.append(fingerprint)
        }
        var known: [ChunkFingerprint: ChunkReference] = [:]
        var rest = fingerprints[...]
        while !rest.isEmpty {
            let page = Array(rest.prefix(CatalogLimits.fingerprintsPerQuery))
            rest = rest.dropFirst(page.count)
            let query = DeduplicatedChunksQuery(page, in: bucket.bucket.name)
            guard case .found(let found) = try await metadata.query(query, deadline: deadline),
                found.chunks.count == page.count
            else {
                throw AccessError.broken("the fingerprint lookup returned an incomplete answer")
            }
            for (fingerprint, chunk) in zip(page, found.chunks) { known[fingerprint] = chunk }
        }
        self.chunks = chunks
        self.fingerprints = fingerprints
        self.known = known
    }

    /// The bytes left in the current chunk, or 0 if all chunks have arrived.
    var remainingBytes: Int {
        self.index < self.chunks.count ? self.chunks[self.index].sizeBytes - self.doneBytes : 0
    }

    var isComplete: Bool { self.index == self.chunks.count }

    /// Records the arrival of at most `remainingBytes` more bytes.
    mutating func arrived(_ bytes: Int) -> Arrival {
        let declared = self.chunks[self.index]
        let fingerprint = self.fingerprints[self.index]
        let isWhole = bytes == declared.sizeBytes
        let isEnd = bytes == self.remainingBytes
        let found = self.known[fingerprint]
        let arrival = Arrival(
            fingerprint: isWhole ? fingerprint : nil,
            known: isWhole && found.map { Int($0.plainLength) == bytes } == true ? found : nil,
            digest: self.digest, expected: isEnd ? declared.sha256 : nil)
        self.index += isEnd ? 1 : 0
        self.doneBytes = isEnd ? 0 : self.doneBytes + bytes
        return arrival
    }
}

extension SymmetricKey {
    /// Returns the fingerprint under which a bucket indexes a chunk: an HMAC of its SHA-256, with a
    /// dedicated key.
    package func fingerprint(ofChunk sha256: [UInt8]) -> ChunkFingerprint? {
        let key = self.derived(for: Array("holdfast fingerprint 1".utf8))
        return ChunkFingerprint(bytes: HMACSHA256.authenticate(sha256, key: key.bytes))
    }
}
