package import OrderedStorage
package import Primitives
internal import Wire

/// Announces a file that will come in chunks. A client that has the hashes of its chunks finds the upload that it began
/// before.
package struct OpenFileUpload: SubjectCommand {
    package static let rules = CommandRules(
        tag: 80, scope: .dataGroups, proposer: .anyNode, grows: true)

    package let drive: BucketName
    package let subject: Subject
    /// A folder and a name in it, or a file.
    package let path: ItemPath
    package let makesFolders: Bool
    package let plan: FileUpload.Plan

    package init(
        _ plan: FileUpload.Plan, to path: ItemPath, in drive: BucketName,
        by subject: some SubjectConvertible, makesFolders: Bool = false
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.makesFolders = makesFolders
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
        let free = try tree.freePlace(
            for: self.path, found, makesFolders: self.makesFolders, sentBy: self.subject)
        if free != nil {
            // The file gets its folders and a free name when it is complete, so that nobody learns what is there.
            let top = found.folders.prefix { $0.number != self.path.start }.count
            found = FoundPath(
                folders: Array(found.folders[...top]), item: nil, missing: self.path.names.suffix(1)
            )
            later = self.path.names.dropLast()
        } else if let refusal = try self.refusal(for: found, in: tree) {
            return .driveRefused(refusal)
        }
        let folders =
            self.makesFolders && found.item == nil && found.missing.count > 1
            ? try tree.createFolders(
                found.missing.dropLast(), in: found.folders, by: self.subject.user)
            : found.folders
        guard let folder = folders.last, let name = found.item?.name ?? found.missing.last else {
            return .driveRefused(.isRoot)
        }
        let known = try entry.view.fileUploads(in: self.drive) {
            $0.isSame(as: self.plan, to: name, in: folder.number, by: self.subject.user)
                && $0.laterFolders == later
        }
        if var known = known.first {
            // The client may have other wishes now, such as to keep both files.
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
            id: id, user: self.subject.user, item: found.item?.number ?? tree.takeNumber(),
            isNewItem: found.item == nil, folder: folder.number, name: name, plan: self.plan,
            opened: entry.now)
        upload.laterFolders = later
        let uploadName = UploadName(bucket: self.drive, id: id)
        try entry.uploads.open(
            Upload(
                id: id, key: Self.key, sealedFor: bucket.version, opened: entry.now,
                attributes: self.plan.attributes, checksum: nil, isImplicit: false),
            // An uploader may be a stranger, so only the chunks that they send take quota.
            in: self.drive, reservedBytes: free == nil ? self.plan.sizeBytes : 0)
        try entry.uploads.set(upload, uploadName)
        return .fileUploadOpened(upload)
    }

    /// Files of drives have no keys.
    package static let key: ObjectKey = {
        guard let key = ObjectKey("file") else { brokenInvariant("a word is a key") }
        return key
    }()

    /// The most unfinished uploads of one uploader in a drive.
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
        if let item = found.item {
            guard found.isPresent else { return .noSuchItem }
            if item.isFolder { return .wrongKind }
        } else if let refusal = found.refusalToCreate(makesFolders: self.makesFolders) {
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
        writer.write(self.makesFolders)
        writer.write(self.plan)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        let path = try ItemPath(from: &reader)
        let makesFolders = try reader.readBool()
        self.init(
            try FileUpload.Plan(from: &reader), to: path, in: drive, by: subject,
            makesFolders: makesFolders)
    }
}
