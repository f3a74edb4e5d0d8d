import Catalog
import ClusterClient
import DriveAccess
import IORuntime
import ObjectAccess
import Primitives

/// A running cluster, whose files the operator's process changes as an edge would. The drives'
/// audit logs show each change as that of the reserved user `system`, with the backup's name.
struct RestoreTarget: Sendable {
    private static let callTimeout = Duration.seconds(30)

    let cluster: ClusterClient
    let drives: DriveAccess
    let user: UserName
    let origin: RequestOrigin

    init(_ cluster: ClusterClient, from backup: BackupRecord, _ environment: any Environment) {
        guard let user = UserName("system") else { brokenInvariant("a reserved name is valid") }
        (self.cluster, self.user) = (cluster, user)
        self.drives = DriveAccess(
            ObjectAccess(ObjectAccessSettings(), environment: environment, cluster: cluster))
        self.origin = RequestOrigin(address: "", label: "restore of backup \(backup.name)")
    }

    var deadline: Instant { self.cluster.loop.now + Self.callTimeout }

    /// Returns `system` as a manager of the bucket's owner, so that it needs no grant there.
    func subject(in bucket: Bucket) -> Subject {
        let teams = UserName(bucket.owner.text).map { [Membership(.manager, in: $0)] }
        return Subject(self.user, teams: teams ?? [], origin: self.origin)
    }

    func drive(_ bucket: Bucket) -> DriveHandle {
        self.drives.drive(bucket.name, for: self.subject(in: bucket), deadline: self.deadline)
    }

    /// Permanently deletes a version. If it is current, the previous one takes its place.
    ///
    /// A drive can delete only old versions one by one. So the previous version is first copied
    /// over the file, which makes the damaged one old. A file without a previous version is purged.
    func remove(_ file: DamagedFile) async throws {
        let version = file.head.version
        switch file.entry {
        case .object(let key):
            let name = VersionName(of: version)
            let outcome = try await self.drives.submit(
                DeleteVersion(bucket: file.bucket.name, key: key, version: name),
                deadline: self.deadline)
            if case .bucketRefused(let refusal) = outcome { throw refusal }
        case .item(let number):
            let (drive, path) = (self.drive(file.bucket), ItemPath(from: number))
            if file.state != .oldVersion, let previous = try await drive.versions(of: path).first {
                // A file can't be changed in the trash, and a purge would take its other versions.
                if !file.isCurrent { _ = try await drive.restore(number) }
                _ = try await drive.copyFile(
                    path, version: previous.file.head.version, to: path,
                    precondition: .version(version))
                if !file.isCurrent { _ = try await drive.delete(path) }
            } else if file.state != .oldVersion {
                if file.isCurrent {
                    _ = try await drive.delete(path, precondition: .version(version))
                }
                _ = try await drive.purge(number)
                return
            }
            try await drive.deleteVersions(version, of: path)
        }
    }
}
