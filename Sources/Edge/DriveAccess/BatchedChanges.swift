import Catalog
import ClusterClient
import IORuntime
import ObjectAccess
import Primitives
import Wire

/// Submits many changes of items with few commands. See `ChangeItems`.
struct BatchedChanges: Sendable {
    /// The size of the changes at which a batch ends. It must fit into the head of a call.
    private static let maxBatchBytes = 96 << 10

    let drives: DriveAccess
    let deadline: Instant

    /// Returns each change's outcome or error, in order.
    func submit(_ changes: [ChangeItems.Change]) async -> [Result<DriveOutcome, any Error>] {
        let byDrive = Dictionary(grouping: changes.indices) { changes[$0].command.drive }
            .sorted { $0.key < $1.key }
        let results = await byDrive.concurrentMap(limit: DriveAccess.maxCalls) { drive, indices in
            let results = await self.submit(indices.map { changes[$0] }, in: drive)
            return Array(zip(indices, results))
        }
        return results.joined().sorted { $0.0 < $1.0 }.map { $0.1 }
    }

    private func submit(
        _ changes: [ChangeItems.Change], in drive: BucketName
    ) async -> [Result<DriveOutcome, any Error>] {
        var results: [Result<DriveOutcome, any Error>] = []
        while results.count < changes.count {
            var sizeBytes = 0
            let batch = changes[results.count...].prefix(CatalogLimits.filesPerCommand).prefix {
                change in
                defer { sizeBytes += change.encoded.count }
                return sizeBytes < Self.maxBatchBytes
            }
            do {
                let command = ChangeItems(Array(batch), in: drive)
                if let outcomes = try await self.outcomes(of: command) {
                    results += outcomes.map { .success($0) }
                } else {
                    results += await batch.concurrentResults(limit: DriveAccess.maxCalls) {
                        change in
                        try await self.submit(alone: change.command)
                    }
                }
            } catch { results += batch.map { _ in .failure(error) } }
        }
        return results
    }

    /// Submits a batch, and returns the outcomes of its first changes.
    ///
    /// - Returns: `nil` if the changes must be submitted one by one. None has been applied then.
    private func outcomes(of batch: ChangeItems) async throws -> [DriveOutcome]? {
        // An outdated version only costs commands, whereas asking for it could fail.
        let cluster = self.drives.objects.metadata.cluster
        guard batch.changes.count > 1, cluster.isKnownToHave(.release04) else { return nil }
        do {
            switch try await self.drives.submit(batch, deadline: self.deadline) {
            case .driveRefused: return nil
            case .itemsChanged(let outcomes):
                guard (1...batch.changes.count).contains(outcomes.count) else {
                    throw AccessError.broken("the outcomes don't match their batch")
                }
                return outcomes
            }
        } catch AccessError.exceedsLimit { return nil }
    }

    private func submit(alone command: some ItemCommand) async throws -> DriveOutcome {
        try await self.drives.submit(command, deadline: self.deadline)
    }
}

extension DriveOutcome {
    /// Returns the item that a command without content has changed, or throws its refusal.
    func changedItem() throws -> LocatedItem {
        switch self {
        case .itemChanged(let item): return item
        case .driveRefused(let refusal): throw refusal
        case .bucketReplaced, .chunkMarkedForDeletion:
            throw AccessError.broken("unexpected outcome of a command without content")
        }
    }
}
