import OrderedStorage
import Primitives
import Wire

/// Releases up to `CatalogLimits.partsPerSweep` parts of an unreferenced manifest.
package struct SweepManifest: Command {
    package static let rules = CommandRules(
        tag: 21, scope: .dataGroups, proposer: .leader, isIdempotent: true)

    package let unreferenced: UnreferencedManifest
    package init(_ unreferenced: UnreferencedManifest) { self.unreferenced = unreferenced }

    package enum Outcome: CommandOutcome {
        /// `isDone` is true once no parts remain.
        case manifestSwept(isDone: Bool)

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .manifestSwept(let isDone): writer.write(tag: 47) { $0.write(isDone) }
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            guard try reader.read(UInt8.self) == 47 else { throw reader.unknownOutcome }
            self = .manifestSwept(isDone: try reader.readBool())
        }
    }

    package var slot: Slot? { self.unreferenced.bucket.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        let (name, rows) = (self.unreferenced, CatalogFamilies.rows)
        let key = CatalogKeys.unreferencedManifest(name)
        guard var parts = try entry.view.row(rows, key, as: UnreferencedParts.self)?.parts else {
            return .manifestSwept(isDone: true)
        }
        // Bound the lookups, not the parts found: a miss costs as much as a hit.
        for _ in 0..<CatalogLimits.partsPerSweep {
            guard let range = parts.ranges.first, entry.hasSpareRows else { break }
            let part = try entry.view.firstPart(
                of: name.manifest, in: name.bucket, from: range.lowerBound)
            if let part, part.number <= range.upperBound {
                try entry.manifests.delete(part, of: name.manifest, in: name.bucket)
                parts.removeThrough(part.number)
            } else {
                parts.removeThrough(range.upperBound)
            }
        }
        if parts.isEmpty {
            entry.delete(rows, key)
            entry.delete(rows, CatalogKeys.unreferencedManifestAge(name))
        } else {
            entry.put(rows, key, UnreferencedParts(parts).row)
        }
        return .manifestSwept(isDone: parts.isEmpty)
    }
}

extension SweepManifest: WireMessage {
    package func encode(into writer: inout ByteWriter) { writer.write(self.unreferenced) }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.init(try UnreferencedManifest(from: &reader))
    }
}
