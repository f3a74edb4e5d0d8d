import APIDocuments
import Cryptography
import Primitives

extension RemoteFolder {
    /// The API's limit for a page of a listing.
    private static let maxPageItems = 10_000

    /// Lists everything below a folder, page by page, with each folder before its contents.
    ///
    /// Items that change meanwhile may be missing, outdated or listed twice. The returned state is
    /// from before the listing, so that `changes` repairs them.
    ///
    /// - Throws: `.refused` with 404 if the folder is in the trash or no longer accessible, or with
    ///   409 if the drive was restored.
    package func items(
        below folder: UInt64, _ take: ([RemoteItem]) async throws(FileClientError) -> Void
    ) async throws(FileClientError) -> FolderState {
        // With the cursor and all pages from one state, `changes` has nothing to repair, and the
        // cursor can't expire.
        self.snapshot?.require()
        var state = try await self.feed().state
        let interrupted = try await self.list(folder, take)
        state.cursor = FeedCursor(position: state.cursor, incomplete: interrupted).text
        return state
    }

    /// Returns the digest of everything below the folder and the folder's change number, or `nil`
    /// if it changed between two pages.
    ///
    /// - Throws: The errors of `FileClient`; `.malformedResponse` if a page has no digest.
    package func digest() async throws(FileClientError) -> (
        digest: TreeDigest, change: ChangeNumber
    )? {
        var digest = TreeDigest()
        var changes: Set<ChangeNumber> = []
        // These pages are small whatever their number of items.
        let limit = min(2 * self.pageItems, Self.maxPageItems)
        try await self.pages(below: self.number, [("digest", "true"), ("limit", "\(limit)")]) {
            (page) throws(FileClientError) in
            guard let part = page.digest.flatMap({ Hex.decode($0) }),
                let change = page.folder.change
            else { throw self.malformedResponse }
            digest.add(digest: part)
            changes.insert(change)
            return changes.count == 1
        }
        guard changes.count == 1, let change = changes.first else { return nil }
        return (digest, change)
    }

    /// Lists a folder, and returns the folders that moved while they were being listed.
    func list(
        _ folder: UInt64, _ take: ([RemoteItem]) async throws(FileClientError) -> Void
    ) async throws(FileClientError) -> [UInt64] {
        var interrupted: [UInt64] = []
        let query = [("fields", RemoteItem.fields), ("limit", "\(self.pageItems)")]
        try await self.pages(below: folder, query) { (page) async throws(FileClientError) in
            guard let files = page.files,
                case let items = files.compactMap({ RemoteItem($0) }), items.count == files.count
            else { throw self.malformedResponse }
            interrupted += page.interrupted.compactMap { RemoteItem.number(in: $0) }
            try await take(items)
            return true
        }
        return interrupted
    }

    /// Requests the pages of a listing until the last one, or until `take` returns `false`.
    private func pages(
        below folder: UInt64, _ query: [(String, String)],
        _ take: (TreeDocument) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        var cursor: String?
        while true {
            let position = cursor.map { [("cursor", $0)] } ?? []
            let page = try await self.get(
                API.listTree, self.id(folder),
                query: query + position + (self.snapshot?.query ?? []))
            self.snapshot?.received(page.snapshot)
            // Only an explicit null ends a listing, since the caller deletes what is missing.
            guard try await take(page), let next = page.nextCursor else { return }
            guard next != cursor else { throw self.malformedResponse }
            cursor = next
        }
    }
}
