import FileClient
import Primitives
import SyncPlan

extension SyncStatus {
    /// Whether the agent has lost its remote folder, so that nobody should wait for it.
    var hasEnded: Bool {
        if case .stopped(.remote(let error)) = self.state { return error.isNotFound }
        if case .stopped(.remoteFolderMissing) = self.state { return true }
        return self.isRevoked
    }

    var isRevoked: Bool { if case .stopped(.revoked) = self.state { true } else { false } }

    /// Returns the problem of the share that `path` is in, if none of that is being synced.
    func idleShare(at path: String) -> Problem? {
        self.problems.first {
            ($0.code == ItemError.strayShare.code || $0.code.hasBytePrefix("share-"))
                && SyncedFolder.isPath(path, within: $0.path)
        }
    }

    /// Adds the status of the share in the folder `name`. Its error stops no other share, and so
    /// becomes a problem.
    mutating func add(_ share: SyncStatus, at name: String) {
        func inside<Item>(_ items: [Item], _ path: WritableKeyPath<Item, String>) -> [Item] {
            items.map { item in
                var item = item
                item[keyPath: path] = [name, item[keyPath: path]].filter { !$0.isEmpty }.joined(
                    separator: "/")
                return item
            }
        }
        var share = share
        if case .stopped(let error) = share.state {
            // `AlertHistory` waits for a share that has only stopped.
            let code = share.isRevoked ? "revoked" : share.hasEnded ? "ended" : "stopped"
            let notices = share.isRevoked ? [] : share.notices
            share = SyncStatus()
            share.state = .incomplete
            share.problemCount = 1
            share.notices = notices
            share.problems = [
                Problem(path: name.isEmpty ? "." : "", code: "share-\(code)", message: "\(error)")
            ]
        }
        // The combined state is whichever of the two comes later in this list.
        let order: [State] = [.upToDate, .incomplete, .syncing, .scanning]
        if order.drop(while: { $0 != self.state }).contains(share.state) {
            self.state = share.state
        }
        // That each part was equal at some time doesn't mean that the whole ever was.
        let latest = [self.verified, share.verified].compactMap(\.self).max()
        self.verified = self.state == .upToDate ? latest : nil
        for sum in [\Self.files, \.folders, \.bytes, \.pendingBytes, \.transferredBytes] {
            self[keyPath: sum] &+= share[keyPath: sum]
        }
        for sum in [
            \Self.pendingItems, \.problemCount, \.conflictCount, \.ignoredCount,
        ] {
            self[keyPath: sum] += share[keyPath: sum]
        }
        self.transfers += inside(share.transfers, \.path)
        self.notices += inside(share.notices, \.path)
        self.problems += inside(share.problems, \.path)
        self.conflicts += inside(share.conflicts, \.self)
        for var question in inside(share.questions, \.path) {
            question.items = inside(question.items, \.self)
            self.questions.append(question)
        }
        self.isWatching = self.isWatching && share.isWatching
    }
}

extension SyncEvent {
    /// Returns the event of a share as one of the synced folder.
    func inside(_ name: String) -> SyncEvent {
        switch self {
        case .uploaded(let path): .uploaded("\(name)/\(path)")
        case .downloaded(let path): .downloaded("\(name)/\(path)")
        case .moved(let from, let to, let isLocal):
            .moved("\(name)/\(from)", to: "\(name)/\(to)", isLocal: isLocal)
        case .deleted(let path, let isLocal): .deleted("\(name)/\(path)", isLocal: isLocal)
        case .conflict(let path, let copy): .conflict("\(name)/\(path)", copy: "\(name)/\(copy)")
        case .notice(let text): .notice("\(name): \(text)")
        }
    }
}
