import Catalog
import ClusterClient
import IORuntime
import OrderedStorage
import Primitives
import Wire

/// Asks a witness before the leader concludes that a chunk has no row.
///
/// `MarkChunksForDeletion` takes such a chunk for an orphan, and a recount gives it a row without
/// holders. If only the leader lacked the row, either would overwrite the true one on every other
/// replica. For a sole voter, the command's own point lookup is the witness.
enum OrphanWitness {
    /// A store waits for the outcome meanwhile, and gives up on its leader after a second.
    private static let timeout = Duration.milliseconds(400)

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
        do { try await self.confirmAbsence(among: reported, in: group, on: meta) } catch let
            objection as Witness.Objection
        {
            throw CallFailure("\(objection)")
        }
    }

    /// Returns once another replica agrees about those of the chunks that have no row here.
    ///
    /// - Throws: `GroupRefusal`, `Witness.Objection` or `StoreError`.
    static func confirmAbsence(among chunks: [ChunkKey], in group: GroupID, on meta: MetaNode)
        async throws
    {
        guard !chunks.isEmpty, await Witness.asksReplicas(of: group, on: meta),
            let state = meta.states[group]
        else { return }
        let absent = try await meta.environment.blocking(.metadata) {
            try chunks.filter { try CatalogView(state.store).chunk($0.name, in: $0.slot) == nil }
        }
        guard !absent.isEmpty else { return }
        let witness = try await Witness.open(
            absent.map(RowInterval.init(rowOf:)), of: group, on: meta)
        await witness.run(restFactor: 0, timeout: Self.timeout)
        _ = try witness.result?.get()
    }
}
