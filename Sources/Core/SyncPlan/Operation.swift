/// One step towards equal sides. The side in a case is the one that is changed or read.
///
/// Each operation is conditional on the state that it was planned for, and never replaces an item.
public enum Operation: Equatable, Sendable {
    case createFolder(Side)
    case move(Side, to: Place)
    /// Renames a local entry as if the user had: because another one takes precedence for its name,
    /// or to take back a crossed move.
    case renameAside(to: Place)
    /// Deletes a file, a remote folder with its contents, or an empty local folder.
    case delete(Side)
    case setAttributes(Side, to: NodeAttributes)
    case upload
    /// `keepsLocal` turns the local file into a conflict copy instead of discarding it.
    case download(keepsLocal: Bool)
    /// Keeps the remote version as a conflict copy, so that the local edit may replace it.
    case copyRemote(to: Place)
    case hash(Side)
    /// Looks for the local content and unconfirmed uploads among the remote versions, to rule out a
    /// false conflict.
    case checkHistory
}

/// An operation on an entry.
public struct Step: Equatable, Sendable {
    public let id: EntryID
    public let operation: Operation
}

/// What can be done now.
public struct Plan: Equatable, Sendable {
    /// At most one step per entry. They may run in any order, or concurrently.
    public var steps: [Step] = []
    /// The local changes that can't be sent, because the user's access is read-only.
    public var readOnly: [EntryID] = []
    /// The folders whose move waits for the user, because they have content that the disk lacks.
    public var heldMoves: [EntryID] = []
}
