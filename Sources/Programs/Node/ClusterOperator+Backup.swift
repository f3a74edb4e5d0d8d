import Catalog
import ClusterClient
import DriveAccess
import IORuntime
import Primitives

/// What a backup asks of a cluster besides the files.
extension ClusterOperator {
    /// All users and teams that were not removed, with their drives, in the order of names.
    package func savedUsers() async throws(OperatorError) -> SavedUsers {
        let users = try await self.withAccounts {
            (accounts, deadline) async throws(AccountError) in
            try await accounts.users(deadline: deadline)
        }
        let teams = try await self.withAccounts { (accounts, deadline) async throws(AccountError) in
            try await accounts.teams(deadline: deadline)
        }
        var saved = SavedUsers(of: self.clusterID)
        for user in users {
            var entry = SavedUsers.Entry(user)
            entry.quotaBytes = try await self.addDrives(of: user.name, to: &saved)
            saved.users.append(entry)
        }
        saved.teams = []
        for team in teams {
            let quota = try await self.addDrives(of: team.name, to: &saved)
            let members = team.members.map {
                SavedUsers.Member(name: $0.user.text, role: $0.role.rawValue)
            }
            saved.teams?.append(.init(name: team.name.text, members: members, quotaBytes: quota))
        }
        return saved
    }

    /// Adds an owner's further drives, and returns the quota of the drive with the owner's name.
    private func addDrives(
        of owner: UserName, to saved: inout SavedUsers
    ) async throws(OperatorError) -> UInt64? {
        let owned = try await self.ask { () async throws(ClusterError) in
            try await self.cluster.buckets(of: owner.owner, deadline: self.deadline)
        }
        for bucket in owned where bucket.isDrive && bucket.name != owner.drive {
            let quota = try await self.use(of: bucket.name, for: owner).row.quotaBytes
            saved.inheritedDrives.append(
                .init(name: bucket.name.text, owner: owner.text, quotaBytes: quota))
        }
        return try await self.use(of: owner.drive, for: owner).row.quotaBytes
    }

    private func use(
        of drive: BucketName, for owner: UserName
    ) async throws(OperatorError) -> DriveUse {
        let answer = try await self.ask { () async throws(ClusterError) in
            try await self.cluster.query(DriveQuery(drive, for: owner), deadline: self.deadline)
        }
        guard let use = answer.found else {
            throw .refused("the drive \(drive) was removed meanwhile; run the command again")
        }
        return use
    }

    package func hasFiles(
        in drive: BucketName, of owner: UserName
    ) async throws(OperatorError) -> Bool {
        let sums = try await self.use(of: drive, for: owner).root.sums
        return sums.map { !$0.isEmpty } ?? false
    }

    // MARK: Files that no listing has

    /// The paths of files that S3 can't name, because its keys have at most 1,024 bytes.
    ///
    /// - Parameter listed: how many files a listing had. If the drive has no more, no folder is read.
    package func unlistedFiles(
        in drive: BucketName, of owner: UserName, listed: Int
    ) async throws(OperatorError) -> [String] {
        let root = try await self.use(of: drive, for: owner).root
        guard let sums = root.sums, sums.files > UInt64(listed) else { return [] }
        var found: [String] = []
        var folders: [(number: ItemNumber, path: [UInt8])] = [(.root, [])]
        while let folder = folders.popLast() {
            var after: [UInt8]?
            repeat {
                let query = ChildrenQuery(
                    of: ItemPath(from: folder.number), in: drive, for: owner, after: after)
                let answer = try await self.ask { () async throws(ClusterError) in
                    try await self.cluster.query(query, deadline: self.deadline)
                }
                // It was deleted meanwhile.
                guard let page = answer.found else { break }
                for item in page.children {
                    let path = folder.path + item.name.utf8
                    if item.isFolder {
                        folders.append((item.number, path + [UInt8(ascii: "/")]))
                    } else if ObjectKey(utf8: path) == nil {
                        found.append(String(decoding: path, as: UTF8.self))
                    }
                }
                after = page.hasMore ? page.children.last?.name.key : nil
            } while after != nil
        }
        return found
    }

    // MARK: Keys

    /// Makes a key that opens the owner's drives until it is deleted, even if the owner is disabled.
    package func createBackupKey(
        for owner: UserName
    ) async throws(OperatorError) -> (id: AccessKeyID, secret: String) {
        let id = AccessKeyID.forBackup(random: self.environment.randomBytes(12))
        let secret = try await self.createAccessKey(id, for: owner.owner)
        return (id, secret)
    }

    package func deleteBackupKey(_ id: AccessKeyID) async throws(OperatorError) {
        invariant(id.isForBackup, "a backup deletes no key of others")
        _ = try await self.decide(DeleteAccessKey(id))
    }

    /// Deletes the keys that interrupted backups have left. Returns how many there were.
    package func deleteBackupKeys() async throws(OperatorError) -> Int {
        let left = try await self.keys().accessKeys.map(\.id).filter(\.isForBackup)
        for id in left { try await self.deleteBackupKey(id) }
        return left.count
    }

    // MARK: Edges

    /// The URLs of the nodes whose identities are below a cluster's directory.
    package func edges(
        clusterDirectory directory: String
    ) async throws(OperatorError) -> [String] {
        _ = try await self.nodes()
        let (removed, files) = (self.removedNodes, self.environment.files)
        let doors = try await self.environment.blocking(.disk) {
            () throws(OperatorError) -> [ShellVariables.Doors] in
            try OperatorIdentity.configurations(in: directory, files)
                .filter { !removed.contains($0.node) }
                .map { ShellVariables.Doors(edge: $0.edge, https: $0.https, admin: $0.admin) }
        }
        return doors.map(\.url)
    }
}
