import FileClient
import IORuntime
import Primitives
import SyncPlan

// Translates between the core's intents and the jobs that carry them out.
//
// A request that replaces or deletes something names the state that was planned against: a file's
// version, a folder's change number, or the item's place. If another device was faster, the server
// refuses it, instead of overwriting a change that this device hasn't seen.
extension Engine {
    /// Builds the request for an intent, and checks that the folder can take its result.
    func prepare(_ intent: Intent) throws(ItemError) {
        let (entry, operation) = (intent.entry, intent.operation)
        guard var action = self.action(for: intent) else { throw .tooDeep }
        if case .change(let change) = action {
            action = .change(self.conditions(of: intent).reduce(change) { .only($0, if: $1) })
        }
        if operation == .download(keepsLocal: false), entry.local != nil {
            // The file that is replaced goes to the local trash.
            try self.folder.trashLimit.admit(entry)
        }
        if operation == .upload || operation == .download(keepsLocal: true) {
            try self.folder.checkNotFormerlyIgnored(entry, at: intent.path)
        }
        if case .download = action {
            // A new file's place is checked only after a failure, to keep a first sync fast.
            if entry.local != nil || intent.isRetry { try self.folder.checkInstallable(entry) }
            try self.reserve(for: entry)
        }
        self.scratch.actions[entry.id] = action
    }

    /// Returns a job's results in the core's terms, and keeps the block hashes for the uploads.
    func outcomes(of result: JobResult) -> [SyncRound.Ended] {
        if let first = result.job.items.first { self.gates[first.entry.id] = nil }
        return zip(result.job.items, result.outcomes).map { item, outcome in
            (item.intent, outcome.map { self.translate($0, of: item.intent) })
        }
    }

    private func translate(_ outcome: Outcome, of intent: Intent) -> SyncRound.Outcome {
        switch outcome {
        case .hashed(let hashes):
            // A small file is sent whole, so its block hashes aren't worth the memory.
            let isNeeded = intent.isPrefix || hashes.sizeBytes > RemoteFolder.maxSmallFileBytes
            if intent.operation == .hash(.local) {
                self.blockHashes[intent.entry.id] = isNeeded ? hashes : nil
            }
            return .hashed(Content(hash: hashes.contentHash, sizeBytes: hashes.sizeBytes))
        case .sent(let item):
            if intent.operation == .upload { self.blockHashes[intent.entry.id] = nil }
            return .sent(item.map { RemoteNode($0).stamp })
        case .versions(let versions): return .versions(versions)
        case .downloaded(let hash): return .downloaded(hash: hash)
        }
    }

    /// Checks that a download fits on the disk beside those that are running, and leaves the
    /// reserve.
    private func reserve(for entry: SyncEntry) throws(ItemError) {
        let (tree, size) = (self.folder.tree, entry.remote?.content?.sizeBytes ?? 0)
        let (free, partial) = try onItem {
            let isResumable = size > JobLane.maxSmallFileBytes
            let partial = isResumable ? try tree.status(StatePath.download(entry.id)) : nil
            return (try self.unpromisedBytes(), partial?.sizeBytes ?? 0)
        }
        let (needed, reserved) = (size - min(partial, size), self.folder.features.reservedBytes)
        guard free >= reserved, free - reserved >= needed else {
            throw .awaitsSpace(missingBytes: needed &+ reserved &- free, reservedBytes: reserved)
        }
        // The next download that is prepared must not count on the same free space.
        self.scratch.freeBytes = free - needed
    }

    /// Returns the free space, less what the running downloads have yet to write.
    private func unpromisedBytes() throws(FileError) -> UInt64 {
        if let known = self.scratch.freeBytes { return known }
        let written = self.setup.inbox.status.transfers.filter { !$0.isUpload }
            .reduce(0) { $0 + $1.doneBytes }
        let (free, running) = (try self.folder.tree.freeBytes(), self.core.downloadingBytes)
        return free - min(free, running - min(running, written))
    }

    private func action(for intent: Intent) -> JobItem.Action? {
        let (entry, operation) = (intent.entry, intent.operation)
        if operation == .upload { return self.upload(intent) }
        if operation == .hash(.local) { return .hash }
        guard let stamp = entry.remoteStamp, let remote = entry.remote,
            let place = self.remotePlace(remote.place)
        else {
            return entry.local.flatMap { self.remotePlace($0.place, createsFolders: true) }.map {
                .change(.createFolder($0))
            }
        }
        switch operation {
        case .createFolder, .renameAside, .upload: return nil
        case .hash: return .hashRemote(stamp)
        case .checkHistory: return .listVersions(stamp)
        case .download:
            // Blocks are reused from the file's old version, or else from one with the same
            // content.
            let base = entry.local != nil ? entry : remote.content.flatMap(self.trees.entry(with:))
            let folder = self.trees.path(of: (entry.local ?? remote).place.parent, on: .local) ?? ""
            return .download(
                stamp, base: base.flatMap { self.trees.path(of: $0.id, on: .local) },
                folder: Array(folder.utf8))
        case .move(_, let target):
            return self.remotePlace(target, createsFolders: true).map {
                .change(.move(stamp.number, from: place, to: $0))
            }
        case .delete:
            return .change(
                entry.isFolder
                    ? .deleteFolder(stamp.number, at: place, change: stamp.change)
                    : .deleteFile(stamp.number, at: place, version: stamp.version))
        case .setAttributes(_, let attributes):
            let new = FileAttributes(
                TreeNode(remote.place, content: remote.content, attributes: attributes))
            return .change(
                .setAttributes(stamp.number, version: stamp.version, from: .init(remote), to: new))
        case .copyRemote(let target):
            var attributes = FileAttributes(remote)
            // See `LocalFolder.keepPrivate`.
            if target.parent != remote.place.parent {
                attributes.isOwnerOnly = !attributes.isSymbolicLink
            }
            return self.remotePlace(target).map {
                .change(.copy(stamp.number, version: stamp.version, to: .new($0), attributes))
            }
        }
    }

    private func upload(_ intent: Intent) -> JobItem.Action? {
        let entry = intent.entry
        guard let local = entry.local, let content = local.content else { return nil }
        let destination: Destination
        if entry.remote != nil, let remote = entry.remoteStamp {
            destination = .version(of: remote.number, replacing: remote.version)
        } else {
            guard let place = self.remotePlace(local.place) else { return nil }
            destination = .new(place)
        }
        let attributes = FileAttributes(local)
        // If the drive already has the content, the server copies it. A retry sends the bytes,
        // since the copy may be what failed.
        if !intent.isRetry, let twin = self.trees.entry(with: content)?.remoteStamp {
            return .change(.copy(twin.number, version: twin.version, to: destination, attributes))
        }
        let hashes = self.blockHashes[entry.id]
        let gate = UploadGate(path: intent.path) { [tree = self.folder.tree, setup] path in
            await setup.environment.blocking(.disk) { tree.presence(ofFile: Array(path.utf8)) }
        }
        return .upload(
            destination, attributes, hashes?.contentHash == content.hash ? hashes : nil, gate,
            if: self.conditions(of: intent).first)
    }

    private func conditions(of intent: Intent) -> [ChangeCondition] {
        // No item has the number zero, so the server refuses a condition that names it.
        intent.conditions.map { condition in
            switch condition {
            case .sameReaders: .sameReaders
            case .noNewReaders: .noNewReaders
            case .unchanged: .unchanged(since: intent.entry.remoteStamp?.change ?? .zero)
            case .keepsReaders(let item, let folder):
                .keepsReaders(
                    moving: self.number(of: item) ?? 0, into: self.number(of: folder) ?? 0)
            case .unshared: .unshared
            }
        }
    }

    /// - Parameter createsFolders: Whether the request creates the folders that the server lacks.
    func remotePlace(_ place: Place, createsFolders: Bool = false) -> RemotePlace? {
        var (parent, newFolders) = (place.parent, [String]())
        while createsFolders, self.trees[parent]?.remote == nil,
            let folder = self.trees[parent]?.local?.place
        {
            (parent, newFolders) = (folder.parent, [folder.name] + newFolders)
        }
        return self.number(of: parent).map {
            RemotePlace(parent: $0, name: place.name, newFolders: newFolders)
        }
    }

    private func number(of id: EntryID) -> UInt64? {
        id == .root ? self.trees.position.number : self.trees[id]?.remoteStamp?.number
    }
}

extension FolderTree {
    /// Any file at the path will do. Otherwise one that an editor saves more often than it can be
    /// uploaded would never arrive.
    fileprivate func presence(ofFile path: [UInt8]) -> UploadGate.Presence {
        let folder = Array(path[..<(path.lastIndex(of: UInt8(ascii: "/")) ?? 0)])
        do {
            if try self.status(path)?.kind == .file { return .present }
            if folder.isEmpty { return .gone }
            return try self.status(folder) == nil ? .elsewhere : .gone
        } catch { return .elsewhere }
    }
}

extension FileAttributes {
    fileprivate init(_ node: TreeNode) {
        self.init(
            modifiedNanoseconds: node.attributes.modified,
            isExecutable: node.attributes.isExecutable,
            isOwnerOnly: node.attributes.isOwnerOnly, isSymbolicLink: node.content?.isLink == true)
    }
}
