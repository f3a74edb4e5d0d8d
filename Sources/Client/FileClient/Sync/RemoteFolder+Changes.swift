import APIDocuments
import Formats
import Primitives

/// A remote folder at one moment.
@Memberwise package struct FolderState: Equatable, Sendable {
    /// The position in the change feed.
    package var cursor: String
    /// The number of the last change to the folder or to anything below it.
    package var change: ChangeNumber
    package var totals: FolderTotals
    package var isWritable: Bool
    /// The edge's clock when it answered.
    package var serverTime: Timestamp
    /// The numbers of the items that the user may edit, although the folder isn't writable.
    package var editableItems: [UInt64] = []
}

/// The result of reading the change feed to its end.
package enum ChangePass: Equatable, Sendable {
    case changes([RemoteEvent], FolderState)
    /// The history is the same, but the cursor is too old, or the changes since far outnumber the
    /// folder's items. The caller must list the folder again.
    case expired
    /// The server doesn't have the cursor's history: it was restored, or has forgotten it.
    case restored
}

/// A change below a remote folder.
package enum RemoteEvent: Equatable, Sendable {
    case changed(RemoteItem)
    /// The item was deleted or moved out of the folder. Its contents go with it, unless they are
    /// reported elsewhere.
    case left(UInt64)
}

extension RemoteFolder {
    /// The API's limit for a page of the change feed.
    private static let maxFeedItems = 1_000
    /// How often `changes` lists new folders and reads the feed again before it gives up.
    private static let maxRounds = 16
    /// With more new folders than this for each page of the whole tree, that is listed instead.
    private static let listingsPerPage = 8
    /// The API's limit for `seen`.
    package static let maxSeen = 64

    /// Returns the changes that turn the tree at `cursor` into the tree at the returned state,
    /// exactly, and including each folder's `change`. It sees all writes that preceded the call.
    ///
    /// There is one event per item: first the changed ones, each after its parent, then those that
    /// left. The caller may never have seen one of the latter.
    ///
    /// - Parameters:
    ///   - seen: Recent change numbers that the caller relies on although `cursor` may precede
    ///     them, such as those of its writes. The last `maxSeen` must be in the drive's history.
    ///   - isKnown: Returns whether a folder is in the caller's tree at `cursor`. The contents of
    ///     the others are included.
    ///   - afterPage: Lets the caller do other work, since other users can prolong the call.
    /// - Throws: `.refused` with 404 if the folder is in the trash or no longer accessible, and
    ///   `.changedWhileRead` if folders keep being moved in, and no `snapshot` lasts.
    package func changes(
        since cursor: String, seen: [ChangeNumber] = [], isKnown: (UInt64) async -> Bool,
        afterPage: () async throws(FileClientError) -> Void = {}
    ) async throws(FileClientError) -> ChangePass {
        let start = FeedCursor(cursor)
        var seen = seen
        var listed = ListedFolders(incomplete: Set(start.incomplete))
        do throws(FileClientError) {
            for _ in 0..<Self.maxRounds {
                // Each round starts from the same cursor, and so also repairs the earlier listings.
                // A later cursor would miss what happened to a folder while it was outside.
                let pass = try await self.pass(since: start.position, seen, afterPage)
                guard let (reported, state) = pass else { return .expired }
                var missing = await listed.foldersToList(in: reported, below: self.number, isKnown)
                guard !missing.isEmpty else {
                    let all = listed.items.merging(reported)
                    return .changes(all.events(below: self.number), state)
                }
                // If the drive is restored between two requests, the listings and the feed come
                // from different histories. With their change numbers in `seen`, the next round
                // detects that.
                seen.append(state.change)
                let pages =
                    Int(clamping: state.totals.files &+ state.totals.folders) / self.pageItems
                if (missing.count - 1) / Self.listingsPerPage > pages { missing = [self.number] }
                for folder in missing where folder == self.number || !listed.isComplete(folder) {
                    // Only later numbers add anything: a history that has `state.change` also has
                    // what preceded it.
                    seen += try await self.list(folder, into: &listed, afterPage)
                        .filter { $0 > state.change }
                }
            }
        } catch {
            guard error.isRestored else { throw error }
            return .restored
        }
        throw .changedWhileRead(RemotePath(bucket: self.id(self.number)))
    }

    /// Returns `false` if `changes` would return `.restored`, but reads only one change.
    ///
    /// - Throws: `.refused` with 404 if the folder is in the trash or no longer accessible.
    package func hasHistory(
        of cursor: String, seen: [ChangeNumber]
    ) async throws(FileClientError) -> Bool {
        let query = [("since", FeedCursor(cursor).position), ("limit", "1"), Self.parameter(seen)]
        do { _ = try await self.feed(query) } catch {
            guard error.isRestored else { throw error }
            return false
        }
        return true
    }

    private static func parameter(_ seen: [ChangeNumber]) -> (String, String) {
        ("seen", seen.suffix(Self.maxSeen).map { "\($0)" }.joined(separator: ","))
    }

    /// Returns the newest change number on each page.
    private func list(
        _ folder: UInt64, into listed: inout ListedFolders,
        _ afterPage: () async throws(FileClientError) -> Void
    ) async throws(FileClientError) -> [ChangeNumber] {
        var (items, newest) = ([RemoteItem](), [ChangeNumber]())
        do throws(FileClientError) {
            let interrupted = try await self.list(folder) { (page) async throws(FileClientError) in
                items += page
                newest.append(page.map(\.change).max() ?? .zero)
                try await afterPage()
            }
            listed.add(items, below: folder, interrupted: interrupted)
        } catch {
            // The folder has just left, which the next round reports.
            guard error.isNotFound else { throw error }
            try await afterPage()
        }
        return newest
    }

    /// Reads the feed to its end. Returns `nil` if the caller must list the folder instead.
    private func pass(
        since cursor: String, _ seen: [ChangeNumber],
        _ afterPage: () async throws(FileClientError) -> Void
    ) async throws(FileClientError) -> (EventSet, FolderState)? {
        var events = EventSet()
        var cursor = cursor
        var itemsRead = 0
        let limit = min(self.pageItems, Self.maxFeedItems)
        let query = [
            ("ancestors", "true"), ("fields", RemoteItem.fields + ",files,folders"),
            ("limit", "\(limit)"), Self.parameter(seen),
        ]
        while true {
            let (page, state) = try await self.feed(query + [("since", cursor)])
            guard !page.reset else { return nil }
            for entry in page.changes {
                if entry.kind == "left", let number = RemoteItem.number(in: entry.id) {
                    events.add(.left(number))
                } else if let file = entry.file, let item = RemoteItem(file) {
                    events.add(.changed(item), totals: FolderTotals(file))
                } else {
                    throw self.malformedResponse
                }
            }
            if !page.hasMore { return (events, state) }
            guard state.cursor != cursor else { throw self.malformedResponse }
            // If a co-editor creates and deletes items faster than they are read, each pass would
            // take longer than the last. A listing from a snapshot doesn't. A page can be empty
            // although more follow, so each counts as at least a tenth of a full one. Otherwise a
            // series of empty pages would never reach the limit.
            itemsRead += max(page.changes.count, limit / 10)
            let itemCount = state.totals.files &+ state.totals.folders
            if self.snapshot != nil, itemsRead - Self.maxFeedItems > itemCount { return nil }
            cursor = state.cursor
            try await afterPage()
        }
    }

    /// Requests one page of the change feed. Without `since`, it has only the current state.
    func feed(
        _ query: [(String, String)] = []
    ) async throws(FileClientError) -> (page: ChangesDocument, state: FolderState) {
        let id = self.id(self.number)
        let page = try await self.get(
            API.listChanges, query: [("folder", id)] + query + (self.snapshot?.query ?? []))
        self.snapshot?.received(page.snapshot)
        guard let change = page.folder.change, let totals = FolderTotals(page.folder),
            let time = FileDocument.time(page.time)
        else { throw self.malformedResponse }
        guard !page.folder.isDeleted else { throw .inTrash(id) }
        let state = FolderState(
            cursor: page.cursor, change: change, totals: totals,
            isWritable: page.role != "viewer", serverTime: time,
            editableItems: (page.editable ?? []).compactMap { RemoteItem.number(in: $0) })
        return (page, state)
    }
}

extension FileClientError {
    fileprivate var isRestored: Bool {
        if case .refused(let refusal, _) = self { refusal.code == "drive-restored" } else { false }
    }
}

/// The content of `FolderState.cursor`.
struct FeedCursor {
    /// The API's cursor, which contains no dot.
    var position: String
    /// The folders that moved while they were being listed. The caller of `items(below:)` knows
    /// them, but may lack some of their contents.
    var incomplete: [UInt64]

    var text: String { ([self.position] + self.incomplete.map { "\($0)" }).joined(separator: ".") }
}

extension FeedCursor {
    init(_ text: String) {
        let words = text.splitBytes(separator: ".")
        self.position = words.first.map(String.init) ?? ""
        self.incomplete = words.dropFirst().compactMap { UInt64($0) }
    }
}
