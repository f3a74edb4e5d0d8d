import Formats
import IORuntime
import Primitives
import Synchronization

extension FileClient {
    /// Uploads files and the contents of folders below `destination`, in parallel. Creates the
    /// bucket if it doesn't exist.
    ///
    /// A failure of one file is reported and counted in `progress`, and the others continue.
    ///
    /// - Throws: `.noSuchFile`, `.notUploadable` or `.invalidUploadKey` before anything is sent, or
    ///   an error that would affect all files.
    package func put(
        _ sources: [String], to destination: RemotePath,
        options: TransferOptions = TransferOptions(), progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        let walk = FolderWalk(
            environment: self.environment, filter: options.filter,
            findsFolders: options.keepsFolders, keepsNames: options.keepsFolderNames,
            progress: progress, report: report)
        let plan = try await walk.plan(sources, to: destination)
        var uploads = plan.uploads
        if destination.home != .bucket {
            let nameConflicts = plan.nameConflicts
            for (first, second) in nameConflicts {
                progress.failed(bytes: second.sizeBytes)
                report(.failed(.sameName(first: first.path, second: second.path)))
            }
            // Compare bytes, because `String` equality ignores Unicode normalization.
            let refused = Set(nameConflicts.map { Array($0.second.key.utf8) })
            uploads.removeAll { !refused.isEmpty && refused.contains(Array($0.key.utf8)) }
        }
        try await self.objects.ensureBucket(of: destination)
        let stop = TransferStop()
        await self.inParallel(plan.folders, until: stop) { key in
            do throws(FileClientError) {
                try await self.objects.createFolder(destination.with(key: key))
            } catch {
                progress.failed(bytes: 0)
                if error.isFatal { stop.end(with: error) } else { report(.failed(error)) }
            }
        }
        var unknown: [PlannedUpload] = []
        if destination.home != .bucket, options.skipsUnchanged {
            let verdict = await UnchangedFiles(
                client: self, destination: destination, trustsTimes: options.trustsTimes
            )
            .leavingOut(uploads, progress, until: stop)
            (uploads, unknown) = (verdict.new, verdict.unknown)
        }
        if destination.home != .bucket, uploads.count > 1, !options.verifies, stop.error == nil {
            let upload = BatchUpload(
                drive: destination.with(key: ""), client: self, keepsTimes: options.keepsTimes)
            uploads = await self.put(uploads, with: upload, progress, until: stop)
        }
        await self.inParallel(uploads + unknown, until: stop) { upload in
            do throws(FileClientError) {
                let wasTransferred = try await self.put(
                    upload, as: destination.with(key: upload.key), options, progress)
                if wasTransferred { progress.finished() }
            } catch {
                progress.failed(bytes: upload.sizeBytes)
                if error.isFatal { stop.end(with: error) } else { report(.failed(error)) }
            }
        }
        if let failure = stop.error { throw failure }
    }

    /// Uploads small files to a drive in batches, and returns the remaining files.
    private func put(
        _ uploads: [PlannedUpload], with upload: BatchUpload, _ progress: TransferProgress,
        until stop: TransferStop
    ) async -> [PlannedUpload] {
        let small = uploads.filter { $0.sizeBytes <= RemoteFolder.maxSmallFileBytes }
        let left = Mutex(uploads.filter { $0.sizeBytes > RemoteFolder.maxSmallFileBytes })
        let batches = BatchUpload.batches(of: small) { self.pace(for: .upload) }
        await self.inParallel(batches, until: stop) { files in
            do throws(FileClientError) {
                let failed = try await self.slots.holding { () async throws(FileClientError) in
                    try await upload.send(files, progress)
                }
                left.withLock { $0 += failed }
            } catch {
                for file in files { progress.failed(bytes: file.sizeBytes) }
                stop.end(with: error)
            }
        }
        return left.withLock { $0 }
    }

    /// Uploads one planned file. Returns `false` if it was skipped as unchanged.
    private func put(
        _ upload: PlannedUpload, as object: RemotePath, _ options: TransferOptions,
        _ progress: TransferProgress
    ) async throws(FileClientError) -> Bool {
        if options.skipsUnchanged, let metadata = try await self.objects.metadata(object) {
            var isSame = options.trustsTimes && metadata.stamp?.matches(upload) == true
            if !isSame {
                isSame = try await metadata.isContent(ofFile: upload.path, self.environment)
            }
            if isSame {
                progress.foundUnchanged(bytes: metadata.sizeBytes)
                return false
            }
        }
        try await self.put(
            upload.path, as: object, keepsTime: options.keepsTimes, progress: progress)
        if options.verifies { try await self.verify(upload.path, as: object) }
        return true
    }

    /// Reads an object back, and verifies both it and the local file against its checksum.
    private func verify(_ path: String, as object: RemotePath) async throws(FileClientError) {
        guard let metadata = try await self.objects.metadata(object) else {
            throw .noSuchObject(object)
        }
        guard !metadata.check.isNone else { throw .noChecksum(object) }
        var check = metadata.check
        try await self.slots.holding { () async throws(FileClientError) in
            try await self.objects.read(0..<metadata.sizeBytes, of: metadata) {
                (bytes, _) async throws(FileClientError) -> Bool in
                check = check.updated(with: bytes)
                return true
            }
        }
        let isSame = try await metadata.isContent(ofFile: path, self.environment)
        guard check.mismatch == nil, isSame else { throw .verificationFailed(path: path, object) }
    }

    /// Uploads one file of any size in constant memory, and returns once an edge has acknowledged
    /// it.
    ///
    /// - Parameter keepsTime: See `TransferOptions.keepsTimes`.
    /// - Throws: `.file` if it can't be read, `.changedWhileSent`, or `.uploadChecksumMismatch`.
    package func put(
        _ path: String, as object: RemotePath, keepsTime: Bool = false,
        progress: TransferProgress = TransferProgress()
    ) async throws(FileClientError) {
        let source: UploadSource
        do throws(FileError) {
            source = try await UploadSource(path, self.environment, progress)
        } catch {
            throw .file(error)
        }
        let details = UploadAttributes(source.status, keepsTime: keepsTime)
        if case .file(let file) = source.content, object.home != .bucket {
            return try await self.put(file, at: path, source.status, as: object, details, progress)
        }
        if case .file(let file) = source.content,
            source.sizeBytes > self.options.partBytes ?? PartPlan.wholeLimitBytes
        {
            let upload = await PartUpload(
                self, object, path: path, file, source.status, headers: details.headers, progress)
            return try await upload.run()
        }
        do throws(FileClientError) {
            try await self.slots.holding { () async throws(FileClientError) in
                try await self.objects.put(source, path: path, as: object, details)
            }
        } catch {
            source.abandon()
            if let failure = source.error { throw .file(failure) }
            throw error
        }
    }

    /// Uploads a file to a drive, with the file that it replaces as the base.
    ///
    /// - Parameter status: The file's status when it was opened.
    private func put(
        _ file: any File, at path: String, _ status: FileStatus, as object: RemotePath,
        _ attributes: UploadAttributes, _ progress: TransferProgress
    ) async throws(FileClientError) {
        let (hashes, replaced) = try await self.slots.holding {
            () async throws(FileClientError) -> (BlockHashes, DriveFile?) in
            let hashes = try await BlockHashes.of(file, self.environment)
            // If the file changed, the hashes may mix two versions of it.
            try await self.environment.checkUnchanged(path, since: status)
            do throws(FileClientError) {
                let replaced = try await self.objects.drives.file(at: object)
                return (hashes, replaced)
            } catch {
                // The user may only be able to upload. Otherwise the upload reports the refusal.
                guard case .refused = error else { throw error }
                return (hashes, nil)
            }
        }
        let upload = BlockUpload(
            client: self, file: file, hashes: hashes,
            base: replaced.flatMap { DriveVersion($0, self) }, subject: path,
            tally: PartTally(progress))
        _ = try await upload.run(to: [
            .init("path", .text(object.description)), .init("parents", true),
            .init("executable", .bool(attributes.isExecutable)),
            .init("modified_at", attributes.modified.map { .text(ISOTime.text($0)) } ?? .null),
        ])
    }
}
