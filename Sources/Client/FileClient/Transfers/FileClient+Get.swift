import IORuntime
import Primitives

extension FileClient {
    /// The size up to which a drive's file isn't worth the extra requests of a `BlockDownload`.
    var maxSingleRequestBytes: Int {
        self.edges.cache.isUsable ? RemoteFolder.maxSmallFileBytes : TransferLimits.pieceBytes
    }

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
        var done: Set<String> = []
        if path.home != .bucket, let file = try await self.objects.drives.file(at: path) {
            if ArchiveDownload.suits(file, options, self), try await self.isFree(directory) {
                let archive = ArchiveDownload(
                    client: self, path: path, directory: directory, progress: progress,
                    report: report, keepsTimes: options.keepsTimes)
                let (files, isWhole) = try await archive.run()
                guard !isWhole else { return progress.foundAll() }
                done = files
            }
        }
        let there = done
        let choose: @Sendable ([RemoteObject]) async -> [RemoteObject] = { objects in
            guard options.trustsTimes, there.isEmpty else { return objects }
            return await self.changed(among: objects, askedFor: path, in: directory, progress)
        }
        try await self.forEachObject(
            at: path, options.filter, progress, report: report, needsHashes: options.skipsUnchanged,
            choosing: choose
        ) { object async throws(FileClientError) in
            guard !there.contains(object.key) else {
                return progress.excluded(bytes: object.sizeBytes)
            }
            let wasTransferred = try await self.get(
                object, askedFor: path, into: directory, options, progress)
            if wasTransferred { progress.finished() }
        }
    }

    /// Returns the objects whose local files differ in size or time, and counts the rest as
    /// unchanged.
    private func changed(
        among objects: [RemoteObject], askedFor path: RemotePath, in directory: String,
        _ progress: TransferProgress
    ) async -> [RemoteObject] {
        let files = self.environment.files
        return await self.environment.blocking(.disk) {
            objects.filter { object in
                do {
                    guard let stamp = object.stamp,
                        case .file(let name) = try DownloadName.place(
                            of: object.key, askedFor: path),
                        stamp.matches(try files.status("\(directory)/\(name)"))
                    else { return true }
                } catch {
                    // The download itself reports the problem with the name or the file.
                    return true
                }
                progress.foundUnchanged(bytes: object.sizeBytes)
                return false
            }
        }
    }

    /// Downloads a file or folder of a drive to where `target` puts it.
    ///
    /// - Throws: An error about the item itself. The files of a folder are reported as in `get`.
    package func get(
        _ item: DriveItem, to target: CopyTarget, options: TransferOptions,
        progress: TransferProgress, report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        let file = item.file
        var (directory, name) = (target.path, "")
        if try target.contains(item.name, isFolder: file.isFolder, resumes: true) {
            do throws(DownloadName.Refusal) {
                name = try DownloadName.check(file.name[...].utf8)
            } catch { throw .invalidDownloadPath(subject: file.path, error) }
        } else if !file.isFolder {
            name = UploadPlan.lastComponent(of: directory)
            directory = directory.lastByteIndex(of: "/").map { String(directory[...$0]) } ?? "."
        }
        guard !file.isFolder else {
            let folders = name.isEmpty ? [] : [name]
            try await PartialDownload.createFolders(folders, in: directory, self.environment)
            return try await self.get(
                item.path, into: ([directory] + folders).joined(separator: "/"), options: options,
                progress: progress, report: report)
        }
        guard options.filter.wants(file.name) else { return progress.foundAll() }
        // The rename at the end would replace a device such as /dev/null.
        let (files, path) = (self.environment.files, "\(directory)/\(name)")
        let kind = try await self.environment.onDisk { () throws(FileError) in try files.kind(path)
        }
        if let kind, kind != .file { throw .blockedByEntry(path: path, kind) }
        progress.found(files: 1, bytes: file.sizeBytes)
        progress.foundAll()
        do throws(FileClientError) {
            let wasTransferred = try await self.get(
                item.path, sizeBytes: file.sizeBytes, as: name, in: directory, options, progress)
            if wasTransferred { progress.finished() }
        } catch {
            progress.failed(bytes: file.sizeBytes)
            throw error
        }
    }

    /// Returns whether a directory is empty or doesn't exist.
    private func isFree(_ directory: String) async throws(FileClientError) -> Bool {
        let files = self.environment.files
        return try await self.environment.onDisk { () throws(FileError) in
            guard let status = try files.status(directory) else { return true }
            guard status.isDirectory else { return false }
            return try files.list(directory).isEmpty
        }
    }

    /// Downloads one listed object. Returns `false` if it was skipped as unchanged.
    func get(
        _ object: RemoteObject, askedFor path: RemotePath, into directory: String,
        _ options: TransferOptions, _ progress: TransferProgress
    ) async throws(FileClientError) -> Bool {
        let remote = path.with(key: object.key)
        let place: DownloadName.Place
        do throws(DownloadName.Refusal) {
            place = try DownloadName.place(of: object.key, askedFor: path)
        } catch {
            throw .invalidDownloadPath(subject: remote.description, error)
        }
        switch place {
        case .file(let name):
            // The hash from the listing saves one HEAD request per file.
            if options.skipsUnchanged, let hash = object.contentHash,
                let check = ContentCheck(hash, sizeBytes: object.sizeBytes),
                try await check.isContent(
                    ofFile: "\(directory)/\(name)", sizeBytes: object.sizeBytes, self.environment)
            {
                if options.keepsTimes {
                    try await self.setModified("\(directory)/\(name)", to: object.modified)
                }
                progress.foundUnchanged(bytes: object.sizeBytes)
                return false
            }
            return try await self.get(
                remote, sizeBytes: object.sizeBytes, as: name, in: directory, options, progress)
        case .folder(let name):
            try await PartialDownload.createFolders(
                PartialDownload.folders(of: name + "/"), in: directory, self.environment)
            return true
        }
    }

    private func get(
        _ remote: RemotePath, sizeBytes: UInt64, as name: String, in directory: String,
        _ options: TransferOptions, _ progress: TransferProgress
    ) async throws(FileClientError) -> Bool {
        guard options.verifies || options.skipsUnchanged || options.keepsTimes else {
            try await self.download(
                remote, sizeBytes: sizeBytes, as: name, in: directory, options.syncs, progress)
            return true
        }
        let path = "\(directory)/\(name)"
        guard let metadata = try await self.objects.metadata(remote) else {
            throw .noSuchObject(remote)
        }
        if options.skipsUnchanged, try await self.isSame(path, as: metadata, options) {
            if options.keepsTimes { try await self.setModified(path, to: metadata.modified) }
            progress.foundUnchanged(bytes: metadata.sizeBytes)
            return false
        }
        if options.verifies, metadata.check.isNone { throw .noChecksum(remote) }
        try await self.download(
            remote, metadata, sizeBytes: sizeBytes, as: name, in: directory, options.syncs, progress
        )
        if options.verifies, try await !metadata.isContent(ofFile: path, self.environment) {
            throw .verificationFailed(path: path, remote)
        }
        if options.keepsTimes { try await self.setModified(path, to: metadata.modified) }
        return true
    }

    /// Downloads an object in the way that suits its size and place.
    ///
    /// - Parameter known: The object's metadata, if the caller has it.
    private func download(
        _ remote: RemotePath, _ known: ObjectMetadata? = nil, sizeBytes: UInt64, as name: String,
        in directory: String, _ sync: Bool, _ progress: TransferProgress
    ) async throws(FileClientError) {
        if remote.home != .bucket, sizeBytes > self.maxSingleRequestBytes {
            return try await self.download(
                fromDrive: remote, as: name, in: directory, sync, progress)
        }
        guard sizeBytes > self.options.partBytes ?? PartPlan.wholeLimitBytes else {
            return try await self.slots.holding { () async throws(FileClientError) in
                try await self.get(remote, as: name, in: directory, sync: sync, progress: progress)
            }
        }
        var metadata = known
        if metadata == nil { metadata = try await self.objects.metadata(remote) }
        guard let metadata else { throw .noSuchObject(remote) }
        try await PartDownload(client: self, object: metadata, tally: PartTally(progress))
            .run(as: name, in: directory, sync: sync)
    }

    /// Downloads a drive's file, with the local file that it replaces as the base.
    private func download(
        fromDrive path: RemotePath, as name: String, in directory: String, _ sync: Bool,
        _ progress: TransferProgress
    ) async throws(FileClientError) {
        guard let file = try await self.objects.drives.file(at: path),
            let remote = DriveVersion(file, self)
        else { throw .noSuchObject(path) }
        let partial = try await ResumableFile(name, in: directory, self.environment)
        defer { partial.file.close() }
        let files = self.environment.files
        let base = await self.environment.blocking(.disk) { () -> (any File)? in
            do throws(FileError) {
                guard try files.kind(partial.target) == .file else { return nil }
                return try files.open(partial.target, .read)
            } catch {
                // An unreadable file can still be replaced.
                return nil
            }
        }
        defer { base?.close() }
        let download = BlockDownload(
            remote: remote, partial: partial.file, base: base, tally: PartTally(progress))
        let hashes: BlockHashes
        do throws(FileClientError) { hashes = try await download.run() } catch {
            if !error.isFatal { try await partial.remove() }
            throw error
        }
        try await partial.finish(
            sizeBytes: hashes.sizeBytes, isExecutable: file.isExecutable, sync: sync)
    }

    /// Returns whether a local file has the object's content. If times are preserved, an object
    /// without a checksum is compared by size and modification time.
    private func isSame(
        _ path: String, as object: ObjectMetadata, _ options: TransferOptions
    ) async throws(FileClientError) -> Bool {
        if options.trustsTimes, let stamp = object.stamp,
            stamp.matches(try await self.environment.status(of: path))
        {
            return true
        }
        guard object.check.isNone, options.keepsTimes else {
            return try await object.isContent(ofFile: path, self.environment)
        }
        let status = try await self.environment.status(of: path)
        return status?.isDirectory == false && status?.sizeBytes == object.sizeBytes
            && status?.modified == object.modified
    }

    private func setModified(
        _ path: String, to time: Timestamp?
    ) async throws(FileClientError) {
        guard let time, try await self.environment.status(of: path)?.modified != time else {
            return
        }
        let files = self.environment.files
        try await self.environment.onDisk { () throws(FileError) in
            try files.setModified(path, to: time)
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
        let partial = PartialDownload(
            name, in: directory, self.environment, progress, self.partialFiles)
        do throws(FileClientError) {
            try await self.objects.fill(partial, from: object)
            try await partial.finish(sync: sync)
        } catch {
            await partial.abandon()
            throw error
        }
    }

    /// Removes the temporary files of downloads in progress. Call it before exiting.
    package func removePartialFiles() async {
        let (files, paths) = (self.environment.files, self.partialFiles.paths)
        await self.environment.blocking(.disk) {
            for path in paths {
                do throws(FileError) { try files.remove(path) } catch {
                    // The download has just finished, or hasn't created its file yet.
                }
            }
        }
    }
}
