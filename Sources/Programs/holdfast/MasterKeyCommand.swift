import Cryptography
import FileClient
import Health
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast key list-master|rotate-master|drop-master`: changes the master keys in the identity
/// directories of meta nodes.
struct MasterKeyCommand {
    static let help = """
        Usage: holdfast key list-master IDENTITY…
               holdfast key rotate-master IDENTITY…
               holdfast key drop-master --key ID --admin HOST:PORT,… IDENTITY…

        Manage master.keys in the given identity directories. Nodes without the meta
        role are skipped. Running nodes reload the file within seconds. A rotation
        re-encrypts only the keys in the metadata, never the chunks.

          list-master    list the key IDs, oldest first
          rotate-master  add a new key to every file or, if the files differ, only
                         synchronize them. One meta node is enough: the others fetch the
                         key from it. The key becomes active once all of them have it.
                         holdfast status shows the progress
          drop-master    remove an old key, once the cluster has retired it, and a
                         backup has run since the rotation

          --key ID       the key to drop, 32 hexadecimal digits
          --force        drop it although the backups need it; keep a copy for them
          --admin LIST   comma-separated admin addresses (or HOLDFAST_ADMIN)

        """
    static let verbs = ["list-master", "rotate-master", "drop-master"]
    static let flags = ["force"]
    static let values = ["key", "admin", "config"]
    private enum Verb: String {
        case list = "list-master"
        case rotateMaster = "rotate-master"
        case dropMaster = "drop-master"
    }

    private let verb: Verb
    private let directories: [String]
    private let key: MasterKeyID?
    private let options: ParsedOptions

    init(_ options: ParsedOptions) throws {
        guard let verb = Verb(rawValue: options.operands[0]) else {
            throw CommandError.unknownCommand(options.operands[0], of: "key", Self.verbs)
        }
        guard options.operands.count > 1 else {
            throw CommandError.usage("key \(verb.rawValue): missing argument IDENTITY")
        }
        self.verb = verb
        self.directories = Array(options.operands.dropFirst())
        self.options = options
        let text = options.value("key")
        self.key = text.flatMap { MasterKeyID($0) }
        switch verb {
        case .dropMaster:
            guard self.key != nil else {
                throw CommandError.usage("drop-master requires --key with 32 hexadecimal digits")
            }
        case .list, .rotateMaster:
            guard text == nil else { throw CommandError.option("key", requires: "drop-master") }
        }
    }

    func run(in environment: RealEnvironment) async throws {
        ProgramEnvironment.keepNewFilesPrivate()
        switch self.verb {
        case .list:
            let keys = try await self.change(in: environment) {
                files, _ throws(MasterKeyFilesError) in files.keys
            }
            Terminal.write(keys.map { "\($0.id)\n" }.joined(), to: .output)
        case .rotateMaster:
            let (rotation, count) = try await self.change(in: environment) {
                files, system throws(MasterKeyFilesError) in
                let rotation = try files.rotate(randomness: environment.randomBytes, system)
                return (rotation, files.paths.count)
            }
            switch rotation {
            case .added(let id):
                Terminal.write("added master key \(id) to \(count) files\n", to: .output)
            case .completed(let id):
                Terminal.write(
                    "synchronized \(count) files that differed; the newest key is \(id)\n",
                    to: .output)
            }
        case .dropMaster:
            guard let key = self.key else { brokenInvariant("init requires --key for drop-master") }
            try await self.checkIsRetired(key, environment)
            try await self.change(in: environment) { files, system throws(MasterKeyFilesError) in
                try files.drop(key, system)
            }
            Terminal.write("dropped master key \(key)\n", to: .output)
        }
    }

    private func change<Value: Sendable>(
        in environment: RealEnvironment,
        _ work:
            @escaping @Sendable (inout MasterKeyFiles, any FileSystem) throws(MasterKeyFilesError)
            -> Value
    ) async throws -> Value {
        let (directories, system) = (self.directories, environment.files)
        return try await environment.blocking(.disk) { () throws(MasterKeyFilesError) in
            var files = try MasterKeyFiles(identityDirectories: directories, system)
            let value = try work(&files, system)
            do throws(FileError) {
                for path in files.paths where self.verb != .list {
                    try ProgramEnvironment.giveToDirectoryOwner(path)
                }
            } catch { throw .file("\(error)") }
            return value
        }
    }

    /// Throws unless a node reports the key as retired, and the backups open without it. One report
    /// is enough, even from a lagging node, because retirement is permanent.
    private func checkIsRetired(_ key: MasterKeyID, _ environment: RealEnvironment) async throws {
        let addresses = try await self.options.adminAddresses(in: environment)
        let asked = await StatusClient(environment, loop: environment.loops[0]).reports(
            at: addresses)
        let reports = asked.compactMap { try? $0.get().masterKeys }
        guard !reports.isEmpty else {
            throw CommandError.failed(
                "cannot check whether \(key) is still needed: no meta node responded")
        }
        if let report = reports.first(where: { $0.retired.contains(key.description) }) {
            let opening = report.openingBackup
            guard !opening.isEmpty, opening.allSatisfy(report.retired.contains),
                opening.contains(key.description), !self.options.flag("force")
            else { return }
            throw CommandError.failed(
                "the backups still need \(key); run holdfast backup create first, or keep a copy "
                    + "of master.keys for them and pass --force")
        }
        let waiting = reports.map(\.secretsWaiting).max() ?? 0
        if reports.contains(where: { $0.active == key.description }) {
            throw CommandError.failed("\(key) is the active master key; run rotate-master first")
        }
        throw CommandError.failed(
            "\(key) is not retired yet (\(waiting) secrets still need to be "
                + "re-encrypted); see holdfast status")
    }
}
