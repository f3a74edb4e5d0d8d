/// Finds the moves on a disk without birth times, where an inode number proves nothing.
///
/// There a scan knows files only by their names, so `mv 1.jpg 2.jpg; mv 0.jpg 1.jpg` looks like a
/// deletion, an edit and a new file. Sent that way, the link of `1.jpg` would serve the other
/// photo. So a content that exactly one file has lost, and exactly one has gained, takes its entry
/// along. Only if the first file's name has a content that no file has lost is that a save, which
/// keeps the entry.
@_spi(Testing) public struct HashedMoves {
    private let trees: SyncTrees
    /// The files that have lost each synced content, or may have, and those that now have one.
    private var lost: [Content: [SyncEntry]] = [:]
    private var gained: [Content: [SyncEntry]] = [:]
    /// Each moved file as the scan has matched it, with its real entry, or `nil` if it needs a new
    /// one.
    private var moves: [(file: SyncEntry, owner: SyncEntry?)] = []
    /// Whether a file that is yet to be hashed may have a lost content, or a moved one is busy.
    private var isUndecided = false

    /// - Parameter isStuck: Returns whether a file can't be hashed, so that nothing waits for it.
    public init(in trees: SyncTrees, busy: Set<EntryID>, isStuck: (EntryID) -> Bool) {
        self.trees = trees
        var unhashedSizes: Set<UInt64> = []
        for id in trees.openIDs {
            guard let entry = trees[id], entry.incoming == nil, !entry.isExcluded,
                entry.local?.content != entry.synced?.content,
                entry.local?.content != entry.remote?.content
            else { continue }
            if let new = entry.local?.content {
                if new.hash != nil {
                    self.gained[new, default: []].append(entry)
                } else if !isStuck(id), !trees.isUnreadable(id), !trees.isWithheld(id) {
                    unhashedSizes.insert(new.sizeBytes)
                }
            }
            guard let old = entry.synced?.content, old.hash != nil, old.sizeBytes > 0,
                entry.remote != nil, entry.localStamp != nil
            else { continue }
            self.lost[old, default: []].append(entry)
        }
        self.match()
        self.isUndecided =
            self.lost.keys.contains { unhashedSizes.contains($0.sizeBytes) }
            || self.moves.contains {
                busy.contains($0.file.id) || busy.contains($0.owner?.id ?? .root)
            }
    }

    private mutating func match() {
        for (content, sources) in self.lost where sources.count == 1 {
            guard let targets = self.gained[content], targets.count == 1,
                targets[0].synced != nil || targets[0].sent.isEmpty
            else { continue }
            let isSaved = sources[0].local?.content.map { self.lost[$0] == nil } == true
            if !isSaved || targets[0].synced != nil {
                self.moves.append((targets[0], isSaved ? nil : sources[0]))
            }
        }
        // A file whose entry leaves, and which gets no other, is a new one.
        let taken = Set(self.moves.map(\.file.id))
        for case let owner? in self.moves.map(\.owner)
        where owner.local != nil && !taken.contains(owner.id) {
            self.moves.append((owner, nil))
        }
        self.moves.sort { $0.file.id < $1.file.id }
    }

    /// The missing files that have moved, or may have, so that their deletion must not be approved.
    public var sources: Set<EntryID> {
        self.undecided.union(self.moves.compactMap(\.owner?.id))
    }

    /// The files whose deletion or upload must wait, because they may be one half of a move.
    var undecided: Set<EntryID> {
        guard self.isUndecided else { return [] }
        let sources = self.lost.values.joined().filter {
            $0.local == nil || $0.local?.content?.hash != nil
        }
        let arrived = self.gained.filter { self.lost[$0.key] != nil }.values.joined()
        return Set((sources + arrived).map(\.id))
    }

    /// Gives each moved file its entry back.
    func apply(hasPermissions: Bool) {
        guard !self.isUndecided else { return }
        for (file, _) in self.moves {
            self.trees.update(file.id) {
                $0.local = nil
                if $0.synced == nil { $0.localStamp = nil }
            }
        }
        for (file, owner) in self.moves {
            self.trees.update(owner?.id ?? self.trees.create(isFolder: false)) { entry in
                (entry.local, entry.localStamp, entry.recheck) = (file.local, file.localStamp, nil)
                guard let old = owner?.synced?.attributes else { return }
                // What the disk can't store, or only the umask has set, is as it was.
                if !hasPermissions { entry.local?.attributes.isExecutable = old.isExecutable }
                if owner?.localStamp?.isOwnerOnly == file.localStamp?.isOwnerOnly {
                    entry.local?.attributes.isOwnerOnly = old.isOwnerOnly
                }
            }
        }
    }
}
