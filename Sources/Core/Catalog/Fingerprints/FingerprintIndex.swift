import OrderedStorage
import Primitives

/// A drive's index of the files and unfinished uploads that have a declared fingerprint.
///
/// Each is listed under its user, so nobody's declarations can crowd out another's. A verified file
/// is listed a second time, for everyone.
struct FingerprintIndex {
    /// The maximum number of entries that a lookup examines in one list.
    private static let maxCandidates = 128
    /// The maximum number in everyone's list that the subject can see, as in `ContentIndex`.
    private static let maxVisibleCandidates = 16
    private static let everyone: [UInt8] = []

    let drive: DriveView
    let sha256: [UInt8]
    let subject: Subject

    private static func list(of user: UserName) -> [UInt8] { Array(user.text.utf8) }

    static func keys(of item: Item, in drive: BucketName) -> [RowKey<Void>] {
        guard let file = item.file, let hash = file.details.fingerprint?.sha256,
            file.fingerprintStatus != .mismatch
        else { return [] }
        var lists = [Self.list(of: item.author)]
        if file.fingerprintStatus == .verified { lists.append(Self.everyone) }
        let position = file.head.version.position
        return lists.map { Tables.filesByFingerprint[drive, (hash, $0), (position, item.number)] }
    }

    static func keys(of upload: FileUpload, in drive: BucketName) -> [RowKey<Void>] {
        guard let hash = upload.plan.details.fingerprint?.sha256 else { return [] }
        return [Tables.uploadsByFingerprint[drive, (hash, upload.user), upload.id]]
    }

    func matches() throws -> FingerprintMatches {
        guard self.subject.link == nil else { return FingerprintMatches() }
        let own = Self.list(of: self.subject.user)
        let verified =
            try self.file(.verified, in: own) ?? self.file(.verified, in: Self.everyone)
        return FingerprintMatches(
            verified: verified, unverified: try self.file(.unverified, in: own),
            upload: try self.upload())
    }

    private func file(_ status: FingerprintStatus, in list: [UInt8]) throws -> LocatedItem? {
        let rows = Tables.filesByFingerprint.prefix(self.drive.name, (self.sha256, list))
        let cursor = self.drive.view.scan(rows)
        var visibleLeft = list == Self.everyone ? Self.maxVisibleCandidates : Self.maxCandidates
        for _ in 0..<Self.maxCandidates {
            guard visibleLeft > 0, let key = try cursor.next()?.key else { break }
            guard let found = try self.locate(ItemNumber(atEndOf: key.bytes)) else { continue }
            if found.isPresent, found.item.file?.fingerprintStatus == status { return found }
            visibleLeft -= 1
        }
        return nil
    }

    private func upload() throws -> LocatedUpload? {
        let (view, name) = (self.drive.view, self.drive.name)
        let rows = Tables.uploadsByFingerprint.prefix(name, (self.sha256, self.subject.user))
        let cursor = view.scan(rows)
        for _ in 0..<Self.maxCandidates {
            guard let id = try cursor.next()?.fields().2 else { break }
            guard let upload = try view.get(Tables.fileUploads[name, id]) else { continue }
            for number in [upload.item, upload.folder] {
                if let target = try self.locate(number), target.isPresent, target.role >= .editor {
                    return LocatedUpload(upload: upload, target: target)
                }
            }
        }
        return nil
    }

    /// Returns an item if the subject may read it.
    private func locate(_ number: ItemNumber) throws -> LocatedItem? {
        let found = try self.drive.find(ItemPath(from: number))
        guard let item = found.item,
            let access = try self.drive.access(of: self.subject, to: found.items)
        else { return nil }
        return LocatedItem(item, in: found.folders, for: access)
    }
}
