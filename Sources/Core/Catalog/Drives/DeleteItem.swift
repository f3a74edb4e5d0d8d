package import OrderedStorage
package import Primitives
internal import Wire

/// Moves a file or folder to the trash, from where it can be restored.
package struct DeleteItem: DriveCommand {
    package static let rules = CommandRules(tag: 68, scope: .dataGroups, proposer: .anyNode)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    /// Whether folders that were made for the path go with the last file in them.
    package let takesFolders: Bool
    /// What the client takes the item for. If it is something else by now, it stays.
    package let expected: ExpectedItem
    package let precondition: ItemPrecondition

    package init(
        _ path: ItemPath, in drive: BucketName, by subject: some SubjectConvertible,
        takesFolders: Bool = false,
        expected: ExpectedItem = .anything, precondition: ItemPrecondition = .none
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.takesFolders = takesFolders
        self.expected = expected
        self.precondition = precondition
    }

    package typealias Outcome = DriveOutcome

    package var slot: Slot? { self.drive.slot }

    package func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else { return .driveRefused(.noSuchDrive) }
        let found = try tree.view.find(self.path)
        guard let item = found.item, found.isPresent else { return .driveRefused(.noSuchItem) }
        guard item.number != .root else { return .driveRefused(.isRoot) }
        if let refusal = try tree.refusal(toTake: item, from: found.folders, by: self.subject) {
            return .driveRefused(refusal)
        }
        guard self.expected.holds(for: item), self.precondition.holds(for: item) else {
            return .driveRefused(.changed)
        }
        var (top, folders) = (item, found.folders)
        while self.takesFolders, let folder = folders.last, folder.isOnlyFor(top) {
            if try tree.isShared([folder], beyond: []) { break }
            if try tree.refusal(toTake: folder, from: folders.dropLast(), by: self.subject) != nil {
                break
            }
            top = folder
            folders.removeLast()
        }
        let deleted = try tree.delete(top, in: folders, by: self.subject.user)
        if tree.atomicSave.isRedundantBackup(top) { tree.markPurged(deleted) }
        return try tree.changed(deleted, in: folders, for: self.subject, as: .deleted)
    }
}

/// What a client that knows no folders takes an item for. Raw values never change.
package enum ExpectedItem: UInt8, CaseIterable, Sendable {
    case anything = 0
    case file = 1
    case emptyFolder = 2

    func holds(for item: Item) -> Bool {
        switch self {
        case .anything: true
        case .file: !item.isFolder
        case .emptyFolder: item.sums?.isEmpty ?? false
        }
    }
}

extension Item {
    /// Whether the folder was made for a path, and nothing else is in it.
    fileprivate func isOnlyFor(_ item: Item) -> Bool {
        guard let sums = self.sums, sums.isForPath else { return false }
        let below = item.sums.map { $0.files + $0.folders + 1 } ?? 1
        return sums.files + sums.folders == below
    }
}

extension DriveTree {
    /// Why a user may not take an item out of its folder; nil: they may. Who got a right on the item alone
    /// can change it, but not the folder.
    func refusal(
        toTake item: Item, from folders: [Item], by subject: Subject
    ) throws(StoreError) -> DriveRefusal? {
        guard let access = try self.access(of: subject, to: folders) else {
            return try self.access(of: subject, to: [item]) == nil ? .noSuchItem : .forbidden
        }
        guard access.role >= .editor else { return .forbidden }
        if case .deleted(let time, _) = item.state, !access.reaches(back: time) {
            return .noSuchItem
        }
        return nil
    }

    /// Moves an item to the trash of its folder.
    @discardableResult
    func delete(_ item: Item, in folders: [Item], by user: UserName) throws(StoreError) -> Item
    {
        self.takeOut(item, of: folders)
        var deleted = item
        deleted.state = .deleted(at: self.entry.now, by: user)
        deleted.note(self.entry.version)
        try self.write(deleted, from: item)
        self.drive.trashBytes = self.drive.trashBytes.adding(Int64(clamping: item.bytes))
        return deleted
    }
}

extension DeleteItem: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.path)
        writer.write(self.takesFolders)
        writer.write(self.expected.rawValue)
        writer.write(self.precondition)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        let drive = try BucketName(from: &reader)
        let subject = try Subject(from: &reader)
        let path = try ItemPath(from: &reader)
        self.init(
            path, in: drive, by: subject, takesFolders: try reader.readBool(),
            expected: try ExpectedItem(from: &reader),
            precondition: try ItemPrecondition(from: &reader))
    }
}

extension ExpectedItem {
    fileprivate init(from reader: inout ByteReader) throws(FormatError) {
        let at = reader.offset
        guard let item = Self(rawValue: try reader.read()) else {
            throw .invalid(field: "expected item", offset: at)
        }
        self = item
    }
}
