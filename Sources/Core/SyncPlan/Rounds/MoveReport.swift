import Primitives

/// What an agent reports to the others in its folder about contents that may move between drives.
public struct MoveReport: Equatable, Sendable {
    /// What the user has removed from files that still have it on the server.
    public var leaving: Set<Content> = []
    /// What may be leaving a file that isn't hashed yet.
    var unhashed: Set<Content> = []
    /// When each content stopped leaving. Another agent may notice its arrival only afterwards.
    var left: [Content: Instant] = [:]
    /// The leaving contents of the files that are gone from this drive's folder, by their inodes.
    var missing: [UInt64: Content] = [:]
    /// The drive, and since when each of its items has had a leaving content. A share inside
    /// another has two agents, and what one of them sends is no move for the other.
    var drive = ""
    var items: [UInt64: Instant] = [:]
    /// What has arrived from another drive, and is still protected.
    public var protected: Set<Content> = []
}

extension MoveReport {
    /// The report of an agent that has synced nothing yet.
    public static let empty = MoveReport()
}
