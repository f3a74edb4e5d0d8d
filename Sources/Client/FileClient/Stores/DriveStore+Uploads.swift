import APIDocuments
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

extension DriveStore {
    func uploadInBatches(_ plan: UploadPlan, _ transfer: Transfer) async -> [PlannedUpload] {
        let (options, nameConflicts) = (transfer.options, plan.nameConflicts)
        for (first, second) in nameConflicts {
            transfer.failed(
                .sameName(first: first.path, second: second.path), sizeBytes: second.sizeBytes)
        }
        // Compare bytes, because `String` equality ignores Unicode normalization.
        let refused = Set(nameConflicts.map { Array($0.second.key.utf8) })
        var uploads = plan.uploads.filter {
            refused.isEmpty || !refused.contains(Array($0.key.utf8))
        }
        var unknown: [PlannedUpload] = []
        if options.skipsUnchanged {
            let verdict = await UnchangedFiles(
                client: self.client, destination: plan.destination, trustsTimes: options.trustsTimes
            )
            .leavingOut(uploads, transfer.progress, until: transfer.stop)
            (uploads, unknown) = (verdict.new, verdict.unknown)
        }
        guard uploads.count > 1, !options.verifies else { return uploads + unknown }
        let upload = BatchUpload(
            drive: plan.destination.with(key: ""), client: self.client,
            keepsTimes: options.keepsTimes)
        let left = await self.inBatches(
            uploads, maxBytes: RemoteFolder.maxSmallFileBytes, .upload, transfer, size: \.sizeBytes
        ) { (batch) async throws(FileClientError) in try await upload.send(batch, transfer.progress)
        }
        return left + unknown
    }

    func upload(
        _ path: String, as object: RemotePath, keepsTime: Bool, _ progress: TransferProgress
    ) async throws(FileClientError) {
        let source = try await UploadSource(path, self.client.environment, progress)
        let attributes = UploadAttributes(source.status, keepsTime: keepsTime)
        switch source.content {
        case .file(let section):
            try await self.put(
                section.file, at: path, source.status, as: object, attributes, progress)
        case .whole(let bytes, _):
            try await source.send(in: self.client.permits) { () async throws(FileClientError) in
                try await self.put(bytes, as: object, subject: path, attributes) { source.body() }
            }
        }
    }

    /// Gives a stored file the spelling of `object`, if it has the content of a local file and its
    /// folders are spelled alike. Returns whether it did.
    func respell(_ object: RemotePath, like path: String) async throws(FileClientError) -> Bool {
        guard let file = try await self.drives.file(at: object), file.hasTrustedHash,
            !file.isSpelled(as: object), let check = RemoteObject(file, key: object.key).check,
            file.isSpelled(as: object.with(key: DrivePath(object.key).parent + "/" + file.name)),
            try await check.isContent(
                ofFile: path, sizeBytes: file.sizeBytes, self.client.environment)
        else { return false }
        try await self.drives.move(file, to: object.description)
        return true
    }

    func put(bytes: [UInt8], as object: RemotePath) async throws(FileClientError) {
        try await self.put(bytes, as: object, subject: object.description, UploadAttributes()) {
            .bytes(bytes)
        }
    }

    /// Uploads a file in a single request. `body` returns its bytes for each attempt.
    private func put(
        _ bytes: [UInt8], as target: RemotePath, subject: String, _ attributes: UploadAttributes,
        body: () -> RequestBody
    ) async throws(FileClientError) {
        var request = EdgeRequest(.put, target, query: attributes.query.map { ($0.name, $0.value) })
        request.subject = subject
        request.headers = ContentType.headers(for: target) + [API.exactSpelling]
        request.compressesBody = true
        let response = try await self.client.edges.fetch(
            request, bodyBytes: UInt64(bytes.count), body: body)
        guard let stored = try response.decode(FileDocument.self).contentHash else { return }
        let sent = await self.client.environment.blocking(.compute) {
            Hex.encode(BlockHashes(bytes: bytes).contentHash)
        }
        guard sent == stored else {
            throw .uploadChecksumMismatch(subject: target.description, sent: sent, stored: stored)
        }
    }

    /// Uploads a file in blocks, with the file that it replaces as the base.
    ///
    /// - Parameter status: The file's status when it was opened, or `nil` if it can't change.
    func put(
        _ file: any File, at path: String, _ status: FileStatus?, as object: RemotePath,
        _ attributes: UploadAttributes, _ progress: TransferProgress
    ) async throws(FileClientError) {
        let (hashes, replaced) = try await self.client.permits.holding {
            () async throws(FileClientError) -> (BlockHashes, FileDocument?) in
            let hashes = try await BlockHashes.of(file, self.client.environment)
            // If the file changed, the hashes may mix two versions of it.
            if let status { try await self.client.environment.checkUnchanged(path, since: status) }
            do throws(FileClientError) {
                let replaced = try await self.drives.file(at: object)
                return (hashes, replaced)
            } catch {
                // The user may only be able to upload. Otherwise the upload reports the refusal.
                guard case .refused = error else { throw error }
                return (hashes, nil)
            }
        }
        let upload = BlockUpload(
            client: self.client, file: file, hashes: hashes,
            base: replaced.flatMap { DriveVersion($0, self.client) }, subject: path,
            tally: PartTally(progress))
        _ = try await upload.run(
            Requests.NewUpload(
                path: object.description, parents: true, size: hashes.sizeBytes,
                modifiedAt: attributes.modifiedAt, executable: attributes.flags.isExecutable,
                ownerOnly: attributes.flags.isOwnerOnly))
    }
}
