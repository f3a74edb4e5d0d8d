/// The roles of a node. Raw values and names never change.
public struct NodeRoles: OptionSet, Hashable, Sendable {
    public let rawValue: UInt8
    public init(rawValue: UInt8) { self.rawValue = rawValue }

    public static let meta = NodeRoles(rawValue: 1)
    public static let store = NodeRoles(rawValue: 2)
    public static let edge = NodeRoles(rawValue: 4)
    /// An untrusted node near users, which is only an HTTP client of the edges. It has no other
    /// role.
    public static let cache = NodeRoles(rawValue: 8)
    /// All roles that one node can have together.
    public static let all: NodeRoles = [.meta, .store, .edge]

    private static let named: [(name: String, role: NodeRoles)] = [
        ("meta", .meta), ("store", .store), ("edge", .edge), ("cache", .cache),
    ]

    /// Whether one node can have these roles.
    public var isValid: Bool { self == .cache || Self.all.isSuperset(of: self) }

    /// The roles' names, in a fixed order.
    public var names: [String] { Self.named.filter { self.contains($0.role) }.map(\.name) }

    /// Parses role names. Fails if there is none, one is unknown, or they can't be combined.
    public init?(names: [some StringProtocol]) {
        var roles = NodeRoles()
        for name in names {
            guard let known = Self.named.first(where: { $0.name == name }) else { return nil }
            roles.insert(known.role)
        }
        guard !roles.isEmpty, roles.isValid else { return nil }
        self = roles
    }
}
