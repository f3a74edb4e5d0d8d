import Primitives

/// What an agent reports to the others in its folder about contents that may move between drives.
public struct MoveReport: Equatable, Sendable {
    /// What the user has removed from files that still have it on the server.
    public var leaving: Set<Content> = []
    /// What may be leaving a file that isn't hashed yet.
    var unhashed: Set<Content> = []
    /// When each content stopped leaving. Another agent may notice its arrival only afterwards.
    var left: [Content: Instant] = [:]
    /// What has arrived from another drive, and is still protected.
    public var protected: Set<Content> = []
}
