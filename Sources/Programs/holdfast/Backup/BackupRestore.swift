import Catalog
import DriveAccess
import FileClient
import IORuntime
import Node
import Primitives

/// Creates the users of a backup with their drives, and invites them.
struct BackupRestore {
    private let work: BackupWork
    private let source: String
    private let merges: Bool

    init(_ work: BackupWork, from source: String, merges: Bool) {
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
        let inTheWay = saved.drives.map(\.name).filter {
            owners[$0] != nil && !record.begun.contains($0)
        }
        // Every new cluster has the user admin, whose drive is empty.
        var inUse: [UserName] = []
        for name in inTheWay where !self.merges {
            if try await self.hasFiles(name, ownedBy: owners[name] ?? name) { inUse.append(name) }
        }
        guard inUse.isEmpty else {
            throw .failed(
                "the cluster has files of \(Self.list(inUse)) already. With --merge they keep their "
                    + "password and their files, and get those of the backup as well")
        }

        var totals = BackupWork.Totals()
        for name in inTheWay {
            _ = try await self.upload(name, as: owners[name] ?? name, &totals)
        }
        for entry in saved.users {
            guard let name = UserName(entry.name), !inTheWay.contains(name) else { continue }
            try await self.restore(
                name, ownedBy: owners[name], &record, &totals
            ) { () async throws(CommandError) in try await self.complete(name, entry) }
        }
        for team in saved.teams ?? [] {
            guard let name = UserName(team.name), !inTheWay.contains(name) else { continue }
            try await self.restore(
                name, isTeam: true, ownedBy: owners[name], &record, &totals
            ) { () async throws(CommandError) in try await self.complete(name, team) }
        }
        // Each of these belongs to a temporary user of its name until its files are there.
        for drive in saved.inheritedDrives {
            guard let name = UserName(drive.name), let owner = UserName(drive.owner),
                !inTheWay.contains(name)
            else { continue }
            try await self.restore(
                name, ownedBy: owners[name], &record, &totals
            ) { () async throws(CommandError) in
                try await self.handOver(name, to: owner, quotaBytes: drive.quotaBytes)
            }
        }
        return try await self.end(saved, record, totals)
    }

    /// Creates a user or team, unless an earlier run did, and uploads the drive. Calls `complete` when everything is there.
    ///
    /// - Parameter owner: of the drive; nil if there is none yet.
    private func restore(
        _ name: UserName, isTeam: Bool = false, ownedBy owner: UserName?,
        _ record: inout RestoreRecord,
        _ totals: inout BackupWork.Totals, complete: () async throws(CommandError) -> Void
    ) async throws(CommandError) {
        guard !record.finished.contains(name) else { return }
        if owner == nil {
            // Before the user exists, so that the next run knows whom it may go on with.
            record.begun.insert(name)
            try await record.write(self.work)
            guard try await self.create(name, isTeam: isTeam) else {
                record.begun.remove(name)
                totals.failures += 1
                return
            }
        }
        guard try await self.upload(name, as: owner ?? name, &totals) else {
            ErrorLine.write("\(name): not complete yet, so nobody is invited to it")
            return
        }
        try await complete()
        record.finished.insert(name)
        try await record.write(self.work)
    }

    private func end(
        _ saved: SavedUsers, _ record: RestoreRecord, _ totals: BackupWork.Totals
    ) async throws(CommandError) -> Int32 {
        let copied =
            "\(TransferText.counted(totals.files, "file")), \(TransferText.size(totals.bytes))"
        guard totals.failures == 0 else {
            ErrorLine.write(
                "not everything is restored: \(TransferText.counted(totals.failures, "failure")). "
                    + "The cluster has \(copied) of the backup; repeat the command for the others")
            return totals.exitStatus
        }
        try await record.remove(self.work)
        if !self.work.isQuiet {
            BackupWork.say(
                "everything is restored: "
                    + "\(TransferText.counted(saved.users.count, "user", "users")), "
                    + "\(TransferText.counted(saved.drives.count, "drive")), \(copied)")
        }
        return ExitStatus.done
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

    /// Returns false if the name can't be given out.
    private func create(_ name: UserName, isTeam: Bool) async throws(CommandError) -> Bool {
        do throws(OperatorError) {
            try await self.work.cluster.withAccounts {
                (accounts, deadline) async throws(AccountError) in
                if isTeam {
                    try await accounts.createTeam(
                        name, quotaBytes: nil, by: .ofOperator, deadline: deadline)
                } else {
                    try await accounts.create(
                        Accounts.NewUser(name), by: .ofOperator, deadline: deadline)
                }
            }
            return true
        } catch {
            guard case .refused(let reason) = error else { throw .failed("\(error)") }
            ErrorLine.write("\(name): \(reason)")
            return false
        }
    }

    /// Does what would be in the way before the files are there, and invites the user.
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
            try await accounts.change(name, wanted, by: .ofOperator, deadline: deadline)
            try await accounts.setQuota(
                entry.quotaBytes, of: name, by: .ofOperator, deadline: deadline)
        }
        guard !entry.disabled else {
            if !self.work.isQuiet {
                BackupWork.say("\(name) is disabled, as before, and not invited")
            }
            return
        }
        let secret = try await self.operate { (accounts, deadline) throws(AccountError) in
            try await accounts.invite(name, by: .ofOperator, deadline: deadline)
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
                team.quotaBytes, of: name, by: .ofOperator, deadline: deadline)
        }
        for member in team.members {
            guard let user = UserName(member.name), let role = DriveRole(rawValue: member.role)
            else {
                throw .failed("the backup's list of members of \(name) is damaged")
            }
            try await self.operate { (accounts, deadline) throws(AccountError) in
                try await accounts.setRole(
                    role, of: user, in: name, by: .ofOperator, deadline: deadline)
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
                quotaBytes, of: drive, by: .ofOperator, deadline: deadline)
            try await accounts.remove(drive, heir: heir, by: .ofOperator, deadline: deadline)
        }
    }

    /// Returns false if something failed.
    private func upload(
        _ drive: UserName, as owner: UserName, _ totals: inout BackupWork.Totals
    ) async throws(CommandError) -> Bool {
        let directory = BackupSave.directory(ofDrive: drive, in: self.source)
        var options = TransferOptions()
        options.skipsSame = true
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
            BackupWork.say(
                "note: the last run of holdfast backup save did not finish, so files may be missing "
                    + "or older than others")
        }
        return saved
    }
}
