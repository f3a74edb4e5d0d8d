/// The encrypted frames of a chunk that is to be stored.
public enum ChunkBody: Sendable {
    case pieces([[UInt8]])
    /// Frames that already lie where their record needs them, and so are written without a copy.
    case aligned(AlignedBody)

    /// Smaller records go through the page cache, which coalesces them until the sync.
    public static let minDirectBytes = 128 << 10

    /// The frames as arrays, for which an aligned body is copied.
    public var pieces: [[UInt8]] {
        switch self {
        case .pieces(let pieces): pieces
        case .aligned(let body): withExtendedLifetime(body) { [[UInt8](body.bytes)] }
        }
    }

    public var sizeBytes: Int {
        switch self {
        case .pieces(let pieces): pieces.reduce(0) { $0 + $1.count }
        case .aligned(let body): body.bytes.count
        }
    }
}
