import Primitives
import Wire

/// An additive checksum of a set of slots. Different sets collide with a probability of 2^-64.
///
/// To list an owner's buckets or keys, an edge queries every group and adds up their tallies. The
/// sum shows whether the answers cover each slot exactly once, even if slots moved meanwhile.
package struct SlotTally: Equatable, Sendable {
    package private(set) var count: UInt32 = 0
    private var sum: UInt64 = 0

    package init() {}

    package init(_ slots: SlotRange) {
        for number in slots.first.rawValue...slots.last.rawValue {
            self.insert(Slot(rawValue: number))
        }
    }

    mutating func insert(_ slot: Slot) {
        self.count += 1
        self.sum &+= StableHash.mix(UInt64(slot.rawValue) + 1)
    }

    mutating func remove(_ slot: Slot) {
        self.count -= 1
        self.sum &-= StableHash.mix(UInt64(slot.rawValue) + 1)
    }

    package static func + (a: Self, b: Self) -> Self {
        var both = a
        both.count += b.count
        both.sum &+= b.sum
        return both
    }
}

extension SlotTally: WireMessage {
    private static let formatVersion: UInt8 = 1

    package func encode(into writer: inout ByteWriter) {
        writer.write(Self.formatVersion)
        writer.write(self.count)
        writer.write(self.sum)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(Self.formatVersion)
        let at = reader.offset
        self.count = try reader.read()
        guard self.count <= Slot.count else { throw .invalid(field: "slots", offset: at) }
        self.sum = try reader.read()
    }
}
