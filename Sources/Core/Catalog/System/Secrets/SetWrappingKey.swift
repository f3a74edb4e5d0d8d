import OrderedStorage
import Primitives
import Wire

/// Sets the master key that wraps the group's secrets, unless the group has seen a later rotation.
@Wire public struct SetWrappingKey: Command {
    public static let rules = CommandRules(
        tag: 192, scope: .anyGroup, proposer: .leader, isIdempotent: true)

    /// The new generation: the next one for group 0, and group 0's current one for other groups.
    public let generation: UInt64
    public let key: MasterKeyID
    /// All previous wrapping keys, oldest first.
    @Limit(CatalogLimits.masterKeys) public let former: [MasterKeyID]

    @Wire public enum Outcome: CommandOutcome {
        @Tag(193) case wrappingKeySet(generation: UInt64)
        /// The group is already at this generation or a later one, or the key was used before.
        @Tag(194) case wrappingKeyKept(generation: UInt64)
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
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
