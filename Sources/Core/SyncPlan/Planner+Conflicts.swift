import Primitives

extension Planner {
    /// Decides which of two contents keeps a file's name. The other becomes a conflict copy first.
    func resolveConflict(_ entry: SyncEntry, _ remote: TreeNode) -> Decision {
        guard let ours = entry.localStamp, let theirs = entry.remoteStamp else { return .nothing }
        // An edit counts from its modification time, but not from after it reached the server. So
        // neither old work on a returning laptop nor a fast clock wins.
        let theirTime = min(theirs.modified, theirs.updated.nanoseconds)
        var isOurs = min(ours.modified, self.context.now.nanoseconds) > theirTime
        // Without a common history, times decide nothing: another client's empty placeholder, or a
        // copy that was cut off, is newer than the real file.
        if let base = entry.synced?.content, base.hash == nil {
            if remote.content?.sizeBytes == 0 { return .run(.upload) }
            if entry.local?.content?.sizeBytes == 0 { return .run(.download(keepsLocal: false)) }
            // A base with a size is that of a file which the agent itself suspects.
            let syncedUntil = base.sizeBytes == 0 ? self.trees.agenda.syncedUntil : nil
            isOurs = syncedUntil.map { theirs.updated <= $0 } == true
        }
        guard isOurs else { return .run(.download(keepsLocal: true)) }
        let place = self.trees.conflictPlace(for: remote.place, on: .remote)
        // A single file that the user may edit can be in a folder that they may only view.
        guard self.mayEdit(place.parent) else { return .run(.download(keepsLocal: true)) }
        // The local edit wins, so the server's version is copied first. The next plan derives the
        // same name, finds the copy, and goes on to the upload. A file of that name and content
        // that is older than the version doesn't count: somebody may have moved it over the
        // original, and its deletion may be on its way.
        let copy = self.freePlace(
            for: entry.id, in: place.parent,
            accepting: {
                $0.remote?.content == remote.content
                    && $0.remoteStamp?.change ?? .zero > theirs.change
            }
        ) {
            ConflictName.make(
                place.name, isFolder: false,
                origin: .remote(user: theirs.updatedBy, device: self.context.device),
                time: Timestamp(milliseconds: theirTime / 1_000_000), number: $0)
        }
        guard self.trees.entry(at: copy, on: .remote) != nil else {
            return .run(.copyRemote(to: copy))
        }
        // The synced tree doesn't record that the conflict is resolved. If the upload fails because
        // the server has yet another version, that one needs its own copy, even with this content.
        return .run(.upload)
    }
}
