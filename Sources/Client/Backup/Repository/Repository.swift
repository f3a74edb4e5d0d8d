import Cryptography
import IORuntime
import Primitives
import Wire

/// The backups of one cluster, in a directory that is named after the cluster's ID.
///
/// A random key encrypts everything in it, and the cluster's master keys wrap that key. Calls throw
/// `BackupError.storage` if the storage fails, and `.damaged` if what they read isn't authentic.
package struct Repository: Sendable {
    private static let keyContext = "backup repository key"

    let storage: any RepositoryStorage
    let environment: any Environment
    let key: SymmetricKey
    /// The repository's directory in the storage, with a trailing slash unless it is the root.
    private let root: String

    // MARK: Opening

    /// Opens the repository that is at the storage's root, or the only one directly below it that
    /// the master keys open.
    package static func open(
        _ storage: any RepositoryStorage, masterKeys: MasterKeyRing, environment: any Environment
    ) async throws(BackupError) -> Repository {
        let clusters = try await storage.list("").filter { ClusterID($0) != nil }
        var (opened, needed): ([Repository], [String]) = ([], [])
        for root in clusters.isEmpty ? [""] : clusters.map({ $0 + "/" }) {
            do throws(BackupError) {
                guard let key = try await Self.key(in: storage, at: root, masterKeys) else {
                    continue
                }
                opened.append(
                    Repository(storage: storage, environment: environment, key: key, root: root))
            } catch {
                guard case .wrongMasterKeys(let keys) = error else { throw error }
                needed += keys
            }
        }
        guard let only = opened.first else {
            throw needed.isEmpty
                ? .noRepository(location: storage.location) : .wrongMasterKeys(needed: needed)
        }
        guard opened.count == 1 else {
            throw .severalRepositories(
                location: storage.location, clusters: opened.map { String($0.root.dropLast()) })
        }
        return only
    }

    /// Opens a given cluster's repository.
    static func open(
        _ storage: any RepositoryStorage, of cluster: ClusterID, masterKeys: MasterKeyRing,
        environment: any Environment
    ) async throws(BackupError) -> Repository {
        let root = "\(cluster)/"
        guard let key = try await Self.key(in: storage, at: root, masterKeys) else {
            throw .noRepository(location: "\(storage.location)/\(cluster)")
        }
        return Repository(storage: storage, environment: environment, key: key, root: root)
    }

    /// Opens or creates a cluster's repository, and lets all the master keys open it. The caller
    /// has the hold.
    static func openOrCreate(
        _ storage: any RepositoryStorage, of cluster: ClusterID, masterKeys: MasterKeyRing,
        environment: any Environment
    ) async throws(BackupError) -> Repository {
        let root = "\(cluster)/"
        var key = try await Self.key(in: storage, at: root, masterKeys)
        if key == nil {
            guard try await storage.list(root + RepositoryFormat.packs).isEmpty else {
                throw .damaged("\(root)\(RepositoryFormat.keys) is empty")
            }
            key = SymmetricKey(bytes: environment.randomBytes(SymmetricKey.sizeBytes))
        }
        guard let key else { brokenInvariant("a key has 32 bytes") }
        let repository = Repository(
            storage: storage, environment: environment, key: key, root: root)
        for master in masterKeys.keys {
            let nonce = environment.randomBytes(MasterKey.nonceSizeBytes)
            try await repository.write(
                "\(RepositoryFormat.keys)/\(master.id)",
                [RepositoryFormat.version]
                    + master.wrap(key.bytes, context: Self.keyContext, nonce: nonce))
        }
        return repository
    }

    /// Returns the repository's key, or `nil` if there is no repository.
    private static func key(
        in storage: any RepositoryStorage, at root: String, _ masterKeys: MasterKeyRing
    ) async throws(BackupError) -> SymmetricKey? {
        let directory = root + RepositoryFormat.keys
        let ids = try await storage.list(directory).compactMap { MasterKeyID($0) }
        guard !ids.isEmpty else { return nil }
        let held = ids.compactMap { masterKeys[$0] }
        guard !held.isEmpty else { throw .wrongMasterKeys(needed: ids.map(\.description)) }
        var versions: [UInt8] = []
        for master in held {
            let file = try await storage.read("\(directory)/\(master.id)", 0..<1024)
            versions += file.prefix(1)
            if file.first == RepositoryFormat.version,
                let bytes = master.unwrap(Array(file.dropFirst()), context: Self.keyContext)
            {
                return SymmetricKey(bytes: bytes)
            }
        }
        guard versions.isEmpty || versions.contains(RepositoryFormat.version) else {
            throw .unknownFormat(location: storage.location)
        }
        throw .damaged("\(directory)/\(held[0].id) is corrupt")
    }

    // MARK: Backups

    /// Returns the names of the complete backups, oldest first.
    package func backupNames() async throws(BackupError) -> [String] {
        try await self.list(RepositoryFormat.backups).filter(BackupRecord.isName)
    }

    /// Reads a backup's file, by default the newest.
    package func backup(named name: String? = nil) async throws(BackupError) -> BackupRecord {
        guard let found = try await self.backupNames().last(where: { name == nil || $0 == name })
        else { throw .noBackup(name: name) }
        return try await self.readSealed(
            "\(RepositoryFormat.backups)/\(found)", sizeBytes: RepositoryFormat.maxBlobBytes)
    }

    /// Prepares to read a backup, by default the newest. This reads the header of every pack.
    package func reader(of name: String? = nil) async throws(BackupError) -> BackupReader {
        let backup = try await self.backup(named: name)
        return BackupReader(backup: backup, blobs: try await BlobIndex(of: self))
    }

    /// Writes a backup's file. Everything that it refers to must be durable.
    func add(_ backup: BackupRecord) async throws(BackupError) {
        let path = "\(RepositoryFormat.backups)/\(backup.name)"
        try await self.write(path, self.seal(backup, for: path))
    }

    // MARK: Files

    func list(_ directory: String) async throws(BackupError) -> [String] {
        try await self.storage.list(self.root + directory)
    }

    func read(_ path: String, _ range: Range<Int>) async throws(BackupError) -> [UInt8] {
        try await self.storage.read(self.root + path, range)
    }

    func write(_ path: String, _ bytes: [UInt8]) async throws(BackupError) {
        try await self.storage.write(self.root + path, bytes)
    }

    func remove(_ path: String) async throws(BackupError) {
        try await self.storage.remove(self.root + path)
    }

    /// Reads a message that is sealed under the file's path, from at most its first `sizeBytes`.
    func readSealed<Message: WireMessage>(
        _ path: String, sizeBytes: Int
    ) async throws(BackupError) -> Message {
        let sealed = try await self.read(path, 0..<sizeBytes)
        guard let plain = RepositoryFormat.open(sealed, as: Array(path.utf8), key: self.key) else {
            throw .damaged("\(path) is corrupt")
        }
        do { return try Message(decoding: plain) } catch { throw .damaged("\(path): \(error)") }
    }

    func seal(_ message: some WireMessage, for path: String) -> [UInt8] {
        RepositoryFormat.seal(
            message.encoded, as: Array(path.utf8), key: self.key,
            nonce: self.environment.randomBytes(AES256GCM.nonceSizeBytes))
    }
}
