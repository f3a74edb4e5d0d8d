import Catalog
import Consensus
import MetaNode
import Node
import OrderedStorage
import Primitives
import SimulatedRuntime
import Wire

/// Checks that replicas of a group that have applied the same entries have identical states.
///
/// It runs between calls of `Simulator.run`, when no batch is partly applied.
package struct ReplicaChecker {
    private struct Position: Hashable {
        let group: GroupID
        let applied: LogIndex
    }

    private var digests: [Position: (digest: UInt64, machine: String)] = [:]
    package private(set) var comparisons = 0

    /// How long replicas may take to converge once writes have stopped.
    private static let settleTimeout: Duration = .seconds(30)

    package init() {}

    /// Compares all running replicas with each other and with earlier observations at the same
    /// index.
    ///
    /// - Returns: A description of each difference.
    /// - Throws: `StoreError` if the state of a running node cannot be read.
    package mutating func observe(_ cluster: SimulatedCluster) throws(StoreError) -> [String] {
        var differences: [String] = []
        for machine in cluster.machines {
            guard let meta = cluster.node(on: machine)?.meta else { continue }
            for state in meta.states.all {
                let group = state.group
                let (applied, digest): (LogIndex, UInt64)
                do throws(StoreError) { (applied, digest) = try Self.digest(of: state) } catch {
                    // A pending crash point can fire during this very read.
                    if cluster.node(on: machine) == nil { break }
                    throw error
                }
                let position = Position(group: group, applied: applied)
                if let known = self.digests[position] {
                    self.comparisons += 1
                    if known.digest != digest {
                        differences.append(
                            "group \(group) at index \(applied): \(machine.name) differs from "
                                + known.machine)
                    }
                } else {
                    self.digests[position] = (digest, machine.name)
                }
            }
        }
        return differences
    }

    /// Runs the simulator until all replicas of each group have the same applied index, and then
    /// compares them as `observe` does.
    package mutating func settle(_ cluster: SimulatedCluster) throws -> [String] {
        let simulator = cluster.simulator
        let end = simulator.now + Self.settleTimeout
        for group in cluster.groups {
            while Set(try Self.applied(group, in: cluster)).count > 1 {
                guard simulator.now < end else {
                    return ["the replicas of group \(group) did not converge"]
                }
                let ending = simulator.run(for: .milliseconds(100), until: { false }).ending
                guard ending == .timeLimit else { return ["while the replicas settled: \(ending)"] }
            }
        }
        return try self.observe(cluster)
    }

    /// Returns the applied index of each running replica that is a member in the newest
    /// configuration among them. Former members receive no more entries.
    private static func applied(
        _ group: GroupID, in cluster: SimulatedCluster
    ) throws -> [LogIndex] {
        var replicas: [(node: NodeID, applied: LogIndex)] = []
        var newest: (applied: LogIndex, members: Configuration?) = (.zero, nil)
        for machine in cluster.machines {
            guard let node = cluster.node(on: machine), let state = node.meta?.states[group] else {
                continue
            }
            let view = CatalogView(state.store.snapshot())
            let applied = try view.applied()?.index ?? .zero
            replicas.append((node.identity.configuration.node, applied))
            if applied >= newest.applied {
                let members = try view.configuration().map { try Configuration(decoding: $0) }
                newest = (applied, members)
            }
        }
        return replicas.filter { newest.members?.members.contains($0.node) ?? true }.map(\.applied)
    }

    /// Returns a state's applied index, and a hash of all its pairs in order.
    package static func digest(
        of state: GroupState
    ) throws(StoreError) -> (applied: LogIndex, digest: UInt64) {
        let snapshot = state.store.snapshot()
        let applied = try CatalogView(snapshot).applied()?.index ?? .zero
        var digest: UInt64 = 0
        for family in CatalogFamilies.all {
            let cursor = snapshot.scan(family, .all)
            while let pair = try cursor.next() {
                digest = StableHash.mix(digest ^ StableHash.of(pair.key))
                digest = StableHash.mix(digest &+ StableHash.of(pair.value))
            }
        }
        return (applied, digest)
    }
}
