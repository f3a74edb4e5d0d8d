// Primitives holds the small value types that every module uses: identifiers (`NodeID`, `GroupID`,
// `ChunkName`), time (`Instant`, `Timestamp`), checksums, text encodings and `invariant`. It does
// no I/O. Start with the identifiers in this file, then read `ByteWriter` and `ByteReader`, on
// which all binary formats are built.

/// Identifies a node of a cluster. Group 0 allocates IDs and never reuses them, so a node with a
/// wiped disk rejoins under a new one.
public struct NodeID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt32
    public init(rawValue: UInt32) { self.rawValue = rawValue }
    public init(_ rawValue: UInt32) { self.rawValue = rawValue }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// Identifies a Raft group. Group 0 is the *system* group, which holds cluster-wide state. All
/// others are *data* groups.
public struct GroupID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt32
    public init(rawValue: UInt32) { self.rawValue = rawValue }
    public init(_ rawValue: UInt32) { self.rawValue = rawValue }
    public static let system = GroupID(0)
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// One of 65,536 hash slots that determine which group owns a key.
public struct Slot: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt16
    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// The number of slots. It is the same in every cluster and must never change.
    public static let count = 65_536

    /// Creates the slot of a bucket name, access key ID or other owner of rows.
    public init(hashing name: some Sequence<UInt8>) {
        self.rawValue = UInt16(truncatingIfNeeded: StableHash.of(name) >> 48)
    }

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// A unit of chunk placement. The number of partitions (2^16 by default) is fixed when a cluster is
/// created.
public struct Partition: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt32
    public init(rawValue: UInt32) { self.rawValue = rawValue }
    public init(_ rawValue: UInt32) { self.rawValue = rawValue }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// The name of a chunk, from which its key derives. It is unique because it is random: a counter
/// would repeat after a machine is restored from a snapshot.
@Memberwise public struct ChunkName: Hashable, Comparable, Sendable, CustomStringConvertible {
    public static let randomBytes = 9

    /// 40 bits of milliseconds, then 24 random bits. The time only keeps new rows close together in
    /// indexes, and may be wrong.
    public let high: UInt64
    /// 16 zero bits, which are reserved for erasure coding, then 48 random bits.
    public let low: UInt64

    /// Creates a new name from `randomBytes` fresh random bytes.
    public init(time: Timestamp, random: [UInt8]) {
        invariant(random.count == Self.randomBytes, "a chunk name has 72 random bits")
        let time = UInt64(truncatingIfNeeded: time.milliseconds)
        self.high = random[..<3].reduce(time) { $0 << 8 | UInt64($1) }
        self.low = random[3...].reduce(0) { $0 << 8 | UInt64($1) }
    }

    /// Returns the chunk's partition: the top bits of a fixed hash of its unreserved bits.
    ///
    /// - Parameter partitionBits: The base-2 logarithm of the number of partitions, from 1 to 20.
    public func partition(partitionBits: Int = 16) -> Partition {
        let mixed = StableHash.mix(
            StableHash.mix(self.high) &+ (self.low & 0xffff_ffff_ffff) &* 0x9e37_79b9_7f4a_7c15)
        return Partition(UInt32(mixed >> (64 - UInt64(partitionBits))))
    }

    public static func < (a: Self, b: Self) -> Bool {
        (a.high, a.low) < (b.high, b.low)
    }

    public var description: String {
        "\(String(self.high, radix: 16))-\(String(self.low, radix: 16))"
    }
}

/// A number that increases with every change of ownership, so that stale owners can be detected.
public struct Epoch: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// A position in a group's log. The first entry has index 1, and 0 means "before the first".
public struct LogIndex: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static let zero = LogIndex(0)
    public var next: LogIndex { LogIndex(self.rawValue + 1) }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// A Raft term (Raft thesis §3.3). It is 0 before the first election.
public struct Term: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
    public let rawValue: UInt64
    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ rawValue: UInt64) { self.rawValue = rawValue }
    public static let zero = Term(0)
    public var next: Term { Term(self.rawValue + 1) }
    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
    public var description: String { "\(self.rawValue)" }
}

/// Identifies a cluster: 16 random bytes generated by `holdfast init`. Nodes reject data
/// directories, certificates and messages of other clusters.
public struct ClusterID: Hashable, Sendable, CustomStringConvertible {
    public let bytes: [UInt8]

    /// Returns `nil` unless there are exactly 16 bytes.
    public init?(bytes: [UInt8]) {
        guard bytes.count == 16 else { return nil }
        self.bytes = bytes
    }

    /// Parses the 32 hexadecimal digits of `description`.
    public init?(_ text: some StringProtocol) {
        guard let bytes = Hex.decode(text) else { return nil }
        self.init(bytes: bytes)
    }

    public var description: String { Hex.encode(self.bytes) }
}

/// The number of an item's last change, as clients see it. Later changes have greater numbers.
public struct ChangeNumber: RawRepresentable, Hashable, Comparable, Sendable,
    LosslessStringConvertible
{
    public static let zero = ChangeNumber(rawValue: 0)

    // Swift 6.3 misaligns a `UInt128` in the arguments of an async function, which then crashes.
    private let high: UInt64
    private let low: UInt64

    public var rawValue: UInt128 { UInt128(self.high) << 64 | UInt128(self.low) }
    public init(rawValue: UInt128) {
        (self.high, self.low) = (UInt64(rawValue >> 64), UInt64(truncatingIfNeeded: rawValue))
    }

    public var description: String { String(self.rawValue) }
    public init?(_ text: String) {
        guard let value = UInt128(text) else { return nil }
        self.init(rawValue: value)
    }

    public static func < (a: Self, b: Self) -> Bool { a.rawValue < b.rawValue }
}
