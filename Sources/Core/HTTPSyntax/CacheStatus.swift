/// The value of a `Cache-Status` header: how a cache handled a request (RFC 9211).
public enum CacheStatus: Equatable, Sendable, CustomStringConvertible {
    /// Where the first bytes of the content were cached.
    public enum Tier: String, Sendable { case memory, disk }

    /// The cache asked nobody.
    case hit(Tier)
    /// The cache had the content, but asked whether it may serve it.
    case validated(Tier)
    /// The cache was allowed to serve the content, but had to fetch it.
    case partial
    /// The cache had nothing for this request.
    case miss
    /// The response is not cacheable.
    case bypass

    public var description: String {
        switch self {
        case .hit(.memory): "Holdfast; hit; detail=memory"
        case .hit(.disk): "Holdfast; hit; detail=disk"
        case .validated(.memory): "Holdfast; fwd=stale; detail=memory"
        case .validated(.disk): "Holdfast; fwd=stale; detail=disk"
        case .partial: "Holdfast; fwd=partial"
        case .miss: "Holdfast; fwd=uri-miss"
        case .bypass: "Holdfast; fwd=bypass"
        }
    }
}
