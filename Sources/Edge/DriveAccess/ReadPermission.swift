import Catalog
import ClusterClient
import IORuntime
@_spi(Unrestricted) import ObjectAccess
import Primitives

/// The only way to open a drive's content: a permission, together with the check that repeats it.
///
/// A lookup decides that a subject may read a file, but reading it can take hours. So whoever wants
/// a reader first needs one of these, and creating it registers the check. Only this file can see
/// the methods of `ObjectAccess` that open content without one.
///
/// The check joins the request's `Authorization`, so that it also covers bytes that wait to be
/// sent, and responses that a cache repeats. Work that has no request, or reads one file after
/// another, gets an authorization for this content alone, which its readers validate.
///
/// For example, ben copies ada's 2 GiB video to his own drive, and ada removes his share. Within a
/// second the reader's `next` throws `Denial.revoked`, so the copy is never committed.
package struct ReadPermission: Sendable {
    /// What ends when the check fails.
    enum Extent {
        case request
        /// Only the readers, as for one batch of a folder's copy.
        case readers
    }

    typealias Check = @Sendable (DriveAccess, Subject, Instant) async throws -> Void

    let drive: BucketName
    private let objects: ObjectAccess
    private let loop: any EventLoop
    private var requirement: Authorization.Requirement?
    private var ownCheck: Authorization?

    /// Registers a check that has just passed. It gets the subject with their current teams.
    init(
        in drive: BucketName, for subject: Subject, _ drives: DriveAccess,
        ending extent: Extent = .request, on loop: any EventLoop, check: @escaping Check
    ) {
        self.init(forSystemIn: drive, drives, on: loop)
        let check = drives.check(of: subject, check)
        if extent == .request, case .request(let authorization) = drives.authority {
            self.requirement = authorization.require(check)
        } else {
            self.ownCheck = Authorization(on: loop)
            self.ownCheck?.require(check)
        }
    }

    /// Requires that the subject, who has just found an item, can still see it.
    ///
    /// - Parameter version: The version that is read, whose quarantine fails the check too. It is
    ///   `nil` for the current one, or a folder.
    init(
        toRead path: ItemPath, version: VersionID?, in name: BucketName, for subject: Subject,
        _ drives: DriveAccess, ending extent: Extent = .request, on loop: any EventLoop
    ) {
        self.init(in: name, for: subject, drives, ending: extent, on: loop) {
            drives, subject, deadline in
            let drive = drives.drive(name, for: subject, deadline: deadline)
            var found = try await drive.find(path)
            if let version, version != found.item.file?.head.version {
                do {
                    found = try await drive.find(path, version: version)
                } catch DriveRefusal.noSuchItem {
                    // A download continues if its file is replaced, even if its version is gone.
                    return
                }
            }
            try found.scan?.requireReadable()
        }
    }

    /// Requires that the subject, who has just found some files, can still read all of them.
    init(
        toRead files: [ContentsQuery.File], in drive: BucketName, for subject: Subject,
        _ drives: DriveAccess, on loop: any EventLoop
    ) {
        self.init(in: drive, for: subject, drives, on: loop) { drives, subject, deadline in
            guard !files.isEmpty else { return }
            let query = ContentsQuery(files, in: drive, for: subject, withManifests: false)
            let page = try await drives.query(query, deadline: deadline)
            guard page.files.count(where: { $0 != nil }) == files.count else { throw Denial.role }
            try page.requireReadable()
        }
    }

    /// Returns the check that a subject can still see some files, and that virus scanning withholds
    /// none of these versions. Files in the trash pass it, as they do for a single download.
    static func check(ofReading files: [ContentsQuery.File], in drive: BucketName) -> Check {
        { drives, subject, end in
            let query = ContentsQuery(files, in: drive, for: subject, withManifests: false)
            let page = try await drives.query(query, deadline: end)
            try page.requireReadable()
            let found = page.files
            for (place, file) in files.enumerated()
            where place >= found.count || found[place] == nil {
                let item = try await drives.find(
                    ItemPath(from: file.number), in: drive, for: subject, deadline: end)
                if item.item.file?.head.version == file.version { try item.scan?.requireReadable() }
            }
        }
    }

    /// Lets the system read content to scan, hash, index or convert it. No user gets the bytes, and
    /// the results have permissions of their own.
    init(forSystemIn drive: BucketName, _ drives: DriveAccess, on loop: any EventLoop) {
        (self.drive, self.objects, self.loop) = (drive, drives.objects, loop)
    }

    /// Opens the content, or something that was derived from it.
    package func open(_ object: FoundObject) async throws -> ObjectReader {
        let reader = try await self.objects.read(
            object, in: self.drive, on: self.loop, deadline: self.objects.callDeadline)
        reader.ownCheck = self.ownCheck
        return reader
    }

    /// Reads small files together. See `ObjectAccess.read(small:in:on:)`.
    func read(small objects: [FoundObject?]) async throws -> [Result<[UInt8], any Error>?] {
        try await self.validate()
        return await self.objects.read(small: objects, in: self.drive, on: self.loop)
    }

    /// Repeats the check if that is due, unless it belongs to the request.
    func validate() async throws { try await self.ownCheck?.validate() }

    /// Removes the check from the request, once all that was read has been sent.
    func release() { self.objects.metadata.authority.release(self.requirement) }
}

extension Metadata {
    var cluster: ClusterClient { self.unrestrictedClient }
}
