import Cryptography
import FileClient
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast key list-master|rotate-master|drop-master`: changes the master keys in the identity
/// directories of meta nodes.
struct MasterKeyCommand {
    static let help = """
        holdfast key list-master IDENTITY…
        holdfast key rotate-master IDENTITY…
        holdfast key drop-master --key ID --admin HOST:PORT,… IDENTITY…

        Changes master.keys in the identity directories of meta nodes, and skips nodes
        without the meta role. Running nodes read the file every few seconds, so nothing
        is restarted. Only the keys in metadata are encrypted again, never the chunks.

        list-master    shows the IDs of the keys, oldest first, but never a key
        rotate-master  adds a new key to every file; if the files differ, only makes
                       them equal. Name the identities of all meta nodes. On separate
                       machines, copy the file to each. The new key is used once every
                       meta node has it. holdfast status shows how many secrets still
                       have to be encrypted again
        drop-master    removes an old key from the files. Refused until the cluster has
                       logged that nothing needs the key. Older backups still need it,
                       so keep a copy as long as you keep them

          --key ID       the key to drop, 32 hexadecimal digits
          --admin LIST   admin ports of the nodes, comma-separated (or HOLDFAST_ADMIN)

        """
    static let verbs = ["list-master", "rotate-master", "drop-master"]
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

    init(_ options: ParsedOptions) throws(CommandError) {
        guard let verb = Verb(rawValue: options.operands[0]) else {
            throw .usage(
                "key \(options.operands[0]): there are list-master, rotate-master and drop-master")
        }
        guard options.operands.count > 1 else {
            throw .usage("key \(verb.rawValue): the identity directories are missing")
        }
        self.verb = verb
        self.directories = Array(options.operands.dropFirst())
        self.options = options
        let text = options.value("key")
        self.key = text.flatMap { MasterKeyID($0) }
        switch verb {
        case .dropMaster:
            guard self.key != nil else {
                throw .usage("--key is missing, or not 32 hexadecimal digits")
            }
        case .list, .rotateMaster:
            guard text == nil else { throw .usage("--key belongs to drop-master") }
        }
    }

    func run(in environment: RealEnvironment) async throws(CommandError) {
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
                Terminal.write("made key \(id), in \(count) files\n", to: .output)
            case .completed(let id):
                Terminal.write(
                    "the \(count) files differed and are the same now; their youngest key is "
                        + "\(id)\n", to: .output)
            }
        case .dropMaster:
            guard let key = self.key else { brokenInvariant("drop-master comes with a key") }
            try await self.checkIsRetired(key, environment)
            try await self.change(in: environment) { files, system throws(MasterKeyFilesError) in
                try files.drop(key, system)
            }
            Terminal.write("dropped key \(key)\n", to: .output)
        }
    }

    private func change<Value: Sendable>(
        in environment: RealEnvironment,
        _ work:
            @escaping @Sendable (inout MasterKeyFiles, any FileSystem) throws(MasterKeyFilesError)
            -> Value
    ) async throws(CommandError) -> Value {
        let (directories, system) = (self.directories, environment.files)
        do throws(MasterKeyFilesError) {
            return try await environment.blocking(.disk) { () throws(MasterKeyFilesError) in
                var files = try MasterKeyFiles(identityDirectories: directories, system)
                return try work(&files, system)
            }
        } catch { throw .failed("\(error)") }
    }

    /// Throws unless a node reports the key as retired. One report is enough, even from a node that
    /// lags, because group 0 retires a key permanently.
    private func checkIsRetired(
        _ key: MasterKeyID, _ environment: RealEnvironment
    ) async throws(CommandError) {
        let addresses: [SocketAddress]
        do throws(SettingsError) {
            let (options, files) = (self.options, environment.files)
            addresses = try await environment.blocking(.disk) { () throws(SettingsError) in
                try ClientSettings.adminAddresses(
                    options, variables: ProgramEnvironment.variables, files: files)
            }
        } catch { throw .settings(error) }
        let asked = await StatusClient(environment, loop: environment.loops[0]).ask(addresses)
        let reports = asked.compactMap(\.masterKeys)
        guard !reports.isEmpty else {
            throw .failed("no meta node answers, so nobody knows whether \(key) is still needed")
        }
        guard !reports.contains(where: { $0.retired.contains(key.description) }) else { return }
        let waiting = reports.flatMap(\.waiting).map(\.secrets).max() ?? 0
        if reports.contains(where: { $0.inForce == key.description }) {
            throw .failed("\(key) is in force; rotate-master brings another")
        }
        throw .failed(
            "\(key) may still be needed: the cluster has not retired it (secrets that wait in one "
                + "group: \(waiting)); see holdfast status")
    }
}
