package import OrderedStorage
package import Primitives
internal import Wire

/// Stores a batch of small files. Each succeeds or fails independently, as with its own `PutFile`.
///
/// The batch produces a single result in the session, and one audit entry per folder and action.
package struct PutFiles: SubjectCommand {
    package static let rules = CommandRules(
        tag: 90, scope: .dataGroups, proposer: .anyNode, grows: true)

    /// A file with inline content or a list of chunks. Missing parent folders are created.
    package struct File: Equatable, Sendable {
        package let path: ItemPath
        package let file: NewFile
        package let content: ObjectContent

        package init(_ file: NewFile, _ content: ObjectContent, to path: ItemPath) {
            self.path = path
            self.file = file
            self.content = content
        }
    }

    package let drive: BucketName
    package let subject: Subject
    /// At most `CatalogLimits.filesPerCommand`.
    package let files: [File]

    package init(_ files: [File], in drive: BucketName, by subject: some SubjectConvertible) {
        self.drive = drive
        self.subject = subject.subject
        self.files = files
    }

    package struct Outcome: CommandOutcome {
        /// The outcome for each file, in the order of the command.
        package let files: [FileOutcome]
    }

    /// The outcome for one file of the batch.
    package enum FileOutcome: Equatable, Sendable {
        /// The name is the stored one, which may differ from the requested one.
        case stored(ItemNumber, ItemName, change: VersionID)
        case refused(DriveRefusal)
        /// See `PutObject.Outcome`.
        case bucketReplaced
        case chunkMarkedForDeletion(ChunkName)
    }

    package var slot: Slot? { self.drive.slot }

    func outcome(refusedFor reason: DriveRefusal) -> Outcome {
        Outcome(files: self.files.map { _ in .refused(reason) })
    }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard entry.hasVersions(for: self.files.count) else {
            return self.outcome(refusedFor: .limitReached)
        }
        // Suppress per-file audit entries. Aggregated ones are written below.
        var subject = self.subject
        subject.origin = nil
        var outcomes: [FileOutcome] = []
        var folders: [(folder: ItemNumber, action: AuditAction, count: UInt32)] = []
        for (ordinal, file) in self.files.enumerated() {
            if ordinal > 0 { entry.takeNextVersion() }
            let outcome = try PutFile(
                file.file, .object(file.content), to: file.path, in: self.drive, by: subject,
                missingFolders: .created
            ).apply(to: entry)
            switch outcome {
            case .itemChanged(let stored):
                let item = stored.maskingName(as: file.path.names.last).item
                outcomes.append(.stored(item.number, item.name, change: item.change))
                let action: AuditAction = item.created == entry.now ? .created : .changed
                if let known = folders.firstIndex(where: {
                    $0.folder == item.folder && $0.action == action
                }) {
                    folders[known].count += 1
                } else {
                    folders.append((item.folder, action, 1))
                }
            case .driveRefused(let refusal): outcomes.append(.refused(refusal))
            case .bucketReplaced: outcomes.append(.bucketReplaced)
            case .chunkMarkedForDeletion(let name): outcomes.append(.chunkMarkedForDeletion(name))
            }
        }
        try self.audit(folders, in: entry)
        return Outcome(files: outcomes)
    }

    private func audit(
        _ folders: [(folder: ItemNumber, action: AuditAction, count: UInt32)], in entry: OpenEntry
    ) throws(StoreError) {
        guard self.subject.origin != nil, let tree = try entry.tree(of: self.drive) else { return }
        for (ordinal, folder) in folders.enumerated() {
            let item = try tree.view.item(folder.folder)
            try entry.audit(
                folder.action, by: self.subject, item: folder.folder,
                name: item.map { tree.title(of: $0) } ?? "", in: self.drive, count: folder.count,
                ordinal: UInt16(ordinal))
        }
    }
}

extension PutFiles: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.writeMessages(self.files)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        self.init(
            try reader.readMessages(field: "files", limit: CatalogLimits.filesPerCommand),
            in: drive, by: subject)
    }
}

extension PutFiles.File: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.path)
        writer.write(self.file)
        writer.write(self.content)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let path = try ItemPath(from: &reader)
        let at = reader.offset
        let file = try NewFile(from: &reader)
        let content = try ObjectContent(from: &reader)
        guard content.allows(size: file.size) else {
            throw .invalid(field: "file content", offset: at)
        }
        self.init(file, content, to: path)
    }
}

extension PutFiles.Outcome {
    package func encode(into writer: inout ByteWriter) {
        writer.write(tag: 99) { $0.writeMessages(self.files) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        guard try reader.read(UInt8.self) == 99 else { throw reader.unknownOutcome }
        self.files = try reader.readMessages(
            field: "files", limit: CatalogLimits.filesPerCommand)
    }
}

extension PutFiles.FileOutcome: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        switch self {
        case .stored(let number, let name, let change):
            writer.write(tag: 1) {
                $0.write(number.rawValue)
                $0.write(name)
                $0.write(change.rawValue)
            }
        case .refused(let refusal): writer.write(tag: 2) { $0.write(refusal.rawValue) }
        case .bucketReplaced: writer.write(UInt8(3))
        case .chunkMarkedForDeletion(let name): writer.write(tag: 4) { $0.write(name) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        switch try reader.read(UInt8.self) {
        case 1:
            let number = ItemNumber(rawValue: try reader.read())
            let name = try ItemName(from: &reader)
            self = .stored(number, name, change: VersionID(rawValue: try reader.read()))
        case 2:
            guard let refusal = DriveRefusal(rawValue: try reader.read()) else {
                throw .invalid(field: "refusal", offset: at)
            }
            self = .refused(refusal)
        case 3: self = .bucketReplaced
        case 4: self = .chunkMarkedForDeletion(try ChunkName(from: &reader))
        default: throw .invalid(field: "file outcome", offset: at)
        }
    }
}
