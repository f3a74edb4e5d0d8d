import Placement
import Primitives
import Wire

/// A node that may have a whole chunk or one of its fragments.
@Memberwise public struct RecordLocation: Hashable, Sendable {
    public let node: NodeID
    public private(set) var fragment: FragmentID?
}

extension ChunkRow {
    /// Whether the chunk is referenced, or can still gain a reference.
    public var isLive: Bool {
        switch self.lifecycle {
        case .referenced, .unreferenced: true
        case .markedForDeletion, .authorized, .deleted: false
        }
    }

    /// The copies of one fragment, or for `nil`, those of the whole chunk.
    public subscript(fragment: FragmentID?) -> RecordCopies {
        get {
            guard let fragment else {
                return RecordCopies(
                    fragment: nil, holders: self.holders, repair: self.repair,
                    formerHolders: self.formerHolders)
            }
            return self.fragments.first { $0.fragment == fragment }
                ?? RecordCopies(fragment: fragment)
        }
        set {
            guard let fragment else {
                (self.holders, self.repair) = (newValue.holders, newValue.repair)
                self.formerHolders = newValue.formerHolders
                return
            }
            self.fragments.removeAll { $0.fragment == fragment }
            guard newValue != RecordCopies(fragment: fragment) else { return }
            let place = self.fragments.count { ($0.fragment ?? fragment) < fragment }
            self.fragments.insert(newValue, at: place)
        }
    }

    /// The whole chunk, and then its fragments.
    public var records: [RecordCopies] { [self[nil]] + self.fragments }

    /// The records that repair maintains: the fragments of a coded chunk, or else the whole chunk.
    public var keptRecords: [RecordCopies] {
        guard let coding = self.coding, coding.phase == .coded else { return [self[nil]] }
        return coding.code.fragments.map { self[$0] }
    }

    /// The holders of the kept records.
    public var keptLocations: [RecordLocation] {
        self.keptRecords.flatMap { record in
            record.holders.map { RecordLocation(node: $0, fragment: record.fragment) }
        }
    }

    /// Whether the kept records need no repair, and no conversion is running.
    public var isSettled: Bool {
        self.keptRecords.allSatisfy { $0.repair == nil } && self.coding?.since == nil
    }

    /// The holders of any record and the nodes with an instruction, in ascending order.
    public var nodes: [NodeID] { Set(self.records.flatMap(\.nodes)).sorted() }

    /// Every place that may have some of the chunk, starting with the holders.
    public var locations: [RecordLocation] {
        var found: [RecordLocation] = []
        for isHeld in [true, false] {
            for record in self.records {
                for node in isHeld
                    ? record.holders : record.nodes + record.formerHolders.map(\.node)
                {
                    let location = RecordLocation(node: node, fragment: record.fragment)
                    if !found.contains(location) { found.append(location) }
                }
            }
        }
        return found
    }

    /// Returns the size of one record in bytes. For a fragment, it is a slight underestimate.
    public func sizeBytes(of fragment: FragmentID?) -> UInt64 {
        UInt64(self.sealedLength) / UInt64(fragment?.code.dataCount ?? 1)
    }

    /// The number of nodes that the chunk can lose. It is negative if the chunk can't be read.
    public var margin: Int { self.margin { _ in true } }

    /// Returns the margin if only some holders count.
    public func margin(counting counts: (NodeID) -> Bool) -> Int {
        // Either form suffices for reading, so the better one decides. Three copies can lose two
        // nodes, and so can six fragments of which any four give the chunk back.
        let copies = self.holders.count(where: counts)
        guard let code = self.verifiedCoding?.code else { return copies - 1 }
        let fragments = code.fragments.count { self[$0].holders.contains(where: counts) }
        return max(copies - 1, fragments - code.dataCount)
    }

    /// The coding, once all homes have agreed on the fragments.
    public var verifiedCoding: ChunkCoding? { self.coding?.phase == .encoding ? nil : self.coding }

    /// Whether too little of it is left. An upload of the same content must not rely on it.
    var isLost: Bool { self.margin < 0 && self.records.contains { !$0.pendingCopies.isEmpty } }

    /// Returns whether a record's pending copies only change the form of a chunk that is safe.
    public func isConversion(_ fragment: FragmentID?) -> Bool {
        switch self.coding?.phase {
        case nil, .encoding: fragment != nil
        case .coded: fragment == nil
        case .decoding: fragment == nil && self.margin >= ChunkCoding.minMargin
        case .evacuating: false
        }
    }

    /// Returns whether stores work on a record's pending copies.
    func isWanted(_ fragment: FragmentID?) -> Bool {
        fragment == nil || fragment?.code == self.coding?.code
    }

    /// Whether the row lists too many nodes. Commands that add some must check it.
    var isOverfull: Bool {
        let counts = self.fragments.map { $0.nodes.count + $0.formerHolders.count }
        return (counts + [self[nil].nodes.count]).contains { $0 > CatalogLimits.nodesPerChunk }
            || counts.reduce(0, +) > CatalogLimits.fragmentNodesPerChunk
    }

    /// The records that wait for a copy which is needed for more than a conversion.
    var shortRecords: [RecordCopies] {
        self.records.filter {
            !$0.pendingCopies.isEmpty && self.isWanted($0.fragment)
                && !self.isConversion($0.fragment)
        }
    }
}
