import APIDocuments
import HTTPSyntax
import IORuntime
import Primitives
import SyncPlan
import Synchronization

extension FileClient {
    /// Downloads the object `path.key`, and every object in the folder of that name, into
    /// `directory`. Never writes outside the directory.
    ///
    /// A failure of one object is reported and counted in `progress`, and the others continue.
    ///
    /// - Throws: `.noSuchObject`, or an error that would affect all objects.
    package func get(
        _ path: RemotePath, into directory: String, options: TransferOptions = TransferOptions(),
        progress: TransferProgress, report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        var transfer = Transfer(options: options, progress: progress, report: report)
        // A download from a drive follows the ignore file of the remote folder. Buckets have none.
        let patterns =
            path.home == .bucket ? [] : try await DriveStore(client: self).ignoreFile(in: path)
        transfer.options.filter = options.filter.ignoring(for: path, patterns: patterns)
        var download = FolderDownload(
            client: self, source: path, directory: directory, transfer: transfer)
        try await self.forEachPage(at: path, transfer) { objects, folders in
            await download.take(objects, folders: folders)
        }
    }

    /// Downloads a file or folder of a drive to where `target` puts it.
    ///
    /// - Throws: An error about the item itself. The files of a folder are reported as in `get`.
    package func get(
        _ item: DriveOperand, to target: CopyTarget, options: TransferOptions,
        progress: TransferProgress, report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        let file = item.file
        var (directory, name) = (target.path, "")
        if try target.contains(item.name, isFolder: file.isFolder, resumes: true) {
            guard !PathFilter.ownNames.ignores(file.name, isFolder: file.isFolder) else {
                throw .invalidDownloadPath(subject: file.path, .reservedName)
            }
            do {
                name = try DownloadName.check(file.name[...].utf8)
            } catch { throw .invalidDownloadPath(subject: file.path, error) }
        } else if file.isLink {
            // The next run of the same command would follow the link, since the user has typed it.
            throw .invalidDownloadPath(subject: file.path, .linkAsDestination)
        } else if !file.isFolder {
            name = UploadPlan.lastComponent(of: directory)
            directory = directory.lastByteIndex(of: "/").map { String(directory[...$0]) } ?? "."
        }
        let transfer = Transfer(options: options, progress: progress, report: report)
        let download = FolderDownload(
            client: self, source: item.path, directory: directory, transfer: transfer)
        guard !file.isFolder else {
            let folders = name.isEmpty ? [] : [name]
            // `photos/.` stands for the contents, so the destination keeps its own mode.
            try await download.createFolder(name, isOwnerOnly: file.isOwnerOnly && item.name != nil)
            return try await self.get(
                item.path, into: ([directory] + folders).joined(separator: "/"), options: options,
                progress: progress, report: report)
        }
        guard options.filter.wants(file.name) else { return progress.foundAll() }
        // The rename at the end would replace a device such as /dev/null.
        let (files, path) = (self.environment.files, "\(directory)/\(name)")
        let kind = try await self.environment.onDisk { () throws(FileError) in try files.kind(path)
        }
        if let kind, kind != .file, !(kind == .symbolicLink && file.isLink) {
            throw .blockedByEntry(path: path, kind)
        }
        progress.found(files: 1, bytes: file.sizeBytes)
        progress.foundAll()
        let wanted = WantedFile(
            object: RemoteObject(file, key: item.path.key), remote: item.path, name: name,
            directory: directory)
        guard !file.isLink else {
            await DriveStore(client: self).downloadLinks([wanted], transfer)
            if let failure = transfer.stop.error { throw failure }
            return
        }
        do {
            try await self.store(of: item.path).download(download.examine([wanted])[0], transfer)
        } catch {
            progress.failed(bytes: file.sizeBytes)
            throw error
        }
    }

    /// Downloads one object in constant memory and verifies its checksum. If an edge fails midway,
    /// the next one resumes.
    ///
    /// - Parameter name: The path below `directory`, which `DownloadName` must have validated.
    /// - Throws: `.corrupted` after repeated checksum mismatches; `.file` or `.blockedByEntry` if
    ///   the file can't be written.
    package func get(
        _ object: RemotePath, as name: String, in directory: String, sync: Bool = false,
        progress: TransferProgress = TransferProgress()
    ) async throws(FileClientError) {
        var request = EdgeRequest(.get, object)
        request.headers = [ObjectClient.checksumMode]
        var (attempts, corruptCount) = (self.edges.attempts(), 0)
        while true {
            let response = try await self.edges.send(request, &attempts)
            // A proxy may leave out the length. A HEAD has it, but could describe a later version.
            let declared = ObjectMetadata(object, version: nil, response.head)
            guard
                let metadata = declared == nil ? try await self.objects.metadata(object) : declared
            else { throw .noSuchObject(object) }
            if metadata.sizeBytes == 0 { await response.drain() }
            let partial = PartialDownload(name, in: directory, metadata.flags, sync: sync, self)
            let isSame = declared != nil || response.head.headers.text("etag") == metadata.etag
            if !isSame { response.close() }
            let opened = isSame ? (response, attempts) : nil
            do throws(FileClientError) {
                return try await partial.write { (file) async throws(FileClientError) in
                    try await self.read(metadata, from: opened, into: file, progress)
                }
            } catch .corrupted where corruptCount + 1 < TransferBounds.maxCorruptResponses {
                corruptCount += 1
                try await self.edges.prepareNext(&attempts, after: .corrupted, of: request)
            } catch .changedWhileRead {
                try await self.edges.prepareNext(&attempts, after: .broken, of: request)
            }
        }
    }

    /// Writes a whole object, verifies it on the way, and returns its size.
    private func read(
        _ object: ObjectMetadata, from opened: (StreamedResponse, EdgeAttempts)?,
        into file: any File, _ progress: TransferProgress
    ) async throws(FileClientError) -> UInt64 {
        var (check, pendingBytes) = (object.check, UInt64(0))
        defer { progress.rolledBack(pendingBytes) }
        try await self.objects.read(0..<object.sizeBytes, of: object, from: opened) {
            (bytes, offset) async throws(FileClientError) -> Bool in
            check = try await self.environment.onDisk { [check] () throws(FileError) in
                try file.write(bytes, at: offset)
                return check.updated(with: bytes)
            }
            pendingBytes += UInt64(bytes.count)
            progress.moved(bytes.count)
            return true
        }
        try check.confirm(object.path)
        pendingBytes = 0
        return object.sizeBytes
    }

    /// Removes the temporary files of downloads in progress. Call it before exiting.
    package func removePartialFiles() async {
        let (files, paths) = (self.environment.files, self.partialFiles.withLock { $0.sorted() })
        await self.environment.blocking(.disk) {
            for path in paths {
                do { try files.remove(path) } catch {
                    // The download has just finished, or hasn't created its file yet.
                }
            }
        }
    }
}
