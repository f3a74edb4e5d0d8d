import OrderedStorage
import Primitives
import Wire

/// Stores a batch of small files. Each succeeds or fails independently, as with its own `PutFile`.
///
/// The batch produces a single result in the command stream and, unless it has only one file, one
/// audit entry per folder and action.
@Wire public struct PutFiles: SubjectCommand {
    public static let rules = CommandRules(
        tag: 90, scope: .dataGroups, proposer: .edge, grows: true)

    /// A file with inline content or a list of chunks. Missing parent folders are created.
    @Wire public struct File: WireMessage, Equatable {
        @Label("_") public let file: NewFile
        @Label("_") public let content: ObjectContent
        @Label("to") public let path: ItemPath
        public private(set) var precondition: ItemPrecondition = .none
        /// Whether the file may complete an editor's save. See `AtomicSave`.
        public var mayBeAtomicSave = false
        public var plannedMove: PlannedMove?

        private var isWellFormed: Bool { self.content.allows(size: self.file.size) }
    }

    @Label("_") @Limit(CatalogLimits.filesPerCommand) public let files: [File]
    @Label("in") public let drive: BucketName
    @Label("by") @Convertible public let subject: Subject

    @Wire public enum Outcome: CommandOutcome {
        /// The outcome for each file, in the order of the command.
        @Tag(99) @Limit(CatalogLimits.filesPerCommand) case filesPut([FileOutcome])

        public var files: [FileOutcome] {
            switch self {
            case .filesPut(let files): files
            }
        }
    }

    /// The outcome for one file of the batch.
    @Wire public enum FileOutcome: WireMessage, Equatable {
        @Tag(5) case stored(Stored)
        @Tag(2) case refused(DriveRefusal)
        /// See `PutObject.Outcome`.
        @Tag(3) case bucketReplaced
        @Tag(4) case chunkMarkedForDeletion(ChunkName)
    }

    /// What the drive assigned to a file. Command streams keep every outcome, so it omits what the
    /// sender already knows.
    @Wire public struct Stored: WireMessage, Equatable {
        public let number: ItemNumber
        /// The stored name, which may differ from the requested one.
        public let name: ItemName
        /// The file's version and change number.
        public let change: VersionID
        /// The file's folder, or `.none` if the subject can't see it.
        public let folder: ItemNumber
        public let time: Timestamp
        /// The flags may come from the replaced version.
        public let isExecutable: Bool
        public let isOwnerOnly: Bool

        /// Takes these from a file whose last change created its current version.
        public init(_ located: LocatedItem) {
            let item = located.item
            self.number = item.number
            self.name = item.name
            self.isExecutable = item.file?.details.isExecutable == true
            self.isOwnerOnly = item.file?.details.isOwnerOnly == true
            self.change = item.change
            self.folder = located.top == item.number ? .none : item.folder
            self.time = item.updated
        }
    }

    public var slot: Slot? { self.drive.slot }

    public func outcome(refusedFor reason: DriveRefusal) -> Outcome {
        .filesPut(self.files.map { _ in .refused(reason) })
    }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        // Each file needs its own change number, and a log entry has only a limited supply.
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
            let put = PutFile(
                file.file, .object(file.content), to: file.path, in: self.drive, by: subject,
                missingFolders: .created, precondition: file.precondition)
            let outcome = try put.withTree(in: entry) {
                try put.apply(
                    to: $0, mayBeAtomicSave: file.mayBeAtomicSave, before: file.plannedMove)
            }
            switch outcome {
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
        return .filesPut(outcomes)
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
