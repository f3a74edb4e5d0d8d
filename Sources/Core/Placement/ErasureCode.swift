public import Primitives
import Wire

/// A Reed-Solomon code, written "k+m": a chunk becomes k data and m parity fragments, and any k of
/// them give it back. The raw value's two hexadecimal digits are k and m.
public enum ErasureCode: UInt8, WireMessage, CaseIterable, LosslessStringConvertible {
    case twoPlusTwo = 0x22
    case threePlusTwo = 0x32
    case fourPlusTwo = 0x42
    case sixPlusThree = 0x63

    public static let maxFragments = 9

    public var dataCount: Int { Int(self.rawValue >> 4) }
    public var parityCount: Int { Int(self.rawValue & 15) }
    public var fragmentCount: Int { self.dataCount + self.parityCount }

    /// The data fragments, and then the parity fragments.
    public var fragments: [FragmentID] {
        (0..<self.fragmentCount).map { FragmentID(code: self, position: UInt8($0)) }
    }

    public var description: String { "\(self.dataCount)+\(self.parityCount)" }

    public init?(_ text: String) {
        guard let code = Self.allCases.first(where: { $0.description == text }) else { return nil }
        self = code
    }

    /// Returns why the active ones of these stores can't hold the fragments safely, if they can't.
    public func obstacle(on nodes: [NodeDescriptor]) -> String? {
        let active = nodes.filter { $0.state == .active }
        guard active.count >= self.fragmentCount else {
            return "\(self) needs \(self.fragmentCount) active stores, but has \(active.count)"
        }
        let sizes = Dictionary(grouping: active, by: \.zone).values.map(\.count)
        let limit = NodeShares.zoneLimit(sizes: sizes, replicaCount: self.fragmentCount)
        // With only one zone, no placement survives its loss, so that is no reason to refuse.
        guard sizes.count > 1, limit > self.parityCount else { return nil }
        return "one zone would hold \(limit) fragments of a chunk, but \(self) survives the loss "
            + "of only \(self.parityCount)"
    }
}

/// Identifies one of a chunk's fragments.
@Wire public struct FragmentID: WireMessage, Hashable, Comparable {
    public let code: ErasureCode
    fileprivate let position: UInt8

    fileprivate init(code: ErasureCode, position: UInt8) {
        (self.code, self.position) = (code, position)
    }

    /// Its place in `code.fragments`.
    public var index: Int { Int(self.position) }
    public var isParity: Bool { self.index >= self.code.dataCount }

    fileprivate var bits: UInt64 { UInt64(self.code.rawValue) << 8 | UInt64(self.position) }
    fileprivate var isWellFormed: Bool { self.index < self.code.fragmentCount }

    public static func < (a: Self, b: Self) -> Bool { a.bits < b.bits }
}

/// A store keeps a fragment under its chunk's name, with the code and index in the reserved bits.
extension ChunkName {
    /// The fragment that this name stands for, or `nil` for a whole chunk.
    public var fragment: FragmentID? {
        guard let code = ErasureCode(rawValue: UInt8(self.low >> 56)) else { return nil }
        let id = FragmentID(code: code, position: UInt8(truncatingIfNeeded: self.low >> 48))
        return id.isWellFormed ? id : nil
    }

    /// The name of the whole chunk.
    public var whole: ChunkName { self.with(nil) }

    /// The names of the whole chunk, and of its fragments under every code.
    public var recordNames: [ChunkName] {
        [self.whole] + ErasureCode.allCases.flatMap(\.fragments).map { self.with($0) }
    }

    /// Returns the name of one of the chunk's fragments, or for `nil`, that of the whole chunk.
    public func with(_ fragment: FragmentID?) -> ChunkName {
        let change = (self.fragment?.bits ?? 0) ^ (fragment?.bits ?? 0)
        return ChunkName(high: self.high, low: self.low ^ change << 48)
    }
}

/// The operator's choice of which chunks are erasure-coded, and how.
@Wire public struct CodingPolicy: WireMessage, Equatable {
    public var code: ErasureCode
    /// The age from which a chunk is cold.
    public var minAgeSeconds: UInt32 = 86_400
    /// A chunk whose fragments would be smaller keeps its copies, since each costs a seek.
    public var minFragmentBytes: UInt32 = 128 << 10

    public var minChunkBytes: Int { Int(self.minFragmentBytes) * self.code.dataCount }

    /// Returns whether a chunk is large and old enough. Its age comes from its name, so a wrong
    /// clock makes it seem older or younger, which is harmless.
    public func selects(_ name: ChunkName, sealedBytes: UInt32, at now: Timestamp) -> Bool {
        // The name has only the low 40 bits of the time.
        let difference = Int64(truncatingIfNeeded: now.milliseconds) &- Int64(name.high >> 24)
        // Sign-extend those 40 bits, so that a name from the near future gets a small negative age.
        let age = (difference << 24) >> 24
        return sealedBytes >= self.minChunkBytes && abs(age) / 1_000 >= self.minAgeSeconds
    }
}
