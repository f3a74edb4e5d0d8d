import OrderedStorage
import Primitives
import Wire

/// Tells a data group the version that the cluster has reached, so that its commands can read it.
///
/// A group's version never falls, and is never above the cluster's. It follows within seconds, and
/// before `upgrade confirm` returns. Slots take their group's version with them, so a row never
/// meets a command that would write it in an older shape.
@Wire public struct SetGroupVersion: Command {
    public static let rules = CommandRules(
        tag: 257, scope: .dataGroups, proposer: .operator, isIdempotent: true)

    @Label("to") public let version: ClusterVersion

    public enum Outcome: UInt8, CommandOutcome {
        case groupVersionSet = 247
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        if try self.version > entry.view.clusterVersion() {
            entry.put(Tables.groupVersion.key, self.version)
        }
        return .groupVersionSet
    }
}
