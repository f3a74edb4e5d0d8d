import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Cleans up after a failed folder copy.
///
/// A job copies a folder item by item, so a failure leaves a folder that looks like the original
/// but lacks files. It should go, and shouldn't keep using quota in the trash. But it was an
/// ordinary folder while the job ran: users may have saved work in it, or deleted originals that
/// they saw copied. Deleting it blindly could destroy the only copy of a file.
///
/// Invariants:
///
/// - The source is never changed. If it is gone, the copy isn't touched either.
/// - The copy goes to the trash as a whole, in one command, so users never see it half deleted.
/// - It is permanently deleted only if each of its items is also in the source, with the same name
///   and properties and, for a file, the same content. That is tested when the copy can no longer
///   change.
/// - A permanent deletion takes the copy's history with it. So the original of each file must also
///   have the content of its old versions, and nothing in the trash may come from the copy.
///
/// For example, ada copies Photos, with a.jpg, b.jpg and c.jpg, to a team's drive, which is full
/// after b.jpg. `remove` moves the new folder to the trash, finds both its files in the source, and
/// deletes it permanently: `.gone`. If ben had added notes.txt to it, or ada had deleted the
/// original a.jpg, it would stay in the trash, from which it can be restored: `.inTrash`.
package struct FailedCopy {
    /// What became of the copy. The description is appended to the job's error message.
    package enum Outcome: CustomStringConvertible {
        case gone
        case inTrash(of: BucketName)
        /// The folder stays, because it isn't the job's or is the only remaining copy.
        case left(ItemName, in: BucketName)

        package var description: String {
            switch self {
            case .gone: ". The partial copy was removed, and the originals are still in place"
            case .inTrash(let drive):
                ". The originals are still in place. The partial copy may have been modified, and "
                    + "is in the trash of the drive \(drive)"
            case .left(let name, let drive):
                ". A partial copy remains at \(name) in the drive \(drive)"
            }
        }
    }

    /// If a drive's trash has more pages than this, the copy is kept without reading the rest.
    private static var maxTrashPages: Int { 100 }

    private let job: DriveJob
    private let drives: DriveAccess
    private let subject: Subject

    package init(_ job: DriveJob, _ drives: DriveAccess, by subject: Subject) {
        self.job = job
        self.drives = drives
        self.subject = subject
    }

    /// Removes the copy as far as that is safe. After an error it is in place or in the trash.
    package func remove() async throws -> Outcome {
        let (source, target) = (self.job.source, self.job.target)
        let left = Outcome.left(self.job.name, in: target.drive)
        // If the source is gone, the copy may be all that is left.
        guard let original = try await self.item(ItemPath(from: source.number), in: source.drive)
        else { return left }
        let place = ItemPath(from: target.number, [self.job.name])
        guard let copy = try await self.item(place, in: target.drive) else { return .gone }
        // The folder was found by its name. If another user created it or put it there, it isn't
        // the job's, and the owner's permissions that are used below would delete it anyway.
        guard copy.updatedBy == self.job.user else { return left }
        let drive = try await self.drive(target.drive)
        try await drive.delete(ItemPath(from: copy.number))
        // Compare only now: in the trash, its contents can no longer change. In the other order, a
        // file that was saved between the comparison and the deletion would be lost.
        guard try await self.isCovered(copy, by: original),
            try await self.hasNoTrash(copy, in: drive)
        else {
            return .inTrash(of: target.drive)
        }
        try await drive.purge(copy.number)
        return .gone
    }

    // MARK: Comparing

    /// Returns whether the source contains everything that is in the copy.
    private func isCovered(_ copy: Item, by original: Item) async throws -> Bool {
        let source = try await self.drive(self.job.source.drive)
        let target = try await self.drive(self.job.target.drive)
        var rest = [(copy, original)]
        while let (copy, original) = rest.popLast() {
            guard copy.isFolder, original.isFolder else {
                // Equal names aren't enough, since either file may have been edited. A file in
                // place of a folder fails here too.
                guard let file = copy.file, let wanted = original.file, wanted.hasBytes(of: file),
                    file.head.attributes.metadata.allSatisfy(
                        wanted.head.attributes.metadata.contains),
                    let versions = try await self.allVersions(of: copy, in: target)
                else { return false }
                // A move copies old versions, so having some doesn't mean that it was edited.
                if versions.isEmpty { continue }
                let history = try await source.versions(of: ItemPath(from: original.number))
                let kept: [StoredFile] = [wanted] + history.map { $0.file }
                for version in versions {
                    guard kept.contains(where: { $0.hasBytes(of: version.file) }) else {
                        return false
                    }
                }
                continue
            }
            // The job may have failed before it copied a folder's properties.
            guard copy.properties.isEmpty || copy.properties == original.properties else {
                return false
            }
            var copies = target.children(of: copy.number, pageSize: CatalogLimits.listPage)
            var originals = source.children(of: original.number, pageSize: CatalogLimits.listPage)
            // Both are sorted by name key, so one pass over each suffices. Originals that the job
            // didn't reach are skipped, but a copy without an original ends the comparison.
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

    /// Returns all old versions of a file, or `nil` if some may be missing.
    ///
    /// If ben moves a file into the copy from his drive, its old versions are hidden even from this
    /// drive's owner, but would be deleted with the rest.
    private func allVersions(of file: Item, in drive: DriveHandle) async throws -> [FileVersion]? {
        var query = FileVersionsQuery(
            of: ItemPath(from: file.number), in: drive.name, for: drive.subject)
        query.includesHidden = true
        let versions: [FileVersion] = try await drive.all(query)
        return versions.count < CatalogLimits.listPage ? versions : nil
    }

    /// Returns whether it is certain that nothing in the trash was deleted from inside the copy.
    private func hasNoTrash(_ copy: Item, in drive: DriveHandle) async throws -> Bool {
        var after: TrashPosition?
        for _ in 0..<Self.maxTrashPages {
            let query = TrashQuery(of: drive.name, for: drive.subject, after: after)
            let page = try await drive.query(query)
            for deleted in page.items {
                if deleted.folders.contains(where: { $0.number == copy.number }) { return false }
            }
            guard let next = page.next else { return true }
            after = next
        }
        return false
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
        // Act as a manager of the drive's owner, but under the user's name, for the audit log.
        subject.teams = UserName(owner.text).map { [Membership(.manager, in: $0)] } ?? []
        subject.origin = RequestOrigin(
            address: self.subject.origin?.address ?? "", label: "failed copy")
        // Otherwise deleting many files at once could be reported as a suspicious mass change.
        subject.isHarmless = true
        return self.drives.drive(drive, for: subject)
    }
}

extension StoredFile {
    /// Returns whether this file can take the place of `other`, judging by size and hashes.
    ///
    /// A wrong `true` can delete the only copy of a file, whereas a wrong `false` keeps a
    /// duplicate. So every hash that both files have must agree.
    func hasBytes(of other: StoredFile) -> Bool {
        guard self.head.size == other.head.size else { return false }
        // Copies within a drive share their bytes, whatever is known about the hashes.
        if self.head.manifest == other.head.manifest, self.head.sealedFor == other.head.sealedFor,
            self.head.etag == other.head.etag
        {
            return true
        }
        // A forged file has the size and content hash of other bytes, and may have no SHA-256 that
        // contradicts them. It passes only for a damaged file, whose copies keep the wrong hash.
        guard !self.mayBeForged,
            (self.details.hashState == .damaged) == (other.details.hashState == .damaged)
        else { return false }
        let hashes = [
            (self.head.sha256, other.head.sha256),
            (self.details.contentHash, other.details.contentHash),
        ].filter { $0.0 != nil && $0.1 != nil }
        // Without a common hash, the test below would pass for any two files of one size. Compare
        // ETags then, which a copy within a drive keeps.
        guard !hashes.isEmpty else { return self.head.etag == other.head.etag }
        return hashes.allSatisfy { $0.0 == $0.1 }
    }
}
