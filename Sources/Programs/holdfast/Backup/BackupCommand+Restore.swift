import Backup
import FileClient
import IORuntime
import Node
import Primitives
import Settings

extension BackupCommand {
    private static let progressPeriod = Duration.seconds(10)

    func restore() async throws {
        try self.refuse(["to", "keep"], operands: 2)
        guard self.options.isGiven("master-keys") else {
            throw CommandError.usage(
                "restore requires --master-keys with the old cluster's master.keys")
        }
        let directory = try self.options.clusterDirectory()
        let reader = try await self.reader()
        var totals: RestoreRun.Totals?
        try await ClusterOperator.run(clusterDirectory: directory, in: self.environment) {
            admin, _ in
            var run = RestoreRun(
                reader, into: admin.cluster, build: buildCommit, environment: self.environment)
            run.skipsDamaged = self.options.flag("skip-damaged")
            do throws(BackupError) { totals = try await self.showProgress(of: run) } catch {
                if case .restoreRefused = error { throw CommandError.failed("\(error)") }
                throw CommandError.failed("\(error); run this again to continue")
            }
        }
        if self.options.flag("skip-damaged") {
            ErrorLine.note("'holdfast backup verify' lists all chunks that any run has skipped")
        }
        guard let totals else {
            return OutputLine.write("backup \(reader.backup.name) is already restored")
        }
        OutputLine.write("restored backup \(reader.backup.name): \(Self.summary(totals))")
        OutputLine.write(Self.warning)
        guard totals.damagedChunks == 0 else {
            throw CommandError.failed(
                "\(totals.damagedChunks) damaged chunk(s) were skipped, so some files can't be "
                    + "read; 'holdfast export' lists them")
        }
    }

    private static let warning = """
        Passwords and access keys are those of the backup, also for admin. Everybody
        must sign in again; app passwords and signed URLs no longer work.
        warning: access that was revoked after the backup works again. Repeat any later
        changes to passwords, users, teams, shares, links and access keys.
        """

    private func showProgress(of run: RestoreRun) async throws(BackupError) -> RestoreRun.Totals? {
        var last = self.environment.now
        return try await run.run { totals in
            guard self.environment.now - last >= Self.progressPeriod else { return }
            last = self.environment.now
            ErrorLine.note("imported \(Self.summary(totals))")
        }
    }

    private static func summary(_ totals: RestoreRun.Totals) -> String {
        "\(totals.rows) rows, \(totals.chunks) chunks, \(TransferText.size(totals.sizeBytes))"
    }
}
