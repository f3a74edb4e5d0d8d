import Catalog
import Cryptography
import Primitives

/// A piece of a body as its client cut it, with the hash that the client stated. Each piece becomes
/// a chunk, and chunks that the bucket has already are not stored again.
package struct StatedChunk: Equatable, Sendable {
    package let sizeBytes: Int
    package let sha256: [UInt8]

    /// Returns nil unless the piece has 1 byte to 16 MiB and the hash 32 bytes.
    package init?(sizeBytes: Int, sha256: [UInt8]) {
        guard (1...Int(CatalogLimits.chunkBytes)).contains(sizeBytes), sha256.count == 32 else {
            return nil
        }
        self.sizeBytes = sizeBytes
        self.sha256 = sha256
    }
}

/// The chunks that a client stated of a body, and how far the body has arrived.
struct StatedChunks: Sendable {
    /// Bytes of a stated chunk.
    struct Arrival: Sendable {
        /// Nil if the chunk arrived in several pieces. Then it can't be shared.
        let fingerprint: ChunkFingerprint?
        /// A chunk of the bucket with the same bytes.
        let known: ChunkReference?
        fileprivate let digest: SHA256Digest
        /// The stated hash; nil if more of the chunk follows.
        fileprivate let expected: [UInt8]?

        /// Updates the digest and returns the one to continue with. Returns nil if the bytes don't
        /// have the stated hash.
        func verify(_ bytes: [UInt8]) -> SHA256Digest? {
            var digest = self.digest
            bytes.withUnsafeBytes { digest.update($0) }
            guard let expected = self.expected else { return digest }
            return digest.finish() == expected ? SHA256Digest() : nil
        }
    }

    private let chunks: [StatedChunk]
    private let fingerprints: [ChunkFingerprint]
    private let known: [ChunkFingerprint: ChunkReference]
    private var index = 0
    /// Bytes of the chunk at `index` that were stored early because memory was short.
    private var doneBytes = 0
    /// The digest of those bytes.
    var digest = SHA256Digest()

    /// Looks up which of the chunks the bucket has already.
    init(
        _ chunks: [StatedChunk], in bucket: OpenBucket, _ metadata: Metadata, deadline: Instant
    ) async throws(AccessError) {
        var fingerprints: [ChunkFingerprint] = []
        for chunk in chunks {
            guard let fingerprint = bucket.key.fingerprint(ofChunk: chunk.sha256) else {
                throw .broken("an HMAC is no fingerprint")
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
                found.count == page.count
            else { throw .broken("looking for chunks gave no answer for each") }
            for (fingerprint, chunk) in zip(page, found) { known[fingerprint] = chunk }
        }
        self.chunks = chunks
        self.fingerprints = fingerprints
        self.known = known
    }

    /// The size of the rest of the current chunk; 0 if all chunks have arrived.
    var roomBytes: Int {
        self.index < self.chunks.count ? self.chunks[self.index].sizeBytes - self.doneBytes : 0
    }

    var isComplete: Bool { self.index == self.chunks.count }

    /// The next bytes arrived, at most `roomBytes`.
    mutating func arrived(_ bytes: Int) -> Arrival {
        let stated = self.chunks[self.index]
        let fingerprint = self.fingerprints[self.index]
        let isWhole = bytes == stated.sizeBytes
        let isEnd = bytes == self.roomBytes
        let found = self.known[fingerprint]
        let arrival = Arrival(
            fingerprint: isWhole ? fingerprint : nil,
            known: isWhole && found.map { Int($0.plainLength) == bytes } == true ? found : nil,
            digest: self.digest, expected: isEnd ? stated.sha256 : nil)
        self.index += isEnd ? 1 : 0
        self.doneBytes = isEnd ? 0 : self.doneBytes + bytes
        return arrival
    }
}

extension SymmetricKey {
    /// The fingerprint by which a bucket finds a chunk: an HMAC of the chunk's SHA-256, with a key
    /// that has no other use.
    package func fingerprint(ofChunk sha256: [UInt8]) -> ChunkFingerprint? {
        let key = self.derived(for: Array("holdfast fingerprint 1".utf8))
        return ChunkFingerprint(bytes: HMACSHA256.authenticate(sha256, key: key.bytes))
    }
}
