/// The party that work is charged to.
///
/// Tenants get equal shares of a resource, and a tenant's divisions get equal parts of its share.
/// More sessions, keys, links or addresses therefore buy no more service.
public struct Tenant: Hashable, Sendable {
    /// The tenant's name, then those of its divisions from the outermost in. Never empty.
    public let path: [String]
    /// The hash of `path`, since each step looks up and compares tenants. It differs between
    /// processes, so that clients can't choose names that collide.
    private let digest: Int
    let isUnauthenticated: Bool

    /// Creates a tenant from its `path`. An empty one means `system`.
    public init(path: [String]) {
        let names: [String] = path.isEmpty ? ["(system)"] : path
        self.path = names
        self.digest = names.hashValue
        self.isUnauthenticated = names[0] == Self.unauthenticatedName
    }

    public static func == (a: Tenant, b: Tenant) -> Bool {
        a.digest == b.digest && a.path == b.path
    }

    public func hash(into hasher: inout Hasher) { hasher.combine(self.digest) }

    /// The name that operators see. Names in parentheses can't be usernames.
    public var name: String { self.path[0] }

    private static let unauthenticatedName = "(unauthenticated)"

    /// The cluster's own work, operators, and the rechecks of running requests.
    public static let system = Tenant(path: [])

    /// A user, or the owner of an access key, with all their credentials.
    public static func user(_ name: String) -> Tenant { Tenant(path: [name]) }

    /// Anonymous access to an owner's files, which can't use up the owner's own share.
    ///
    /// - Parameters:
    ///   - link: Identifies the share link or signing key. It must not be a secret.
    ///   - cacheNode: The cache node that relays the request, which may state any address.
    public static func anonymous(
        of owner: String, link: String, cacheNode: String?, address: String
    ) -> Tenant {
        Tenant(path: ["\(owner) (anonymous)", link, cacheNode ?? "", ClientNetwork(address).text])
    }

    /// All work before authentication, divided by network: IPv6 by /48, then by /64.
    ///
    /// - Parameter cacheNode: The cache node that relays the request. It counts as one network.
    public static func unauthenticated(from address: String, cacheNode: String? = nil) -> Tenant {
        let network = ClientNetwork(address)
        return Tenant(path: [Self.unauthenticatedName, cacheNode ?? network.site, network.text])
    }

    /// Returns the tenant of another client that uses the same credential.
    public func at(_ address: String) -> Tenant {
        guard self.path.count > 1 else { return self }
        let network = ClientNetwork(address).text
        // Tenants that share their array are compared without looking at the names.
        if self.path[self.path.count - 1] == network { return self }
        var path = self.path
        path[path.count - 1] = network
        return Tenant(path: path)
    }
}
