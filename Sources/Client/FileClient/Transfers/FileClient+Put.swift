import IORuntime
import Primitives
import Synchronization

extension FileClient {
    /// Puts files and the content of folders below `destination`, several at once. Creates the
    /// bucket if it does not exist.
    ///
    /// Reports a file that cannot be stored, counts it in `progress.filesFailed` and continues.
    /// Throws a fault that would affect all files. Sends nothing if two files would become one
    /// object.
    package func put(
        _ sources: [String], to destination: RemotePath,
        options: TransferOptions = TransferOptions(), progress: TransferProgress,
        report: @escaping @Sendable (TransferEvent) -> Void
    ) async throws(FileClientError) {
        let walk = FolderWalk(
            environment: self.environment, filter: options.filter,
            findsFolders: options.keepsFolders, progress: progress, report: report)
        let plan = try await walk.plan(sources, to: destination)
        var uploads = plan.uploads
        if destination.home != .bucket {
            let namesakes = plan.namesakes
            for (first, second) in namesakes {
                progress.failed(bytes: second.sizeBytes)
                report(.failed(.sameName(first: first.path, second: second.path)))
            }
            // As bytes: Swift takes two ways to write an accent for the same.
            let refused = Set(namesakes.map { Array($0.second.key.utf8) })
            uploads.removeAll { !refused.isEmpty && refused.contains(Array($0.key.utf8)) }
        }
        try await self.objects.ensureBucket(of: destination)
        let stop = TransferStop()
        await self.inParallel(plan.folders, until: stop) { key in
            do throws(FileClientError) {
                try await self.objects.makeFolder(destination.with(key: key))
            } catch {
                progress.failed(bytes: 0)
                if error.befallsAll { stop.end(with: error) } else { report(.failed(error)) }
            }
        }
        var unknown: [PlannedUpload] = []
        if destination.home != .bucket, options.skipsSame {
            let verdict = await SameFiles(
                client: self, destination: destination, trustsTimes: options.trustsTimes
            )
            .leavingOut(uploads, progress, until: stop)
            (uploads, unknown) = (verdict.new, verdict.unknown)
        }
        if destination.home != .bucket, options.keepsTimes, !options.verifies, stop.error == nil {
            uploads = await self.putTogether(uploads, in: destination, progress, until: stop)
        }
        await self.inParallel(uploads + unknown, until: stop) { upload in
            do throws(FileClientError) {
                let isBrought = try await self.put(
                    upload, as: destination.with(key: upload.key), options, progress)
                if isBrought { progress.finished() }
            } catch {
                progress.failed(bytes: upload.sizeBytes)
                if error.befallsAll { stop.end(with: error) } else { report(.failed(error)) }
            }
        }
        if let failure = stop.error { throw failure }
    }

    /// Puts the small files of a plan into a drive, many by one request. Returns the others.
    private func putTogether(
        _ uploads: [PlannedUpload], in destination: RemotePath, _ progress: TransferProgress,
        until stop: TransferStop
    ) async -> [PlannedUpload] {
        let (archives, others) = ArchiveUpload.split(uploads)
        let left = Mutex(others)
        await self.inParallel(archives, until: stop) { files in
            do throws(FileClientError) {
                let failed = try await self.slots.holding { () async throws(FileClientError) in
                    try await ArchiveUpload(drive: destination.with(key: ""), client: self).send(
                        files, progress)
                }
                left.withLock { $0 += failed }
            } catch {
                for file in files { progress.failed(bytes: file.sizeBytes) }
                stop.end(with: error)
            }
        }
        return left.withLock { $0 }
    }

    /// Returns false if the object exists already with the same content, and shall stay.
    private func put(
        _ upload: PlannedUpload, as object: RemotePath, _ options: TransferOptions,
        _ progress: TransferProgress
    ) async throws(FileClientError) -> Bool {
        if options.skipsSame, let facts = try await self.objects.facts(object) {
            var isSame = options.trustsTimes && facts.stamp?.matches(upload) == true
            if !isSame { isSame = try await facts.isContent(ofFile: upload.path, self.environment) }
            if isSame {
                progress.foundSame(bytes: facts.sizeBytes)
                return false
            }
        }
        try await self.put(
            upload.path, as: object, keepsTime: options.keepsTimes, progress: progress)
        if options.verifies { try await self.verify(upload.path, as: object) }
        return true
    }

    /// Reads an object back through an edge, and compares it and the file with its checksum.
    private func verify(_ path: String, as object: RemotePath) async throws(FileClientError) {
        guard let facts = try await self.objects.facts(object) else { throw .nothingThere(object) }
        guard !facts.check.isNone else { throw .uncheckable(object) }
        var check = facts.check
        try await self.slots.holding { () async throws(FileClientError) in
            try await self.objects.read(0..<facts.sizeBytes, of: facts) {
                (bytes, _) async throws(FileClientError) -> Bool in
                check = check.updated(with: bytes)
                return true
            }
        }
        let isSame = try await facts.isContent(ofFile: path, self.environment)
        guard check.mismatch == nil, isSame else { throw .differs(path: path, object) }
    }

    /// Uploads one file of any size in constant memory. Returns when an edge has confirmed it.
    ///
    /// - Parameter keepsTime: see `TransferOptions.keepsTimes`.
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
        let details = FileDetails(source.status, keepsTime: keepsTime)
        if case .file(let file) = source.content,
            source.sizeBytes > self.options.partBytes ?? PartPlan.wholeLimitBytes
        {
            guard object.home == .bucket else {
                let upload = DriveUpload(
                    self, object, path: path, file, source.status, details, progress)
                return try await upload.run()
            }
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
}
