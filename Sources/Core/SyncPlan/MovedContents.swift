import Primitives
import Wire

/// Follows the contents that the user has moved from one file to another, as in a swap.
///
/// Sync identifies a file by its name. So moving a content over an existing file reaches the server
/// as two independent changes: the *source* loses the content, and the *target* has it. If another
/// device moves the same content the other way, each removes the copy that the other relies on, and
/// neither change conflicts with the other (write skew).
///
/// For example, the synced files `a` and `b` both have content X. Ada runs `mv b a`, and Ben runs
/// `mv a b`. Each target looks unchanged, so each device sends only a deletion: Ada's of `b` is
/// change 101, and Ben's of `a` is change 102. Each would then apply the other's deletion to its
/// "unchanged" file, and no folder would have X any more.
///
/// So a content is *protected* in its target: the planner treats it as a local edit, which beats a
/// deletion and is never simply overwritten. What must stay true:
///
/// - The protection lasts until the source has lost the content on the server, and a state of the
///   server from then or later has it in the target. The device whose removal comes last never sees
///   such a state. Ada may see change 101, where `a` has X, and give up `a`. But Ben sees at least
///   102, where `b` is gone, so he uploads `b` again.
/// - While a missing hash leaves it open whether a content was moved, the target has a `Move`
///   without contents, and the planner neither deletes nor replaces it.
/// - `moves` is stored with the trees. Once the source's change is synced, nothing else shows that
///   there was a move.
///
/// An entry has up to three states: `local` on the disk, `remote` on the server, and `synced`, on
/// which both last agreed. A local content has no hash from a write until the file is read again.
struct MovedContents {
    /// What was moved to a file.
    @Wire struct Move: WireMessage, Equatable {
        /// The candidates, of which at most one is left once the file is hashed.
        @Limit(Int.max) var contents: [Content]

        /// Whether a source is known to have lost the content, rather than not yet hashed.
        var isCertain: Bool { !self.contents.isEmpty }
    }

    /// A file whose content may have come from another drive. See SyncCore+Shares.swift.
    struct Arrival {
        /// When it was scanned, until the other agents have scanned too.
        var unansweredSince: Instant?
        /// The content, while it is protected because another drive has lost it.
        var content: Content?
        /// A time by which that drive no longer had it on the server.
        var leftAt: Instant?
        /// A time after which the server still had the file, so that earlier removals don't count.
        var confirmedAt = Instant(nanoseconds: 0)

        var isOpen: Bool { self.unansweredSince != nil || self.content != nil }
    }

    var arrivals: [EntryID: Arrival] = [:]
    /// The protected contents, by their target.
    var moves: [EntryID: Move] = [:]
    /// The moves as the store has them.
    var stored: [EntryID: Move] = [:]
    /// The files that the user has written or replaced. Any other file that has a source's content
    /// is only a duplicate.
    private(set) var written: Set<EntryID> = []

    /// Notes the change of an entry, or with `old` being `nil`, that it was loaded.
    mutating func note(_ new: SyncEntry, replacing old: SyncEntry?) {
        // A file that is only rechecked, as all are after a remount of exFAT, counts as written
        // only if its hash then differs.
        guard let content = new.local?.content, content != new.synced?.content, new.recheck == nil
        else { return }
        // A file with another inode or time has no hash yet, so its content differs from the synced
        // one even if the bytes are equal. That counts after `mv b a`, but not after one `touch`.
        let wasChanged = old?.local?.content != old?.synced?.content
        guard
            (content.hash != nil && content != old?.local?.content) || old?.local == nil
                || old?.recheck != nil
                || old?.localStamp?.inode != new.localStamp?.inode
                || (wasChanged && old?.localStamp?.modified != new.localStamp?.modified)
        else { return }
        self.written.insert(new.id)
    }

    /// Returns the state for the next plan.
    ///
    /// The remote tree must reflect all recorded outcomes. An older one could show the target with
    /// its content from before the source's removal, and end the protection too early.
    func reviewed(in trees: SyncTrees) -> Self {
        var next = Self()
        next.stored = self.stored
        next.arrivals = self.arrivals
        let ids = self.written.union(self.moves.keys).union(self.arrivals.keys)
        guard !ids.isEmpty else { return next }
        let sources = Self.sources(in: trees)
        for id in ids.sorted() {
            guard let entry = trees[id], let local = entry.local?.content else { continue }
            // A file stays written until it equals its synced state. From then on only `moves`
            // remembers it.
            if local != entry.synced?.content { next.written.insert(id) }
            // A protection ends if the server has the content in this file, or the user has put
            // another content there. The loop below renews it as long as the source's change isn't
            // synced.
            var kept = (self.moves[id]?.contents ?? []).filter {
                $0 != entry.remote?.content && (local.hash == nil || local == $0)
            }
            let arrival = self.arrivals[id]
            if let content = arrival?.content, !kept.contains(content) { kept.append(content) }
            // A new file needs no row until it is hashed, since it counts as written when loaded.
            var isUndecided = arrival != nil && (entry.synced != nil || local.hash != nil)
            // A file that isn't hashed yet may have got back a content that it had before.
            let candidates = local.hash == nil ? entry.formerContents : [local]
            for content in candidates where !kept.contains(content) {
                // The source must be another file, or a file would count as moved onto itself.
                if sources.certain[content]?.contains(where: { $0 != id }) == true {
                    kept.append(content)
                } else if sources.unhashed[content]?.contains(where: { $0 != id }) == true {
                    isUndecided = true
                }
            }
            if isUndecided || !kept.isEmpty { next.moves[id] = Move(contents: kept) }
        }
        return next
    }

    /// Returns the files that have lost each content on this device, and those that may have.
    ///
    /// Only entries whose three states differ (`openIDs`) are examined, so a file stops being a
    /// source once its change is synced.
    static func sources(
        in trees: SyncTrees
    ) -> (certain: [Content: [EntryID]], unhashed: [Content: [EntryID]]) {
        var certain: [Content: [EntryID]] = [:]
        var unhashed: [Content: [EntryID]] = [:]
        for id in trees.openIDs {
            guard let entry = trees[id] else { continue }
            let local = entry.local?.content
            // A crash can leave the agent's own download unrecorded. It removes nothing from the
            // server, and taking it for a move would cause a false conflict.
            let incoming = entry.incoming?.content
            if local?.hash != nil, local == incoming { continue }
            // An empty content can't be lost. A file without a hash may still have its content if
            // the size is the same, or be that download if it has the download's size. Any other
            // size proves the loss.
            for content in entry.formerContents where content != local && content.sizeBytes > 0 {
                if let local, local.hash == nil,
                    local.sizeBytes == content.sizeBytes || local.sizeBytes == incoming?.sizeBytes
                {
                    unhashed[content, default: []].append(id)
                } else {
                    certain[content, default: []].append(id)
                }
            }
        }
        return (certain, unhashed)
    }
}

extension SyncEntry {
    /// The contents that this device may replace on the server without a conflict: the synced one,
    /// and its own uploads whose outcome it hasn't seen yet.
    fileprivate var formerContents: [Content] {
        var contents = self.sent.compactMap(\.content)
        if let content = self.synced?.content, content.hash != nil { contents.append(content) }
        return contents
    }
}
