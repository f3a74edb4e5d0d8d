import Catalog
import ClusterClient
import IORuntime
import MetaNode
import Node
import Primitives
import SimulatedRuntime
import Wire

/// Commands and queries for the leader of group 0. They return `nil` if there is no leader or it
/// doesn't reply.
extension SimulatedCluster {
    private static let queryTimeout: Duration = .seconds(5)

    /// Submits a command to group 0, or to another group, and returns its outcome.
    package func submit<C: Command>(_ operation: C, to group: GroupID = .system) async -> C.Outcome?
    {
        guard let machine = await self.leader(of: group), let meta = self.node(on: machine)?.meta
        else { return nil }
        let command = CatalogCommand(operation)
        let answer: ProposeResponse?? = await self.run(on: machine) {
            await meta.propose(ProposeRequest(group: group, [command]))
        }
        return (answer ?? nil)?.outcome(of: C.self)
    }

    /// Returns the leader's group table.
    package func groupTable() async -> GroupTable? {
        guard let machine = await self.leader(of: .system), let meta = self.node(on: machine)?.meta
        else { return nil }
        return await self.run(on: machine) { await meta.knownGroupTable() } ?? nil
    }

    /// Returns the node records, read linearizably.
    func nodeRecords() async -> [NodeRecord]? {
        guard let machine = await self.leader(of: .system),
            let cluster = self.node(on: machine)?.cluster
        else { return nil }
        let deadline = machine.environment.now + Self.queryTimeout
        let found: [NodeRecord]?? = await self.run(on: machine) {
            do throws(ClusterError) {
                let answer = try await cluster.query(
                    NodesQuery(), in: .system, freshness: .linearizable, deadline: deadline)
                guard let nodes = answer.found else { return nil }
                return nodes
            } catch { return nil }
        }
        return found ?? nil
    }
}
