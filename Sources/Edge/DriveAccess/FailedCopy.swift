import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Cleans up after a failed copy.
///
/// A job copies a folder item by item, so a failure leaves a folder that looks like the original
/// but lacks files. It should go, and shouldn't keep using quota in the trash. But it was an
/// ordinary folder while the job ran: users may have saved work in it, put another folder in its
/// place, or deleted originals that they saw copied.
///
/// Invariants:
///
/// - Everything is asked as the job's user. The drive decides what goes: see `RemoveCopy`.
/// - The copy stays unless the user can see that the source is still there.
/// - It is deleted permanently only if the source hasn't changed. Otherwise it goes to the trash.
///
/// For example, ada copies Photos, with a.jpg, b.jpg and c.jpg, to a team's drive, which is full
/// after b.jpg. One command deletes the new folder permanently. If ben had added notes.txt to it,
/// only a.jpg and b.jpg would go. If ada had deleted the original a.jpg, the copy would be in the
/// trash.
struct FailedCopy {
    let job: DriveJob
    /// The folder or file that this edge has created, if any.
    let created: ItemNumber?
    /// Whether another edge began the job.
    let isResumed: Bool
    let drives: DriveAccess
    let user: LiveSubject

    /// What to tell the user if nothing is known to be removed.
    var remainder: String {
        "A partial copy may remain at \(self.job.name) in the drive \(self.job.target.drive)"
    }

    /// Returns whether the copy is known to be a folder that the job has made, with nothing in it.
    func isEmptyFolder() async -> Bool {
        guard self.job.isMarked else { return false }
        let place = ItemPath(from: self.job.target.number, [self.job.name])
        do {
            let copy = try await self.drive(self.job.target.drive).find(place).item
            return copy.job?.id == self.job.id && copy.sums?.isEmpty == true
        } catch { return false }
    }

    /// Removes the copy as far as that is safe. Returns a sentence about what became of it.
    func remove() async throws -> String {
        let source = try await self.drive(self.job.source.drive)
            .find(ItemPath(from: self.job.source.number)).located
        let isUnchanged = source.item.change == self.job.sourceChange
        // The previous edge may have deleted some originals. See `SkippedFiles.deleteOthers`.
        guard source.isPresent, isUnchanged || !self.isResumed else { return self.remainder }
        let target = self.job.target
        // Other items of a selection may have been moved.
        let of = self.job.selectedCount > 0 ? " of “\(self.job.name)”" : ""
        let inPlace = "originals\(of) are still in place"
        let inTrash =
            "The \(inPlace), and the partial copy is in the trash of the drive \(target.drive)"
        guard self.job.isMarked else {
            // Nothing shows which items are the job's, so the user may only delete as they could.
            guard let created else { return self.remainder }
            try await self.drive(target.drive).delete(
                ItemPath(from: created), precondition: .at(target.number, self.job.name, and: .none)
            )
            return inTrash
        }
        let top =
            self.created.flatMap {
                PlantedBug.cleanUpOthersItems.isPlanted ? nil : ItemPath(from: $0)
            }
            ?? ItemPath(from: target.number, [self.job.name])
        if try await self.remove(top, purging: isUnchanged) {
            return isUnchanged
                ? "The partial copy was removed, and the \(inPlace)" : inTrash
        }
        let copy = try await self.drive(target.drive).find(top).item
        var folders = copy.isFolder && copy.job?.id == self.job.id ? [copy.number] : []
        while let folder = folders.popLast() {
            var children = try await self.drive(target.drive).children(of: folder)
            while let child = try await children.next() {
                guard child.job?.id == self.job.id else { continue }
                let isGone = try await self.remove(
                    ItemPath(from: child.number), purging: isUnchanged)
                if !isGone, child.isFolder { folders.append(child.number) }
            }
        }
        return "The \(inPlace). What was changed in the partial copy remains in "
            + "the drive \(target.drive)"
    }

    /// Returns whether the drive has removed the item.
    private func remove(_ path: ItemPath, purging: Bool) async throws -> Bool {
        let drive = try await self.drive(self.job.target.drive)
        do {
            _ = try await drive.change(
                RemoveCopy(path, in: drive.name, by: drive.subject, purges: purging))
            return true
        } catch is DriveRefusal { return false }
    }

    private func drive(_ name: BucketName) async throws -> DriveHandle {
        var subject = try await self.user.current(deadline: self.drives.stepDeadline)
        // Otherwise deleting many files at once could be reported as a suspicious mass change.
        subject.isHarmless = true
        return self.drives.drive(name, for: subject)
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
