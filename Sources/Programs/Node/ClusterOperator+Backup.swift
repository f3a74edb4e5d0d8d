import Catalog
import ClusterClient
import DriveAccess
import IORuntime
import Primitives

/// The metadata operations that backup and restore need.
extension ClusterOperator {
    /// Returns all existing users and teams with their drives, sorted by name.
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

    /// Adds an owner's additional drives to `saved`, and returns the quota of their primary drive.
    private func addDrives(
        of owner: UserName, to saved: inout SavedUsers
    ) async throws(OperatorError) -> UInt64? {
        let owned = try await self.mappingErrors { () async throws(ClusterError) in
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
    ) async throws(OperatorError) -> DriveUsage {
        let answer = try await self.mappingErrors { () async throws(ClusterError) in
            try await self.cluster.query(DriveQuery(drive, for: owner), deadline: self.deadline)
        }
        guard let use = answer.found else {
            throw .refused("drive \(drive) was deleted during the backup; run the command again")
        }
        return use
    }

    package func hasFiles(
        in drive: BucketName, of owner: UserName
    ) async throws(OperatorError) -> Bool {
        let sums = try await self.use(of: drive, for: owner).root.sums
        return sums.map { !$0.isEmpty } ?? false
    }

    // MARK: Files that S3 can't list

    /// Returns the paths of files that an S3 listing omits because they exceed 1,024 bytes.
    ///
    /// - Parameter listed: The number of files in the listing. If the drive has no more than that,
    ///   no folder is read.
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
                let answer = try await self.mappingErrors { () async throws(ClusterError) in
                    try await self.cluster.query(query, deadline: self.deadline)
                }
                // The folder was deleted concurrently.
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

    /// Creates a key that can access the owner's drives until it is deleted, even if the owner is
    /// disabled.
    package func createBackupKey(
        for owner: UserName
    ) async throws(OperatorError) -> (id: AccessKeyID, secret: String) {
        let id = AccessKeyID.forBackup(random: self.environment.randomBytes(12))
        let secret = try await self.createAccessKey(id, for: owner.owner)
        return (id, secret)
    }

    package func deleteBackupKey(_ id: AccessKeyID) async throws(OperatorError) {
        invariant(id.isForBackup, "a backup deletes only its own keys")
        _ = try await self.submit(DeleteAccessKey(id))
    }

    /// Deletes the keys left by interrupted backups, and returns their number.
    package func deleteBackupKeys() async throws(OperatorError) -> Int {
        let left = try await self.keys().accessKeys.map(\.id).filter(\.isForBackup)
        for id in left { try await self.deleteBackupKey(id) }
        return left.count
    }

    // MARK: Edges

    /// Returns the edge URLs of the nodes in a cluster directory, except removed nodes.
    package func edges(
        clusterDirectory directory: String
    ) async throws(OperatorError) -> [String] {
        _ = try await self.nodes()
        let (removed, files) = (self.removedNodes, self.environment.files)
        let listeners = try await self.environment.blocking(.disk) {
            () throws(OperatorError) -> [ShellVariables.Listeners] in
            try OperatorIdentity.configurations(in: directory, files)
                .filter { $0.roles.contains(.edge) && !removed.contains($0.node) }
                .map { ShellVariables.Listeners($0) }
        }
        return listeners.map(\.url)
    }
}
