/// What the server has said about the readers of unsent moves. It isn't stored: after a restart,
/// the agent asks again.
struct ReaderAnswers {
    /// How a move changes who can read the item.
    enum Change {
        case adds, loses, both

        var addsReaders: Bool { self != .loses }
        var losesReaders: Bool { self != .adds }
    }

    /// The changes by the code of their refusal.
    fileprivate static let changes: [String: Change] = [
        "readers-added": .adds, "readers-lost": .loses, "readers-added-and-lost": .both,
    ]

    /// The refused moves. An answer holds only as long as both folders are the same.
    var moves: [EntryID: (from: EntryID?, to: EntryID?, change: Change)] = [:]
    /// The refused moves that the user has asked to undo, with the folder that each came from.
    var restoredMoves: [EntryID: EntryID] = [:]
    /// The files whose new content was refused, because their move would lose readers.
    var refusedUploads: Set<EntryID> = []
    /// The files whose deletion was refused, because they have a share or a link.
    var sharedFiles: Set<EntryID> = []
    /// Whether the server knows no conditions on readers and no atomic batches, as before an
    /// upgrade is confirmed.
    var isUnsupported = false
    /// The size of an atomic batch. The server takes fewer steps if their names are long.
    var maxAtomicSteps = 1_000
    /// The contents that were uploaded while a move was unsent, and the folders that had them on
    /// the disk. Forgetting one only costs another upload.
    var uploads: [EntryID: (content: Content, ancestry: Set<EntryID>)] = [:]
}

extension SyncTrees {
    /// Records the refusal of a `Condition`, and returns `false` if `code` is another one.
    ///
    /// - Parameter entry: The entry when the operation was planned.
    @_spi(Testing) public func didRefuse(
        _ operation: Operation, of entry: SyncEntry, code: String
    ) -> Bool {
        switch (code, ReaderAnswers.changes[code]) {
        case (_, .some) where operation == .upload: self.readers.refusedUploads.insert(entry.id)
        case (_, let change?):
            guard case .move(_, let place) = operation else { return false }
            self.readers.moves[entry.id] = (entry.remote?.place.parent, place.parent, change)
        case ("shared", _): self.readers.sharedFiles.insert(entry.id)
        case ("unsupported", _): self.readers.isUnsupported = true
        default: return false
        }
        return true
    }

    /// Returns what an entry's unsent move may do, or `nil` if the server hasn't refused it yet.
    func readerChange(of entry: SyncEntry) -> ReaderAnswers.Change? {
        guard entry.hasUnsentMove, let from = entry.remote?.place.parent,
            let to = entry.local?.place.parent
        else { return nil }
        if self.readers.isUnsupported {
            // Whoever reads a folder also reads all that is below it.
            return self.ancestry(of: from, on: .remote).contains(to) ? .loses : .both
        }
        return self.readers.moves[entry.id].flatMap {
            $0.from == from && $0.to == to ? $0.change : nil
        }
    }

    /// Returns whether an entry must change on the server before a move that adds readers.
    func precedesMove(_ id: EntryID) -> Bool {
        self.hasRefusedMoves
            && self.ancestry(of: id, on: .remote).contains {
                self[$0].flatMap(self.readerChange)?.addsReaders == true
            }
    }

    var hasRefusedMoves: Bool { self.readers.isUnsupported || !self.readers.moves.isEmpty }
}
