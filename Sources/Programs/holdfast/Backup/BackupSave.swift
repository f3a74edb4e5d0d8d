import Catalog
import FileClient
import Formats
import IORuntime
import Node
import Primitives

/// Backs up users and drives to a directory:
///
///     people.json   users, teams and quotas (legacy name)
///     drives/ada/   the files of the drive ada
///     former/       files deleted from the cluster, kept until the backup is complete
struct BackupSave {
    private let work: BackupSession
    private let target: String

    init(_ work: BackupSession, to target: String) {
        self.work = work
        self.target = target
    }

    static func directory(ofDrive drive: UserName, in backup: String) -> String {
        "\(backup)/drives/\(drive)"
    }

    func run() async throws(CommandError) -> Int32 {
        let began = self.work.environment.wallClock
        var saved: SavedUsers
        do throws(OperatorError) { saved = try await self.work.cluster.savedUsers() } catch {
            throw .failed("\(error)")
        }
        try await self.checkTarget(is: saved.cluster)
        try await self.write(saved)

        var totals = BackupSession.Totals()
        for drive in saved.drives {
            try await self.save(drive.name, of: drive.owner, &totals)
        }
        let copied =
            "\(TransferText.counted(saved.users.count, "user", "users")), "
            + "\(TransferText.counted(saved.drives.count, "drive")), "
            + "\(TransferText.counted(totals.files, "file")), \(TransferText.size(totals.bytes))"
        guard totals.failures == 0 else {
            ErrorLine.write(
                "backup incomplete: \(TransferText.counted(totals.failures, "failure")); "
                    + "\(self.target) has \(copied)")
            return totals.exitStatus
        }
        try await self.removeOtherDrives(than: saved.drives.map(\.name.text))
        saved.completed = ISOTime.text(began)
        try await self.write(saved)
        if !self.work.isQuiet { BackupSession.say("backup complete: \(copied)") }
        return ExitStatus.success
    }

    private func save(
        _ drive: UserName, of owner: UserName, _ totals: inout BackupSession.Totals
    ) async throws(CommandError) {
        let directory = Self.directory(ofDrive: drive, in: self.target)
        let former = "\(self.target)/former/\(drive)"
        var outdated: [String] = []
        var listed = 0
        let isComplete = try await self.work.withDrive(
            of: owner, "\(drive): saved", adding: &totals
        ) { (client, progress, display) async throws(FileClientError) in
            outdated = try await client.mirror(
                RemotePath(bucket: drive.text), into: directory, former: former,
                progress: progress, report: display.report)
            listed = progress.counts.files
        }
        guard isComplete else { return }
        let unlisted: [String]
        do throws(OperatorError) {
            unlisted = try await self.work.cluster.unlistedFiles(
                in: drive.drive, of: owner, listed: listed)
        } catch { throw .failed("\(error)") }
        for path in unlisted {
            ErrorLine.write(
                "\(drive)/\(path): not saved: the path is longer than 1,024 bytes; shorten its "
                    + "folder names")
        }
        totals.failures += unlisted.count
        let old = outdated
        try await self.work.blocking { (files) throws(FileError) in
            var isSynced = false
            for path in old where try files.kind(path) != nil {
                // The new files must be durable before the old ones are deleted.
                if !isSynced { try ProgramEnvironment.syncFileSystem(of: directory) }
                isSynced = true
                try files.removeTree(path)
            }
        }
    }

    /// Throws unless the target is empty or a backup of this cluster, since other files would be
    /// deleted.
    private func checkTarget(is cluster: String) async throws(CommandError) {
        let (target, file) = (self.target, "\(self.target)/\(SavedUsers.fileName)")
        let (isEmpty, bytes) = try await self.work.blocking {
            (files) throws(FileError) -> (Bool, [UInt8]?) in
            try files.makeDirectory(target)
            let exists = try files.status(file) != nil
            // A dedicated file system has `lost+found`.
            let isEmpty = try files.list(target).allSatisfy { $0 == "lost+found" }
            return (isEmpty, exists ? try files.contents(of: file, limit: 1 << 30) : nil)
        }
        guard let bytes else {
            guard isEmpty else {
                throw .failed("\(target) is not empty; choose an empty directory for the backup")
            }
            return
        }
        let there: SavedUsers
        do throws(SavedUsers.Failure) { there = try SavedUsers(bytes) } catch {
            throw .failed("\(file): \(error)")
        }
        guard there.cluster == cluster else {
            throw .failed(
                "\(target) contains a backup of another cluster (\(there.cluster)); choose "
                    + "another directory")
        }
    }

    private func write(_ saved: SavedUsers) async throws(CommandError) {
        let (target, bytes) = (self.target, saved.bytes)
        try await self.work.blocking { (files) throws(FileError) in
            try ProgramEnvironment.syncFileSystem(of: target)
            try files.replace("\(target)/\(SavedUsers.fileName)", with: bytes)
        }
    }

    /// Deletes the drives that no longer exist in the cluster.
    private func removeOtherDrives(than drives: [String]) async throws(CommandError) {
        let target = self.target
        try await self.work.blocking { (files) throws(FileError) in
            try files.makeDirectory("\(target)/drives")
            for name in try files.list("\(target)/drives") where !drives.contains(name) {
                try files.removeTree("\(target)/drives/\(name)")
            }
            try files.removeTree("\(target)/former")
        }
    }
}
