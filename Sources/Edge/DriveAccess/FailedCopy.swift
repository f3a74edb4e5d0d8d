import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// What a copy of a folder has made before it failed.
///
/// It goes to the trash as a whole, so nobody finds a part of a folder. Then it is deleted for good, unless somebody
/// has put something else there.
struct FailedCopy {
    private static let stepTimeout: Duration = .seconds(30)

    enum Rest: CustomStringConvertible {
        case gone
        case inTrash(of: BucketName)
        /// It isn't the job's, or is all that there is.
        case left(ItemName, in: BucketName)

        var description: String {
            switch self {
            case .gone: ". Nothing of the copy is left, and everything is still at its old place"
            case .inTrash(let drive):
                ". Everything is still at its old place. The part that was copied is in the trash of "
                    + "the drive \(drive), with what somebody has changed in it"
            case .left(let name, let drive): ". A part was copied to \(name) in the drive \(drive)"
            }
        }
    }

    private let job: DriveJob
    private let drives: DriveAccess
    private let subject: Subject
    private let loop: any EventLoop

    init(_ job: DriveJob, _ drives: DriveAccess, by subject: Subject, on loop: any EventLoop) {
        self.job = job
        self.drives = drives
        self.subject = subject
        self.loop = loop
    }

    func remove() async throws(DriveError) -> Rest {
        let (source, target) = (self.job.source, self.job.target)
        let left = Rest.left(self.job.name, in: target.drive)
        // If the source is gone, the copy may be all that is left.
        guard let original = try await self.item(ItemPath(from: source.number), in: source.drive)
        else { return left }
        let place = ItemPath(from: target.number, [self.job.name])
        guard let copy = try await self.item(place, in: target.drive) else { return .gone }
        guard copy.updatedBy == self.job.user else { return left }
        let owner = try await self.owner(of: target.drive)
        _ = try await self.drives.change(
            DeleteItem(ItemPath(from: copy.number), in: target.drive, by: owner),
            deadline: self.loop.now + Self.stepTimeout)
        // Nothing in it can change now.
        guard try await self.isCovered(copy, by: original) else {
            return .inTrash(of: target.drive)
        }
        _ = try await self.drives.change(
            PurgeItem(copy.number, in: target.drive, by: owner),
            deadline: self.loop.now + Self.stepTimeout)
        return .gone
    }

    // MARK: Comparing

    /// Whether the source has everything that is in the copy.
    private func isCovered(_ copy: Item, by original: Item) async throws(DriveError) -> Bool {
        var rest = [(copy, original)]
        while let (copy, original) = rest.popLast() {
            guard copy.isFolder, original.isFolder else {
                guard let file = copy.file, let wanted = original.file, file.hasBytes(of: wanted)
                else { return false }
                continue
            }
            var copies = try await self.children(of: copy, in: self.job.target.drive)
            var originals = try await self.children(of: original, in: self.job.source.drive)
            // Both are sorted by their keys.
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
    ) async throws(DriveError) -> Children {
        Children(
            folder: folder.number, drive: drive, subject: try await self.owner(of: drive),
            drives: self.drives, loop: self.loop)
    }

    /// What is in a folder, which may be in the trash.
    private struct Children {
        let folder: ItemNumber
        let drive: BucketName
        let subject: Subject
        let drives: DriveAccess
        let loop: any EventLoop
        private var page: ArraySlice<Item> = []
        private var after: [UInt8]?
        private var hasMore = true

        init(
            folder: ItemNumber, drive: BucketName, subject: Subject, drives: DriveAccess,
            loop: any EventLoop
        ) {
            self.folder = folder
            self.drive = drive
            self.subject = subject
            self.drives = drives
            self.loop = loop
        }

        mutating func next() async throws(DriveError) -> Item? {
            if self.page.isEmpty, self.hasMore {
                let page = try await self.drives.ask(
                    ChildrenQuery(
                        of: ItemPath(from: self.folder), in: self.drive, for: self.subject,
                        after: self.after, limit: CatalogLimits.listPage),
                    deadline: self.loop.now + FailedCopy.stepTimeout)
                self.page = page.children[...]
                self.after = page.children.last?.name.key
                self.hasMore = page.hasMore
            }
            return self.page.popFirst()
        }
    }

    // MARK: Rights

    /// An item that isn't in the trash, even if the user can no longer see it.
    private func item(
        _ path: ItemPath, in drive: BucketName
    ) async throws(DriveError) -> Item? {
        do throws(DriveError) {
            let place = try await self.drives.find(
                path, in: drive, for: try await self.owner(of: drive),
                deadline: self.loop.now + Self.stepTimeout
            ).place
            return place.isPresent ? place.item : nil
        } catch {
            guard case .refused = error else { throw error }
            return nil
        }
    }

    /// The user with the right of a drive's owner, only to tidy up what the job itself has made. The user may have
    /// lost their own.
    private func owner(of drive: BucketName) async throws(DriveError) -> Subject {
        let owner = try await self.drives.open(drive, deadline: self.loop.now + Self.stepTimeout)
            .bucket.owner
        var subject = Subject(self.subject.user)
        subject.teams = UserName(owner.text).map { [Membership(.manager, in: $0)] } ?? []
        subject.origin = RequestOrigin(
            address: self.subject.origin?.address ?? "", label: "failed copy")
        return subject
    }
}

extension StoredFile {
    /// Whether both have the same bytes, as far as hashes tell.
    func hasBytes(of other: StoredFile) -> Bool {
        guard self.head.size == other.head.size else { return false }
        let hashes = [
            (self.head.sha256, other.head.sha256),
            (self.details.contentHash, other.details.contentHash),
        ].filter { $0.0 != nil && $0.1 != nil }
        // Without a common hash, only a copy within the drive has the same tag.
        guard !hashes.isEmpty else { return self.head.etag == other.head.etag }
        return hashes.allSatisfy { $0.0 == $0.1 }
    }
}
