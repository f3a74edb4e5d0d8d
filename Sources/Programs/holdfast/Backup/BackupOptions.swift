import Backup
import Cryptography
import IORuntime
import Node
import Primitives
import Settings

/// Finds the repository and the master keys for the commands that read or write backups.
enum BackupOptions {
    /// The options that `repository` reads.
    static let values = ["from", "master-keys", "dir"]

    /// Opens the repository at `--from`.
    static func repository(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> Repository {
        let storage = try await Self.storage("from", options, environment)
        let keys = try await Self.masterKeys(options, environment)
        return try await Repository.open(storage, masterKeys: keys, environment: environment)
    }

    /// Returns the storage that an option names, by default that of `HOLDFAST_BACKUP_TO`.
    static func storage(
        _ option: String, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> any RepositoryStorage {
        let variables = ProgramEnvironment.variables
        guard let text = options.value(option) ?? variables["HOLDFAST_BACKUP_TO"] else {
            throw CommandError.usage("missing option '--\(option)'")
        }
        do throws(BackupError) {
            return try await RepositoryLocation(text, variables: variables).storage(environment)
        } catch { throw CommandError.usage("\(error)") }
    }

    /// Reads `--master-keys`, by default the keys of the meta nodes in the cluster directory.
    static func masterKeys(
        _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws -> MasterKeyRing {
        let files = environment.files
        if let path = options.value("master-keys") {
            do {
                return try await environment.blocking(.disk) { () throws -> MasterKeyRing in
                    try MasterKeyRing(
                        text: String(decoding: try files.contents(of: path), as: UTF8.self))
                }
            } catch { throw CommandError.failed("--master-keys: \(error)") }
        }
        do {
            let directory = try options.clusterDirectory()
            return try await environment.blocking(.disk) { () throws -> MasterKeyRing in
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
