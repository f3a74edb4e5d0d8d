import Catalog
import Formats
import FileClient
import IORuntime
import Node
import Primitives

/// Copies users and drives to a directory:
///
///     users.json    who there is
///     drives/ada/    the files of the drive ada
///     former/        what the cluster no longer has, until the copy is complete
struct BackupSave {
    private let work: BackupWork
    private let target: String

    init(_ work: BackupWork, to target: String) {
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

        var totals = BackupWork.Totals()
        for drive in saved.drives {
            try await self.save(drive.name, of: drive.owner, &totals)
        }
        let copied =
            "\(TransferText.counted(saved.users.count, "user", "users")), "
            + "\(TransferText.counted(saved.drives.count, "drive")), "
            + "\(TransferText.counted(totals.files, "file")), \(TransferText.size(totals.bytes))"
        guard totals.failures == 0 else {
            ErrorLine.write(
                "not everything is saved: \(TransferText.counted(totals.failures, "failure")). "
                    + "\(self.target) has \(copied)")
            return totals.exitStatus
        }
        try await self.removeOtherDrives(than: saved.drives.map(\.name.text))
        saved.completed = ISOTime.text(began)
        try await self.write(saved)
        if !self.work.isQuiet { BackupWork.say("everything is saved: \(copied)") }
        return ExitStatus.done
    }

    private func save(
        _ drive: UserName, of owner: UserName, _ totals: inout BackupWork.Totals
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
                "\(drive)/\(path): not saved, because its path has more than 1,024 bytes; "
                    + "give its folders shorter names")
        }
        totals.failures += unlisted.count
        let old = outdated
        try await self.work.blocking { (files) throws(FileError) in
            var isSynced = false
            for path in old where try files.kind(path) != nil {
                // The new files must survive a power cut before the former ones go.
                if !isSynced { try ProgramEnvironment.syncFileSystem(of: directory) }
                isSynced = true
                try files.removeTree(path)
            }
        }
    }

    /// Throws if the directory has anything that this cluster's backup would delete.
    private func checkTarget(is cluster: String) async throws(CommandError) {
        let (target, file) = (self.target, "\(self.target)/\(SavedUsers.fileName)")
        let (isEmpty, bytes) = try await self.work.blocking {
            (files) throws(FileError) -> (Bool, [UInt8]?) in
            try files.makeDirectory(target)
            let isThere = try files.status(file) != nil
            // A file system of its own has this folder.
            let isEmpty = try files.list(target).allSatisfy { $0 == "lost+found" }
            return (isEmpty, isThere ? try files.contents(of: file, limit: 1 << 30) : nil)
        }
        guard let bytes else {
            guard isEmpty else {
                throw .failed("\(target) has other files; choose an empty directory for the backup")
            }
            return
        }
        let there: SavedUsers
        do throws(SavedUsers.Failure) { there = try SavedUsers(bytes) } catch {
            throw .failed("\(file): \(error)")
        }
        guard there.cluster == cluster else {
            throw .failed(
                "\(target) has the backup of another cluster (\(there.cluster)); choose another "
                    + "directory")
        }
    }

    private func write(_ saved: SavedUsers) async throws(CommandError) {
        let (target, bytes) = (self.target, saved.bytes)
        try await self.work.blocking { (files) throws(FileError) in
            try ProgramEnvironment.syncFileSystem(of: target)
            try files.replace("\(target)/\(SavedUsers.fileName)", with: bytes)
        }
    }

    /// Removes the drives of users who are gone.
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
