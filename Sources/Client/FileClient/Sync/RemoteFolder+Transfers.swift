import APIDocuments
import HTTPSyntax
import IORuntime
import Primitives

extension RemoteFolder {
    /// Stores a file of any size. It sends nothing that the replaced version has, nothing if the
    /// drive has the file, and only the rest after an interrupted call, even if that had another
    /// destination in the drive, whose folder still exists.
    ///
    /// - Throws: `.changedWhileSent` if the file doesn't match `hashes`; `.refused` with 412 if the
    ///   destination's condition fails. After a lost response, the cause of a 412 can be that this
    ///   upload was stored.
    package func upload(
        _ file: any File, _ hashes: BlockHashes, _ attributes: FileAttributes,
        to destination: Destination, if condition: ChangeCondition? = nil, gate: UploadGate? = nil,
        progress: TransferProgress = TransferProgress()
    ) async throws(FileClientError) -> RemoteItem {
        let (base, subject): (DriveVersion?, String) =
            switch destination {
            case .new(let place): (nil, place.name)
            case .version(let number, let version): (self.file(number, version), self.id(number))
            }
        let upload = BlockUpload(
            client: self.client, file: file, hashes: hashes, base: base, subject: subject,
            tally: PartTally(progress), gate: gate)
        var change = self.change("put", storing: attributes, at: destination, id: \.id)
        if let condition { self.state(condition, in: &change) }
        let request = Requests.NewUpload(
            parentID: change.parentID, name: change.name, fileID: change.id,
            ifAbsent: change.ifAbsent, ifVersion: change.ifVersion,
            ifMoveKeepsReaders: change.ifMoveKeepsReaders,
            restoreGeneration: self.restoreGeneration,
            size: hashes.sizeBytes, modifiedAt: change.modifiedAt, executable: change.executable,
            ownerOnly: change.ownerOnly)
        let fence = self.client.edges.fence
        let token = fence.token
        let document: FileDocument
        do { document = try await upload.run(request) } catch {
            if case .refused(let refusal, _) = error {
                if condition != nil, refusal.isUnsupported {
                    throw .refused(.unsupported, subject: subject)
                }
                fence.note(refusal, of: token)
            }
            // A request that was cut off may still store the file.
            if Task.isCancelled { fence.hasUnknownOutcome = true }
            throw error
        }
        guard let item = RemoteItem(document), let stored = item.file else {
            throw .malformedResponse(subject: subject)
        }
        // After a lost response, `run` can return a later version by another user. The caller must
        // not record that version as the content of its own file.
        guard stored.sizeBytes == hashes.sizeBytes,
            stored.contentHash.map({ $0 == hashes.contentHash }) ?? true
        else {
            let refusal = EdgeRefusal(
                status: Status.preconditionFailed.rawValue, code: "changed",
                message: "The file was replaced right after the upload")
            throw .refused(refusal, subject: subject)
        }
        return item
    }

    /// Returns the block hashes of a version, whichever API wrote it.
    package func hashes(
        of file: UInt64, version: String
    ) async throws(FileClientError) -> BlockHashes {
        try await self.file(file, version).hashes()
    }

    /// Returns for each content hash whether the server confirms that the file has it: now, in the
    /// trash, or as an old version. A replaced save counts too, since it is a draft of a later one.
    package func has(
        _ contents: [(file: UInt64, hash: [UInt8])]
    ) async throws(FileClientError) -> [Bool] {
        try await self.client.withPermits(contents) { (content) async throws(FileClientError) in
            let (file, hash) = content
            do throws(FileClientError) {
                let current = try await self.get(API.getFile, self.id(file))
                if current.contentHash == Hex.encode(hash), current.hasTrustedHash { return true }
                let versions = try await self.contentHashes(ofVersionsOf: file, wanted: hash)
                if versions.contains(where: { $0.hash == hash }) { return true }
                return try await self.replacedSave(of: file, hash: hash) != nil
            } catch .refused {}
            return false
        }
    }

    /// A version of a file of at most `maxSmallFileBytes`.
    package typealias SmallFile = (number: UInt64, version: String, sizeBytes: UInt64)

    /// Downloads small files. See `BatchDownload.fetch`.
    package func fetch(
        _ files: [SmallFile]
    ) async throws(FileClientError) -> [Result<[UInt8], EdgeRefusal>] {
        try await BatchDownload(client: self.client, subject: self.id(self.number))
            .fetch(files.map { (self.file($0.number, $0.version), $0.sizeBytes) })
    }

    /// Gives `partial` the verified content and the size of a version, without syncing it.
    ///
    /// - Parameters:
    ///   - partial: Open for reading and writing. Correct blocks that it has are kept.
    ///   - base: A file from which unchanged data is taken. It may change meanwhile.
    /// - Throws: `.refused` with 404 if the version no longer exists.
    package func download(
        _ file: UInt64, version: String, into partial: any File, base: (any File)?,
        progress: TransferProgress = TransferProgress()
    ) async throws(FileClientError) -> BlockHashes {
        var download = BlockDownload(self.file(file, version), base: base)
        try await download.fill(partial, progress)
        return download.hashes
    }

    func file(_ number: UInt64, _ version: String) -> DriveVersion {
        DriveVersion(
            client: self.client, file: self.id(number), version: version,
            restoreGeneration: self.restoreGeneration,
            subject: self.id(number))
    }
}
