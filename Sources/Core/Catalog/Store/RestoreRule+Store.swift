import OrderedStorage
import Primitives
import Wire

/// What the restore rules of chunks must know about other rows.
struct ChunkSurvey: AreaSurvey {
    /// The chunks that are indexed for deduplication, but that no manifest references.
    private(set) var unreferenced: Set<ChunkName> = []

    mutating func note(_ row: SlotRowName, _ value: [UInt8]) throws(FormatError) {
        guard row.section == Tables.chunks.section else { return }
        let chunk = try ChunkRow(decoding: value)
        guard chunk.references == 0, chunk.mac != nil else { return }
        self.unreferenced.insert(try Tables.chunks.fields(ofKey: row.key).name)
    }
}

extension RestoreRule where Value == Bucket {
    /// Starts a drive's new restore generation, and rewraps the key of any bucket.
    static var withNewGeneration: Self {
        let rule = Self.rewritten { _, bucket, context in
            bucket.isDrive ? bucket.with(\.created, context.started) : bucket
        }
        return rule.rewrapping { $0.with(\.wrappedKey, $1) }
    }
}

extension RestoreRule where Value == ChunkRow {
    /// Keeps only referenced chunks, and nothing about their nodes. A group checks all chunks
    /// against the layout when it adopts slots.
    static var withoutHolders: Self {
        Self.rewritten { _, old, _ in
            guard old.references > 0 else { return nil }
            return ChunkRow(
                lifecycle: old.lifecycle, sealedLength: old.sealedLength, checksum: old.checksum,
                holders: [], mac: old.mac)
        }
    }
}

extension RestoreRule where Value == ChunkReference {
    /// Drops the old node IDs, and the references to chunks that aren't restored.
    static var withoutHolders: Self {
        Self.rewritten { _, chunk, context in
            let isOmitted = context.survey(ChunkSurvey.self).unreferenced.contains(chunk.name)
            return isOmitted ? nil : chunk.withoutHolders
        }
    }
}

extension RestoreRule where Value == Manifest {
    /// Drops the old node IDs. The section has the parts too, so a row may be either.
    static var withoutHolders: Self {
        let rewrite: RowRestorer.Step<[UInt8]?> = { (_, value, _) throws(FormatError) in
            try ManifestRow(decoding: value).withoutHolders.encoded
        }
        return Self(base: RowRestorer(rewrite: rewrite))
    }
}

extension ChunkReference {
    /// The reference without the old cluster's node IDs. Readers then ask the chunk's homes.
    fileprivate var withoutHolders: ChunkReference { self.with(\.holders, []) }
}

extension ManifestRow {
    fileprivate var withoutHolders: ManifestRow {
        let chunks = self.chunks.map(\.withoutHolders)
        guard !chunks.isEmpty else { return self }
        guard case .part(var part) = self else { return .root(.chunks(chunks)) }
        part.content = .chunks(chunks)
        return .part(part)
    }
}
