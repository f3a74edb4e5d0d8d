package import OrderedStorage
package import Primitives
internal import Wire

/// Starts a resumable `FileUpload`, or returns an unfinished one with the same destination and
/// fingerprint.
package struct OpenFileUpload: SubjectCommand {
    package static let rules = CommandRules(
        tag: 80, scope: .dataGroups, proposer: .anyNode, grows: true)

    package let drive: BucketName
    /// The file to create or overwrite.
    package let subject: Subject
    /// A folder and a name in it, or a file.
    package let path: ItemPath
    package let createsParents: Bool
    package let plan: FileUpload.Plan

    package init(
        _ plan: FileUpload.Plan, to path: ItemPath, in drive: BucketName,
        by subject: some SubjectConvertible, createsParents: Bool = false
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.createsParents = createsParents
        self.plan = plan
    }

    package enum Outcome: CommandOutcome {
        case fileUploadOpened(FileUpload)
        case driveRefused(DriveRefusal)

        package func encode(into writer: inout ByteWriter) {
            switch self {
            case .fileUploadOpened(let upload): writer.write(tag: 98) { $0.write(upload) }
            case .driveRefused(let refusal): writer.write(tag: 85) { $0.write(refusal.rawValue) }
            }
        }

        package init(from reader: inout ByteReader) throws(FormatError) {
            switch try reader.read(UInt8.self) {
            case 98: self = .fileUploadOpened(try FileUpload(from: &reader))
            case 85:
                guard let refusal = DriveRefusal(rawValue: try reader.read()) else {
                    throw reader.unknownOutcome
                }
                self = .driveRefused(refusal)
            default: throw reader.unknownOutcome
            }
        }
    }

    package var slot: Slot? { self.drive.slot }

    func outcome(refusedFor reason: DriveRefusal) -> Outcome { .driveRefused(reason) }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive),
            let bucket = try entry.anyBucket(self.drive)
        else { return .driveRefused(.noSuchDrive) }
        var found = try tree.view.find(self.path)
        var later: [ItemName] = []
        let free = try tree.uploaderDestination(
            for: self.path, found, createsParents: self.createsParents, sentBy: self.subject)
        if free != nil {
            // Folders and name conflicts are resolved on completion, so that the outcome reveals
            // nothing about the folder's contents.
            let top = found.folders.prefix { $0.number != self.path.start }.count
            found = FoundPath(
                folders: Array(found.folders[...top]), item: nil, missing: self.path.names.suffix(1)
            )
            later = self.path.names.dropLast()
        } else if let refusal = try self.refusal(for: found, in: tree) {
            return .driveRefused(refusal)
        }
        let folders =
            self.createsParents && found.item == nil && found.missing.count > 1
            ? try tree.createFolders(
                found.missing.dropLast(), in: found.folders, by: self.subject.user)
            : found.folders
        guard let folder = folders.last, let name = found.item?.name ?? found.missing.last else {
            return .driveRefused(.isRoot)
        }
        let known = try entry.view.fileUploads(in: self.drive) {
            $0.isSame(as: self.plan, to: name, in: folder.number, by: self.subject.user)
                && $0.deferredFolders == later
        }
        if var known = known.first {
            // The client may have changed its options, such as `keepsBoth`.
            if known.plan != self.plan {
                known.plan = self.plan
                try entry.uploads.set(known, UploadName(bucket: self.drive, id: known.id))
            }
            return .fileUploadOpened(known)
        }

        if free != nil, let refusal = try self.refusal(ofUploaderAt: found, in: tree) {
            return .driveRefused(refusal)
        }
        let id = UploadID(rawValue: entry.version.rawValue)
        var upload = FileUpload(
            id: id, user: self.subject.user, item: found.item?.number ?? tree.allocateNumber(),
            isNewItem: found.item == nil, folder: folder.number, name: name, plan: self.plan,
            opened: entry.now)
        upload.deferredFolders = later
        let uploadName = UploadName(bucket: self.drive, id: id)
        try entry.uploads.open(
            Upload(
                id: id, key: Self.key, sealedFor: bucket.version, opened: entry.now,
                attributes: self.plan.attributes, checksum: nil, isImplicit: false),
            // An uploader may be anonymous, so only the chunks that they send count against the
            // quota.
            in: self.drive, reservedBytes: free == nil ? self.plan.sizeBytes : 0)
        try entry.uploads.set(upload, uploadName)
        return .fileUploadOpened(upload)
    }

    /// The placeholder key of the underlying multipart upload. Files in drives have no keys.
    package static let key: ObjectKey = {
        guard let key = ObjectKey("file") else {
            brokenInvariant("the placeholder is a valid object key")
        }
        return key
    }()

    /// The maximum number of unfinished uploads per uploader and drive.
    private static let maxPerUploader = 100

    private func refusal(
        ofUploaderAt place: FoundPath, in tree: DriveTree
    ) throws(StoreError) -> DriveRefusal? {
        if let refusal = try tree.refusal(ofSize: self.plan.sizeBytes, at: place) { return refusal }
        let all = try tree.entry.view.fileUploads(in: self.drive) { _ in true }
        let own = all.count { $0.user == self.subject.user }
        return own < Self.maxPerUploader && all.count < CatalogLimits.fileUploadsPerDrive
            ? nil : .limitReached
    }

    private func refusal(
        for found: FoundPath, in tree: DriveTree
    ) throws(StoreError) -> DriveRefusal? {
        if let refusal = try tree.refusal(of: self.subject, as: .editor, on: found.items) {
            return refusal
        }
        // Completion checks locks again, but the chunks shouldn't be sent in vain.
        let changed = self.plan.keepsBoth ? found.folders : found.items
        guard try tree.locks.view.allowsChanging(changed, by: self.subject) else { return .locked }
        if let item = found.item {
            guard found.isPresent else { return .noSuchItem }
            if item.isFolder { return .wrongKind }
        } else if let refusal = found.refusalToCreate(createsParents: self.createsParents) {
            return refusal
        }
        if let refusal = try tree.refusal(ofSize: self.plan.sizeBytes, at: found) {
            return refusal
        }
        let others = try tree.entry.view.fileUploads(in: self.drive) { _ in true }
        return others.count < CatalogLimits.fileUploadsPerDrive ? nil : .limitReached
    }
}

extension OpenFileUpload: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.path)
        writer.write(self.createsParents)
        writer.write(self.plan)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        let path = try ItemPath(from: &reader)
        let createsParents = try reader.readBool()
        self.init(
            try FileUpload.Plan(from: &reader), to: path, in: drive, by: subject,
            createsParents: createsParents)
    }
}
