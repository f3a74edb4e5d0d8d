import Catalog
import ChunkProtocol
import Cryptography
import FileClient
import IORuntime
import OrderedStorage
import Primitives
import Wire

/// Proves that a backup can be restored, without a cluster. It reads and authenticates every row,
/// and decrypts every frame of every chunk that a manifest references.
package struct BackupVerification: Sendable {
    /// The most problems that are described.
    private static let maxProblems = 100
    private static let concurrentChunks = 4

    package private(set) var rowCount = 0
    package private(set) var chunkCount = 0
    package private(set) var problemCount = 0
    /// The first problems, one line each.
    package private(set) var problems: [String] = []
    /// The chunks that are missing or corrupt.
    package private(set) var damagedChunks: Set<ChunkName> = []

    private let reader: BackupReader
    private var progress: ProgressReporter
    /// The key and version of each bucket in the group that is being read.
    private var buckets: [BucketName: (key: SymmetricKey, version: VersionID)] = [:]
    /// The group's chunks that were read.
    private var chunks: Set<ChunkName> = []

    /// Verifies a backup. Damage is counted in `problemCount`.
    ///
    /// - Parameters:
    ///   - status: The cluster's record of its backups, if it can be asked.
    ///   - report: Receives a line of progress every few seconds.
    /// - Throws: `BackupError.storage` if the storage fails.
    package init(
        of reader: BackupReader, against status: BackupStatus? = nil,
        report: @escaping @Sendable (String) -> Void = { _ in }
    ) async throws {
        self.reader = reader
        self.progress = ProgressReporter(reader.blobs.repository.environment, to: report)
        try await self.verifyFiles(status)
        for group in reader.backup.groups {
            self.buckets = [:]
            self.chunks = []
            // Buckets are in an earlier family than their manifests.
            for family in CatalogFamilies.all { try await self.verify(family, of: group) }
        }
        // A pack with an unreadable header may belong only to other backups. It is reported only if
        // this backup has a problem, whose cause it may be.
        for path in reader.blobs.survey.unreadable where self.problemCount > 0 {
            try self.note(.damaged("\(path) is corrupt"))
        }
    }

    /// Finds the damage that a second copy hides from readers, and a missing newest backup.
    private mutating func verifyFiles(_ status: BackupStatus?) async throws {
        let (blobs, repository) = (self.reader.blobs, self.reader.blobs.repository)
        if let problem = try await repository.checkNewest(against: status) {
            try self.note(.damaged(problem))
        }
        var corrupt = try await repository.checkKeys()
        corrupt += try await repository.checkBackup(self.reader.backup.name)
        try await blobs.forEachPack { pack in
            guard try await blobs.header(of: pack).files(of: pack).count > 1 else { return }
            self.progress.report("verifying \(pack)")
            do { corrupt += try await blobs.inspect(pack).corrupt } catch BackupError.notFound {
                // A prune may have just deleted it.
            }
        }
        for path in corrupt { try self.note(.damaged("\(path) is corrupt")) }
    }

    private mutating func note(_ error: BackupError) throws {
        guard error.isDamage else { throw error }
        self.problemCount += 1
        guard self.problems.count < Self.maxProblems else { return }
        if case .damaged(let what) = error { return self.problems.append(what) }
        self.problems.append("\(error)")
    }

    private mutating func verify(_ family: Family, of group: BackupRecord.Group) async throws {
        let reader = self.reader
        try await reader.scan(family, of: group, checksDigests: true) { page in
            do {
                let rows = try page.get()
                self.rowCount += rows.count
                if family == CatalogFamilies.rows { try self.openBuckets(in: rows) }
                if family == CatalogFamilies.manifests { try await self.verify(rows, of: group) }
            } catch let error as BackupError { try self.note(error) }
            self.progress.report("verified \(self.rowCount) rows and \(self.chunkCount) chunks")
        }
    }

    private mutating func openBuckets(in rows: [KeyValue]) throws {
        for row in rows where BackupRows.buckets.contains(row.key) {
            do {
                let bucket = try Bucket(decoding: row.value)
                let key = try self.reader.backup.masterKeys.key(of: bucket)
                self.buckets[bucket.name] = (key, bucket.version)
            } catch { try self.note(.damaged("row \(Hex.encode(row.key)): \(error)")) }
        }
    }

    private struct Reference: Sendable {
        let chunk: ChunkReference
        let bucket: BucketName
        /// `nil` if the bucket was deleted, and the manifest is waiting for the sweep.
        let key: SymmetricKey?
    }

    private mutating func verify(
        _ manifests: [KeyValue], of group: BackupRecord.Group
    ) async throws {
        var references: [Reference] = []
        for row in manifests {
            do {
                let (name, id) = try BackupRows.manifest(ofKey: row.key)
                guard group.owns(name.slot) else { continue }
                // A manifest that is older than its bucket belongs to a deleted bucket of the same
                // name. The present key can't decrypt it, which is no damage.
                let key = self.buckets[name].flatMap {
                    id.version > $0.version ? $0.key : nil
                }
                for chunk in try ManifestRow(decoding: row.value).chunks
                where self.chunks.insert(chunk.name).inserted {
                    references.append(Reference(chunk: chunk, bucket: name, key: key))
                }
            } catch { throw BackupError.damaged("manifest \(Hex.encode(row.key)): \(error)") }
        }
        let reader = self.reader
        for batch in references.batches(of: Self.concurrentChunks) {
            let results = await batch.concurrentResults { reference in
                try await Self.verify(reference, in: reader)
            }
            for case (let reference, .failure(let error)) in zip(batch, results) {
                guard let error = error as? BackupError else { throw error }
                try self.note(error)
                self.damagedChunks.insert(reference.chunk.name)
            }
            self.chunkCount += batch.count
            self.progress.report("verified \(self.rowCount) rows and \(self.chunkCount) chunks")
        }
    }

    private static func verify(_ reference: Reference, in reader: BackupReader) async throws {
        let name = reference.chunk.name
        let chunk = try await reader.chunk(name, checksum: reference.chunk.checksum)
        guard let key = reference.key else { return }
        let isAuthentic = await reader.blobs.repository.environment.blocking(.compute) {
            var decryptor = ChunkDecryptor(reference.chunk, key: key)
            decryptor?.add(StoredCopy(name, frames: chunk.frames, body: chunk.bytes)) { _, _ in }
            return decryptor?.missingBytes == 0
                && decryptor?.layout.frameCount == chunk.frames.count
        }
        guard isAuthentic else {
            throw BackupError.damaged(
                "chunk \(name) of \(reference.bucket) was corrupt when it was copied")
        }
    }
}
