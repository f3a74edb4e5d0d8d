import Placement
import Primitives
import Wire

/// A chunk and its homes according to the proposer's layout.
@Wire public struct PlacedChunk: WireMessage, Equatable {
    public let key: ChunkKey
    @Limit(1...CatalogLimits.homesPerChunk) public let homes: [NodeID]
    public private(set) var form: ChunkForm = .copies
}

/// The form in which the leader wants a chunk to be stored.
@Wire public enum ChunkForm: WireMessage, Equatable {
    @Tag(1) case copies
    /// Whole copies, which count as a repair because some fragment is lost or has to move.
    @Tag(2) case urgentCopies
    @Tag(3) @Limit(ErasureCode.maxFragments) case fragments(ErasureCode, homes: [NodeID])

    private var isWellFormed: Bool {
        guard case .fragments(let code, let homes) = self else { return true }
        return homes.count == code.fragmentCount && Set(homes).count == homes.count
    }
}

extension ChunkKey {
    /// Returns each fragment's first home. They rotate, or the same nodes would serve all reads.
    public func rotate(_ homes: [NodeID]) -> [NodeID] {
        let turn = Int(self.name.low % UInt64(homes.count))
        return Array(homes[turn...] + homes[..<turn])
    }
}

extension ChunkRow {
    /// Returns the row after one step towards the chunk's form and homes; it is unchanged if it
    /// only waits for stores. The leader calls this to select chunks for `PlaceChunks`, which calls
    /// it again to update the rows.
    ///
    /// A chunk changes between whole copies and fragments in several steps. The old form is retired
    /// only once the new one is complete, so a conversion never leaves the chunk with neither. For
    /// example, three copies become fragments like this:
    ///
    /// 1. Once the copies are healthy, the phase becomes `.encoding`, and each home is asked for
    ///    its fragment. Only the copies count so far.
    /// 2. Once all homes have confirmed, the phase becomes `.coded`, and the copies are retired.
    ///
    /// - Parameters:
    ///   - uncounted: Nodes whose copies don't count, because they were removed or have long been
    ///     unreachable.
    ///   - index: The log index of the change.
    ///   - time: The log time of the change.
    public func placed(
        as chunk: PlacedChunk, without uncounted: [NodeID], index: LogIndex, time: Timestamp
    ) -> ChunkRow {
        var row = self
        for var record in self.records {
            for node in record.holders where uncounted.contains(node) {
                record.remember(node, until: time)
            }
            record.holders.removeAll(where: uncounted.contains)
            record.instruct(at: (index, time)) { $0.isUnplaced = false }
            row[record.fragment] = record
        }
        // A chunk with another code skips this, and is decoded to whole copies first.
        if case .fragments(let code, let homes) = chunk.form, row.coding?.code ?? code == code {
            // Until the fragments are verified, the copies are all there is, and need repair too.
            if row.verifiedCoding == nil { row[nil].place(at: chunk.homes, (index, time)) }
            if row.coding == nil, row.isReadyForCoding {
                row.coding = ChunkCoding(code: code, phase: .encoding, since: time)
            }
            let rotated = chunk.key.rotate(homes)
            row.placeFragments(
                at: rotated.filter { !uncounted.contains($0) } + rotated.filter(uncounted.contains),
                (index, time))
            if row.coding != nil { return row }
        }
        row.placeCopies(of: chunk, (index, time))
        return row
    }

    private var isReadyForCoding: Bool {
        self.margin >= ChunkCoding.minMargin && self.fragments.allSatisfy(\.holders.isEmpty)
            && self.records.allSatisfy(\.pendingCopies.isEmpty)
    }

    /// Asks for whole copies, and deletes the fragments once all exist.
    private mutating func placeCopies(of chunk: PlacedChunk, _ time: InstructionTime) {
        // This abandons an encoding that hasn't finished.
        self.coding = self.verifiedCoding
        if self.coding?.phase == .coded { self.coding?.since = time.date }
        self.coding?.phase = chunk.form == .urgentCopies ? .evacuating : .decoding
        self[nil].place(at: chunk.homes, time)
        // Keep the fragments until the copies alone survive the loss of two nodes.
        guard self[nil].pendingCopies.isEmpty,
            self.coding == nil || self.holders.count > ChunkCoding.minMargin
        else { return }
        self.coding = nil
        for record in self.fragments { self[record.fragment].retire(at: time) }
    }

    /// Asks for the fragments, and deletes everything else once all exist.
    private mutating func placeFragments(at homes: [NodeID], _ time: InstructionTime) {
        guard var coding = self.coding else { return }
        let ids = coding.code.fragments
        for (id, home) in zip(ids, self.assign(ids, to: homes)) { self[id].place(at: [home], time) }
        let missing = ids.count { !self[$0].pendingCopies.isEmpty }
        let isComplete = missing <= (PlantedBug.deleteCopiesEarly.isPlanted ? 1 : 0)
        if coding.phase == .encoding {
            guard isComplete else { return }
            // One node took part in every confirmation, so it could have forged all digests.
            // Abandon the encoding instead of deleting the copies on its word.
            guard coding.reliesOn.isEmpty else { return self.coding = nil }
        }
        (coding.phase, coding.since) = (.coded, nil)
        self.coding = coding
        for record in self.records where isComplete && record.fragment?.code != coding.code {
            self[record.fragment].retire(at: time)
        }
    }

    /// Returns a different home for each fragment. A fragment stays where it is, was, or is on its
    /// way to. The others take the free homes in order, the lost ones first.
    private func assign(_ ids: [FragmentID], to homes: [NodeID]) -> [NodeID] {
        var (free, assigned) = (homes, [FragmentID: NodeID]())
        let preferences: [(RecordCopies) -> [NodeID]] = [
            { $0.holders }, { $0.formerHolders.map(\.node) }, { $0.pendingCopies },
            { $0.holders.isEmpty ? homes : [] }, { _ in homes },
        ]
        for preferred in preferences {
            for id in ids where assigned[id] == nil {
                guard let home = preferred(self[id]).first(where: free.contains) else { continue }
                assigned[id] = home
                free.removeAll { $0 == home }
            }
        }
        if PlantedBug.colocateFragments.isPlanted { assigned[ids[1]] = assigned[ids[0]] }
        return ids.compactMap { assigned[$0] }
    }
}
