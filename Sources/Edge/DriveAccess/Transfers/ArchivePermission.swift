import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// Keeps an archive from sending a file that its reader may no longer read.
///
/// An archive lists its files long before it sends them, and a slow reader chooses how long. If Ada
/// moves `passport.pdf` out of the shared folder meanwhile, the permission on that folder still
/// holds. So the files that are about to be sent are checked too, now and while they are sent.
final class ArchivePermission {
    private let drives: DriveAccess
    private let drive: BucketName
    private let subject: Subject
    private let live: LiveSubject
    private let listed: Instant
    private var requirement: Authorization.Requirement?

    /// Create it before the first file is listed.
    init(in drive: BucketName, for subject: Subject, _ drives: DriveAccess) {
        (self.drives, self.drive, self.subject) = (drives, drive, subject)
        (self.live, self.listed) = (LiveSubject(subject, drives), drives.environment.now)
    }

    /// Requires the permission to read these files, instead of the previous ones. Those in the
    /// trash count as readable, as they do for a single download.
    ///
    /// - Throws: A `Denial` if one of them can't be read.
    func cover(_ files: [ContentsQuery.File]) async throws {
        let drive = self.drive
        // No file can leave the view of its owner, except by a verdict.
        let isOwner = drive == self.subject.user.drive && self.subject.scope?.item == nil
        if isOwner, files.allSatisfy({ $0.version == nil }) { return }
        let check = ReadPermission.check(ofReading: files, in: drive)
        self.drives.authority.release(self.requirement.take())
        guard !files.isEmpty else { return }
        // The listing has checked these files. While it is younger than the interval between two
        // checks of a running request, another query would gain nothing.
        if self.drives.environment.now - self.listed >= Authorization.period {
            let deadline = self.drives.stepDeadline
            do {
                try await check(self.drives, self.live.current(deadline: deadline), deadline)
            } catch is DriveRefusal { throw Denial.revoked(.invisibleItem) }
        }
        self.requirement = self.drives.require(of: self.subject, check)
    }
}

extension ContentsQuery.File {
    /// Names a file to check again while it is sent. Only a verdict depends on the version.
    init(_ number: ItemNumber, reading object: FoundObject) {
        self.init(number, version: object.scan == nil ? nil : object.head.version)
    }
}

extension ContentsPage {
    /// Throws `Denial.quarantined` if virus scanning withholds one of the files.
    func requireReadable() throws {
        for file in self.files { try file?.object.scan?.requireReadable() }
    }
}
