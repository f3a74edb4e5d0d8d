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
    }

    let verb: Verb
    let drive: BucketName
    /// The item to change or copy, or the path to create.
    let path: ItemPath
    /// The destination of a move or copy, which is in the same drive.
    private(set) var target = ItemPath()
    /// The version to copy, or `nil` for the current one.
    private(set) var version: VersionID?
    /// The details that the request states, if any.
    let details: FileDetails?
    let replaces: Bool
    /// The condition on the target of a copy, or else on `path`.
    private(set) var precondition = ItemPrecondition.none
    /// The content of a `put`.
    var content: [UInt8] = []

    /// - Throws: 400 if the change is malformed.
    init(_ document: JSONBody) throws {
        guard let verb = Verb(rawValue: try document.requiredText("action")) else {
            let verbs = Verb.allCases.map(\.rawValue).joined(separator: ", ")
            throw Refusal.invalid("action", "action must be one of \(verbs)")
        }
        let file =
            switch verb {
            case .put: try FileReference(target: document, orID: "id")
            case .createFolder: try FileReference(target: document)
            case .setAttributes, .move, .copy, .delete, .restore, .purge:
                try document.file("id")
            }
        (self.verb, self.drive, self.path) = (verb, file.drive, file.path)
        self.details = try Self.details(in: document)
        self.replaces = try document.flag("replace")
        self.precondition = try self.precondition(in: document)
        if verb == .setAttributes, self.details == nil {
            throw Refusal.invalid("changes", "Specify modified_at, executable or owner_only")
        }
        guard verb == .move || verb == .copy else { return }
        let target = try FileReference(target: document, orID: "target_id")
        guard target.drive == file.drive else {
            throw Refusal.invalid(
                "parent_id", "A batch can't move or copy to another drive. Send a separate request")
        }
        self.target = target.path
        self.version = try document.text("version_id").map(VersionOperations.id)
    }

    private static func details(in document: JSONBody) throws -> FileDetails? {
        guard ["modified_at", "executable", "owner_only", "symlink"].contains(where: document.has)
        else {
            return nil
        }
        var details = FileDetails()
        details.modifiedNanoseconds = try document.time("modified_at")
        details.isExecutable = try document.choice("executable")
        details.isOwnerOnly = try document.choice("owner_only")
        details.isSymbolicLink = try document.flag("symlink")
        return details
    }

    private func precondition(in document: JSONBody) throws -> ItemPrecondition {
        var conditions: [ItemPrecondition] = []
        if try document.flag("if_absent") {
            guard [.put, .copy, .createFolder].contains(self.verb) else {
                throw Refusal.invalid(
                    "if_absent", "\(self.verb.rawValue) doesn't support if_absent")
            }
            conditions.append(.absent)
        }
        if let version = try document.text("if_version") {
            conditions.append(.version(try VersionOperations.id(version)))
        }
        if let text = try document.text("if_change") {
            guard let change = UInt128(text) else {
                throw Refusal.invalid("if_change", "if_change must be a whole number")
            }
            conditions.append(.change(VersionID(rawValue: change)))
        }
        guard conditions.count <= 1 else {
            throw Refusal.invalid("changes", "Use only one of if_absent, if_version and if_change")
        }
        var precondition = conditions.first ?? .none
        if let place = try document.document("if_at") {
            let at = try FileReference(target: place)
            guard at.drive == self.drive, at.path.names.count == 1 else {
                throw Refusal.invalid(
                    "if_at", "if_at must have a parent_id in the same drive, and a name")
            }
            precondition = .at(at.path.start, at.path.names[0], and: precondition)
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
