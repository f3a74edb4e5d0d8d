/// One step towards equal sides. The side in a case is the one that is changed or read.
///
/// Each operation is conditional on the state that it was planned for, and never replaces an item.
public enum Operation: Equatable, Sendable {
    case createFolder(Side)
    case move(Side, to: Place)
    /// Renames a local entry as if the user had, because another one takes precedence for its name.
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

/// What the server must check for an operation, besides the item's place or version.
public enum Condition: Equatable, Sendable {
    /// The move neither adds nor loses readers.
    case sameReaders
    case noNewReaders
    /// Nothing at or below the item has changed since the plan.
    case unchanged
    /// That move would lose no readers, so whoever reads the upload may also read it there.
    case keepsReaders(moving: EntryID, into: EntryID)
    /// The file has no share or link of its own.
    case unshared
}

/// An operation on an entry.
public struct Step: Equatable, Sendable {
    public let id: EntryID
    public let operation: Operation
    public var conditions: [Condition] = []
}

/// What can be done now.
public struct Plan: Equatable, Sendable {
    /// At most one step per entry. They may run in any order, or concurrently.
    public var steps: [Step] = []
    /// Further moves and deletions on the server, which must all take effect at once. A folder
    /// among them is created by the move into it.
    public var atomic: [Step] = []
    /// The local changes that can't be sent, because the user's access is read-only.
    public var readOnly: [EntryID] = []
    /// The moves that wait for the user.
    public var questions: [Question] = []
}
