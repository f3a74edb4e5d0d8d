/// What tenants wait for. The raw values are labels of metrics.
public enum SharedResource: String, CaseIterable, Sendable {
    case commands
    case queries
    case searches
    case thumbnails
    case compression
    case passwords
    case handshakes
    case connections
    /// A cache node's connections to its edge.
    case originConnections = "origin_connections"
    case uploadMemory = "upload_memory"
    case requestMemory = "request_memory"
    case readMemory = "read_memory"
    case discardedUploads = "discarded_uploads"
    /// The write queues of the stores.
    case stores
    /// The members of the channels in which editors exchange their changes.
    case relay
}

/// A tenant has waited for its share of a resource in vain. The work was not done.
public struct OverloadError: Error, Equatable, Sendable {
    public let resource: SharedResource

    public init(_ resource: SharedResource) { self.resource = resource }
}

/// What happened to a demand on a resource.
public enum UsageEvent: Equatable, Sendable {
    /// The cost is in the resource's own unit: rows, bytes or a fixed weight.
    case used(cost: Int)
    /// The demand was queued for this long, whatever came of it.
    case waited(Duration)
    case refused
}

/// Records the use of shared resources for the operator.
public protocol UsageMeter: Sendable {
    func record(_ event: UsageEvent, of resource: SharedResource, by tenant: Tenant)
    /// Counts finished requests, and bytes of bodies in either direction.
    func record(requests: UInt64, bytes: UInt64, by tenant: Tenant)
}
