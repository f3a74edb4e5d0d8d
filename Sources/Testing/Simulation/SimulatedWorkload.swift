import IORuntime
import Primitives
import SimulatedRuntime

/// Clients that use one part of the product during a `SimulationRun`, and check its answers.
///
/// Several workloads share a cluster, so each uses its own users and buckets. All methods run on
/// the loop of the cluster's client machine.
package protocol SimulatedWorkload: Sendable {
    /// The name in reports and on the command line.
    static var name: String { get }
    /// The names of its users, teams and buckets. Only their slots are assigned to groups, and
    /// moved. If there are none, all slots are assigned, which is slow.
    static var buckets: [String] { get }
    /// Whether every run with it has a cache node.
    static var needsCacheNode: Bool { get }
    /// Whether a run can store thousands of chunks.
    static var storesManyChunks: Bool { get }

    /// - Parameters:
    ///   - span: How long `run` will last.
    ///   - random: The source of all its choices.
    init(_ cluster: SimulatedCluster, span: Duration, random: SeededGenerator)

    /// Creates users and files, before any fault.
    func setUp() async throws

    /// Works under faults. Returns soon after `end`, on the simulator's clock.
    func run(until end: Instant) async throws

    /// Writes and reads once through one edge, and returns whether both succeeded. `run` may not
    /// have returned yet.
    func probe(through machine: SimulatedNode) async -> Bool

    /// Compares the cluster with the model, once `machines` have recovered. Others may stay down.
    func verify(through machines: [SimulatedNode]) async throws

    /// The failed checks.
    var violations: [String] { get }
    /// The number of operations whose results were checked.
    var checkedOperations: Int { get }
}

extension SimulatedWorkload {
    package static var buckets: [String] { [] }
    package static var needsCacheNode: Bool { false }
    package static var storesManyChunks: Bool { false }
}
