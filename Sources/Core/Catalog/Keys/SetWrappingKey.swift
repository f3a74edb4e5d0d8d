package import OrderedStorage
package import Primitives
internal import Wire

/// Chooses the master key that wraps the group's secrets from now on, unless the group knows a
/// later choice.
package struct SetWrappingKey: Command {
    package static let rules = CommandRules(
        tag: 192, scope: .anyGroup, proposer: .leader, mayRepeat: true)

    /// In group 0, one more than its generation. In other groups, group 0's generation.
    package let generation: UInt64
    package let key: MasterKeyID
    /// All keys that were in force before, the oldest first.
    package let former: [MasterKeyID]

    package init(generation: UInt64, key: MasterKeyID, former: [MasterKeyID]) {
        self.generation = generation
        self.key = key
        self.former = former
    }

    package enum Outcome: CommandOutcome {
        case wrappingKeySet(generation: UInt64)
        /// The group knows a choice of this generation or a later one, or the key was in force
        /// before.
        case wrappingKeyKept(generation: UInt64)
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        var keys = try entry.view.masterKeys()
        if keys.generation == self.generation, keys.wrapping == self.key {
            return .wrappingKeySet(generation: keys.generation)
        }
        // A replaced key never comes into force again. Otherwise a leader with an old key file
        // could reverse a rotation.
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
