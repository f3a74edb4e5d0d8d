import Catalog
import IORuntime

/// Reads a share of a repository before a backup, so that damage doesn't pass on to it.
///
/// A damaged pack is replaced by one with its intact blobs. The others are then absent, so the
/// backup copies them from the cluster, which also repairs the older backups that need them.
struct RepositoryScrub {
    /// The fewest packs and backups that a share has.
    private static let minCount = 4

    var blobs: BlobIndex
    let history: BackupHistory
    var progress: ProgressReporter
    /// The last pack that was read.
    var position: String
    /// A line for each damaged file.
    var damage: [String] = []
    /// Packs to replace, because the mode of a lock can't be changed.
    var weaklyLocked: [String] = []

    /// Verifies the fraction `share` of the backups and packs, and replaces the suspect packs.
    ///
    /// Packs continue after `position`, so successive runs cover them all. Backups have no such
    /// position, and start at a random one.
    mutating func run(share: Double) async throws {
        func count(of total: Int) -> Int {
            share > 0 ? max(Self.minCount, Int((Double(total) * min(share, 1)).rounded(.up))) : 0
        }
        let (blobs, repository) = (self.blobs, self.blobs.repository)
        let names = try await repository.backupNames()
        let turn = Int(repository.environment.randomNumber() % UInt64(names.count + 1))
        for name in (names[turn...] + names[..<turn]).prefix(count(of: names.count)) {
            self.damage += try await repository.checkBackup(name, repairingUnder: self.history.hold)
                .map { "\($0) is corrupt" }
        }
        var (suspects, failed) = (blobs.survey.irregular + self.weaklyLocked, [String]())
        try await blobs.forEachPack(after: self.position, limit: count(of: blobs.survey.packCount))
        { pack in
            self.position = pack
            self.progress.report("verifying \(pack)")
            do {
                if try await blobs.inspect(pack).corrupt.isEmpty { return }
            } catch { try await repository.tolerate(error) }
            suspects.append(pack)
        }
        for pack in Set(suspects).sorted() where try await !self.replace(pack) {
            failed.append(pack)
        }
        if !suspects.isEmpty { try await self.blobs.refresh() }
        // These may be readable later, so they stay, but this backup must not rely on them.
        for pack in failed + blobs.deleting { try await self.blobs.forget(pack) }
        self.damage += (failed + self.blobs.survey.unreadable).map { "\($0) is unreadable" }
    }

    /// Reads a pack again, and moves what is intact to a new one. Returns `false` if it can't read.
    private mutating func replace(_ pack: String) async throws -> Bool {
        let found: (intact: [PackWriter.Blob], corrupt: [String])
        do { found = try await self.blobs.inspect(pack) } catch let error as BackupError {
            try await self.blobs.repository.tolerate(error)
            // An earlier holder's deletion has just landed.
            if case .notFound = error, self.blobs.deleting.contains(pack) { return true }
            return false
        }
        self.damage += found.corrupt.map { "\($0) is corrupt" }
        var writer = PackWriter(self.blobs.repository)
        for blob in found.intact { try await writer.add(blob) }
        try await writer.flush()
        self.history.destination.packCount += writer.packCount
        try await self.blobs.delete(pack, in: self.history)
        return true
    }
}
