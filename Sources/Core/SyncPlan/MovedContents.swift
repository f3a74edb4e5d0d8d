import Primitives
import Wire

/// Follows the contents that the user has moved from one file to another, as in a swap.
///
/// The server gets such a move as two changes. If another device moves the same content the other
/// way, each removes the copy that the other relies on (write skew). So a device that removes a
/// content from its source protects it in its target, until a later state of the server has it
/// there. The device whose removal comes last never sees such a state, and keeps the content.
struct MovedContents {
    /// What was moved to a file.
    @Wire struct Move: WireMessage, Equatable {
        /// The candidates, of which at most one is left once the file is hashed.
        @Limit(Int.max) var contents: [Content]

        /// Whether a source is known to have lost the content, rather than not yet hashed.
        var isCertain: Bool { !self.contents.isEmpty }
    }

    /// A file whose content may have come from another drive. See SyncCore+Moves.swift.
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
        guard let content = new.local?.content, content != new.synced?.content, new.recheck == nil,
            old?.local == nil || old?.recheck != nil
                || old?.localStamp?.inode != new.localStamp?.inode
                || old?.localStamp?.modified != new.localStamp?.modified
        else { return }
        self.written.insert(new.id)
    }

    /// Returns the state for the next plan. The remote tree must reflect all recorded outcomes.
    func reviewed(in trees: SyncTrees) -> Self {
        var next = Self()
        next.stored = self.stored
        next.arrivals = self.arrivals
        let ids = self.written.union(self.moves.keys).union(self.arrivals.keys)
        guard !ids.isEmpty else { return next }
        let sources = Self.sources(in: trees)
        for id in ids.sorted() {
            guard let entry = trees[id], let local = entry.local?.content else { continue }
            if local != entry.synced?.content { next.written.insert(id) }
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
    /// The contents that this device may replace on the server without a conflict.
    fileprivate var formerContents: [Content] {
        var contents = self.sent.compactMap(\.content)
        if let content = self.synced?.content, content.hash != nil { contents.append(content) }
        return contents
    }
}
