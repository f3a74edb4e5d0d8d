import IORuntime
import Primitives

extension FileClient {
    /// Gets the object with the key `path.key`, and all objects in the folder of that name, into
    /// `directory`, several at once. Never writes outside the directory.
    ///
    /// Reports an object that cannot be fetched, counts it in `progress.filesFailed` and continues.
    /// Throws a fault that would affect all objects.
    package func get(
        _ path: RemotePath, into directory: String, options: TransferOptions = TransferOptions(),
        progress: TransferProgress, report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        var done: Set<String> = []
        if path.home != .bucket, let file = try await self.objects.drives.file(at: path) {
            if path.isBucket, !file.isFolder {
                return try await self.get(file, at: path, into: directory, options, progress)
            }
            if ArchiveDownload.suits(file, options), try await self.isFree(directory) {
                let archive = ArchiveDownload(
                    client: self, path: path, directory: directory, progress: progress,
                    report: report, keepsTimes: options.keepsTimes)
                let (files, isWhole) = try await archive.run()
                guard !isWhole else { return progress.foundAll() }
                done = files
            }
        }
        let there = done
        let choose: @Sendable ([ListedObject]) async -> [ListedObject] = { objects in
            guard options.trustsTimes, there.isEmpty else { return objects }
            return await self.changed(among: objects, askedFor: path, in: directory, progress)
        }
        try await self.forEachObject(
            at: path, options.filter, progress, report: report, needsHashes: options.skipsSame,
            choosing: choose
        ) { object async throws(FileClientError) in
            guard !there.contains(object.key) else {
                return progress.leftOut(bytes: object.sizeBytes)
            }
            let isBrought = try await self.get(
                object, askedFor: path, into: directory, options, progress)
            if isBrought { progress.finished() }
        }
    }

    /// Counts the objects whose files have their size and time in `progress`, and returns the others.
    private func changed(
        among objects: [ListedObject], askedFor path: RemotePath, in directory: String,
        _ progress: TransferProgress
    ) async -> [ListedObject] {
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
                    // The transfer reports what is wrong with the name or the file.
                    return true
                }
                progress.foundSame(bytes: object.sizeBytes)
                return false
            }
        }
    }

    /// Gets a file that is shared by itself, whose path is its id.
    private func get(
        _ file: DriveFile, at path: RemotePath, into directory: String,
        _ options: TransferOptions, _ progress: TransferProgress
    ) async throws(FileClientError) {
        progress.found(files: 1, bytes: file.sizeBytes)
        progress.foundAll()
        let name: String
        do throws(DownloadName.Refusal) {
            guard case .file(let place) = try DownloadName.place(of: file.name, askedFor: path)
            else { throw .emptySegment }
            name = place
        } catch { throw .noDownloadPlace(subject: file.path, error) }
        do throws(FileClientError) {
            let isBrought = try await self.get(
                path, sizeBytes: file.sizeBytes, as: name, in: directory, options, progress)
            if isBrought { progress.finished() }
        } catch {
            progress.failed(bytes: file.sizeBytes)
            throw error
        }
    }

    /// Whether a directory has nothing, or does not exist.
    private func isFree(_ directory: String) async throws(FileClientError) -> Bool {
        let files = self.environment.files
        do throws(FileError) {
            return try await self.environment.blocking(.disk) { () throws(FileError) in
                guard let status = try files.status(directory) else { return true }
                guard status.isDirectory else { return false }
                return try files.list(directory).isEmpty
            }
        } catch { throw .file(error) }
    }

    /// Returns false if the file exists already with the same content, and shall stay.
    func get(
        _ object: ListedObject, askedFor path: RemotePath, into directory: String,
        _ options: TransferOptions, _ progress: TransferProgress
    ) async throws(FileClientError) -> Bool {
        let remote = path.with(key: object.key)
        let place: DownloadName.Place
        do throws(DownloadName.Refusal) {
            place = try DownloadName.place(of: object.key, askedFor: path)
        } catch {
            throw .noDownloadPlace(subject: remote.description, error)
        }
        switch place {
        case .file(let name):
            // Without this, each file needs a request that tells its checksum.
            if options.skipsSame, let hash = object.contentHash,
                let check = ContentCheck(hash, sizeBytes: object.sizeBytes),
                try await check.isContent(
                    ofFile: "\(directory)/\(name)", sizeBytes: object.sizeBytes, self.environment)
            {
                if options.keepsTimes {
                    try await self.setModified("\(directory)/\(name)", to: object.modified)
                }
                progress.foundSame(bytes: object.sizeBytes)
                return false
            }
            return try await self.get(
                remote, sizeBytes: object.sizeBytes, as: name, in: directory, options, progress)
        case .folder(let name):
            try await PartialDownload.makeFolders(
                PartialDownload.folders(of: name + "/"), in: directory, self.environment)
            return true
        }
    }

    private func get(
        _ remote: RemotePath, sizeBytes: UInt64, as name: String, in directory: String,
        _ options: TransferOptions, _ progress: TransferProgress
    ) async throws(FileClientError) -> Bool {
        let isLarge = sizeBytes > self.options.partBytes ?? PartPlan.wholeLimitBytes
        guard isLarge || options.verifies || options.skipsSame || options.keepsTimes else {
            try await self.slots.holding { () async throws(FileClientError) in
                try await self.get(
                    remote, as: name, in: directory, sync: options.syncs, progress: progress)
            }
            return true
        }
        guard let facts = try await self.objects.facts(remote) else { throw .nothingThere(remote) }
        let path = "\(directory)/\(name)"
        if options.skipsSame, try await self.isSame(path, as: facts, options) {
            if options.keepsTimes { try await self.setModified(path, to: facts.modified) }
            progress.foundSame(bytes: facts.sizeBytes)
            return false
        }
        if options.verifies, facts.check.isNone { throw .uncheckable(remote) }
        if isLarge {
            try await PartDownload(self, facts, as: name, in: directory, progress)
                .run(sync: options.syncs)
        } else {
            try await self.slots.holding { () async throws(FileClientError) in
                try await self.get(
                    remote, as: name, in: directory, sync: options.syncs, progress: progress)
            }
        }
        if options.verifies, try await !facts.isContent(ofFile: path, self.environment) {
            throw .differs(path: path, remote)
        }
        if options.keepsTimes { try await self.setModified(path, to: facts.modified) }
        return true
    }

    /// Whether a file has the object's content. An object without a checksum is taken for the same if a transfer that
    /// keeps times has left its size and time.
    private func isSame(
        _ path: String, as object: ObjectFacts, _ options: TransferOptions
    ) async throws(FileClientError) -> Bool {
        if options.trustsTimes, let stamp = object.stamp,
            stamp.matches(try await self.status(of: path))
        {
            return true
        }
        guard object.check.isNone, options.keepsTimes else {
            return try await object.isContent(ofFile: path, self.environment)
        }
        let status = try await self.status(of: path)
        return status?.isDirectory == false && status?.sizeBytes == object.sizeBytes
            && status?.modified == object.modified
    }

    private func setModified(
        _ path: String, to time: Timestamp?
    ) async throws(FileClientError) {
        guard let time, try await self.status(of: path)?.modified != time else {
            return
        }
        let files = self.environment.files
        do throws(FileError) {
            try await self.environment.blocking(.disk) { () throws(FileError) in
                try files.setModified(path, to: time)
            }
        } catch { throw .file(error) }
    }

    private func status(of path: String) async throws(FileClientError) -> FileStatus? {
        let files = self.environment.files
        do throws(FileError) {
            return try await self.environment.blocking(.disk) { () throws(FileError) in
                try files.status(path)
            }
        } catch { throw .file(error) }
    }

    /// Gets one object in constant memory and compares it with the checksum that the edge states.
    /// If an edge fails in the middle, the next one continues where it stopped.
    ///
    /// - Parameter name: the path below `directory`; must have been checked by `DownloadName`.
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

    /// Removes the temporary files of current downloads, before the program ends.
    package func removePartialFiles() async {
        let (files, paths) = (self.environment.files, self.partialFiles.paths)
        await self.environment.blocking(.disk) {
            for path in paths {
                do throws(FileError) { try files.remove(path) } catch {
                    // The download has just finished, or had no file yet.
                }
            }
        }
    }
}
