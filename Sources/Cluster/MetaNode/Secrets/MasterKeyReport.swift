import Catalog
import Primitives

/// The state of master key rotation, for operators. It comes from local replicas and may be stale,
/// but a retired key stays retired.
@Memberwise package struct MasterKeyReport: Equatable, Sendable {
    /// The keys that this process holds, oldest first.
    package var held: [MasterKeyID]
    /// The key state of group 0.
    package var system: MasterKeys
    /// The number of secrets still wrapped by older keys, in all local groups.
    package var secretsWaiting: UInt64
}
