import Cryptography
import FileClient
import Health
import IORuntime
import Node
import Primitives
import Settings

/// `holdfast key list-master|rotate-master|drop-master`: changes the master keys in the identity
/// directories of meta nodes.
enum MasterKeyCommand {
    static let help = """
        \(Self.verbs.usage(of: "key"))

        Manage master.keys in the given identity directories. Nodes without the meta
        role are skipped. Running nodes reload the file within seconds. A rotation
        re-encrypts only the keys in the metadata, never the chunks.

        \(Self.verbs.summaries)

          --replaces ID  add a key only if ID is still the newest
          --key ID       the key to drop, 32 hexadecimal digits
          --force        drop it although the backups need it; keep a copy for them
          --admin LIST   comma-separated admin addresses (or HOLDFAST_ADMIN)
          --dir DIR      the cluster directory, in place of --admin

        """

    static let verbs: [Verb] = [
        Verb("list-master", "IDENTITY…", help: "list the key IDs, oldest first") { call in
            for id in try await Self.keyIDs(call) { Results.write(id, json: ["key": id]) }
        },
        Verb(
            "rotate-master", "[--replaces ID] IDENTITY…",
            help: "add a new key to every file or, if the files differ, only synchronize "
                + "them. One meta node is enough: the others fetch the key from it. The key "
                + "becomes active once all of them have it. holdfast status shows the "
                + "progress", run: Self.rotate
        ).unless(.alreadyExists, identifiedBy: "replaces") { call in
            let ids = try await Self.keyIDs(call)
            let old = call.options.value("replaces")?.lowercased() ?? ""
            // The rotation is done if a newer key follows the old one in the files, or if the old
            // one is retired, after which it may have been dropped from them.
            if ids.dropLast().contains(old) { return true }
            return try await Self.retiredKeys(call).contains(old)
        },
        Verb(
            "drop-master", "--key ID [--admin HOST:PORT,…] IDENTITY…",
            also: "[--force] [--config FILE] [--dir DIR]",
            help: "remove an old key, once the cluster has retired it, and a backup has run "
                + "since the rotation", run: Self.drop
        ).unless(.alreadyAbsent) { call in
            let ids = try await Self.keyIDs(call)
            return !ids.contains(call.options.value("key")?.lowercased() ?? "")
        },
    ]

    private static func keyIDs(_ call: Invocation) async throws -> [String] {
        let keys = try await Self.withKeys(call, writes: false) { files, _ in files.keys }
        return keys.map { $0.id.description }
    }

    /// Asks the identities' nodes, since the files can't tell a dropped key from a mistyped one.
    private static func retiredKeys(_ call: Invocation) async throws -> [String] {
        let addresses = try await call.environment.withFiles { (files) throws -> [SocketAddress] in
            try call.operands.flatMap { try OperatorIdentity.adminAddresses(in: $0, files) }
        }
        let client = StatusClient(call.environment, loop: call.environment.loops[0])
        var retired: [String] = []
        for case .success(let report) in await client.reports(at: addresses) {
            retired += report.masterKeys?.retired ?? []
        }
        return retired
    }

    private static func rotate(_ call: Invocation) async throws {
        let (rotation, count) = try await Self.withKeys(call, writes: true) {
            files, system -> (MasterKeyFiles.Rotation, Int) in
            if let old = call.options.value("replaces")?.lowercased(), files.areEqual,
                files.keys.last?.id.description != old
            {
                throw CommandError.failed("\(old) is not the newest master key", code: .refused)
            }
            return (
                try files.rotate(randomness: call.environment.randomBytes, system),
                files.paths.count
            )
        }
        switch rotation {
        case .added(let id):
            Results.write(
                "added master key \(id) to \(TransferText.counted(count, "file"))",
                json: ["key": id.description, "added": true])
        case .completed(let id):
            Results.write(
                "synchronized \(TransferText.counted(count, "file")) that differed; "
                    + "the newest key is \(id)",
                json: ["key": id.description, "added": false])
        }
    }

    private static func drop(_ call: Invocation) async throws {
        guard let key = call.options.value("key").flatMap({ MasterKeyID($0) }) else {
            throw CommandError.usage("drop-master requires --key with 32 hexadecimal digits")
        }
        try await Self.checkIsRetired(key, call.options, call.environment)
        try await Self.withKeys(call, writes: true) { files, system in try files.drop(key, system) }
        OutputLine.write("dropped master key \(key)")
    }

    private static func withKeys<Value: Sendable>(
        _ call: Invocation, writes: Bool,
        _ work: @escaping @Sendable (inout MasterKeyFiles, any FileSystem) throws -> Value
    ) async throws -> Value {
        ProgramEnvironment.keepNewFilesPrivate()
        let system = call.environment.files
        return try await call.environment.blocking(.disk) { () throws -> Value in
            // Of two concurrent rotations, one would overwrite a key that a node may have loaded.
            var locks: [any File] = []
            defer { for lock in locks { lock.close() } }
            for directory in Set(call.operands).sorted() where writes {
                guard try system.exists(directory + "/master.keys") else { continue }
                let lock = try system.open(directory + "/master.lock", .openOrCreate)
                locks.append(lock)
                try ProgramEnvironment.giveToDirectoryOwner(directory + "/master.lock")
                guard try lock.tryLock() else {
                    throw CommandError.failed("the keys are being changed; try again", code: .busy)
                }
            }
            var files = try MasterKeyFiles(identityDirectories: call.operands, system)
            let value = try work(&files, system)
            for path in files.paths where writes {
                try ProgramEnvironment.giveToDirectoryOwner(path)
            }
            return value
        }
    }

    /// Throws unless a node reports the key as retired, and the backups open without it. One report
    /// is enough, even from a lagging node, because retirement is permanent.
    private static func checkIsRetired(
        _ key: MasterKeyID, _ options: ParsedOptions, _ environment: RealEnvironment
    ) async throws {
        let (client, addresses) = try await options.admin(in: environment)
        let asked = await client.reports(at: addresses)
        let reports = asked.compactMap { try? $0.get().masterKeys }
        guard !reports.isEmpty else {
            throw CommandError.failed(
                "cannot check whether \(key) is still needed: no meta node responded",
                code: .unavailable)
        }
        if let report = reports.first(where: { $0.retired.contains(key.description) }) {
            let opening = report.openingBackup
            // A key that was never active doesn't count, since only one node may have it.
            let hasOther = opening.contains { $0 == report.active || report.former.contains($0) }
            guard !hasOther, opening.contains(key.description), !options.flag("force")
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
