import APIDocuments
import HTTPSyntax
import Primitives
import Synchronization

/// Drives, over the files API. As in sync, small files are transferred in batches, and large ones
/// in blocks, of which only the changed ones are sent.
struct DriveStore: RemoteStore {
    let client: FileClient

    var drives: DriveClient { self.objects.drives }

    func list(
        _ path: RemotePath, isDeep: Bool, take: (ListingPage) async throws(FileClientError) -> Bool
    ) async throws(FileClientError) {
        guard let folder = try await self.drives.file(at: path), folder.isFolder else {
            _ = try await take(ListingPage())
            return
        }
        // The folders that contain the last entry, outermost first.
        var open = [(id: folder.id, key: path.key)]
        var cursor: String?
        var last: (snapshot: String?, change: ChangeNumber?)?
        repeat {
            let (entries, next, tree) = try await self.drives.children(
                ofFolder: folder.id, isDeep: isDeep, after: cursor, snapshot: last?.snapshot,
                about: path.description)
            // The pages come from one snapshot, or a file that moves to an earlier name would be
            // missed. If the server has dropped it, only an unchanged folder is complete.
            if let last, last.change != tree?.folder.change { throw .changedWhileRead(path) }
            last = (tree?.snapshot, tree?.folder.change)
            var page = ListingPage()
            page.next = next
            // List an empty folder as its own key. Otherwise `forEachPage` would find nothing, and
            // report the folder as missing.
            if isDeep, entries.isEmpty, cursor == nil, !path.isBucket {
                page.objects = [RemoteObject(folder, key: path.key)]
            }
            for file in entries {
                let parent = file[.parentID] ?? folder.id
                guard let depth = open.lastIndex(where: { $0.id == parent }) else {
                    throw .malformedResponse(subject: path.description)
                }
                open.removeSubrange((depth + 1)...)
                let key = open[depth].key + file.name + (file.isFolder ? "/" : "")
                if file.isFolder { open.append((file.id, key)) }
                if file.isFolder, !isDeep {
                    page.commonPrefixes.append(key)
                } else if !file.isFolder || file.isEmptyFolder {
                    page.objects.append(RemoteObject(file, key: key))
                } else {
                    page.folders.append(RemoteObject(file, key: key))
                }
            }
            cursor = try await take(page) ? next : nil
        } while cursor != nil
    }

    /// Reads the totals that folders store.
    func usage(
        of path: RemotePath, depth: Int, show: (Usage) -> Bool
    ) async throws(FileClientError) {
        guard let top = try await self.drives.file(at: path) else { throw .noSuchObject(path) }
        func visit(_ folder: FileDocument, at key: String, _ depth: Int)
            async throws(FileClientError) -> Bool
        {
            var unseen = depth > 0 ? folder.folderCount : 0
            var cursor: String?
            while unseen > 0 {
                let page = try await self.drives.subfolders(
                    of: folder.id, after: cursor, about: path.description)
                for child in page.folders {
                    unseen -= 1 + child.folderCount
                    guard try await visit(child, at: key + child.name + "/", depth - 1) else {
                        return false
                    }
                }
                cursor = page.next
                if cursor == nil { break }
            }
            let name = key.isEmpty ? path.bucket : key
            return show(Usage(name: name, objects: folder.fileCount, sizeBytes: folder.sizeBytes))
        }
        _ = try await visit(top, at: top.isFolder ? path.folderPrefix : path.key, depth)
    }

    func object(at path: RemotePath) async throws(FileClientError) -> RemoteObject? {
        guard let file = try await self.drives.file(at: path), !file.isFolder else { return nil }
        return RemoteObject(file, key: path.key)
    }

    func metadata(
        _ path: RemotePath, version _: String?
    ) async throws(FileClientError) -> ObjectMetadata? {
        guard var metadata = try await self.objects.metadata(path) else { return nil }
        guard let object = try await self.object(at: path), object.sizeBytes == metadata.sizeBytes
        else { return metadata }
        // The headers don't say when the file was stored.
        metadata.stamp = object.stamp
        metadata.file = object.file
        // A file that was uploaded in parts has no overall SHA-256, but has a content hash.
        // That is also the hash that a damaged file doesn't have.
        metadata.isDamaged = object.file?.isDamaged == true
        if metadata.check.isNone || metadata.isDamaged { metadata.check = object.check ?? .none }
        return metadata
    }

    func isFolder(_ path: RemotePath) async throws(FileClientError) -> Bool {
        try await self.drives.file(at: path)?.isFolder ?? false
    }

    /// Does nothing, since an upload never creates a drive.
    func prepare(_: RemotePath) {}

    func createFolder(_ path: RemotePath) async throws(FileClientError) {
        try await self.drives.createFolder(path.description, isExact: true)
    }

    /// Creates a folder unless it exists, and makes it owner-only.
    func createPrivateFolder(_ path: RemotePath) async throws(FileClientError) {
        var folder = try await self.drives.file(at: path.withoutTrailingSlash)
        if folder?.isSpelled(as: path) != true {
            try await self.createFolder(path)
            folder = try await self.drives.file(at: path.withoutTrailingSlash)
        }
        // If a file has the name, the uploads into the folder report that.
        guard let folder, folder.isFolder, !folder.isOwnerOnly else { return }
        var request = BatchRequest()
        request.add(.init(action: "set-attributes", id: folder.id, ownerOnly: true))
        let results = try await request.send(about: path.description, through: self.client.edges)
        if case .failure(let refusal) = results[0] {
            throw .refused(refusal, subject: path.description)
        }
    }

    func copy(
        _: RemoteObject, at source: RemotePath, to target: RemotePath
    ) async throws(FileClientError) {
        guard !source.isFolder else {
            return try await self.drives.createFolder(target.description)
        }
        try await self.drives.copy(self.current(source).file, to: target.description)
    }

    func remove(_ object: RemoteObject, at path: RemotePath) async throws(FileClientError) {
        guard let file = object.file, let version = file.version else {
            // A folder that has gained contents stays.
            guard let folder = try await self.drives.file(at: path), folder.isEmptyFolder else {
                return
            }
            return try await self.drives.delete(folder)
        }
        var request = BatchRequest()
        request.add(.init(action: "delete", id: file.id, ifVersion: version))
        let results = try await request.send(about: path.description, through: self.client.edges)
        // Another client may have removed it already.
        guard case .failure(let refusal) = results[0], !refusal.isMissingFile else { return }
        throw refusal.status == Status.preconditionFailed.rawValue
            ? .changedWhileRead(path) : .refused(refusal, subject: path.description)
    }

    func signedTarget(of path: RemotePath) async throws(FileClientError) -> String {
        switch try await DownloadURL.sign([self.current(path).version], retries: true)[0] {
        case .success(let url): return url.target
        case .failure(let refusal): throw .refused(refusal, subject: path.description)
        }
    }

    /// Looks up a file, which may have changed since it was listed.
    func current(
        _ path: RemotePath
    ) async throws(FileClientError) -> (file: FileDocument, version: DriveVersion) {
        guard let file = try await self.drives.file(at: path),
            let version = DriveVersion(file, self.client)
        else { throw .noSuchObject(path) }
        return (file, version)
    }

    /// Passes the files of at most `maxBytes` to `send`, in concurrent batches.
    ///
    /// - Parameter send: Returns the files that it didn't transfer. An error stops the transfer.
    /// - Returns: Those files and the larger ones.
    func inBatches<Item: Sendable>(
        _ files: [Item], maxBytes: Int, _ direction: NetworkEstimator.Direction,
        _ transfer: Transfer,
        size: @escaping @Sendable (Item) -> UInt64,
        send: @escaping @Sendable ([Item]) async throws(FileClientError) -> [Item]
    ) async -> [Item] {
        let left = Mutex(files.filter { size($0) > maxBytes })
        let batches = TransferLimits.batches(of: files.filter { size($0) <= maxBytes }, size: size)
        {
            self.client.transferLimits(for: direction)
        }
        await self.client.inParallel(batches, until: transfer.stop) { batch in
            do throws(FileClientError) {
                let failed = try await self.client.permits.holding {
                    () async throws(FileClientError) in
                    try await send(batch)
                }
                left.withLock { $0 += failed }
            } catch {
                for file in batch { transfer.progress.failed(bytes: size(file)) }
                transfer.stop.end(with: error)
            }
        }
        return left.withLock { $0 }
    }
}

extension TransferLimits {
    /// Divides small files into batches. `transferLimits` is consulted whenever the next one is
    /// needed.
    package static func batches<Item>(
        of files: [Item], size: @escaping (Item) -> UInt64,
        transferLimits: @escaping () -> TransferLimits
    ) -> some Sequence<[Item]> {
        sequence(state: files[...]) { rest -> [Item]? in
            // The last file may exceed the transfer limits, but not the maximum size of a request.
            var freeBytes = min(
                transferLimits().requestBytes,
                BatchRequest.maxContentBytes - RemoteFolder.maxSmallFileBytes)
            var batch: [Item] = []
            while freeBytes > 0, batch.count < BatchRequest.maxChanges, let next = rest.popFirst() {
                batch.append(next)
                freeBytes -= Int(size(next))
            }
            return batch.isEmpty ? nil : batch
        }
    }
}
