import Catalog
import Cryptography
import IORuntime
import Primitives

// Reads and writes the files in `keys/`, each of which has all of the `RepositoryKeys`.
extension Repository {
    static func isKeyFile(_ name: String) -> Bool {
        MasterKeyID(name) != nil
            || (name.hasBytePrefix(RecoveryRecipient.filePrefix) && !name.containsByte("."))
    }

    /// Returns the repository's keys, or `nil` if there is no repository.
    static func keys(
        in storage: any RepositoryStorage, at root: String, _ secret: RepositorySecret
    ) async throws -> RepositoryKeys? {
        let directory = root + RepositoryFormat.keys
        let names = try await storage.originals(in: directory).filter(Self.isKeyFile)
        guard !names.isEmpty else { return nil }
        let held = secret.files.filter { names.contains($0.name) }
        guard !held.isEmpty else {
            if case .recoveryKey = secret { throw BackupError.wrongRecoveryKey }
            throw BackupError.wrongMasterKeys(needed: names.filter { MasterKeyID($0) != nil })
        }
        var (versions, errors, found): ([UInt8], [BackupError], [RepositoryKeys]) = ([], [], [])
        for file in held {
            for path in RepositoryFormat.copies(of: "\(directory)/\(file.name)") {
                do {
                    let bytes = try await storage.read(path, 0..<RepositoryKeys.maxFileBytes)
                    if let keys = file.keys(in: bytes) { found.append(keys) }
                    versions += bytes.prefix(1)
                } catch let error as BackupError { errors.append(error) }
            }
        }
        guard var keys = found.first else {
            if let error = errors.decisive, !error.isDamage { throw error }
            guard versions.isEmpty || versions.contains(where: RepositoryKeys.fileVersions.contains)
            else { throw BackupError.unknownFormat(location: storage.location) }
            throw BackupError.damaged("\(directory)/\(held[0].name) is corrupt")
        }
        // A stalled attempt to create the repository may have overwritten one copy with its key.
        // The real key is then the one that opens the file `newest`.
        if Set(found.map(\.first.bytes)).count > 1,
            try await storage.list(String(root.dropLast())).contains(RepositoryFormat.newest)
        {
            let name = Array(RepositoryFormat.newest.utf8)
            let marker = try await storage.read(root + RepositoryFormat.newest, 0..<1024)
            keys = found.first { $0.open(marker, as: name) != nil } ?? keys
        }
        for other in found { keys.merge(other) }
        return keys
    }

    /// Returns whether a recovery key other than this one opens the repository.
    static func hasRecoveryKey(
        otherThan key: RecoveryRecipient?, in storage: any RepositoryStorage, at root: String
    ) async throws -> Bool {
        try await storage.originals(in: root + RepositoryFormat.keys).contains {
            Self.isKeyFile($0) && MasterKeyID($0) == nil && $0 != key?.fileName
        }
    }

    /// Throws `BackupError.changed` if the disk was unmounted, or swapped for another.
    func requirePresent() async throws {
        let keys = try await Self.keys(in: self.storage, at: self.root, self.secret)
        guard keys?.first.bytes == self.key.bytes else {
            throw BackupError.changed(location: self.storage.location)
        }
    }

    /// Returns the corrupt copies of the files that the secret opens.
    func checkKeys() async throws -> [String] {
        var corrupt: [String] = []
        for file in self.secret.files {
            let path = "\(RepositoryFormat.keys)/\(file.name)"
            corrupt += try await self.checkCopies(of: path, repairingUnder: nil) {
                file.keys(in: $0)?.first.bytes == self.key.bytes
            }
        }
        return corrupt
    }

    /// Returns a master key whose file has more keys than this process knows, as after the cluster
    /// has gone back to before a rotation. It would take later backups for damage.
    func laterMasterKey() async throws -> MasterKeyID? {
        let newer = try await self.storage.entries(in: self.root + RepositoryFormat.keys).filter {
            Self.isKeyFile(RepositoryFormat.original(of: $0.name))
                && RepositoryKeys.count(inFileOf: $0.sizeBytes) > self.keys.count
        }
        return newer.lazy.compactMap { MasterKeyID(RepositoryFormat.original(of: $0.name)) }.first
    }

    /// Makes the current master keys and the recovery key open all that is written from now on, and
    /// no key that they have replaced.
    ///
    /// - Parameters:
    ///   - active: The newest master key in use, or `nil` while a repository can have only one key.
    ///     A backup contains it, so the master keys before it must not open that backup.
    ///   - dropped: The master keys whose files are to be removed.
    ///   - keepsRecoveryFiles: Whether former recovery keys still open the backups that they did.
    /// - Returns: The files that were corrupt.
    func storeKeys(
        for masterKeys: MasterKeyRing, active: MasterKeyID?, _ recovery: RecoveryRecipient?,
        dropped: [MasterKeyID], keepsRecoveryFiles: Bool, under hold: ActiveHold
    ) async throws -> [String] {
        let (directory, old) = (RepositoryFormat.keys, self.keys)
        let entries = try await self.storage.entries(in: self.root + directory)
        let formerIDs = masterKeys.ids.prefix(masterKeys.ids.firstIndex { $0 == active } ?? 0)
        var (stale, isExposed) = ([String](), false)
        for entry in entries {
            let name = RepositoryFormat.original(of: entry.name)
            let id = MasterKeyID(name)
            let isStale = id.map(dropped.contains) ?? (name != recovery?.fileName ?? name)
            guard Self.isKeyFile(name), isStale || id.map(formerIDs.contains) == true else {
                continue
            }
            if isStale, id != nil || !keepsRecoveryFiles { stale.append(entry.name) }
            isExposed = isExposed || RepositoryKeys.count(inFileOf: entry.sizeBytes) >= old.count
        }
        var keys = old
        if active != nil, isExposed {
            keys.add(self.environment.randomBytes(SymmetricKey.sizeBytes))
        }
        // The rest is for the envelope. A longer file could not be read.
        guard keys.bytes.count <= RepositoryKeys.maxFileBytes - 256 else {
            throw BackupError.storage("\(self.storage.location) has too many keys; use a new one")
        }
        var corrupt = try await self.checkKeys()
        let files = zip(masterKeys.keys, RepositorySecret.masterKeys(masterKeys).files)
        for (master, file) in files.dropFirst(formerIDs.count) {
            let envelope = master.wrap(
                keys.bytes, context: RepositorySecret.keyContext,
                nonce: self.environment.randomBytes(MasterKey.nonceSizeBytes))
            try await self.store([keys.fileVersion] + envelope, as: file.name, under: hold) {
                file.keys(in: $0) == keys
            }
        }
        // A former key's file can't be repaired, and nothing needs it.
        stale += corrupt.filter { path in formerIDs.contains { path.contains("\($0)") } }
            .map { String($0.dropFirst(directory.count + 1)) }
        if let recovery {
            let (file, former) = (
                [keys.fileVersion] + (try recovery.wrap(keys.bytes)),
                [old.fileVersion] + (try recovery.wrap(old.bytes))
            )
            // An interrupted backup may have left it with fewer keys, which is no damage.
            corrupt += try await self.checkCopies(
                of: "\(directory)/\(recovery.fileName)", repairingUnder: nil
            ) { $0 == former || $0.count != former.count }
            try await self.store(file, as: recovery.fileName, under: hold) { $0 == file }
        }
        self.merge(keys)
        try await self.remove(stale.map { "\(directory)/\($0)" }, under: hold)
        return corrupt
    }

    /// Writes the copies of a key file that aren't current.
    private func store(
        _ file: [UInt8], as name: String, under hold: ActiveHold, isCurrent: ([UInt8]) -> Bool
    ) async throws {
        // In a locked bucket, a current version may be an attacker's copy, with a short lock.
        _ = try await self.checkCopies(
            of: "\(RepositoryFormat.keys)/\(name)", repairingUnder: hold, original: file
        ) { self.storage.lock == nil && isCurrent($0) }
    }
}
