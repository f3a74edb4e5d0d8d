import OrderedStorage
import Primitives
import Wire

/// Sets the master key that wraps the group's secrets, unless the group has seen a later rotation.
package struct SetWrappingKey: Command {
    package static let rules = CommandRules(
        tag: 192, scope: .anyGroup, proposer: .leader, isIdempotent: true)

    /// The new generation: the next one for group 0, and group 0's current one for other groups.
    package let generation: UInt64
    package let key: MasterKeyID
    /// All previous wrapping keys, oldest first.
    package let former: [MasterKeyID]

    package init(generation: UInt64, key: MasterKeyID, former: [MasterKeyID]) {
        self.generation = generation
        self.key = key
        self.former = former
    }

    package enum Outcome: CommandOutcome {
        case wrappingKeySet(generation: UInt64)
        /// The group is already at this generation or a later one, or the key was used before.
        case wrappingKeyKept(generation: UInt64)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var keys = try entry.view.masterKeys()
        if keys.generation == self.generation, keys.wrapping == self.key {
            return .wrappingKeySet(generation: keys.generation)
        }
        // A former key never becomes current again. Otherwise a leader with a stale key file could
        // undo a rotation.
        guard self.generation > keys.generation,
            !(keys.former + keys.retired + self.former).contains(self.key),
            keys.wrapping.map(self.former.contains) ?? true
        else { return .wrappingKeyKept(generation: keys.generation) }
        keys.former = self.former.filter { !keys.retired.contains($0) }
        keys.generation = self.generation
        keys.wrapping = self.key
        entry.secrets.setMasterKeys(keys)
        return .wrappingKeySet(generation: keys.generation)
    }
}

extension SetWrappingKey: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.generation)
        writer.writeRaw(self.key.bytes)
        writer.writeArray(self.former) { $0.writeRaw($1.bytes) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(
            generation: try reader.read(), key: try reader.readMasterKeyID(),
            former: try reader.readArray(
                field: "former keys", limit: CatalogLimits.masterKeys
            ) { (reader) throws(FormatError) in try reader.readMasterKeyID() })
    }
}

extension SetWrappingKey.Outcome {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .wrappingKeySet(let generation): writer.write(tag: 193) { $0.write(generation) }
        case .wrappingKeyKept(let generation): writer.write(tag: 194) { $0.write(generation) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        switch try reader.read(UInt8.self) {
        case 193: self = .wrappingKeySet(generation: try reader.read())
        case 194: self = .wrappingKeyKept(generation: try reader.read())
        default: throw reader.unknownOutcome
        }
    }
}
