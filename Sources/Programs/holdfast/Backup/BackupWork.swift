import Catalog
import Cryptography
import FileClient
import IORuntime
import Node
import Primitives
import Settings
import Synchronization
import Telemetry

/// What saving and restoring share: the operator's right, and a client for each drive.
///
/// Files go through an edge, with a key that belongs to the drive's owner. The key is deleted after the drive. The
/// next run deletes keys that were left by a process that was killed.
final class BackupWork: Sendable {
    let environment: RealEnvironment
    let cluster: ClusterOperator
    /// The directory that `holdfast init` made.
    let clusterDirectory: String
    let isQuiet: Bool

    private let clientOptions: FileClientOptions
    private let security: (any ChannelSecurity)?
    private let open = Mutex<Access?>(nil)

    /// A client that uses one user's drives.
    private struct Access: Sendable {
        let client: FileClient
        let key: AccessKeyID
    }

    /// Everything that a run has copied.
    struct Totals: Sendable {
        var files = 0
        var bytes: UInt64 = 0
        var failures = 0

        var exitStatus: Int32 {
            self.failures == 0
                ? ExitStatus.done : self.files == 0 ? ExitStatus.failed : ExitStatus.someFailed
        }
    }

    // MARK: Beginning and ending

    static func run(
        _ options: ParsedOptions, _ environment: RealEnvironment,
        _ body: (BackupWork) async throws(CommandError) -> Int32
    ) async throws(CommandError) -> Int32 {
        ProgramEnvironment.keepNewFilesPrivate()
        let directory: String
        do throws(SettingsError) {
            directory = try SettingSources(
                options: options, variables: ProgramEnvironment.variables
            ).require("dir").value
        } catch { throw .settings(error) }
        let lock = try await Self.lock(directory, environment)
        defer { lock.close() }
        let work = try await BackupWork(options, directory, environment)
        let signals = try await ClientCommand.endingOnSignal(
            environment, result: { "the same command goes on from there" }
        ) { await work.abandon() }
        defer { signals.close() }
        return try await body(work)
    }

    /// Lets only one backup of a cluster run at a time, because each deletes the keys that it finds.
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
                Self.say("deleted \(TransferText.counted(left, "key")) of an interrupted backup")
            }
            if edges == nil { edges = try await self.cluster.edges(clusterDirectory: directory) }
        } catch { throw .failed("\(error)") }
        var addresses: [EdgeAddress] = []
        for text in edges ?? [] {
            guard let edge = EdgeAddress(text) else { throw .usage("--edges: \(text) is no edge") }
            addresses.append(edge)
        }
        var wanted = FileClientOptions(edges: addresses, .none)
        if let text = options.value("jobs") {
            guard let jobs = Int(text), FileClientOptions.jobsRange.contains(jobs) else {
                throw .usage("--jobs: \(text) is no number from 1 to 64")
            }
            wanted.jobs = jobs
        }
        wanted.stateDirectory = ClientSettings.stateDirectory(ProgramEnvironment.variables)
        if !self.isQuiet { wanted.waits = WaitingNotice(environment).tell }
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

    /// Cleans up before the program ends early.
    private func abandon() async {
        guard let access = self.open.withLock({ $0 }) else { return }
        await self.delete(access.key)
        await access.client.removePartialFiles()
    }

    // MARK: One drive

    /// Works on a drive with a client that may use it, and shows the progress. Returns false if something failed.
    ///
    /// Reports a fault of this drive and returns. Throws if the others would have it, too.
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
        totals.files += counts.filesDone + counts.filesSame
        totals.bytes += counts.bytes - min(counts.bytes, counts.bytesFailed)
        totals.failures += counts.filesFailed + (failure == nil ? 0 : 1)
        if let failure {
            if failure.endsBackup { throw .transfer(failure) }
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
            ErrorLine.write("the key \(key) is left until the next backup: \(error)")
        }
    }

    // MARK: Files and messages

    /// Does something with files, away from the loop.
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
    /// Whether the drives that follow would have the same fault.
    fileprivate var endsBackup: Bool {
        if case .noEdgeAnswered = self { return true }
        if case .file(.full) = self { return true }
        return false
    }
}
