import Catalog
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
    static let concurrentRequests = 16
    private static let maxListings = 10

    let storage: any RepositoryStorage
    let environment: any Environment
    let key: SymmetricKey
    /// The repository's directory in the storage, with a trailing slash unless it is the root.
    let root: String
    private let masterKeys: MasterKeyRing
    /// Where readers keep their index.
    package var indexPlace: IndexPlace?

    /// Identifies the repository, wherever it is mounted, and reveals nothing about its key.
    var id: UInt64 { StableHash.of(self.key.derived(for: Array("repository".utf8)).bytes) }

    // MARK: Opening

    /// Opens the repository that is at the storage's root, or the only one directly below it that
    /// the master keys open.
    package static func open(
        _ storage: any RepositoryStorage, masterKeys: MasterKeyRing, environment: any Environment
    ) async throws -> Repository {
        let clusters = try await storage.list("").filter { ClusterID($0) != nil }
        var (opened, needed): ([Repository], [String]) = ([], [])
        for root in clusters.map({ $0 + "/" }) + [""] where !root.isEmpty || opened.isEmpty {
            do {
                guard let key = try await Self.key(in: storage, at: root, masterKeys) else {
                    continue
                }
                opened.append(
                    Repository(
                        storage: storage, environment: environment, key: key, root: root,
                        masterKeys: masterKeys))
            } catch BackupError.wrongMasterKeys(let keys) {
                needed += keys
            }
        }
        guard let only = opened.first else {
            throw needed.isEmpty
                ? BackupError.noRepository(location: storage.location)
                : BackupError.wrongMasterKeys(needed: needed)
        }
        guard opened.count == 1 else {
            throw BackupError.severalRepositories(
                location: storage.location, clusters: opened.map { String($0.root.dropLast()) })
        }
        return only
    }

    /// Opens a given cluster's repository.
    static func open(
        _ storage: any RepositoryStorage, of cluster: ClusterID, masterKeys: MasterKeyRing,
        environment: any Environment
    ) async throws -> Repository {
        let root = "\(cluster)/"
        guard let key = try await Self.key(in: storage, at: root, masterKeys) else {
            throw BackupError.noRepository(location: "\(storage.location)/\(cluster)")
        }
        return Repository(
            storage: storage, environment: environment, key: key, root: root, masterKeys: masterKeys
        )
    }

    /// Opens or creates a cluster's repository. The caller has the hold, and calls `checkKeys` to
    /// store the key before it writes anything else.
    static func openOrCreate(
        _ storage: any RepositoryStorage, of cluster: ClusterID, masterKeys: MasterKeyRing,
        environment: any Environment
    ) async throws -> Repository {
        let root = "\(cluster)/"
        var key = try await Self.key(in: storage, at: root, masterKeys)
        if key == nil {
            // In a locked bucket, an attacker can only hide the keys behind delete markers.
            // Starting a new repository would let backups succeed, while the old ones' locks run
            // out unnoticed.
            guard try await storage.versionCounts(in: root + RepositoryFormat.keys).isEmpty else {
                throw BackupError.damaged(
                    "its keys were deleted; read it with --as-of, and use a new prefix")
            }
            guard try await storage.list(root + RepositoryFormat.packs).isEmpty else {
                throw BackupError.damaged("\(root)\(RepositoryFormat.keys) is empty")
            }
            key = SymmetricKey(bytes: environment.randomBytes(SymmetricKey.sizeBytes))
        }
        guard let key else { brokenInvariant("a key has 32 bytes") }
        return Repository(
            storage: storage, environment: environment, key: key, root: root, masterKeys: masterKeys
        )
    }

    /// Throws `BackupError.changed` if the disk was unmounted, or swapped for another.
    func requirePresent() async throws {
        let key = try await Self.key(in: self.storage, at: self.root, self.masterKeys)
        guard key?.bytes == self.key.bytes else {
            throw BackupError.changed(location: self.storage.location)
        }
    }

    /// Returns the corrupt key files. With a hold, every master key then opens the repository.
    func checkKeys(repairingUnder hold: ActiveHold? = nil) async throws -> [String] {
        var corrupt: [String] = []
        for master in self.masterKeys.keys {
            let nonce = self.environment.randomBytes(MasterKey.nonceSizeBytes)
            let file =
                [RepositoryFormat.version]
                + master.wrap(self.key.bytes, context: Self.keyContext, nonce: nonce)
            let path = "\(RepositoryFormat.keys)/\(master.id)"
            corrupt += try await self.checkCopies(of: path, repairingUnder: hold, original: file) {
                Self.unwrap($0, with: master) == self.key.bytes
            }
            // An intact version may be an attacker's copy, with a short lock.
            guard let hold, self.storage.lock != nil else { continue }
            for copy in RepositoryFormat.copies(of: path) {
                try await self.write(copy, file, under: hold)
            }
        }
        return corrupt
    }

    /// Deletes the files of the retired master keys that the key ring no longer has.
    func removeKeys(_ retired: [MasterKeyID], under hold: ActiveHold) async throws {
        let dropped = retired.filter { self.masterKeys[$0] == nil }.map(\.description)
        let names = try await self.list(RepositoryFormat.keys)
            .filter { dropped.contains(RepositoryFormat.original(of: $0)) }
        try await self.remove(names.map { "\(RepositoryFormat.keys)/\($0)" }, under: hold)
    }

    private static func unwrap(_ file: [UInt8], with master: MasterKey) -> [UInt8]? {
        guard file.first == RepositoryFormat.version else { return nil }
        return master.unwrap(Array(file.dropFirst()), context: Self.keyContext)
    }

    /// Returns the repository's key, or `nil` if there is no repository.
    private static func key(
        in storage: any RepositoryStorage, at root: String, _ masterKeys: MasterKeyRing
    ) async throws -> SymmetricKey? {
        let directory = root + RepositoryFormat.keys
        let ids = try await storage.originals(in: directory).compactMap { MasterKeyID($0) }
        guard !ids.isEmpty else { return nil }
        let held = ids.compactMap { masterKeys[$0] }
        guard !held.isEmpty else {
            throw BackupError.wrongMasterKeys(needed: ids.map(\.description))
        }
        var (versions, errors): ([UInt8], [BackupError]) = ([], [])
        var keys: [[UInt8]] = []
        for master in held {
            for path in RepositoryFormat.copies(of: "\(directory)/\(master.id)") {
                do {
                    let file = try await storage.read(path, 0..<1024)
                    if let key = Self.unwrap(file, with: master) { keys.append(key) }
                    versions += file.prefix(1)
                } catch let error as BackupError { errors.append(error) }
            }
        }
        // A stalled attempt to create the repository may have overwritten one copy with its key.
        // The real key is then the one that opens the file `newest`.
        if Set(keys).count > 1,
            try await storage.list(String(root.dropLast())).contains(RepositoryFormat.newest)
        {
            let name = Array(RepositoryFormat.newest.utf8)
            let marker = try await storage.read(root + RepositoryFormat.newest, 0..<1024)
            for key in keys.compactMap({ SymmetricKey(bytes: $0) })
            where RepositoryFormat.open(marker, as: name, key: key) != nil {
                return key
            }
        }
        if let key = keys.first { return SymmetricKey(bytes: key) }
        if let error = errors.decisive, !error.isDamage { throw error }
        guard versions.isEmpty || versions.contains(RepositoryFormat.version) else {
            throw BackupError.unknownFormat(location: storage.location)
        }
        throw BackupError.damaged("\(directory)/\(held[0].id) is corrupt")
    }

    // MARK: Backups

    /// Returns the names of the backups, oldest first.
    package func backupNames() async throws -> [String] {
        try await self.storage.originals(in: self.root + RepositoryFormat.backups).filter(
            BackupRecord.isName)
    }

    /// Reads a backup's file, by default the newest.
    package func backup(named name: String? = nil) async throws -> BackupRecord {
        guard let found = try await self.backupNames().last(where: { name == nil || $0 == name })
        else { throw BackupError.noBackup(name: name) }
        return try await self.readSealed(
            "\(RepositoryFormat.backups)/\(found)", sizeBytes: RepositoryFormat.maxBlobBytes)
    }

    /// Prepares to read a backup, by default the newest. This reads the header of every pack.
    package func reader(of name: String? = nil) async throws -> BackupReader {
        let backup = try await self.backup(named: name)
        let store = try await IndexStore.open(self.indexPlace, self.environment)
        var blobs = BlobIndex(repository: self, store: store)
        try await blobs.refresh(skipsFailures: false)
        // Readers have no hold. A blob that moves to a directory which was already listed would
        // seem lost, and a restore would leave its files out.
        for _ in 0..<Self.maxListings {
            try await blobs.refresh(skipsFailures: false)
            if !blobs.survey.hasLostPacks { return BackupReader(backup: backup, blobs: blobs) }
        }
        throw BackupError.busy
    }

    /// Writes a backup's file. Everything that it refers to must be durable.
    func add(_ backup: BackupRecord, under hold: ActiveHold) async throws {
        let path = "\(RepositoryFormat.backups)/\(backup.name)"
        guard BackupRecord.isName(backup.name) else {
            throw BackupError.damaged("\(path) is no valid name")
        }
        let (sealed, marker) = (self.seal(backup.encoded, for: path), RepositoryFormat.newest)
        for file in RepositoryFormat.copies(of: path) {
            try await self.write(file, sealed, under: hold)
        }
        try await self.write(marker, self.seal(Array(backup.name.utf8), for: marker), under: hold)
    }

    /// Returns why the last of the backups may not be the newest that was made, or `nil` if it is.
    ///
    /// - Parameter status: The cluster's record, which alone reveals a rollback of all files.
    package func checkNewest(against status: BackupStatus? = nil) async throws -> String? {
        if let name = status?.head(of: self)?.newest, try await self.backupNames().last ?? "" < name
        {
            return "the newest backup, \(name), is missing: it was deleted, or the repository was "
                + "rolled back"
        }
        let marker = RepositoryFormat.newest
        do {
            guard let plain = self.open(try await self.read(marker, 0..<1024), at: marker) else {
                return "the file '\(marker)' is corrupt"
            }
            let name = String(repairing: plain)
            return try await self.backupNames().last ?? "" < name
                ? "the newest backup, \(name), is missing" : nil
        } catch {
            try await self.tolerate(error)
            // The first backup may have been interrupted just before it wrote the file.
            return BackupRecord.sequence(of: try await self.backupNames().last) > 1
                ? "\(error), so a newer backup may be missing" : nil
        }
    }

    /// Returns the corrupt copies of a backup's file.
    func checkBackup(_ name: String, repairingUnder hold: ActiveHold? = nil)
        async throws -> [String]
    {
        let path = "\(RepositoryFormat.backups)/\(name)"
        return try await self.checkCopies(of: path, repairingUnder: hold) {
            self.open($0, at: path) != nil
        }
    }

    /// Returns the corrupt copies of a mirrored file. With a hold, it replaces them, and also a
    /// missing copy, which is what an interrupted write leaves.
    private func checkCopies(
        of path: String, repairingUnder hold: ActiveHold?, original: [UInt8]? = nil,
        isIntact: ([UInt8]) -> Bool
    ) async throws -> [String] {
        var (intact, corrupt, missing) = (original, [String](), [String]())
        for copy in RepositoryFormat.copies(of: path) {
            do {
                let file = try await self.read(copy, 0..<RepositoryFormat.maxBlobBytes)
                if isIntact(file) { intact = file } else { corrupt.append(copy) }
            } catch let error as BackupError {
                try await self.tolerate(error)
                if case .notFound = error { missing.append(copy) } else { corrupt.append(copy) }
            }
        }
        if let hold, let intact {
            for copy in missing + corrupt { try await self.write(copy, intact, under: hold) }
        }
        return corrupt
    }

    // MARK: Files

    func list(_ directory: String) async throws -> [String] {
        try await self.storage.list(self.root + directory)
    }

    /// Throws unless a read has failed because of its file, as with a bad sector.
    ///
    /// A storage error alone doesn't tell one bad file from an outage. So this reads the
    /// repository's key as a probe: if that works, the caller may treat the file as damaged.
    func tolerate(_ error: any Error) async throws {
        if (error as? BackupError)?.isDamage == true { return }
        guard case BackupError.storage = error,
            try await Self.key(in: self.storage, at: self.root, self.masterKeys) != nil
        else { throw error }
    }

    func read(_ path: String, _ range: Range<Int>) async throws -> [UInt8] {
        try await self.storage.read(self.root + path, range)
    }

    func write(_ path: String, _ bytes: [UInt8]) async throws {
        try await self.storage.write(self.root + path, bytes)
    }

    /// Writes a file that other holders of the backup hold read or write too.
    ///
    /// A process that has stalled may have lost the hold to another, whose files it would
    /// overwrite. Confirming before each write limits that to the one write already under way.
    private func write(_ path: String, _ bytes: [UInt8], under hold: ActiveHold) async throws {
        try await hold.confirm()
        try await self.write(path, bytes)
    }

    /// Returns whether both copies of a file are gone.
    func lacks(_ path: String) async throws -> Bool {
        for copy in RepositoryFormat.copies(of: path) {
            do { _ = try await self.read(copy, 0..<1) } catch let error as BackupError {
                if case .notFound = error { continue }
                try await self.tolerate(error)
            }
            return false
        }
        return true
    }

    func remove(_ paths: [String], under hold: ActiveHold) async throws {
        for path in paths {
            // A backup by another holder may rely on the file.
            try await hold.confirm()
            try await self.storage.remove(self.root + path)
        }
    }

    /// Reads a message that is sealed under the file's path, from either copy's first `sizeBytes`.
    func readSealed<Message: WireMessage>(_ path: String, sizeBytes: Int) async throws -> Message {
        var errors: [BackupError] = []
        for copy in RepositoryFormat.copies(of: path) {
            do {
                guard let plain = self.open(try await self.read(copy, 0..<sizeBytes), at: path)
                else { throw BackupError.damaged("\(copy) is corrupt") }
                do { return try Message(decoding: plain) } catch {
                    throw BackupError.damaged("\(copy): \(error)")
                }
            } catch let error as BackupError { errors.append(error) }
        }
        throw errors.decisive ?? BackupError.notFound(path: path)
    }

    private func open(_ sealed: [UInt8], at path: String) -> [UInt8]? {
        RepositoryFormat.open(sealed, as: Array(path.utf8), key: self.key)
    }

    func seal(_ plain: [UInt8], for path: String) -> [UInt8] {
        RepositoryFormat.seal(
            plain, as: Array(path.utf8), key: self.key,
            nonce: self.environment.randomBytes(AES256GCM.nonceSizeBytes))
    }
}
