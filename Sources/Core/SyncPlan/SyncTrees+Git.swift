import Primitives

// What sync knows about git repositories. See gitrepository-layout(5).
extension SyncTrees {
    /// Returns the folder for a conflict copy of the item at `place`, and the name to derive the
    /// copy's from. Git would take a copy for a broken reference or object, so that of
    /// `.git/refs/heads/main` goes beside `.git`, as one of `.git+refs+heads+main`.
    public func conflictPlace(for place: Place, on side: Side) -> Place {
        var (result, name) = (place, place.name)
        for (id, folder) in self.folders(from: place.parent, on: side) {
            name = "\(folder.name)+\(name)"
            let isBare =
                folder.name.hasByteSuffix(".git")
                && self.entry(at: Place(id, "HEAD"), on: side) != nil
            if folder.name == ".git" || isBare { result = Place(folder.parent, name) }
        }
        return result
    }

    /// Finds the local deletions that `git gc` explains: objects and references of a repository
    /// that has a later pack.
    ///
    /// - Returns: For each of those, whether the server has the packs.
    public func packedByGit(_ deletions: [EntryID]) -> [EntryID: Bool] {
        var packs: [EntryID: [SyncEntry]] = [:]
        var packed: [EntryID: Bool] = [:]
        var unpackedFolders: Set<EntryID> = []
        for id in deletions {
            guard let entry = self[id], entry.awaitsApproval, let written = entry.written,
                let parent = entry.remote?.place.parent
            else { continue }
            let found = packs[parent] ?? self.packs(for: parent)
            packs[parent] = found
            if found.contains(where: { $0.written ?? .min >= written }) {
                // A new pack waits for its folder's move, which may wait for this deletion.
                packed[id] = found.allSatisfy(\.agrees) || self.precedesMove(id)
            } else {
                unpackedFolders.insert(parent)
            }
        }
        // A folder that has lost an item which no pack explains isn't explained by `git gc` either.
        return packed.filter { !unpackedFolders.contains($0.key) }
    }

    /// Returns the local files into which git packs the contents of a remote folder.
    private func packs(for folder: EntryID) -> [SyncEntry] {
        self.folders(from: folder, on: .remote).flatMap { id, place -> [SyncEntry] in
            if place.name == "refs" {
                return self.entry(at: Place(place.parent, "packed-refs"), on: .local).map { [$0] }
                    ?? []
            }
            guard place.name == "objects", let packs = self.entry(at: Place(id, "pack"), on: .local)
            else { return [] }
            let files = self.children(of: packs.id, on: .local).filter {
                $0.local?.place.name.hasBytePrefix("pack-") == true
            }
            // If packs are ignored, their indexes replace nothing.
            return files.contains { $0.local?.place.name.hasByteSuffix(".pack") == true }
                ? files : []
        }
    }

    /// Returns a folder and its ancestors below the root, innermost first.
    private func folders(from folder: EntryID, on side: Side) -> [(id: EntryID, place: Place)] {
        sequence(first: folder) { self[$0]?[side]?.place.parent }.prefix(Self.maxDepth)
            .compactMap { id in self[id]?[side].map { (id, $0.place) } }
    }
}

extension SyncEntry {
    /// When the local file was written, in nanoseconds. A modification time can be in the future,
    /// but the content is no newer than the inode's last change, or than its arrival at the server.
    fileprivate var written: Int64? {
        guard let stamp = self.localStamp else { return nil }
        let isKnown = (self.local == nil && !self.isPlaceholder) || self.agrees
        let arrived = isKnown ? self.remoteStamp?.updated.nanoseconds : nil
        return min(stamp.modified, stamp.changed, arrived ?? .max)
    }
}
