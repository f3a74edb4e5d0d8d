/// A command that a session or link may cause. `CommandRunner` runs it only if the subject's scope
/// allows this kind of command. `DriveView.rights` then confines it to the scope's folder.
public protocol ScopedCommand: Command, ItemLimitRefusing {
    var subject: Subject { get }

    /// Returns the command's outcome if it is refused or rolled back for `reason`.
    func outcome(refusedFor reason: DriveRefusal) -> Outcome
}

extension ScopedCommand {
    public var resultAtItemLimit: CommandResult {
        CommandResult(self.outcome(refusedFor: .limitReached))
    }

    /// Whether the scope allows the command. One that isn't listed is refused to every scope.
    private var isInScope: Bool {
        guard let role = self.subject.scope?.role else { return true }
        switch self {
        case is PutFile, is PutFiles, is OpenFileUpload, is CompleteFileUpload:
            return role != .viewer
        case is FenceWriter: return role >= .viewer
        case is CopyFile, is CreateFolder, is DeleteItem, is MoveItem, is SetFileMetadata,
            is SetProperties, is LockItem, is UnlockItem, is KeepParts, is ExtendAllowance,
            is RemoveCopy, is RevokeNestedShareLinks, is SaveText, is AdmitVisitor,
            is RearrangeItems:
            return role >= .editor
        case is SetGrant, is CreateShareLink, is ChangeShareLink, is DeleteShareLink, is PurgeItem,
            is EmptyTrash, is DeleteFileVersions:
            return role == .manager
        default: return false
        }
    }

    fileprivate var refusalByScope: CommandResult? {
        guard !self.isInScope else { return nil }
        let reason: DriveRefusal = self.subject.scope?.role == .uploader ? .noSuchItem : .forbidden
        return CommandResult(self.outcome(refusedFor: reason))
    }
}

extension Command {
    /// The result if the scope of the session or link forbids the command, and otherwise `nil`.
    public var scopeRefusal: CommandResult? { (self as? any ScopedCommand)?.refusalByScope }
}
