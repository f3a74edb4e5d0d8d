import APIDocuments
import IORuntime
import Primitives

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
        let store = self.store(of: destination)
        let transfer = Transfer(options: options, progress: progress, report: report)
        try await store.prepare(destination)
        // This comes first, or a device that syncs could download files into a folder that other
        // users of that device can still read.
        await self.inParallel(plan.privateFolders, until: transfer.stop) { key in
            let folder = destination.with(key: key)
            do throws(FileClientError) {
                try await DriveStore(client: self).createPrivateFolder(folder)
            } catch {
                guard case .refused = error, !error.isFatal else {
                    return transfer.stop.end(with: error)
                }
                // An uploader, for example, may add files but not change folders.
                report(.notPrivate(path: folder.description))
            }
        }
        await self.inParallel(plan.folders, until: transfer.stop) { key in
            await transfer.attempt(sizeBytes: 0) { () async throws(FileClientError) in
                let folder = destination.with(key: key)
                do throws(FileClientError) { try await store.createFolder(folder) } catch {
                    guard case .refused = error, try await self.mayOnlyUpload(to: folder) else {
                        throw error
                    }
                    report(.skipped(path: folder.description, .directory))
                }
            }
        }
        let rest = await store.uploadInBatches(plan, transfer)
        await self.inParallel(rest, until: transfer.stop) { upload in
            await transfer.attempt(sizeBytes: upload.sizeBytes) {
                () async throws(FileClientError) in
                let object = destination.with(key: upload.key)
                do throws(FileClientError) {
                    try await self.put(upload, as: object, options, progress)
                } catch {
                    guard case .refused(let refusal, _) = error, refusal.code == "name-taken",
                        try await DriveStore(client: self).respell(object, like: upload.path)
                    else { throw error }
                    try await self.put(upload, as: object, options, progress)
                }
            }
        }
        if let failure = transfer.stop.error { throw failure }
    }

    /// Returns whether the user is an uploader, who creates folders only with files in them.
    private func mayOnlyUpload(to path: RemotePath) async throws(FileClientError) -> Bool {
        // Uploaders can't look the folder up.
        let shares = try await self.drives?.sharedWithMe() ?? []
        return shares.contains {
            $0.file.path == path.bucket && $0.file[.role] == ShareRole.uploader.rawValue
        }
    }

    /// Uploads one planned file, and counts it as finished or unchanged.
    private func put(
        _ upload: PlannedUpload, as object: RemotePath, _ options: TransferOptions,
        _ progress: TransferProgress
    ) async throws(FileClientError) {
        if options.skipsUnchanged,
            let metadata = try await self.store(of: object).metadata(object, version: nil),
            metadata.file.map({ $0.hasTrustedHash && $0.isSpelled(as: object) }) ?? true
        {
            var isSame = metadata.file.flatMap(upload.isSame)
            if isSame == nil, upload.linkTarget == nil {
                isSame = options.trustsTimes && metadata.stamp?.matches(upload) == true
                if isSame == false {
                    isSame = try await metadata.isContent(ofFile: upload.path, self.environment)
                }
            }
            if isSame == true { return progress.foundUnchanged(bytes: metadata.sizeBytes) }
        }
        guard upload.linkTarget == nil else {
            let batch = BatchUpload(
                drive: object.with(key: ""), client: self, keepsTimes: options.keepsTimes)
            try await batch.send(link: upload)
            progress.moved(Int(upload.sizeBytes))
            return progress.finished()
        }
        try await self.put(
            upload.path, as: object, keepsTime: options.keepsTimes, progress: progress)
        if options.verifies { try await self.verify(upload.path, as: object) }
        progress.finished()
    }

    /// Reads an object back, and verifies both it and the local file against its checksum.
    private func verify(_ path: String, as object: RemotePath) async throws(FileClientError) {
        guard let metadata = try await self.store(of: object).metadata(object, version: nil) else {
            throw .noSuchObject(object)
        }
        guard !metadata.check.isNone else { throw .noChecksum(object) }
        var check = metadata.check
        try await self.permits.holding { () async throws(FileClientError) in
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
        try await self.store(of: object).upload(path, as: object, keepsTime: keepsTime, progress)
    }
}
