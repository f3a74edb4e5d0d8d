import Cryptography
import FileClient
import Primitives
import SyncPlan

/// One complete pass over the change feed.
struct RemoteChanges: Sendable {
    let folder: RemoteFolder
    let update: RemoteUpdate
    let state: FolderState
    /// The name of the signed-in user.
    let user: String
}

/// Follows the changes of the remote folder.
///
/// Two terms recur here. To *fence* is to make the drive refuse this client's earlier requests that
/// it hasn't applied yet; otherwise one that timed out could take effect after the feed was read
/// (see `WriteFence`). A *placeholder* is an item that has left the share since the snapshot that a
/// pass reads, so most of its metadata is withheld (see `RemoteItem.isPlaceholder`).
struct RemoteFeed {
    private(set) var folder: RemoteFolder
    /// The folder's change number at the end of the last pass, or zero if that had placeholders, so
    /// that another pass follows and no digest is compared.
    private(set) var change: ChangeNumber = .zero
    private var cursor: String
    private let user: String
    private let remotePath: String
    private let engine: SharedEngine
    private let snapshot = PassSnapshot()
    /// Whether the requests of earlier runs have been fenced.
    private var hasFenced = false

    private init(_ folder: RemoteFolder, user: String, remotePath: String, _ engine: SharedEngine) {
        self.folder = folder
        self.cursor = engine.position.cursor
        self.user = user
        self.remotePath = remotePath
        self.engine = engine
    }

    /// Finds the remote folder: by path the first time, and afterwards wherever it has moved.
    static func connect(_ setup: SyncContext, _ engine: SharedEngine) async throws(SyncError)
        -> Self
    {
        let (position, client, path) = (engine.position, setup.client, setup.options.remotePath)
        var user: String
        do {
            user = try await client.drives?.username() ?? ""
            // Up to 0.3.0, the state has the first drive that the session could list, which is a
            // team's if it was limited to that.
            if ![user, ""].contains(position.user) {
                user = try await client.drives?.names().first ?? user
            }
        } catch { throw .remote(error) }
        guard position.user.isEmpty || position.user == user else {
            throw .otherUser(position.user)
        }
        var folder = RemoteFolder(
            client: client, drive: position.drive, number: position.number,
            restoreGeneration: position.restoreGeneration)
        if position.number == 0 {
            do {
                let id = setup.options.remoteID
                folder = try await RemoteFolder.open(
                    id ?? path, createsMissing: id == nil, client: client)
            } catch { throw .remote(error) }
        }
        folder.pageItems = setup.options.pageItems ?? folder.pageItems
        return RemoteFeed(folder, user: user, remotePath: path, engine)
    }

    /// Returns the changes since the last call, which include all that ended requests will ever
    /// make.
    ///
    /// - Parameters:
    ///   - results: Jobs whose outcomes the caller is about to record. If the server has lost their
    ///     writes, the feed alone would make them look deleted or overwritten.
    ///   - afterPage: Runs between two requests.
    mutating func pull(
        after results: [JobResult], afterPage: () async throws(FileClientError) -> Void
    ) async throws(SyncError) -> RemoteChanges {
        if !self.hasFenced || self.folder.needsFence {
            let isShared = self.folder.isWriterShared
            let writer = try await self.engine.run { (engine) throws(SyncError) in
                if isShared { try engine.renewIdentity() }
                return engine.trees.position.writer
            }
            do {
                try await self.folder.fence(writer: writer)
                self.hasFenced = true
            } catch {
                // The feed says why the folder is missing.
                guard error.isMissing else { throw .remote(error) }
            }
        }
        let folder = self.folder
        self.snapshot.restart()
        self.folder.snapshot = self.snapshot
        defer { self.folder = folder }
        var update = RemoteUpdate()
        let written = results.compactMap(\.newestChange)
        var pass =
            self.cursor.isEmpty
            ? .expired : try await self.changes(self.cursor, written, update, afterPage)
        if case .changes(let events, _) = pass, try await !self.replacesPlaceholders(events) {
            pass = .expired
        }
        if pass == .expired {
            update = RemoteUpdate(isComplete: true)
            var newest: [ChangeNumber] = []
            let listed = try await self.request { () async throws(FileClientError) in
                try await self.folder.items(below: self.folder.number) {
                    (page) async throws(FileClientError) in
                    for item in page { update.change(RemoteNode(item)) }
                    newest.append(page.map(\.change).max() ?? .zero)
                    try await afterPage()
                }
            }
            newest.removeAll { $0 <= listed.change }
            pass = try await self.changes(listed.cursor, newest, update, afterPage)
            // The server may have been restored just before the listing.
            if !self.cursor.isEmpty, try await !self.hasHistory(of: written) { pass = .restored }
        }
        switch pass {
        case .changes(let events, let state):
            update.add(events)
            self.cursor = state.cursor
            self.change = update.hasPlaceholders ? .zero : state.change
            return RemoteChanges(folder: folder, update: update, state: state, user: self.user)
        case .expired: throw .remote(.changedWhileRead(RemotePath(bucket: self.remotePath)))
        case .restored:
            try await self.engine.run { (engine) throws(SyncError) in
                try engine.reset(keepsFolder: false)
            }
            throw .outdatedState(reason: "the server was restored, or the last sync is too old")
        }
    }

    /// Returns the server's digest, or `nil` if the folder has changed since the last pass.
    func digest() async throws(SyncError) -> TreeDigest? {
        let result = try await self.request { () async throws(FileClientError) in
            try await self.folder.digest()
        }
        return result?.change == self.change ? result?.digest : nil
    }

    /// The feed doesn't report the contents of a folder that has left and returned.
    private func replacesPlaceholders(_ events: [RemoteEvent]) async throws(SyncError) -> Bool {
        guard self.change == .zero else { return true }
        return try await self.engine.run { (engine) throws(SyncError) in
            var update = RemoteUpdate()
            update.add(events)
            return engine.trees.arePlaceholdersReplaced(by: update)
        }
    }

    private func hasHistory(of written: [ChangeNumber]) async throws(SyncError) -> Bool {
        try await self.request { () async throws(FileClientError) in
            try await self.folder.hasHistory(of: self.cursor, seen: written)
        }
    }

    private func changes(
        _ cursor: String, _ seen: [ChangeNumber], _ listing: RemoteUpdate,
        _ afterPage: () async throws(FileClientError) -> Void
    ) async throws(SyncError) -> ChangePass {
        try await self.request { () async throws(FileClientError) in
            try await self.folder.changes(since: cursor, seen: seen) { number in
                if number == self.folder.number { return true }
                return listing.isComplete
                    ? listing.contains(number) : await self.engine.knows(number)
            } afterPage: { () async throws(FileClientError) in
                try await afterPage()
            }
        }
    }

    /// Sends a request about the folder. Only the server's explicit word counts as revocation.
    private func request<Value>(
        _ send: () async throws(FileClientError) -> Value
    ) async throws(SyncError) -> Value {
        do { return try await send() } catch {
            guard error.isMissing else { throw .remote(error) }
        }
        let isRevoked: Bool
        do { isRevoked = try await self.folder.isRevoked() } catch { throw .remote(error) }
        guard isRevoked else { throw .remoteFolderMissing }
        try await self.engine.run { (engine) throws(SyncError) in try engine.revoke() }
        throw .revoked
    }
}

extension FileClientError {
    /// Whether an item doesn't exist or can't be accessed, which the server doesn't tell apart.
    fileprivate var isMissing: Bool {
        guard case .refused(let refusal, _) = self else { return false }
        return refusal.code == "no-such-file" || refusal.code == "forbidden"
    }
}

extension RemoteUpdate {
    fileprivate mutating func add(_ events: [RemoteEvent]) {
        for event in events {
            switch event {
            case .changed(let item): self.change(RemoteNode(item))
            case .left(let number): self.remove(number)
            }
        }
    }
}

extension RemoteNode {
    init(_ item: RemoteItem) {
        let attributes = item.file?.attributes
        let isLink = attributes?.isSymbolicLink == true
        self.init(
            parent: item.place.parent, name: item.place.name,
            content: item.file.map {
                Content(hash: $0.contentHash, sizeBytes: $0.sizeBytes, isLink: isLink)
            }, isExecutable: attributes?.isExecutable == true && !isLink,
            isOwnerOnly: (attributes?.isOwnerOnly ?? item.isOwnerOnlyFolder) && !isLink,
            stamp: RemoteStamp(
                number: item.number, version: item.file?.version ?? "", change: item.change,
                modified: attributes?.modifiedNanoseconds ?? 0, updated: item.updated,
                updatedBy: item.updatedBy))
        if item.isPlaceholder { self.stamp.version = RemoteStamp.placeholderVersion }
    }
}
