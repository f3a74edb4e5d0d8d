import Backup
import FileClient
import IORuntime
import Node
import Primitives
import Settings

extension BackupCommand {
    private static let progressPeriod = Duration.seconds(10)

    static func restore(_ call: Invocation) async throws {
        let reader = try await Self.reader(call)
        let admin = try await call.cluster()
        var run = RestoreRun(
            reader, into: admin.cluster, build: buildCommit, environment: call.environment)
        run.skipsDamaged = call.options.flag("skip-damaged")
        let totals: RestoreRun.Totals?
        do throws(BackupError) { totals = try await Self.showProgress(of: run, call) } catch {
            if case .restoreRefused = error { throw error }
            throw CommandError.failed("\(error); run this again to continue")
        }
        if call.options.flag("skip-damaged") {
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

    private static func showProgress(
        of run: RestoreRun, _ call: Invocation
    ) async throws(BackupError) -> RestoreRun.Totals? {
        var last = call.environment.now
        return try await run.run { totals in
            guard call.environment.now - last >= Self.progressPeriod else { return }
            last = call.environment.now
            ErrorLine.note("imported \(Self.summary(totals))")
        }
    }

    private static func summary(_ totals: RestoreRun.Totals) -> String {
        "\(totals.rows) rows, \(totals.chunks) chunks, \(TransferText.size(totals.sizeBytes))"
    }
}
