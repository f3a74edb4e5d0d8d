import Catalog
import Cryptography
import FileClient
import IORuntime
import Node
import Primitives
import Settings
import Synchronization
import Telemetry

/// The state that backup and restore share: the operator's connection, and a client per drive.
///
/// Files are transferred through an edge with a temporary key of the drive's owner, which is
/// deleted afterwards. If the process is killed, the next run deletes the leftover key.
final class BackupSession: Sendable {
    let environment: RealEnvironment
    let cluster: ClusterOperator
    /// The directory created by `holdfast init`.
    let clusterDirectory: String
    let isQuiet: Bool

    private let clientOptions: FileClientOptions
    private let security: (any ChannelSecurity)?
    private let open = Mutex<Access?>(nil)

    /// A client with a temporary key for one owner's drives.
    private struct Access: Sendable {
        let client: FileClient
        let key: AccessKeyID
    }

    /// The totals of one run.
    struct Totals: Sendable {
        var files = 0
        var bytes: UInt64 = 0
        var failures = 0

        var exitStatus: Int32 {
            self.failures == 0
                ? ExitStatus.success
                : self.files == 0 ? ExitStatus.failure : ExitStatus.partialFailure
        }
    }

    // MARK: Setup and cleanup

    static func run(
        _ options: ParsedOptions, _ environment: RealEnvironment,
        _ body: (BackupSession) async throws(CommandError) -> Int32
    ) async throws(CommandError) -> Int32 {
        ProgramEnvironment.keepNewFilesPrivate()
        let directory = try options.clusterDirectory()
        let lock = try await Self.lock(directory, environment)
        defer { lock.close() }
        let work = try await BackupSession(options, directory, environment)
        let signals = try await ClientCommand.exitOnSignal(
            environment, result: { "run the command again to resume" }
        ) { await work.abandon() }
        defer { signals.close() }
        return try await body(work)
    }

    /// Allows one backup per cluster at a time, because each deletes all backup keys at its start.
    private static func lock(
        _ directory: String, _ environment: RealEnvironment
    ) async throws(CommandError) -> any File {
        let (files, path) = (environment.files, directory + "/authority/ca.pem")
        let lock: (any File)?
        do throws(FileError) {
            lock = try await environment.blocking(.disk) { () throws(FileError) -> (any File)? in
                let file = try files.open(path, .read)
                if try file.tryLock() { return file }
                file.close()
                return nil
            }
        } catch { throw .transfer(.file(error)) }
        guard let lock else { throw .failed("another backup of this cluster is running") }
        return lock
    }

    private init(
        _ options: ParsedOptions, _ directory: String, _ environment: RealEnvironment
    ) async throws(CommandError) {
        self.environment = environment
        self.clusterDirectory = directory
        self.isQuiet = options.flag("quiet")
        let (files, now) = (environment.files, environment.wallClock)
        var edges = options.value("edges").map(SettingSources.list)
        let authorities: String
        do throws(OperatorError) {
            let identity = try await environment.blocking(.disk) {
                () throws(OperatorError) -> OperatorIdentity in
                try OperatorIdentity(clusterDirectory: directory, now: now, files)
            }
            self.cluster = try ClusterOperator(identity, in: environment)
            authorities = identity.authority.certificatePEM
            let left = try await self.cluster.deleteBackupKeys()
            if left > 0, !self.isQuiet {
                Self.say(
                    "deleted \(TransferText.counted(left, "key")) left by an interrupted backup")
            }
            if edges == nil { edges = try await self.cluster.edges(clusterDirectory: directory) }
        } catch { throw .failed("\(error)") }
        var addresses: [EdgeAddress] = []
        for text in edges ?? [] {
            guard let edge = EdgeAddress(text) else {
                throw .usage("--edges: invalid edge URL '\(text)'")
            }
            addresses.append(edge)
        }
        var wanted = FileClientOptions(edges: addresses, .none)
        if let text = options.value("jobs") {
            guard let jobs = Int(text), FileClientOptions.jobsRange.contains(jobs) else {
                throw .usage("--jobs: invalid value '\(text)': expected an integer from 1 to 64")
            }
            wanted.jobs = jobs
        }
        wanted.stateDirectory = ClientSettings.stateDirectory(ProgramEnvironment.variables)
        if !self.isQuiet { RetryNotice(environment).attach(to: &wanted) }
        self.clientOptions = wanted
        let chosen = try await Self.text(of: options.value("ca"), environment)
        self.security = try addresses.first(where: \.isSecure).flatMap {
            (edge) throws(CommandError) in
            try ClientCommand.security(edge, authorities: chosen ?? authorities)
        }
    }

    private static func text(
        of path: String?, _ environment: RealEnvironment
    ) async throws(CommandError) -> String? {
        guard let path else { return nil }
        let files = environment.files
        do throws(FileError) {
            return try await environment.blocking(.disk) { () throws(FileError) in
                String(decoding: try files.contents(of: path), as: UTF8.self)
            }
        } catch { throw .transfer(.file(error)) }
    }

    /// Deletes the temporary key and partial files after an interruption.
    private func abandon() async {
        guard let access = self.open.withLock({ $0 }) else { return }
        await self.delete(access.key)
        await access.client.removePartialFiles()
    }

    // MARK: One drive

    /// Runs `body` with a client for the owner's drives, and shows its progress.
    ///
    /// - Returns: `false` if anything failed. The errors have been printed.
    /// - Throws: `CommandError` only for errors that would also affect the remaining drives.
    func withDrive(
        of owner: UserName, _ verb: String, adding totals: inout Totals,
        _ body: (FileClient, TransferProgress, ProgressDisplay) async throws(FileClientError) ->
            Void
    ) async throws(CommandError) -> Bool {
        let access = try await self.access(for: owner)
        let progress = TransferProgress()
        let display = ProgressDisplay(verb, progress, isQuiet: self.isQuiet, self.environment)
        var failure: FileClientError?
        display.begin()
        do throws(FileClientError) { try await body(access.client, progress, display) } catch {
            failure = error
        }
        display.end()
        access.client.close()
        await self.delete(access.key)
        self.open.withLock { $0 = nil }

        let counts = progress.counts
        totals.files += counts.filesDone + counts.filesUnchanged
        totals.bytes += counts.bytes - min(counts.bytes, counts.bytesFailed)
        totals.failures += counts.filesFailed + (failure == nil ? 0 : 1)
        if let failure {
            if failure.abortsBackup { throw .transfer(failure) }
            ErrorLine.write(failure.description)
        }
        return failure == nil && counts.filesFailed == 0
    }

    private func access(for owner: UserName) async throws(CommandError) -> Access {
        do throws(OperatorError) {
            let key = try await self.cluster.createBackupKey(for: owner)
            var options = self.clientOptions
            options.credentials = .accessKey(key.id.text, secret: Redacted(key.secret))
            let client = FileClient(
                self.environment, loop: self.environment.loops[0], options: options,
                security: self.security)
            let access = Access(client: client, key: key.id)
            self.open.withLock { $0 = access }
            return access
        } catch { throw .failed("\(error)") }
    }

    private func delete(_ key: AccessKeyID) async {
        do throws(OperatorError) { try await self.cluster.deleteBackupKey(key) } catch {
            ErrorLine.write(
                "cannot delete the temporary key \(key); the next backup will delete it: \(error)")
        }
    }

    // MARK: Files and messages

    /// Runs blocking file operations off the event loop.
    func blocking<Value: Sendable>(
        _ work: @escaping @Sendable (any FileSystem) throws(FileError) -> Value
    ) async throws(CommandError) -> Value {
        let files = self.environment.files
        do throws(FileError) {
            return try await self.environment.blocking(.disk) { () throws(FileError) in
                try work(files)
            }
        } catch { throw .transfer(.file(error)) }
    }

    static func say(_ text: String) {
        Terminal.write(TransferText.printable(text) + "\n", to: .errors)
    }
}

extension FileClientError {
    /// Whether the remaining drives would fail in the same way.
    fileprivate var abortsBackup: Bool {
        if case .retriesExhausted = self { return true }
        if case .file(.full) = self { return true }
        return false
    }
}
