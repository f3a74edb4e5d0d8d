import OrderedStorage
import Primitives
import Wire

/// Releases up to `CatalogLimits.partsPerSweep` parts of an unreferenced manifest.
@Wire public struct SweepManifest: Command {
    public static let rules = CommandRules(
        tag: 21, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    @Label("_") public let unreferenced: UnreferencedManifest

    @Wire public enum Outcome: CommandOutcome {
        /// `isDone` is true once no parts remain.
        @Tag(47) case manifestSwept(isDone: Bool)
    }

    public var slot: Slot? { self.unreferenced.bucket.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let name = self.unreferenced
        let key = Tables.unreferenced[name.bucket, name.manifest, name.unreferenced]
        guard var parts = try entry.view.get(key)?.parts else {
            return .manifestSwept(isDone: true)
        }
        // Bound the lookups, not the parts found: a miss costs as much as a hit.
        for _ in 0..<CatalogLimits.partsPerSweep {
            guard let range = parts.ranges.first, entry.hasSpareRows else { break }
            let part = try entry.view.parts(
                of: name.manifest, in: name.bucket, from: range.lowerBound, limit: 1
            ).first
            if let part, part.number <= range.upperBound {
                try entry.manifests.delete(part, of: name.manifest, in: name.bucket)
                parts.removeThrough(part.number)
            } else {
                parts.removeThrough(range.upperBound)
            }
        }
        if parts.isEmpty {
            entry.delete(key)
            entry.delete(Tables.unreferencedByAge[name.unreferenced, name.bucket, name.manifest])
        } else {
            entry.put(key, UnreferencedParts(parts))
        }
        return .manifestSwept(isDone: parts.isEmpty)
    }
}
