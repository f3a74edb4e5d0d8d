import Catalog
import Primitives

/// What a meta node knows of master keys, for the operator. It comes from the node's own replicas,
/// so it may lag. A key that it reports as retired stays retired.
package struct MasterKeyReport: Equatable, Sendable {
    /// The keys of this process, oldest first.
    package var held: [MasterKeyID]
    /// Group 0's state.
    package var system: MasterKeys
    /// How many secrets older keys still wrap, for each group of this node.
    package var waiting: [Waiting]

    package struct Waiting: Equatable, Sendable {
        package let group: GroupID
        package let secrets: UInt64
        package init(group: GroupID, secrets: UInt64) {
            self.group = group
            self.secrets = secrets
        }
    }

    package init(held: [MasterKeyID], system: MasterKeys, waiting: [Waiting]) {
        self.held = held
        self.system = system
        self.waiting = waiting
    }
}
