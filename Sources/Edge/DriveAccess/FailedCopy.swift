import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Cleans up after a failed folder copy.
///
/// The partial copy goes to the trash as a whole, so that users never see an incomplete folder. It
/// is then permanently deleted, unless it contains something that the source doesn't.
@Memberwise struct FailedCopy {
    enum Outcome: CustomStringConvertible {
        case gone
        case inTrash(of: BucketName)
        /// The folder stays, because it isn't the job's or is the only remaining copy.
        case left(ItemName, in: BucketName)

        var description: String {
            switch self {
            case .gone: ". The partial copy was removed, and the originals are unchanged"
            case .inTrash(let drive):
                ". The originals are unchanged. The partial copy had been modified, and is in "
                    + "the trash of the drive \(drive)"
            case .left(let name, let drive):
                ". A partial copy remains at \(name) in the drive \(drive)"
            }
        }
    }

    @Label("_") private let job: DriveJob
    @Label("_") private let drives: DriveAccess
    @Label("by") private let subject: Subject

    func remove() async throws -> Outcome {
        let (source, target) = (self.job.source, self.job.target)
        let left = Outcome.left(self.job.name, in: target.drive)
        // If the source is gone, the copy may be all that is left.
        guard let original = try await self.item(ItemPath(from: source.number), in: source.drive)
        else { return left }
        let place = ItemPath(from: target.number, [self.job.name])
        guard let copy = try await self.item(place, in: target.drive) else { return .gone }
        guard copy.updatedBy == self.job.user else { return left }
        let drive = try await self.drive(target.drive)
        try await drive.delete(ItemPath(from: copy.number))
        // In the trash, its contents can no longer change.
        guard try await self.isCovered(copy, by: original) else {
            return .inTrash(of: target.drive)
        }
        try await drive.purge(copy.number)
        return .gone
    }

    // MARK: Comparing

    /// Returns whether the source contains everything that is in the copy.
    private func isCovered(_ copy: Item, by original: Item) async throws -> Bool {
        var rest = [(copy, original)]
        while let (copy, original) = rest.popLast() {
            guard copy.isFolder, original.isFolder else {
                guard let file = copy.file, let wanted = original.file, file.hasBytes(of: wanted)
                else { return false }
                continue
            }
            var copies = try await self.children(of: copy, in: self.job.target.drive)
            var originals = try await self.children(of: original, in: self.job.source.drive)
            // Both are sorted by name key.
            while let child = try await copies.next() {
                var match = try await originals.next()
                while let other = match, other.name.key.lexicographicallyPrecedes(child.name.key) {
                    match = try await originals.next()
                }
                guard let match, match.name == child.name else { return false }
                rest.append((child, match))
            }
        }
        return true
    }

    private func children(
        of folder: Item, in drive: BucketName
    ) async throws -> DriveHandle.Children {
        try await self.drive(drive).children(of: folder.number, pageSize: CatalogLimits.listPage)
    }

    // MARK: Permissions

    /// Returns an item unless it is missing or in the trash, even if the user can no longer see it.
    private func item(_ path: ItemPath, in drive: BucketName) async throws -> Item? {
        do {
            let located = try await self.drive(drive).find(path).located
            return located.isPresent ? located.item : nil
        } catch is DriveRefusal {
            return nil
        }
    }

    /// Returns a handle with the permissions of the drive's owner, since the user may have lost
    /// their own. Use it only to clean up what the job created.
    private func drive(_ drive: BucketName) async throws -> DriveHandle {
        let owner = try await self.drives.open(drive, deadline: self.drives.stepDeadline)
            .bucket.owner
        var subject = Subject(self.subject.user)
        subject.teams = UserName(owner.text).map { [Membership(.manager, in: $0)] } ?? []
        subject.origin = RequestOrigin(
            address: self.subject.origin?.address ?? "", label: "failed copy")
        subject.isHarmless = true
        return self.drives.drive(drive, for: subject)
    }
}

extension StoredFile {
    /// Returns whether two files have the same content, judging by size and hashes.
    func hasBytes(of other: StoredFile) -> Bool {
        guard self.head.size == other.head.size else { return false }
        let hashes = [
            (self.head.sha256, other.head.sha256),
            (self.details.contentHash, other.details.contentHash),
        ].filter { $0.0 != nil && $0.1 != nil }
        // Without a common hash, compare ETags, which a copy within a drive keeps.
        guard !hashes.isEmpty else { return self.head.etag == other.head.etag }
        return hashes.allSatisfy { $0.0 == $0.1 }
    }
}
