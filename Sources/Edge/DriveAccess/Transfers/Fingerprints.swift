import Catalog
import ClusterClient
import Cryptography
import IORuntime
import ObjectAccess
import Primitives

/// Finds a user's files and uploads by fingerprint. See ops/design/fingerprints.md.
package struct Fingerprints: Sendable {
    /// What a fingerprint stands for.
    package enum Match: Sendable {
        case file(LocatedItem, in: BucketName)
        case upload(LocatedUpload, in: BucketName)

        /// When the file was stored, or the upload began.
        var time: Timestamp {
            switch self {
            case .file(let file, _): file.item.file?.head.modified ?? file.item.updated
            case .upload(let found, _): found.upload.opened
            }
        }
    }

    /// What a lookup is for, which decides between several matches.
    package enum Purpose: Sendable {
        /// The user's own file comes first, then their upload, then another user's file.
        case metadata
        /// A verified file comes first.
        case content
        /// The user's latest upload comes first, finished or not. Earlier ones may be abandoned.
        case parts
        /// Only a file that `ownFiles` returns as the only one will do.
        case sharing
    }

    private let drives: DriveAccess
    private let subject: Subject

    package init(_ drives: DriveAccess, for subject: Subject) {
        self.drives = drives
        self.subject = subject
    }

    // MARK: Looking up

    /// Returns the best match in the user's drive, their teams' drives and their accepted shares.
    ///
    /// Only a download also finds a file whose share isn't accepted. A program that asks whether it
    /// has uploaded a file must not rely on a stranger's copy.
    ///
    /// - Parameter drive: The only drive to search, if any.
    /// - Throws: An `AccessError` if there is no match, and some drive couldn't be searched.
    package func find(
        _ sha256: [UInt8], for purpose: Purpose, in drive: BucketName?, deadline: Instant
    ) async throws -> Match? {
        let only = drive ?? self.subject.scope?.item?.drive
        let first = only ?? self.subject.user.drive
        var found = try await self.matches(sha256, in: [first], deadline: deadline)[0].get()
        if only == nil, !found.contains(where: { self.rank($0, purpose) == 0 }) {
            let others = try await UserDrives(of: self.subject, self.drives, deadline: deadline)
                .joinedDrives().filter { $0 != first }
            let results = await self.matches(sha256, in: others, deadline: deadline)
            for case .success(let matches) in results { found += matches }
            if purpose == .content, !found.contains(where: { self.rank($0, purpose) == 0 }) {
                found += try await self.sharedFiles(sha256, deadline: deadline)
            }
            for case .failure(let error) in results where found.isEmpty { throw error }
        }
        if purpose == .parts {
            let own = found.filter { self.rank($0, purpose) <= 1 }
            if let latest = own.max(by: { $0.time < $1.time }) { return latest }
        }
        return found.min { self.rank($0, purpose) < self.rank($1, purpose) }
    }

    /// Returns the files that are shared with the user, and have or declare a fingerprint.
    private func sharedFiles(_ sha256: [UInt8], deadline: Instant) async throws -> [Match] {
        guard self.drives.objects.metadata.cluster.isSupportedByAllNodes(.release04) else {
            return []
        }
        let user = UserDrives(of: self.subject, self.drives, deadline: deadline)
        let queries = self.subject.recipients.map { SharedFingerprintQuery(sha256, with: $0) }
        let items = try await user.answers(to: queries).flatMap { $0?.shares ?? [] }
            .map(\.notice.item)
        let located = try await user.locatedItems(of: items)
        return items.compactMap { item -> Match? in
            guard let file = located[item], file.item.file?.fingerprint == sha256 else {
                return nil
            }
            return .file(file, in: item.drive)
        }
    }

    private func matches(
        _ sha256: [UInt8], in drives: [BucketName], deadline: Instant
    ) async -> [Result<[Match], any Error>] {
        let queries = drives.map { FingerprintQuery(sha256, in: $0, for: self.subject) }
        let results = await self.drives.query(all: queries, deadline: deadline)
        return zip(drives, results).map { drive, result in
            Result<[Match], any Error> {
                let found = try result.unlessRefused()
                var matches: [Match] = []
                if let file = found?.verified { matches.append(.file(file, in: drive)) }
                if let file = found?.unverified { matches.append(.file(file, in: drive)) }
                if let upload = found?.upload { matches.append(.upload(upload, in: drive)) }
                return matches
            }
        }
    }

    /// Returns 0 for the best kind of match.
    private func rank(_ match: Match, _ purpose: Purpose) -> Int {
        guard case .file(let file, _) = match else { return purpose == .parts ? 0 : 2 }
        let isOwn = file.item.author == self.subject.user
        switch purpose {
        case .metadata: return isOwn ? 0 : 3
        case .content, .sharing: return file.item.file?.head.sha256 != nil ? 0 : 1
        case .parts: return isOwn ? 1 : 3
        }
    }

    /// Returns the matches in the user's own drive, including `FingerprintMatches.all`.
    package func ownFiles(_ sha256: [UInt8], deadline: Instant) async throws -> FingerprintMatches {
        let query = FingerprintQuery(
            sha256, in: self.subject.user.drive, for: self.subject, listsAll: true)
        return try await self.drives.objects.metadata.query(query, deadline: deadline).found
            ?? FingerprintMatches()
    }

    // MARK: The parts of an unfinished upload

    /// Stores the hashes by which the client has named the parts.
    package func recordPartIDs(
        _ hashes: [[UInt8]]?, of upload: FileUpload, _ name: UploadName
    ) async throws {
        let batches = (hashes ?? []).batches(of: ChunkIDs.partsPerPage)
        for (page, batch) in zip(ChunkIDs.pages(of: upload), batches) {
            let record = RecordChunkIDs(ChunkIDs(Array(batch.joined())), page: page, of: name)
            _ = try await self.drives.submit(record, deadline: self.drives.objects.callDeadline)
        }
    }

    /// Returns the announced hashes of an upload's parts by their numbers from 1, as far as they
    /// were recorded.
    package func partIDs(
        of upload: FileUpload, _ name: UploadName, deadline: Instant
    ) async throws -> [Int: [UInt8]] {
        var ids: [Int: [UInt8]] = [:]
        for page in ChunkIDs.pages(of: upload) where upload.plan.namesParts {
            let query = ChunkIDsQuery(page: page, of: name)
            let hashes = try await self.drives.query(query, deadline: deadline).hashes
            let first = Int(page) * ChunkIDs.partsPerPage + 1
            for (number, id) in zip(first..., hashes.batches(of: SHA256.sizeBytes)) {
                ids[number] = id
            }
        }
        return ids
    }
}
