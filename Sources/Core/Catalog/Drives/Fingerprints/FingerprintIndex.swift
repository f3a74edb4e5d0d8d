import OrderedStorage
import Primitives

/// A drive's index of its files and unfinished uploads by fingerprint.
///
/// Each is listed under its user, so nobody's declarations or copies can crowd out another's. A
/// verified file is listed a second time, for everyone. The files of the drive's own user, which
/// are most, save that row: a lookup by anybody else searches their list too.
struct FingerprintIndex {
    /// The maximum number of entries that a lookup examines in a list of the subject's own.
    private static let maxCandidates = 128
    private static let everyone: [UInt8] = []

    let drive: DriveView
    let sha256: [UInt8]
    let subject: Subject

    private static func list(of user: UserName) -> [UInt8] { Array(user.text.utf8) }

    static func keys(of item: Item, in drive: BucketName) -> [RowKey<Void>] {
        guard let file = item.file, let hash = file.fingerprint else { return [] }
        var lists = [Self.list(of: item.author)]
        let isListedOnce = file.details.hashState == .sound && item.author.drive == drive
        if file.head.sha256 == hash, !isListedOnce { lists.append(Self.everyone) }
        let position = file.head.version.position
        return lists.map { Tables.filesByFingerprint[drive, (hash, $0), (position, item.number)] }
    }

    static func keys(of upload: FileUpload, in drive: BucketName) -> [RowKey<Void>] {
        guard let hash = upload.plan.details.fingerprint?.sha256 else { return [] }
        return [Tables.uploadsByFingerprint[drive, (hash, upload.user), upload.id]]
    }

    /// - Parameter limit: The maximum number of verified files to list in `all`.
    func matches(listing limit: Int = 0) throws -> FingerprintMatches {
        guard self.subject.link == nil else { return FingerprintMatches() }
        let own = Self.list(of: self.subject.user)
        let owners = Array(self.drive.name.text.utf8)
        var verified: [LocatedItem] = []
        for list in own == owners ? [own, Self.everyone] : [own, Self.everyone, owners] {
            try self.collect(list, into: &verified, limit: max(limit, 1), isVerified: true)
        }
        var unverified: [LocatedItem] = []
        try self.collect(own, into: &unverified, limit: 1, isVerified: false)
        return FingerprintMatches(
            verified: verified.first, unverified: unverified.first, upload: try self.upload(),
            all: Array(verified.prefix(limit)))
    }

    private func collect(
        _ list: [UInt8], into files: inout [LocatedItem], limit: Int, isVerified: Bool
    ) throws {
        guard files.count < limit else { return }
        let rows = Tables.filesByFingerprint.prefix(self.drive.name, (self.sha256, list))
        let cursor = self.drive.view.scan(rows)
        let isOwn = list == Self.list(of: self.subject.user)
        var candidates = isOwn ? Candidates(maxVisible: Self.maxCandidates) : Candidates()
        while !candidates.isSpent, files.count < limit, let key = try cursor.next()?.key {
            let number = ItemNumber(atEndOf: key.bytes)
            if files.contains(where: { $0.item.number == number }) { continue }
            let path = try self.drive.find(ItemPath(from: number))
            candidates.count(
                try self.drive.kind(of: path, by: path.item?.author, for: self.subject))
            guard let found = try self.locate(path) else { continue }
            guard found.isPresent, let file = found.item.file, file.fingerprint == self.sha256
            else { continue }
            if (file.head.sha256 != nil) == isVerified { files.append(found) }
        }
    }

    private func upload() throws -> LocatedUpload? {
        let (view, name) = (self.drive.view, self.drive.name)
        let rows = Tables.uploadsByFingerprint.prefix(name, (self.sha256, self.subject.user))
        let cursor = view.scan(rows)
        for _ in 0..<Self.maxCandidates {
            guard let id = try cursor.next()?.fields().2 else { break }
            guard let upload = try view.get(Tables.fileUploads[name, id]) else { continue }
            for number in [upload.item, upload.folder] {
                let path = try self.drive.find(ItemPath(from: number))
                if let target = try self.locate(path), target.isPresent, target.role >= .editor {
                    return LocatedUpload(upload: upload, target: target)
                }
            }
        }
        return nil
    }

    /// Returns an item if the subject may read it.
    private func locate(_ found: FoundPath) throws -> LocatedItem? {
        guard let item = found.item,
            let access = try self.drive.access(of: self.subject, to: found.items)
        else { return nil }
        return LocatedItem(item, in: found.folders, for: access)
    }
}
