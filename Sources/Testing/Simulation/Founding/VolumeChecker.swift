import IORuntime
import Node
import Primitives
import SimulatedRuntime

/// Finds a second cluster or a second vote, from the volumes alone. It knows nothing of the
/// protocol by which nodes get their identities.
///
/// The evidence stays on a volume until that is emptied, so `inspect` misses nothing if it runs
/// before each `emptied`, and at the end.
struct VolumeChecker {
    /// A directory of one machine, between two times at which it is emptied.
    private struct Volume: Hashable {
        let machine: String
        let directory: String
        var generation = 0
    }

    /// What only one volume may ever hold: a node's identity, or its Raft log.
    private struct Claim: Hashable {
        let cluster: ClusterID
        let node: NodeID
        let directory: String
    }

    private static let identity = SimulatedCluster.identityDirectory
    private static let data = SimulatedCluster.dataDirectory

    private let machines: [SimulatedNode]
    private var lost: Set<Volume> = []
    private var holders: [Claim: Volume] = [:]
    /// The first cluster in which a majority could vote, and the identity volumes of that time.
    private var established: (cluster: ClusterID, witnesses: [Volume])?

    init(_ machines: [SimulatedNode]) { self.machines = machines }

    /// Returns the `node.conf` on a machine, if it has one.
    static func configuration(on machine: SimulatedNode) throws -> NodeConfiguration? {
        let path = Self.identity + "/" + NodeIdentity.File.configuration
        return try machine.externalFiles.textIfExists(path).map { try NodeConfiguration(text: $0) }
    }

    mutating func emptied(_ directory: String, on machine: SimulatedNode) {
        let volume = self.volume(directory, on: machine)
        self.lost.insert(volume)
    }

    /// - Throws: `FoundingViolation`, or an error if an identity is unreadable.
    mutating func inspect() throws {
        var first: (machine: String, cluster: ClusterID, root: String)?
        for machine in self.machines {
            guard let own = try Self.configuration(on: machine) else { continue }
            let files = machine.externalFiles
            // Two foundings under one ID would differ in their keys.
            let root = try files.text(of: Self.identity + "/" + NodeIdentity.File.authority)
            if let first, first.cluster != own.cluster || first.root != root {
                throw FoundingViolation(
                    "a second cluster: \(first.machine) and \(machine.name) differ")
            }
            if first == nil { first = (machine.name, own.cluster, root) }
            try self.claim(Self.identity, on: machine, as: own)
            if try files.exists(Self.data + "/meta/raft") {
                try self.claim(Self.data, on: machine, as: own)
            }
        }
        if let first { try self.compareWithEstablished(first.cluster) }
    }

    private mutating func claim(
        _ directory: String, on machine: SimulatedNode, as own: NodeConfiguration
    ) throws {
        let claim = Claim(cluster: own.cluster, node: own.node, directory: directory)
        let volume = self.volume(directory, on: machine)
        if let earlier = self.holders.updateValue(volume, forKey: claim), earlier != volume {
            throw FoundingViolation(
                "a second vote: node \(own.node) has another \(directory) on \(machine.name)")
        }
    }

    /// A cluster with a quorum may have acknowledged writes. So even a volume that has only taken
    /// part in its founding must prevent another one.
    private mutating func compareWithEstablished(_ cluster: ClusterID) throws {
        guard let established = self.established else {
            let logs = self.holders.keys.filter {
                $0.cluster == cluster && $0.directory == Self.data
            }
            let witnesses = self.machines.map { self.volume(Self.identity, on: $0) }
            if logs.count > self.machines.count / 2 { self.established = (cluster, witnesses) }
            return
        }
        let kept = established.witnesses.first { !self.lost.contains($0) }
        if let kept, established.cluster != cluster {
            throw FoundingViolation("a second cluster, although \(kept.machine) kept its volume")
        }
    }

    private func volume(_ directory: String, on machine: SimulatedNode) -> Volume {
        var volume = Volume(machine: machine.name, directory: directory)
        while self.lost.contains(volume) { volume.generation += 1 }
        return volume
    }
}

/// A failed check of `IdenticalNodes`. It ends the run.
package struct FoundingViolation: Error, CustomStringConvertible {
    package let description: String

    init(_ description: String) { self.description = description }
}
