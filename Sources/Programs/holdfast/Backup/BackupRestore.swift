import Catalog
import DriveAccess
import FileClient
import IORuntime
import Node
import Primitives

/// Recreates the users, teams and drives of a backup, and invites the users.
struct BackupRestore {
    private let work: BackupSession
    private let source: String
    private let merges: Bool

    init(_ work: BackupSession, from source: String, merges: Bool) {
        self.work = work
        self.source = source
        self.merges = merges
    }

    func run() async throws(CommandError) -> Int32 {
        let saved = try await self.saved()
        var record = try await RestoreRecord.read(of: saved.cluster, self.work)
        let present: SavedUsers
        do throws(OperatorError) { present = try await self.work.cluster.savedUsers() } catch {
            throw .failed("\(error)")
        }
        let owners = Dictionary(uniqueKeysWithValues: present.drives.map { ($0.name, $0.owner) })
        let existing = saved.drives.map(\.name).filter {
            owners[$0] != nil && !record.begun.contains($0)
        }
        // Empty drives don't conflict. Every new cluster has one, for the user admin.
        var inUse: [UserName] = []
        for name in existing where !self.merges {
            if try await self.hasFiles(name, ownedBy: owners[name] ?? name) { inUse.append(name) }
        }
        guard inUse.isEmpty else {
            throw .failed(
                "these drives already have files: \(Self.list(inUse)). Pass --merge to add the "
                    + "backup's files to them; their owners keep their passwords")
        }

        var totals = BackupSession.Totals()
        for name in existing {
            _ = try await self.upload(name, as: owners[name] ?? name, &totals)
        }
        for entry in saved.users {
            guard let name = UserName(entry.name), !existing.contains(name) else { continue }
            try await self.restore(
                name, ownedBy: owners[name], &record, &totals
            ) { () async throws(CommandError) in try await self.complete(name, entry) }
        }
        for team in saved.teams ?? [] {
            guard let name = UserName(team.name), !existing.contains(name) else { continue }
            try await self.restore(
                name, isTeam: true, ownedBy: owners[name], &record, &totals
            ) { () async throws(CommandError) in try await self.complete(name, team) }
        }
        // Each inherited drive belongs to a temporary user of the same name until it is uploaded.
        for drive in saved.inheritedDrives {
            guard let name = UserName(drive.name), let owner = UserName(drive.owner),
                !existing.contains(name)
            else { continue }
            try await self.restore(
                name, ownedBy: owners[name], &record, &totals
            ) { () async throws(CommandError) in
                try await self.handOver(name, to: owner, quotaBytes: drive.quotaBytes)
            }
        }
        return try await self.end(saved, record, totals)
    }

    /// Creates a user or team unless an earlier run did, uploads the drive, and calls `complete` if
    /// every file succeeded.
    ///
    /// - Parameter owner: The drive's current owner, or `nil` if the drive doesn't exist yet.
    private func restore(
        _ name: UserName, isTeam: Bool = false, ownedBy owner: UserName?,
        _ record: inout RestoreRecord,
        _ totals: inout BackupSession.Totals, complete: () async throws(CommandError) -> Void
    ) async throws(CommandError) {
        guard !record.finished.contains(name) else { return }
        if owner == nil {
            // Recorded before the user is created, so that the next run knows the user is ours.
            record.begun.insert(name)
            try await record.write(self.work)
            guard try await self.create(name, isTeam: isTeam) else {
                record.begun.remove(name)
                totals.failures += 1
                return
            }
        }
        guard try await self.upload(name, as: owner ?? name, &totals) else {
            ErrorLine.write("\(name): restore incomplete, so no invitation was created")
            return
        }
        try await complete()
        record.finished.insert(name)
        try await record.write(self.work)
    }

    private func end(
        _ saved: SavedUsers, _ record: RestoreRecord, _ totals: BackupSession.Totals
    ) async throws(CommandError) -> Int32 {
        let copied =
            "\(TransferText.counted(totals.files, "file")), \(TransferText.size(totals.bytes))"
        guard totals.failures == 0 else {
            ErrorLine.write(
                "restore incomplete: \(TransferText.counted(totals.failures, "failure")); "
                    + "restored \(copied). Run the command again to retry")
            return totals.exitStatus
        }
        try await record.remove(self.work)
        if !self.work.isQuiet {
            BackupSession.say(
                "restore complete: \(TransferText.counted(saved.users.count, "user", "users")), "
                    + "\(TransferText.counted(saved.drives.count, "drive")), \(copied)")
        }
        return ExitStatus.success
    }

    private func hasFiles(
        _ drive: UserName, ownedBy owner: UserName
    ) async throws(CommandError) -> Bool {
        do throws(OperatorError) {
            return try await self.work.cluster.hasFiles(in: drive.drive, of: owner)
        } catch { throw .failed("\(error)") }
    }

    private static func list(_ names: [UserName]) -> String {
        let shown = names.prefix(5).map(\.text).joined(separator: ", ")
        return names.count > 5 ? "\(shown) and \(names.count - 5) more" : shown
    }

    // MARK: Users

    /// Creates a user or team. Returns `false` if the cluster refuses the name.
    private func create(_ name: UserName, isTeam: Bool) async throws(CommandError) -> Bool {
        do throws(OperatorError) {
            try await self.work.cluster.withAccounts {
                (accounts, deadline) async throws(AccountError) in
                if isTeam {
                    try await accounts.createTeam(
                        name, quotaBytes: nil, by: .clusterOperator, deadline: deadline)
                } else {
                    try await accounts.create(
                        Accounts.NewUser(name), by: .clusterOperator, deadline: deadline)
                }
            }
            return true
        } catch {
            guard case .refused(let reason) = error else { throw .failed("\(error)") }
            ErrorLine.write("\(name): \(reason)")
            return false
        }
    }

    /// Applies the settings that could have blocked the upload, and invites the user.
    private func complete(
        _ name: UserName, _ entry: SavedUsers.Entry
    ) async throws(CommandError) {
        var changes = UserChanges()
        changes.isAdministrator = entry.administrator
        changes.isDisabled = entry.disabled
        changes.mayCreateBuckets = entry.mayCreateBuckets
        changes.displayName = entry.displayName
        changes.email = entry.email
        let wanted = changes
        try await self.operate { (accounts, deadline) throws(AccountError) in
            try await accounts.change(name, wanted, by: .clusterOperator, deadline: deadline)
            try await accounts.setQuota(
                entry.quotaBytes, of: name, by: .clusterOperator, deadline: deadline)
        }
        guard !entry.disabled else {
            if !self.work.isQuiet {
                BackupSession.say("\(name) is disabled and wasn't invited")
            }
            return
        }
        let secret = try await self.operate { (accounts, deadline) throws(AccountError) in
            try await accounts.invite(name, by: .clusterOperator, deadline: deadline)
        }
        let edges: [String]
        do throws(OperatorError) {
            edges = try await self.work.cluster.edges(clusterDirectory: self.work.clusterDirectory)
        } catch { throw .failed("\(error)") }
        let line = UserCommand.invitation(of: name, secret, at: edges.first ?? "")
        Terminal.write(line, to: .output)
    }

    private func complete(_ name: UserName, _ team: SavedUsers.TeamEntry)
        async throws(CommandError)
    {
        try await self.operate { (accounts, deadline) throws(AccountError) in
            try await accounts.setQuota(
                team.quotaBytes, of: name, by: .clusterOperator, deadline: deadline)
        }
        for member in team.members {
            guard let user = UserName(member.name), let role = DriveRole(rawValue: member.role)
            else {
                throw .failed("the backup's member list for team \(name) is corrupt")
            }
            try await self.operate { (accounts, deadline) throws(AccountError) in
                try await accounts.setRole(
                    role, of: user, in: name, by: .clusterOperator, deadline: deadline)
            }
        }
    }

    private func operate<Value>(
        _ work: (Accounts, Instant) async throws(AccountError) -> Value
    ) async throws(CommandError) -> Value {
        do throws(OperatorError) { return try await self.work.cluster.withAccounts(work) } catch {
            throw .failed("\(error)")
        }
    }

    // MARK: Drives

    private func handOver(
        _ drive: UserName, to heir: UserName, quotaBytes: UInt64?
    ) async throws(CommandError) {
        try await self.operate { (accounts, deadline) throws(AccountError) in
            try await accounts.setQuota(
                quotaBytes, of: drive, by: .clusterOperator, deadline: deadline)
            try await accounts.remove(drive, heir: heir, by: .clusterOperator, deadline: deadline)
        }
    }

    /// Uploads a drive's files. Returns `false` if any failed.
    private func upload(
        _ drive: UserName, as owner: UserName, _ totals: inout BackupSession.Totals
    ) async throws(CommandError) -> Bool {
        let directory = BackupSave.directory(ofDrive: drive, in: self.source)
        var options = TransferOptions()
        options.skipsUnchanged = true
        options.keepsTimes = true
        options.keepsFolders = true
        let chosen = options
        return try await self.work.withDrive(
            of: owner, "\(drive): restored", adding: &totals
        ) { (client, progress, display) async throws(FileClientError) in
            try await client.put(
                [directory], to: RemotePath(bucket: drive.text), options: chosen,
                progress: progress, report: display.report)
        }
    }

    private func saved() async throws(CommandError) -> SavedUsers {
        let path = "\(self.source)/\(SavedUsers.fileName)"
        let bytes = try await self.work.blocking { (files) throws(FileError) in
            try files.contents(of: path, limit: 1 << 30)
        }
        let saved: SavedUsers
        do throws(SavedUsers.Failure) { saved = try SavedUsers(bytes) } catch {
            throw .failed("\(path): \(error)")
        }
        if saved.completed == nil {
            BackupSession.say(
                "warning: the last backup didn't finish, so files may be missing or out of date")
        }
        return saved
    }
}
