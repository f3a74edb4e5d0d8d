import Backup
import Cryptography
import HTTPTransport
import IORuntime
import Node
import Primitives
import RocksStore
import Settings

/// Finds the repository and its keys for the commands that read or write backups.
enum BackupOptions {
    /// The options that `repository` reads.
    static let values = ["from", "recovery-key", "master-keys", "dir", "as-of"]

    /// Opens the repository at `--from`.
    ///
    /// - Parameter isOwn: Whether the master keys in `--dir` may be those of the backups.
    static func repository(
        _ options: ParsedOptions, _ environment: RealEnvironment, isOwn: Bool = true
    ) async throws -> Repository {
        let storage = try await Self.storage("from", options, environment)
        var repository = try await Self.open(storage, options, environment, isOwn: isOwn)
        repository.indexPlace = Self.indexPlace(caching: nil)
        if let problem = try await repository.checkNewest() {
            ErrorLine.note("warning: \(problem)")
        }
        return repository
    }

    /// Returns the place for an index: the user's cache for a destination, or a temporary one.
    static func indexPlace(caching location: String?) -> IndexPlace {
        let variables = ProgramEnvironment.variables.filter { !$0.value.isEmpty }
        let base = variables["XDG_CACHE_HOME"] ?? variables["HOME"].map { $0 + "/.cache" }
        let caches = variables["HOLDFAST_BACKUP_INDEX"] ?? base.map { $0 + "/holdfast" }
        var cache: String?
        if let caches, let location {
            cache = "\(caches)/backup-\(StableHash.of(Array(location.utf8)))"
        }
        return IndexPlace(
            RocksStoreFactory(), cache: cache, temporary: variables["TMPDIR"] ?? "/var/tmp")
    }

    /// Returns the destination that an option names, or else `HOLDFAST_BACKUP_TO`, or else the one
    /// that `backup init` has stored, with its access key.
    static func location(
        _ option: String, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> RepositoryLocation {
        let variables = ProgramEnvironment.variables
        let text = options.value(option) ?? variables["HOLDFAST_BACKUP_TO"]
        var problem = "missing option '--\(option)'"
        do {
            if let text { return try RepositoryLocation(text, variables: variables) }
        } catch { problem = "\(error)" }
        let call = Invocation(
            command: "backup", operands: [], options: options, environment: environment)
        // Without a running cluster, the first problem is the one to report.
        let stored = try? await RepositoryLocation.configured(
            in: call.cluster().cluster, Self.masterKeys(options, environment),
            proxies: ProxySettings(ofProcess: variables))?.location
        guard let stored, text ?? stored.text == stored.text else {
            throw CommandError.usage(problem)
        }
        return stored
    }

    /// Returns the storage of `location`, as it was at `--as-of`.
    static func storage(
        _ option: String, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> any RepositoryStorage {
        let location = try await Self.location(option, options, environment)
        let asOf = options.declares("as-of") ? options.value("as-of") : nil
        // The time may be copied from a backup's name, which has no separators.
        let time = try asOf.flatMap {
            try BackupRecord.parseTime($0) ?? options.pastTime("as-of", now: environment.wallClock)
        }
        do {
            return try await location.storage(environment, asOf: time)
        } catch { throw CommandError.usage("\(error)") }
    }

    /// Opens a repository with the keys of the options, or else the cluster's master keys, or else
    /// the recovery key of the environment, or else one that it asks for.
    private static func open(
        _ storage: any RepositoryStorage, _ options: ParsedOptions, _ environment: RealEnvironment,
        isOwn: Bool
    ) async throws -> Repository {
        func open(with secret: RepositorySecret) async throws -> Repository {
            try await Repository.open(storage, with: secret, environment: environment)
        }
        if options.isGiven("master-keys") {
            return try await open(with: .masterKeys(Self.masterKeys(options, environment)))
        }
        var refusal: any Error = CommandError.usage(
            "type the recovery key, or pass --recovery-key or --master-keys")
        if isOwn, !options.isGiven("recovery-key"),
            let keys = try? await Self.masterKeys(options, environment)
        {
            do { return try await open(with: .masterKeys(keys)) } catch {
                guard case BackupError.wrongMasterKeys = error else { throw error }
                refusal = error
            }
        }
        if let key = try await Self.recoveryKey(options, environment) {
            return try await open(with: .recoveryKey(key))
        }
        guard let typed = await Self.askForKey(environment) else { throw refusal }
        return try await open(with: .recoveryKey(RecoveryKey(text: typed)))
    }

    /// Returns `nil` if nothing is typed. It asks even without a terminal, as over SSH.
    static func askForKey(_ environment: RealEnvironment) async -> String? {
        ErrorLine.note("type the recovery key, from your copy")
        return await LoginCommand.ask("key: ", environment).flatMap { $0.isEmpty ? nil : $0 }
    }

    /// Reads the file of `--recovery-key`, or `HOLDFAST_BACKUP_RECOVERY_KEY`, if either is given.
    static func recoveryKey(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> RecoveryKey? {
        let variables = SettingSources(options: options, variables: ProgramEnvironment.variables)
        let setting =
            try options.value("recovery-key").map {
                SecretSetting($0, origin: "--recovery-key", isFile: true)
            } ?? variables.secret("backup-recovery-key")
        return try await environment.withFiles { files in
            try setting.map {
                // A password manager puts its notes below the key, but a key may also be wrapped.
                let text = try $0.read(files)
                let first = text.splitBytes(separator: "\n").first.map { String($0) } ?? ""
                do { return try RecoveryKey(text: first) } catch {
                    return try RecoveryKey(text: text)
                }
            }
        }
    }

    /// Reads `--master-keys`, by default the keys of the meta nodes in the cluster directory.
    static func masterKeys(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> MasterKeyRing {
        if let path = options.value("master-keys") {
            do {
                return try await environment.withFiles {
                    try MasterKeyRing(text: $0.typedText(of: path))
                }
            } catch { throw CommandError.failed("--master-keys: \(error)") }
        }
        do {
            let directory = try options.clusterDirectory()
            return try await environment.withFiles { files in
                let identities = try OperatorIdentity.identityDirectories(in: directory, files)
                let keys = try MasterKeyFiles(identityDirectories: identities, files).keys
                guard let ring = MasterKeyRing(keys) else { throw MasterKeyFilesError.tooManyKeys }
                return ring
            }
        } catch {
            throw CommandError.usage(
                "pass --master-keys with the cluster's master.keys, or a readable --dir")
        }
    }
}
