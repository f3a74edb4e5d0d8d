import OrderedStorage
import Primitives
import Wire

/// Limits and releases the *claims* in one drive: the locks and unfinished uploads of its users.
struct DriveClaims {
    let tree: DriveTree

    /// Checks that a user may have another claim.
    ///
    /// The owner's limit is independent of other users. Theirs shrinks as the drive fills, so that
    /// even dozens of them leave some for the next (Choudhury and Hahne, "Dynamic queue length
    /// thresholds for shared-memory packet switches", 1998).
    ///
    /// At its limit, a `.linkUpload` takes the place of one whose sender has more.
    ///
    /// - Parameters:
    ///   - link: The `ShareLink.uploadPrefix` of a `.linkUpload`.
    ///   - divisions: Its `FileUpload.Plan.divisions`.
    func admit(
        _ kind: ClaimKind, of user: UserName, link: [UInt8] = [], divisions: [UInt64] = []
    ) throws {
        let tree = self.tree
        let total = kind == .lock ? tree.drive.lockCount : tree.drive.uploadCount
        var refusal: DriveRefusal {
            get throws { try self.refusal(kind == .lock ? .tooManyLocks : .tooManyUploads) }
        }
        func isAtLimit(_ limit: Int, _ prefix: [UInt8] = []) throws -> Bool {
            guard total >= limit else { return false }
            let rows = kind.rows(of: user, in: tree.name, startingWith: prefix)
            return try tree.entry.view.collect(rows, limit: limit) { $0.key }.count >= limit
        }
        guard total < CatalogLimits.claimsPerDrive else { throw try refusal }
        if PlantedBug.ignoreTenants.isPlanted {
            guard total < CatalogLimits.claimsPerOwner else { throw try refusal }
        } else if user.owner == tree.owner, kind != .linkUpload {
            if try isAtLimit(CatalogLimits.claimsPerOwner) { throw try refusal }
        } else {
            let free = CatalogLimits.claimsPerDrive - CatalogLimits.claimsPerOwner - total
            let limit = min(CatalogLimits.claimsPerUser, free / 8)
            if kind == .linkUpload, try isAtLimit(limit / 2, link) {
                try self.evictUpload(of: user, startingWith: link, for: divisions)
            } else if try isAtLimit(limit) {
                guard kind == .linkUpload else { throw try refusal }
                try self.evictUpload(of: user, startingWith: [], for: divisions)
            }
        }
    }

    /// Aborts the emptiest and oldest upload of the largest division. The fuller half of all
    /// is safe, so that addresses alone can't destroy what somebody has sent.
    ///
    /// `FileUpload.Plan.divisions` is an upload's path in `FairnessTree`.
    ///
    /// - Throws: `.tooManyUploads` unless that division has at least two more than the sender's
    ///   own, or the sender's has none and the upload has less than a part.
    private func evictUpload(
        of user: UserName, startingWith link: [UInt8], for sender: [UInt64]
    ) throws {
        let (entry, drive) = (self.tree.entry, self.tree.name)
        let rows = ClaimKind.linkUpload.rows(of: user, in: drive, startingWith: link)
        let uploads = try entry.view.collect(rows, entry.view.fileUpload(claimedBy:)).map {
            let bytes = try entry.view.heldBytes(of: UploadName(bucket: drive, id: $0.id))
            return (bytes: bytes, id: $0.id, plan: $0.plan)
        }.sorted { ($0.bytes, $0.id) < ($1.bytes, $1.id) }
        // Uploads of upload-only sessions have no divisions. Padding makes them one of their own.
        let depth = uploads.reduce(sender.count) { max($0, $1.plan.divisions.count) }
        func path(_ divisions: [UInt64]) -> ArraySlice<String> {
            (0..<depth).map { $0 < divisions.count ? String(divisions[$0]) : "" }[...]
        }
        // The emptiest is added last, so it comes last in its division, and decides its ties.
        var tree = FairnessTree<Int>()
        for (index, upload) in uploads.enumerated().reversed() {
            let isSafe = upload.bytes > uploads[uploads.count / 2].bytes
            tree.add(
                isSafe ? nil : index, at: path(upload.plan.divisions), number: UInt64(index))
        }
        let victims = tree.victims(for: path(sender)) {
            uploads[$0].bytes < uploads[$0].plan.partBytes
        }
        guard let emptiest = victims.last else { throw try self.refusal(.tooManyUploads) }
        try entry.uploads.abort(UploadName(bucket: drive, id: uploads[emptiest].id))
    }

    /// Checks that a user may add to an item's grants or links. Only the owner, or a manager of the
    /// team, may take more than half of what the others have left.
    func admit(_ user: UserName, beside creators: [UserName], limit: Int, or refusal: DriveRefusal)
        throws
    {
        // A user's own entries count twice. With a limit of 100 and 40 entries of others, the user
        // can have 30, which is half of the remaining 60.
        let own =
            self.tree.subject?.manages(self.tree.owner) == true ? 0 : creators.count { $0 == user }
        guard creators.count + own < limit else { throw try self.refusal(refusal) }
    }

    /// Returns a limit's own refusal, unless an edge of the previous release may have to read it.
    func refusal(_ own: DriveRefusal) throws(StoreError) -> DriveRefusal {
        try self.tree.entry.view.clusterVersion() >= .release04 ? own : .limitReached
    }

    /// Returns the broadest reason why the subject has one of `roles` on an item, if there is one.
    ///
    /// - Parameter items: The item's ancestors from the root down, followed by the item.
    func basis(
        of subject: Subject, on items: [Item], as roles: [DriveRole] = [.editor, .manager]
    ) throws(StoreError) -> ClaimBasis? {
        let teams = subject.teams.filter { roles.contains($0.role) }.map(\.team)
        if let owner = ([subject.user] + teams).first(where: { $0.owner == self.tree.owner }) {
            return ClaimBasis(principal: owner, grantedOn: .none)
        }
        for item in items {
            for principal in [subject.user] + subject.teams.map(\.team) {
                let grant = try self.tree.view.grant(on: item.number, to: principal)
                if let grant, roles.contains(grant.role) {
                    return ClaimBasis(principal: principal, grantedOn: item.number)
                }
            }
        }
        return nil
    }

    /// Aborts the uploads that depend on a grant or on owning the drive.
    func abortUploads(on basis: ClaimBasis) throws(StoreError) {
        let (entry, drive) = (self.tree.entry, self.tree.name)
        let rows = Tables.uploadsByBasis.prefix(drive, (basis.principal, basis.grantedOn))
        let ids = try entry.view.collect(rows) { (row) throws(StoreError) in try row.fields().2 }
        for id in ids { try entry.uploads.abort(UploadName(bucket: drive, id: id)) }
    }
}

/// The reason why a user may write where they have a claim. The claim ends with it.
@Wire struct ClaimBasis: WireMessage, Equatable {
    /// The user or one of their teams.
    let principal: UserName
    /// The item on which the principal has a grant, or `.none` if they own the drive.
    let grantedOn: ItemNumber
}

/// The claims that are counted together. Raw values are stored and never change.
enum ClaimKind: UInt8, WireMessage, KeyNumber {
    case lock = 1
    case upload = 2
    /// An upload through one of the user's file requests or upload-only sessions.
    case linkUpload = 3

    func rows(
        of user: UserName, in drive: BucketName, startingWith label: [UInt8]
    ) -> RowRange<Tables.ClaimKey, Void> {
        Tables.claims.prefix(drive, user).narrowed {
            $0.write(self.rawValue)
            $0.writeEscapedPrefix(label)
        }
    }
}
