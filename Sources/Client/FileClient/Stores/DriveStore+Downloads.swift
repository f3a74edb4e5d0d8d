import APIDocuments
import IORuntime
import Primitives
import SyncPlan
import Synchronization

// Downloads from a drive. Small files are fetched in batches. Large ones, and any small one that a
// batch couldn't deliver intact, take a `BlockDownload`. Either way, the content goes to a
// temporary file first, so a failed download leaves the existing file as it was.
extension DriveStore {
    /// The size up to which a file isn't worth the extra requests of a `BlockDownload`.
    private var maxFetchedBytes: Int {
        self.client.edges.cache.isUsable
            ? RemoteFolder.maxSmallFileBytes : TransferBounds.pieceBytes
    }

    func downloadInBatches(_ files: [WantedFile], _ transfer: Transfer) async -> [WantedFile] {
        let changed = await self.changed(among: files, transfer)
        return await self.inBatches(
            changed, maxBytes: self.maxFetchedBytes, .download, transfer, size: \.object.sizeBytes
        ) { (batch) async throws(FileClientError) in
            var left: [WantedFile] = []
            for (file, content) in zip(batch, try await self.fetch(batch))
            where transfer.stop.error == nil {
                await transfer.attempt(sizeBytes: file.object.sizeBytes) {
                    () async throws(FileClientError) in
                    if try await !self.write(content, as: file, transfer) { left.append(file) }
                }
            }
            return left
        }
    }

    func download(_ file: WantedFile, _ transfer: Transfer) async throws(FileClientError) {
        if try await self.skipIfUnchanged(file, transfer) { return }
        if file.object.sizeBytes <= self.maxFetchedBytes {
            let content = try await self.client.permits.holding {
                () async throws(FileClientError) in
                try await self.fetch([file])[0]
            }
            if try await self.write(content, as: file, transfer) { return }
        }
        try await self.downloadBlocks(of: file, transfer)
    }

    /// Returns the content of a folder's ignore file, which is empty if there is no small one.
    func ignoreFile(in folder: RemotePath) async throws(FileClientError) -> [UInt8] {
        let path = folder.with(key: folder.folderPrefix + SyncRules.ignoreFile)
        let item: FileDocument
        do throws(FileClientError) {
            let name = path.description
            item = try await self.drives.fetch(API.findFile(query: [("path", name)], about: name))
        } catch .refused(let refusal, _) where refusal.isMissingFile { return [] }
        guard !item.isFolder, !item.isLink, item.sizeBytes <= self.maxFetchedBytes else {
            return []
        }
        let file = WantedFile(
            object: RemoteObject(item, key: path.key), remote: path, name: "", directory: "")
        return try await self.fetch([file])[0] ?? []
    }

    // MARK: - Symbolic links

    /// Downloads symbolic links, and counts each. No file may be downloading meanwhile; see
    /// `FolderDownload`.
    func downloadLinks(_ links: [WantedFile], _ transfer: Transfer) async {
        let tooLong = await self.inBatches(
            links, maxBytes: self.maxFetchedBytes, .download, transfer, size: \.object.sizeBytes
        ) { (batch) async throws(FileClientError) in
            for (link, target) in zip(batch, try await self.fetch(batch)) {
                await transfer.attempt(sizeBytes: link.object.sizeBytes) {
                    () async throws(FileClientError) in
                    guard let target, let check = link.object.check,
                        check.updated(with: target).mismatch == nil
                    else { throw .changedWhileRead(link.remote) }
                    try await self.write(link, to: target, transfer)
                }
            }
            return []
        }
        for link in tooLong {
            let error = FileClientError.malformedResponse(subject: link.remote.description)
            transfer.failed(error, sizeBytes: link.object.sizeBytes)
        }
    }

    /// Creates a link under a temporary name, and renames it over anything but a folder.
    private func write(
        _ link: WantedFile, to target: [UInt8], _ transfer: Transfer
    ) async throws(FileClientError) {
        let (environment, options) = (self.client.environment, transfer.options)
        let (files, folder) = (environment.files, PartialDownload.parent(of: link.path))
        try await PartialDownload.createFolders(
            PartialDownload.folders(of: link.name), in: link.directory, environment)
        let draft = PartialDownload.temporaryName(environment.randomBytes(8))
        let kind = try await environment.onDisk { () throws(FileError) in try files.kind(link.path)
        }
        if kind == .directory { throw .blockedByEntry(path: link.path, .directory) }
        let isWritten = try await environment.onDisk { () throws(FileError) -> Bool in
            let tree = try environment.openFolder(folder + "/")
            defer { tree.close() }
            let name = Array(UploadPlan.lastComponent(of: link.name).utf8)
            if options.skipsUnchanged, kind == .symbolicLink, try tree.readLink(name) == target {
                return false
            }
            try tree.createLink(Array(draft.utf8), to: target)
            do throws(FileError) { try files.rename("\(folder)/\(draft)", to: link.path) } catch {
                try tree.remove(Array(draft.utf8))
                throw error
            }
            if options.keepsTimes, let time = link.object.file?.modified {
                try tree.setModified(name, nanoseconds: time.milliseconds * 1_000_000)
            }
            if options.syncs { try files.syncDirectory(folder + "/") }
            return true
        }
        guard isWritten else {
            return transfer.progress.foundUnchanged(bytes: link.object.sizeBytes)
        }
        transfer.progress.moved(target.count)
        transfer.progress.finished()
    }

    // MARK: - Unchanged files

    /// Leaves out the files that are unchanged. `download` compares the content of large ones.
    private func changed(among files: [WantedFile], _ transfer: Transfer) async -> [WantedFile] {
        guard transfer.options.skipsUnchanged else { return files }
        let changed = Mutex<[WantedFile]>([])
        let unknown = await self.withOtherStamps(among: files, transfer)
        await self.client.inParallel(unknown, until: transfer.stop) { file in
            await transfer.attempt(sizeBytes: file.object.sizeBytes) {
                () async throws(FileClientError) in
                let isSmall = file.object.sizeBytes <= self.maxFetchedBytes
                if isSmall, try await self.skipIfUnchanged(file, transfer) { return }
                changed.withLock { $0.append(file) }
            }
        }
        return changed.withLock { $0 }
    }

    /// If times are trusted, counts the files with the listed size and time as unchanged, in one
    /// trip to the disk threads. Returns the others.
    private func withOtherStamps(
        among files: [WantedFile], _ transfer: Transfer
    ) async -> [WantedFile] {
        guard transfer.options.trustsTimes else { return files }
        let local = self.client.environment.files
        return await self.client.environment.blocking(.disk) {
            files.filter { file in
                do {
                    guard file.hasLocalFile,
                        try file.object.stamp?.matches(local.status(file.path)) == true
                    else { return true }
                } catch {
                    // The download itself reports the problem with the file.
                    return true
                }
                transfer.progress.foundUnchanged(bytes: file.object.sizeBytes)
                return false
            }
        }
    }

    /// Returns whether a file needs no download, and then counts it.
    private func skipIfUnchanged(
        _ file: WantedFile, _ transfer: Transfer
    ) async throws(FileClientError) -> Bool {
        guard transfer.options.skipsUnchanged, file.hasLocalFile else { return false }
        if await self.withOtherStamps(among: [file], transfer).isEmpty { return true }
        let (environment, size) = (self.client.environment, file.object.sizeBytes)
        var check = file.object.check
        if check == nil { check = try await self.objects.metadata(file.remote)?.check }
        guard let check, try await check.isContent(ofFile: file.path, sizeBytes: size, environment)
        else { return false }
        if transfer.options.keepsTimes {
            try await environment.setModified(file.path, to: file.object.file?.modified)
        }
        transfer.progress.foundUnchanged(bytes: size)
        return true
    }

    // MARK: - Content

    /// Returns the content of small files, or `nil` for those that were refused or have no hash to
    /// verify them with. `downloadBlocks` gets those, or reveals why it can't.
    private func fetch(_ files: [WantedFile]) async throws(FileClientError) -> [[UInt8]?] {
        let wanted = files.map { file -> BatchDownload.SmallFile? in
            guard let item = file.object.file, item.contentHash != nil else { return nil }
            return DriveVersion(item, self.client).map { ($0, item.sizeBytes) }
        }
        let download = BatchDownload(client: self.client, subject: files[0].remote.description)
        var results = try await download.fetch(wanted.compactMap { $0 })[...]
        return wanted.map { file in
            guard file != nil, case .success(let content) = results.removeFirst() else {
                return nil
            }
            return content
        }
    }

    /// Writes a fetched file. Returns `false` if its content is missing or fails its hash.
    private func write(
        _ content: [UInt8]?, as file: WantedFile, _ transfer: Transfer
    ) async throws(FileClientError) -> Bool {
        guard let content, let item = file.object.file, let check = file.object.check else {
            return false
        }
        let partial = PartialDownload(
            file.name, in: file.directory, item.flags,
            modified: transfer.options.keepsTimes ? item.modified : nil,
            sync: transfer.options.syncs, self.client)
        guard try await partial.write(content, check) else { return false }
        transfer.progress.moved(content.count)
        try await self.finish(file, check, sizeBytes: item.sizeBytes, transfer)
        return true
    }

    /// Downloads a file's current version, with the local file that it replaces as the base.
    private func downloadBlocks(
        of wanted: WantedFile, _ transfer: Transfer
    ) async throws(FileClientError) {
        let (file, remote) = try await self.current(wanted.remote)
        let files = self.client.environment.files
        let base = await self.client.environment.blocking(.disk) { () -> (any File)? in
            do {
                guard try files.kind(wanted.path) == .file else { return nil }
                return try files.open(wanted.path, .read)
            } catch {
                // An unreadable file can still be replaced.
                return nil
            }
        }
        defer { base?.close() }
        var download = BlockDownload(remote, base: base)
        let modified = transfer.options.keepsTimes ? file.modified : nil
        try await download.save(as: wanted, file.flags, modified: modified, transfer)
        let hashes = download.hashes
        let check = ContentCheck(contentHash: hashes.contentHash, blockCount: hashes.blocks.count)
        try await self.finish(wanted, check, sizeBytes: hashes.sizeBytes, transfer)
    }

    /// Reads a downloaded file back if the transfer verifies, and counts it.
    private func finish(
        _ file: WantedFile, _ check: ContentCheck, sizeBytes: UInt64, _ transfer: Transfer
    ) async throws(FileClientError) {
        let environment = self.client.environment
        if transfer.options.verifies,
            try await !check.isContent(ofFile: file.path, sizeBytes: sizeBytes, environment)
        {
            throw .verificationFailed(path: file.path, file.remote)
        }
        transfer.progress.finished()
    }
}
