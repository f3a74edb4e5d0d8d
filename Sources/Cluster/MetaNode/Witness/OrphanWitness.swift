import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Wire

/// Asks a witness before the leader takes a store's chunks for orphans.
///
/// `MarkChunksForDeletion` dooms a chunk that has no row. If only the leader lacked the row, its
/// mark would overwrite the true one on every other replica. For a sole voter, the command's own
/// point lookup is the witness.
enum OrphanWitness {
    /// Returns once the commands may be proposed.
    ///
    /// - Throws: `GroupRefusal` unless this node leads, or a `CallFailure`. The store then reports
    ///   its chunks again at its next scan.
    static func confirm(
        _ commands: some Sequence<[UInt8]>, in group: GroupID, on meta: MetaNode
    ) async throws {
        var reported: [ChunkKey] = []
        for command in commands
        where CatalogCommand.peek(command).tag == MarkChunksForDeletion.rules.tag {
            let mark = try CatalogCommand(decoding: command).operation.command
            reported += (mark as? MarkChunksForDeletion)?.chunks ?? []
        }
        guard !reported.isEmpty,
            await Witness.asksReplicas(of: group, on: meta), let state = meta.states[group]
        else { return }
        let absent = try await meta.environment.blocking(.metadata) { [reported] in
            try reported.filter { try CatalogView(state.store).chunk($0.name, in: $0.slot) == nil }
        }
        guard !absent.isEmpty else { return }
        let witness = try await Witness.open(
            absent.map(RowInterval.init(rowOf:)), of: group, on: meta)
        await witness.run(restFactor: 0)
        if case .failure(let objection) = witness.result { throw CallFailure("\(objection)") }
    }
}
