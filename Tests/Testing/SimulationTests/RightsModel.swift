import Catalog

/// Says who may see which items of a few drives. It works this out from plain dictionaries for each question.
struct RightsModel {
    struct Node {
        /// The id of the folder; nil for the root of a drive.
        var folder: String?
        let drive: String
        let isFolder: Bool
        var isDeleted = false
        /// Who could see the item when it was deleted, or a folder above it, by the id of what was deleted.
        var witnesses: [String: Set<String>] = [:]
    }

    struct Grant: Hashable {
        let item: String
        /// A user or a team.
        let recipient: String
    }

    /// By their ids.
    var nodes: [String: Node] = [:]
    /// The team that a drive belongs to.
    var teamDrives: [String: String] = [:]
    var grants: [Grant: DriveRole] = [:]
    /// The roles of users in teams.
    var teams: [String: [String: DriveRole]] = [:]

    /// In order, so that a seed always draws the same.
    func ids(where isWanted: (Node) -> Bool) -> [String] {
        self.nodes.filter { isWanted($0.value) }.keys.sorted()
    }

    /// The item, and the folders above it up to the root.
    func line(from item: String) -> [String] {
        var line: [String] = []
        var next: String? = item
        while let id = next {
            line.append(id)
            next = self.nodes[id]?.folder
        }
        return line
    }

    func isPresent(_ item: String) -> Bool {
        !self.line(from: item).contains { self.nodes[$0]?.isDeleted ?? true }
    }

    /// The roles that a user or a team has on an item itself or on a folder above it.
    private func roles(of recipient: String, on item: String) -> [DriveRole] {
        self.line(from: item).compactMap { self.grants[Grant(item: $0, recipient: recipient)] }
    }

    private func canSee(_ recipient: String, _ item: String) -> Bool {
        guard let drive = self.nodes[item]?.drive else { return false }
        return self.teamDrives[drive] == recipient
            || self.roles(of: recipient, on: item).contains { $0 >= .viewer }
    }

    /// The role that an edge may state for an item. Nil: the user may not know that there is one.
    ///
    /// - Parameter memberships: the roles of the user in teams.
    func role(
        of user: String, in memberships: [String: DriveRole], on item: String
    ) -> DriveRole? {
        guard let node = self.nodes[item] else { return nil }
        let recipients = [user] + memberships.keys.sorted()
        for deleted in self.line(from: item) where self.nodes[deleted]?.isDeleted == true {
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
        for below in self.nodes.keys where self.line(from: below).contains(item) {
            let witnesses = recipients.filter { self.canSee($0, below) }
            self.nodes[below]?.witnesses[item] = Set(witnesses)
        }
        self.nodes[item]?.isDeleted = true
    }
}
