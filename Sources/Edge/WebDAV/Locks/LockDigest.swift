import Primitives
import Wire

/// Hashes of a lock table, by which two edges find where their tables differ (anti-entropy: Demers
/// et al., "Epidemic algorithms for replicated database maintenance", 1987).
///
/// Tokens are spread over parts with one hash each, so one lost message doesn't make edges send all
/// locks.
package struct LockDigest: Equatable, Sendable {
    private static let partCount = 32

    private var hashes = [UInt64](repeating: 0, count: Self.partCount)

    /// The digest of an empty table.
    init() {}

    /// Adds a lock. The order of the calls doesn't matter.
    ///
    /// - Parameter state: A value that distinguishes the states of one lock.
    mutating func add(_ token: String, state: UInt64) {
        let hash = StableHash.of(token.utf8)
        self.hashes[Self.part(of: hash)] ^= StableHash.mix(hash ^ state)
    }

    /// Returns whether two tables differ in the part that contains a token.
    func differs(from other: LockDigest, around token: String) -> Bool {
        let part = Self.part(of: StableHash.of(token.utf8))
        return self.hashes[part] != other.hashes[part]
    }

    private static func part(of hash: UInt64) -> Int { Int(hash % UInt64(Self.partCount)) }
}

extension LockDigest: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        for hash in self.hashes { writer.write(hash) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        for part in self.hashes.indices { self.hashes[part] = try reader.read() }
    }
}
