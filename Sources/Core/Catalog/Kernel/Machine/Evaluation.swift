/// What the leader gets from evaluating commands.
public struct Evaluation: Equatable, Sendable {
    public let entry: RowEntry
    /// The encoded entry.
    public let payload: [UInt8]
    /// One result per evaluated command, in order. They hold only once the entry is committed.
    public let results: [CommandResult]
    /// The rows that each command read and wrote, even if it was refused or rolled back.
    public let rowCounts: [Int]
    /// The number of duplicate commands, whose results came from their command streams.
    public let duplicateCommands: Int
}
