import Primitives
import Wire

/// The term and index of an entry, which identify it uniquely (Log Matching, Raft thesis §3.5).
///
/// Positions are ordered by term first, so the log with the greater last position is the more
/// up-to-date one (thesis §3.6.1).
@Wire public struct LogPosition: WireMessage, Hashable, Comparable, CustomStringConvertible {
    public let term: Term
    public let index: LogIndex

    /// The position before the first entry.
    public static let zero = LogPosition(term: .zero, index: .zero)

    public static func < (a: Self, b: Self) -> Bool {
        (a.term, a.index) < (b.term, b.index)
    }

    public var description: String { "\(self.term)/\(self.index)" }
}

/// A position and the chain hash of the log through it. A log can continue from an anchor without
/// the preceding entries.
@Wire public struct LogAnchor: WireMessage, Hashable, CustomStringConvertible {
    public let position: LogPosition
    public let chain: UInt64

    /// The anchor before the first entry.
    public static let zero = LogAnchor(position: .zero, chain: 0)

    public var index: LogIndex { self.position.index }
    public var term: Term { self.position.term }
    public var description: String { self.position.description }

    /// Returns whether no log can contain both: they differ at one index, or the term would fall.
    public func contradicts(_ other: LogAnchor) -> Bool {
        if self.index == other.index { return self != other }
        return self.index < other.index ? self.term > other.term : self.term < other.term
    }
}

/// The kind of an entry. Raw values are persisted and must never change.
public enum EntryKind: UInt8, Sendable {
    /// The first entry of a leader's term, which commits the entries of earlier terms (thesis
    /// §3.6.2, §6.4).
    case noop = 0
    /// A command for the state machine.
    case command = 1
    /// A `Configuration`, which takes effect on a replica when the entry is applied.
    case configuration = 2
}

/// A Raft log entry.
@Memberwise public struct Entry: Hashable, Sendable {
    public let term: Term
    public let index: LogIndex
    public let kind: EntryKind
    public let payload: [UInt8]
    /// The hash of this entry and the previous entry's chain hash. Logs with the same chain hash at
    /// an index are identical up to it. Different hashes at the same position indicate a faulty
    /// disk or replica.
    public let chain: UInt64

    /// The maximum payload size of the format. `RaftSettings` sets a lower limit for proposals.
    public static let maxPayloadBytes = 8 << 20

    /// Creates the entry that follows `previous`, and computes its chain hash.
    public init(after previous: LogAnchor, term: Term, kind: EntryKind, payload: [UInt8]) {
        let index = previous.index.next
        self.init(
            term: term, index: index, kind: kind, payload: payload,
            chain: Self.chain(
                after: previous.chain, term: term, index: index, kind: kind, payload: payload))
    }

    public var position: LogPosition { LogPosition(term: self.term, index: self.index) }
    public var anchor: LogAnchor { LogAnchor(position: self.position, chain: self.chain) }

    /// The configuration in the entry, or `nil` if it is of another kind.
    public var configuration: Configuration? {
        guard self.kind == .configuration else { return nil }
        do throws(FormatError) { return try Configuration(decoding: self.payload) } catch {
            brokenInvariant("a configuration entry that passed validation cannot be decoded")
        }
    }

    /// The size that counts towards byte limits: the payload plus a fixed overhead.
    public var sizeBytes: Int { self.payload.count + 32 }

    /// Returns whether the entry directly follows `previous` and has the right chain hash.
    public func follows(_ previous: LogAnchor) -> Bool {
        self.index == previous.index.next && self.term >= previous.term
            && self.chain
                == Self.chain(
                    after: previous.chain, term: self.term, index: self.index, kind: self.kind,
                    payload: self.payload)
    }

    /// Computes the chain hash, eight bytes at a time because it covers every replicated byte. It
    /// is not cryptographic. Chain hashes are persisted, so this function must never change.
    private static func chain(
        after previous: UInt64, term: Term, index: LogIndex, kind: EntryKind, payload: [UInt8]
    ) -> UInt64 {
        var hash = StableHash.mix(previous ^ 0x9e37_79b9_7f4a_7c15)
        hash = StableHash.mix(hash ^ term.rawValue)
        hash = StableHash.mix(hash ^ index.rawValue)
        hash = StableHash.mix(hash ^ (UInt64(payload.count) << 8 | UInt64(kind.rawValue)))
        func absorb(_ word: UInt64) {
            let product = (hash ^ word) &* 0x9fb2_1c65_1e98_df25
            hash = product << 31 | product >> 33
        }
        payload.withUnsafeBytes { bytes in
            let whole = bytes.count & ~7
            for offset in stride(from: 0, to: whole, by: 8) {
                absorb(
                    UInt64(
                        littleEndian: bytes.loadUnaligned(fromByteOffset: offset, as: UInt64.self)))
            }
            if whole < bytes.count {
                var last: UInt64 = 0
                for offset in (whole..<bytes.count).reversed() {
                    last = last << 8 | UInt64(bytes[offset])
                }
                absorb(last)
            }
        }
        return StableHash.mix(hash)
    }
}
