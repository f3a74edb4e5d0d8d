import OrderedStorage
import Primitives
import Wire

/// Stores a batch of small files. Each succeeds or fails independently, as with its own `PutFile`.
///
/// The batch produces a single result in the session and, unless it has only one file, one audit
/// entry per folder and action.
package struct PutFiles: SubjectCommand {
    package static let rules = CommandRules(
        tag: 90, scope: .dataGroups, proposer: .edge, grows: true)

    /// A file with inline content or a list of chunks. Missing parent folders are created.
    package struct File: Equatable, Sendable {
        package let path: ItemPath
        package let file: NewFile
        package let content: ObjectContent
        package fileprivate(set) var precondition: ItemPrecondition

        package init(
            _ file: NewFile, _ content: ObjectContent, to path: ItemPath,
            precondition: ItemPrecondition = .none
        ) {
            self.precondition = precondition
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
        case stored(Stored)
        case refused(DriveRefusal)
        /// See `PutObject.Outcome`.
        case bucketReplaced
        case chunkMarkedForDeletion(ChunkName)
    }

    /// What the drive assigned to a file. Sessions keep every outcome, so it omits what the sender
    /// already knows.
    package struct Stored: Equatable, Sendable {
        package let number: ItemNumber
        /// The stored name, which may differ from the requested one.
        package let name: ItemName
        /// The file's version and change number.
        package let change: VersionID
        /// The file's folder, or `.none` if the subject can't see it.
        package fileprivate(set) var folder = ItemNumber.none
        package fileprivate(set) var time = Timestamp(milliseconds: 0)

        /// Takes these from a file whose last change created its current version.
        package init(_ place: LocatedItem) {
            let item = place.item
            self.init(item.number, item.name, item.change)
            if place.top != item.number { self.folder = item.folder }
            self.time = item.updated
        }

        fileprivate init(_ number: ItemNumber, _ name: ItemName, _ change: VersionID) {
            self.number = number
            self.name = name
            self.change = change
        }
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
        let isAggregated = self.files.count > 1
        if isAggregated { subject.origin = nil }
        var outcomes: [FileOutcome] = []
        var folders: [(folder: ItemNumber, action: AuditAction, count: UInt32)] = []
        for (ordinal, file) in self.files.enumerated() {
            if ordinal > 0 { entry.takeNextVersion() }
            var put = PutFile(
                file.file, .object(file.content), to: file.path, in: self.drive, by: subject,
                missingFolders: .created, precondition: file.precondition)
            put.mayBeAtomicSave = false
            switch try put.apply(to: entry) {
            case .itemChanged(let stored):
                let item = stored.item
                outcomes.append(.stored(Stored(stored.maskingName(as: file.path.names.last))))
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
        if isAggregated { try self.audit(folders, in: entry) }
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
        guard self.files.contains(where: { $0.precondition != .none }) else { return }
        for file in self.files { writer.write(file.precondition) }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        var files: [File] = try reader.readMessages(
            field: "files", limit: CatalogLimits.filesPerCommand)
        if reader.remaining > 0 {
            let at = reader.offset
            for index in files.indices {
                files[index].precondition = try ItemPrecondition(from: &reader)
            }
            guard files.contains(where: { $0.precondition != .none }) else {
                throw .invalid(field: "preconditions", offset: at)
            }
        }
        self.init(files, in: drive, by: subject)
    }
}

/// The precondition is encoded at the end of the command.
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
        case .stored(let file):
            writer.write(tag: 5) {
                $0.write(file.number.rawValue)
                $0.write(file.name)
                $0.write(file.change.rawValue)
                $0.write(file.folder.rawValue)
                $0.write(file.time)
            }
        case .refused(let refusal): writer.write(tag: 2) { $0.write(refusal.rawValue) }
        case .bucketReplaced: writer.write(UInt8(3))
        case .chunkMarkedForDeletion(let name): writer.write(tag: 4) { $0.write(name) }
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        let tag = try reader.read(UInt8.self)
        switch tag {
        case 1, 5:
            let number = ItemNumber(rawValue: try reader.read())
            let name = try ItemName(from: &reader)
            var file = PutFiles.Stored(number, name, VersionID(rawValue: try reader.read()))
            // Tag 1 is the former layout, which ends here.
            if tag == 5 {
                file.folder = ItemNumber(rawValue: try reader.read())
                file.time = try reader.readTimestamp()
            }
            self = .stored(file)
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
