import APIDocuments
import Catalog
import DriveAccess
import Formats
import Gateway
import Primitives

/// One change in a request to `/v1/batch`.
struct BatchChange: Sendable {
    enum Verb: String, CaseIterable, Sendable {
        case put
        case createFolder = "create-folder"
        case setAttributes = "set-attributes"
        case move
        /// Copies a file. Folders are copied by jobs instead, since that takes long.
        case copy
        case delete
        case restore
        case purge = "delete-permanently"

        /// The fields that have an effect, besides `action` and the conditions.
        var fields: [String] {
            let place = ["path", "parent_id", "name"]
            let attributes = ["modified_at", "executable", "owner_only", "symlink"]
            return switch self {
            case .put: ["id", "size"] + place + attributes
            case .createFolder: place
            case .setAttributes: ["id", "encoding"] + attributes
            case .move: ["id", "target_id", "replace", "new_folders"] + place
            case .copy: ["id", "target_id", "replace", "version_id"] + place + attributes
            case .delete, .restore, .purge: ["id"]
            }
        }
    }

    let verb: Verb
    let drive: BucketName
    /// The item to change or copy, or the path to create.
    var path: ItemPath
    /// The destination of a move or copy, which is in the same drive.
    private(set) var target = ItemPath()
    /// The version to copy, or `nil` for the current one.
    private(set) var version: VersionID?
    /// The details that the request states, if any.
    let details: FileDetails?
    let replaces: Bool
    /// The condition on the target of a copy, or else on `path`.
    private(set) var precondition = ItemPrecondition.none
    private(set) var readers: ReadersCondition?
    private(set) var plannedMove: PlannedMove?
    private(set) var requiresUnshared = false
    /// The content of a `put`.
    var content: [UInt8] = []

    /// Whether the change needs `FilesRequest.requireReadersFields`.
    var hasReadersField: Bool {
        self.readers != nil || self.plannedMove != nil || self.requiresUnshared
    }

    /// Whether it is a copy that must not replace a file. One does so only if the client asks for
    /// that, or names the file's state.
    var needsFreeName: Bool { self.verb == .copy && self.precondition == .none && !self.replaces }

    /// - Throws: 400 if the change is malformed.
    init(_ change: Requests.Change, isAtomic: Bool) throws {
        guard let verb = Verb(rawValue: change.action) else {
            let verbs = Verb.allCases.map(\.rawValue).joined(separator: ", ")
            throw Refusal.invalid("action", "action must be one of \(verbs)")
        }
        try Self.check(change, verb, isAtomic: isAtomic)
        let fields = verb.fields
        // Refuse a field that this action would ignore, or the client would believe that it had
        // taken effect. `precondition(in:)` checks the `if_` fields.
        for name in change.json.names ?? []
        where name != "action" && !name.hasBytePrefix("if_") && !fields.contains(name) {
            throw Refusal.invalid(name, "\(verb.rawValue) doesn't support \(name)")
        }
        let file =
            switch verb {
            case .put: try FileReference(target: change, orID: change.id, field: "id")
            case .createFolder: try FileReference(target: change)
            case .setAttributes, .move, .copy, .delete, .restore, .purge:
                try FileReference(id: change.id, field: "id")
            }
        (self.verb, self.drive, self.path) = (verb, file.drive, file.path)
        self.details = try Self.details(in: change)
        self.replaces = change.replace == true
        self.precondition = try self.precondition(in: change)
        try self.readReadersFields(in: change)
        if verb == .setAttributes, self.details == nil {
            throw Refusal.invalid(
                "changes", "Specify modified_at, executable, owner_only or encoding")
        }
        guard verb == .move || verb == .copy else { return }
        let target = try FileReference(target: change, orID: change.targetID, field: "target_id")
        guard target.drive == file.drive else {
            throw Refusal.invalid(
                "parent_id", "A batch can't move or copy to another drive. Send a separate request")
        }
        self.target = target.path
        if let names = change.newFolders {
            let folders = try names.map { try ItemName($0, field: "new_folders") }
            self.target = ItemPath(from: target.path.start, folders + target.path.names)
        }
        self.version = try change.versionID.map(VersionOperations.id)
    }

    /// Returns the command for a new folder, a move, a copy or a deletion.
    func command(by subject: Subject) -> ChangeItems.Change {
        switch self.verb {
        case .createFolder:
            return .createFolder(CreateFolder(self.path, in: self.drive, by: subject))
        case .move:
            // Without a condition, a move that races with a deletion would undo it.
            return .move(
                MoveItem(
                    self.path, to: self.target, in: self.drive, by: subject,
                    replaces: self.replaces,
                    precondition: self.precondition == .none ? .present : self.precondition,
                    readers: self.readers))
        case .copy:
            return .copy(
                CopyFile(
                    self.path, version: self.version, to: self.target, in: self.drive, by: subject,
                    precondition: self.needsFreeName ? .absent : self.precondition,
                    details: self.details, plannedMove: self.plannedMove))
        case .delete:
            return .delete(
                DeleteItem(
                    self.path, in: self.drive, by: subject, precondition: self.precondition,
                    requiresUnshared: self.requiresUnshared))
        case .put, .setAttributes, .restore, .purge:
            brokenInvariant("this action isn't part of a ChangeItems")
        }
    }

    /// Refuses what only an atomic batch can have, or what only another batch can.
    private static func check(_ change: Requests.Change, _ verb: Verb, isAtomic: Bool) throws {
        guard isAtomic else {
            return try RequestValue.refuse(change.newFolders, "new_folders", "without atomic")
        }
        guard verb == .move || verb == .delete else {
            throw Refusal.invalid("action", "In an atomic batch, action must be move or delete")
        }
        try RequestValue.refuse(change.path, "path", "in an atomic batch")
        try RequestValue.refuse(change.targetID, "target_id", "in an atomic batch")
        try RequestValue.refuse(change.replace, "replace", "in an atomic batch")
    }

    private mutating func readReadersFields(in change: Requests.Change) throws {
        let reason = "with \(self.verb.rawValue)"
        if self.verb != .move { try RequestValue.refuse(change.ifReaders, "if_readers", reason) }
        if self.verb != .delete {
            try RequestValue.refuse(change.ifUnshared, "if_unshared", reason)
        }
        if self.verb != .put, self.verb != .copy {
            try RequestValue.refuse(change.ifMoveKeepsReaders, "if_move_keeps_readers", reason)
        }
        // The file that is replaced may have shares of its own.
        if self.replaces { try RequestValue.refuse(change.ifReaders, "if_readers", "with replace") }
        let drive = self.drive
        self.readers = try change.ifReaders.map { try ReadersCondition(field: $0) }
        self.plannedMove = try change.ifMoveKeepsReaders.map { try PlannedMove($0, in: drive) }
        self.requiresUnshared = change.ifUnshared == true
    }

    private static func details(in change: Requests.Change) throws -> FileDetails? {
        let flag = change.executable ?? change.ownerOnly ?? change.symlink
        guard change.modifiedAt != nil || change.encoding != nil || flag != nil else { return nil }
        var details = FileDetails()
        details.modifiedNanoseconds = try RequestValue.time(change.modifiedAt, "modified_at")
        details.isExecutable = change.executable
        details.isOwnerOnly = change.ownerOnly
        details.isSymbolicLink = change.symlink == true
        details.encoding = try RequestValue.encoding(change.encoding).map {
            ChosenEncoding($0.name)
        }
        return details
    }

    private func precondition(in change: Requests.Change) throws -> ItemPrecondition {
        var conditions: [ItemPrecondition] = []
        if change.ifAbsent == true {
            guard [.put, .copy, .createFolder].contains(self.verb) else {
                throw Refusal.invalid(
                    "if_absent", "\(self.verb.rawValue) doesn't support if_absent")
            }
            conditions.append(.absent)
        }
        if let version = change.ifVersion {
            conditions.append(.version(try VersionOperations.id(version)))
        }
        if let text = change.ifChange {
            guard let change = UInt128(text) else {
                throw Refusal.invalid("if_change", "if_change must be a whole number")
            }
            conditions.append(.change(VersionID(rawValue: change)))
        }
        guard conditions.count <= 1 else {
            throw Refusal.invalid("changes", "Use only one of if_absent, if_version and if_change")
        }
        var precondition = conditions.first ?? .none
        if let place = change.ifAt {
            let folder = try FileReference(id: place.parentID, field: "parent_id")
            guard folder.drive == self.drive else {
                throw Refusal.invalid(
                    "if_at", "if_at must have a parent_id in the same drive, and a name")
            }
            precondition = try .at(
                folder.path.start, ItemName(place.name, field: "name"), and: precondition)
        }
        // A condition must never be dropped silently.
        guard
            precondition == .none || precondition == .absent
                || ![.createFolder, .restore, .purge].contains(self.verb)
        else {
            throw Refusal.invalid("changes", "\(self.verb.rawValue) doesn't support this condition")
        }
        return precondition
    }
}
