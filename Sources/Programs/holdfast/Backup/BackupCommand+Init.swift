import Backup
import Catalog
import ClusterClient
import DriveAccess
import IORuntime
import Node
import Primitives
import Settings

// `holdfast backup init`: ends with a schedule whose backups have been opened without the cluster's
// own keys. Each step can be repeated, so an interrupted run is just started again.
extension BackupCommand {
    private static let typingAttempts = 3

    static func setUp(_ call: Invocation) async throws {
        let location = try await BackupOptions.location("to", call.options, call.environment)
        let seconds = try call.settings.seconds("interval", in: 1...366 * 86_400)
        // A destination in HOLDFAST_BACKUP_TO has its schedule in the node's settings.
        let isStored =
            call.options.isGiven("to") || ProgramEnvironment.variables["HOLDFAST_BACKUP_TO"] == nil
        guard isStored || seconds == nil else {
            throw CommandError.option("interval", requires: "--to")
        }
        var fields = isStored ? try location.configuration() : [:]
        if let problem = ConfigSection.backup.problem(with: fields) { throw problem }
        let given = try await BackupOptions.recoveryKey(call.options, call.environment)
        let admin = try await call.cluster()
        var run = try await Self.creatingRun(call)
        let state = try await run.clusterState()
        guard state.hasRecoveryKeys else {
            throw CommandError.failed("run holdfast upgrade confirm first", code: .refused)
        }
        let known = call.options.flag("new-key") ? nil : state.status?.recoveryKey
        let (new, typed) = try await Self.chooseKey(given: given, known: known, call)
        (run.newRecoveryKey, run.isRecoveryKeyTyped) = (new?.recipient, typed != nil)

        let stored = try await admin.withAccounts { try await $0.config()[.backup] }
        let interval = seconds ?? Int64(stored.number("interval_seconds") ?? 0)
        let created = try await run.create(interval: isStored ? .seconds(interval) : nil)
        fields["interval_seconds"] = "\(interval)"
        if isStored { try await admin.withAccounts { try await $0.change(.backup, fields) } }
        try await Self.report(created, of: run)
        try await run.tryRestore(of: created.backup, with: typed)
        OutputLine.write("all of it opens" + (typed == nil ? "" : " with the recovery key alone"))
        Results.write(json: [
            "backup": created.backup.name, "recoveryKey": given == nil ? new?.text : nil,
            "recoveryKeyTried": typed != nil,
        ])
        try await Self.checkSchedule(admin)
        if isStored {
            OutputLine.write(
                "backing up to \(location.text) every \(DurationText.format(interval))")
        }
        if call.options.flag("new-key"), state.status?.recoveryKey != nil {
            ErrorLine.note("if the old key was stolen, now rotate the master key, which it reveals")
        }
        guard typed == nil, known?.isConfirmed != true else { return }
        ErrorLine.note("warning: run this again and type the recovery key, to end no_recovery_key")
    }

    /// Returns the key if it is a new one, and the key if the operator has supplied it.
    private static func chooseKey(
        given: RecoveryKey?, known: RecoveryRecipient?, _ call: Invocation
    ) async throws -> (new: RecoveryKey?, typed: RecoveryKey?) {
        let other = "that isn't the cluster's recovery key"
        if let given {
            guard let known else { return (given, given) }
            guard known.publicKey == given.recipient.publicKey else {
                throw CommandError.failed("\(other); to replace that, add --new-key")
            }
            return (nil, given)
        }
        let new = known == nil ? RecoveryKey(generatingIn: call.environment) : nil
        if let new {
            Terminal.write(
                """
                Your recovery key:

                    \(new.text)

                It opens all backups without this server, and isn't shown again. Keep it
                somewhere else, such as in a password manager, with the backups' address.
                It replaces any key that an earlier run has shown.

                """ + "\n", to: .errors)
        }
        let expected = (known ?? new?.recipient)?.publicKey
        for _ in 0..<Self.typingAttempts {
            guard let text = await BackupOptions.askForKey(call.environment) else {
                return (new, nil)
            }
            do {
                let typed = try RecoveryKey(text: text)
                if typed.recipient.publicKey == expected { return (new, typed) }
                ErrorLine.note(other)
            } catch { ErrorLine.note("\(error)") }
        }
        throw CommandError.failed("nothing was changed; if the key is lost, add --new-key")
    }

    /// Has a node open the destination, since it may run as another user, or in a sandbox.
    private static func checkSchedule(_ admin: ClusterOperator) async throws {
        let findings = try await admin.withAccounts { try await $0.test(.backup, input: "") }
        guard let problem = findings.first(where: { !$0.isOK })?.text else { return }
        guard admin.cluster.nodes.count(where: { !$0.isRemoved && $0.roles.contains(.meta) }) > 1
        else { throw CommandError.failed("the server can't use the destination. \(problem)") }
        ErrorLine.note("warning: the schedule needs a node that reaches it. \(problem)")
    }
}
