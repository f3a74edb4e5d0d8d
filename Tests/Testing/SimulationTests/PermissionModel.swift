import Catalog

/// A reference model of who may see which items. It recomputes each result from plain dictionaries.
struct PermissionModel {
    struct Node {
        /// The parent folder's ID, or `nil` for a drive's root.
        var folder: String?
        let drive: String
        let isFolder: Bool
        var isDeleted = false
        /// The users and teams that could see this item when it or an ancestor was deleted, by the
        /// deleted item's ID.
        var witnesses: [String: Set<String>] = [:]
    }

    struct Grant: Hashable {
        let item: String
        /// A user or a team.
        let recipient: String
    }

    /// The items by ID.
    var nodes: [String: Node] = [:]
    /// The team that owns each team drive.
    var teamDrives: [String: String] = [:]
    var grants: [Grant: DriveRole] = [:]
    /// Each user's role in each team.
    var teams: [String: [String: DriveRole]] = [:]

    /// Returns the matching IDs, sorted for determinism.
    func ids(where isWanted: (Node) -> Bool) -> [String] {
        self.nodes.filter { isWanted($0.value) }.keys.sorted()
    }

    /// Returns an item and its ancestors, up to the root.
    func ancestors(from item: String) -> [String] {
        var ancestors: [String] = []
        var next: String? = item
        while let id = next {
            ancestors.append(id)
            next = self.nodes[id]?.folder
        }
        return ancestors
    }

    func isPresent(_ item: String) -> Bool {
        !self.ancestors(from: item).contains { self.nodes[$0]?.isDeleted ?? true }
    }

    /// Returns the roles granted to a user or team on an item or its ancestors.
    private func roles(of recipient: String, on item: String) -> [DriveRole] {
        self.ancestors(from: item).compactMap { self.grants[Grant(item: $0, recipient: recipient)] }
    }

    private func canSee(_ recipient: String, _ item: String) -> Bool {
        guard let drive = self.nodes[item]?.drive else { return false }
        return self.teamDrives[drive] == recipient
            || self.roles(of: recipient, on: item).contains { $0 >= .viewer }
    }

    /// Returns a user's role on an item, or `nil` if the item must be hidden from them.
    ///
    /// - Parameter memberships: The user's role in each team.
    func role(
        of user: String, in memberships: [String: DriveRole], on item: String
    ) -> DriveRole? {
        guard let node = self.nodes[item] else { return nil }
        let recipients = [user] + memberships.keys.sorted()
        for deleted in self.ancestors(from: item) where self.nodes[deleted]?.isDeleted == true {
            let witnesses = node.witnesses[deleted] ?? []
            guard recipients.contains(where: { witnesses.contains($0) && self.canSee($0, item) })
            else { return nil }
        }
        var roles = recipients.flatMap { self.roles(of: $0, on: item) }
        if let team = self.teamDrives[node.drive], let role = memberships[team] {
            roles.append(role)
        }
        return roles.filter { $0 >= .viewer }.max()
    }

    mutating func delete(_ item: String, known recipients: [String]) {
        for below in self.nodes.keys where self.ancestors(from: below).contains(item) {
            let witnesses = recipients.filter { self.canSee($0, below) }
            self.nodes[below]?.witnesses[item] = Set(witnesses)
        }
        self.nodes[item]?.isDeleted = true
    }
}
