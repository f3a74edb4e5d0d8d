import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// An item of another drive that appears in the root of a user's own drive.
@Memberwise package struct MountedItem: Equatable, Sendable {
    /// How the user came to have access.
    package enum Origin: Equatable, Sendable {
        /// Shared with the user.
        case share
        /// Shared with one of the user's teams.
        case teamShare
        case teamDrive
    }

    @Label("_") package let item: DriveItem
    @Label("named") package let name: ItemName
    @Label("from") package let origin: Origin
    package var isFolder = true

    /// The owner, as shown in parentheses in the mount's name.
    package var owner: String { self.origin == .teamDrive ? Self.team : self.item.drive.text }

    fileprivate static let team = "team"

    /// Returns whether any mount could have this name.
    ///
    /// Every mount's name shows its owner in parentheses, as in `Plans (anna)`.
    package static func mayHave(_ name: ItemName) -> Bool { name.utf8.contains(UInt8(ascii: "(")) }

    /// Returns whether the mount may have this name, which must still show the owner (see
    /// `MountPlan`).
    package func mayBeNamed(_ name: ItemName) -> Bool {
        ["(\(self.owner))", "(\(self.owner) "].contains { name.description.contains($0) }
    }
}

/// A user's mounts.
package struct MountList: Equatable, Sendable {
    package let items: [MountedItem]
    /// Increases when a mount is added, permanently removed or renamed. It is 0 if there never was
    /// one.
    package let revision: VersionID
}

/// Mounts shares and team drives in the root of each user's own drive, the only place where sync
/// clients look.
package struct Mounts: Sendable {
    /// The number of attempts to assign names while others change them concurrently.
    private static let maxAttempts = 10

    private var drives: DriveAccess
    private let known = TTLCache<UserName, MountList>(
        lifetime: .seconds(1), maxEntries: 10_000, sizeBytes: { 512 * $0.items.count })
    private let memberLinks = TTLCache<BucketName, Bool>(lifetime: .seconds(1), maxEntries: 10_000)
    package let marks = MountMarks()

    package init(_ drives: DriveAccess) { self.drives = drives }

    /// Returns the same mounts and caches, for the changes of one request.
    package func under(_ drives: DriveAccess) -> Mounts {
        var mounts = self
        mounts.drives = drives
        return mounts
    }

    /// Returns the mounts that the user has accepted. Their items may have been deleted since.
    ///
    /// - Parameter bypassCache: Whether to bypass the cache, which may be a second old.
    /// - Throws: If any part can't be read. A partial list would make clients delete
    ///   their local copies.
    package func list(
        of subject: Subject, bypassCache: Bool = false, deadline: Instant
    ) async throws -> MountList {
        let list = try await self.known.value(
            subject.user, in: self.drives.environment, deadline: deadline,
            bypassCache: bypassCache
        ) {
            // Other requests share the load.
            try await self.under(self.drives.asSystem).read(subject, deadline: deadline)
        }
        guard let list else { throw AccessError.unavailable("can't read the user's shares") }
        return list
    }

    /// Returns whether the subject is an editor whom the owning team lets create links to an item.
    /// The answer may be a second old, so it must authorize nothing.
    package func allowsMemberLink(
        to located: LocatedItem, in drive: BucketName, by subject: Subject, deadline: Instant
    ) async throws -> Bool {
        guard located.role == .editor, (subject.scope?.role ?? .manager) == .manager,
            let member = subject.teams.first(where: { $0.team.owner == located.owner }),
            member.role == .editor
        else { return false }
        let team = member.team
        let isOn = try await self.memberLinks.value(
            drive, in: self.drives.environment, deadline: deadline
        ) {
            try await self.drives.query(DriveQuery(drive, for: team), deadline: deadline)
                .row.allowsMemberLinks
        }
        guard let isOn else { throw AccessError.unavailable("can't read the drive's settings") }
        return isOn
    }

    private struct Found {
        let wanted: MountPlan.Wanted
        let origin: MountedItem.Origin
        var isDeclined = false
    }

    private func read(_ subject: Subject, deadline: Instant) async throws -> MountList {
        let found = try await self.find(subject, deadline: deadline)
        let table = try await self.name(found, for: subject.user, deadline)
        let names = Dictionary(uniqueKeysWithValues: table.mounts.map { ($0.item, $0.name) })
        // Declined mounts keep their names.
        let items = found.filter { !$0.isDeclined }.compactMap { found in
            names[found.wanted.item].map {
                MountedItem(
                    found.wanted.item, named: $0, from: found.origin,
                    isFolder: found.wanted.isFolder)
            }
        }
        return MountList(items: items, revision: table.revision)
    }

    private func find(_ subject: Subject, deadline: Instant) async throws -> [Found] {
        let own = subject.user.drive
        let user = UserDrives(of: subject, self.drives, deadline: deadline)
        let teamDrives = try await user.teamDrives()
        var found = teamDrives.map { drive in
            Found(
                wanted: MountPlan.Wanted(
                    DriveItem(.root, in: drive), named: drive.text, from: MountedItem.team,
                    isFolder: true),
                origin: .teamDrive)
        }
        var items = Set(found.map(\.wanted.item))
        let shares = try await user.shares(.answered)
        for share in shares.sorted(by: { $0.recorded < $1.recorded })
        where share.state != .pending {
            let notice = share.notice
            guard notice.item.drive != own, !teamDrives.contains(notice.item.drive),
                items.insert(notice.item).inserted
            else { continue }
            found.append(
                Found(
                    wanted: MountPlan.Wanted(
                        notice.item, named: notice.name, from: notice.item.drive.text,
                        isFolder: notice.isFolder),
                    origin: notice.recipient == subject.user ? .share : .teamShare,
                    isDeclined: share.state == .declined))
        }
        return found
    }

    /// Returns the user's mount table, after assigning names to new mounts.
    private func name(
        _ found: [Found], for user: UserName, _ deadline: Instant
    ) async throws -> MountTable {
        for _ in 0..<Self.maxAttempts {
            let table = try await self.drives.query(MountsQuery(of: user), deadline: deadline)
            // Declining a stranger's shares must not fill the table.
            let named = Set(table.mounts.map(\.item))
            let wanted = found.filter { !$0.isDeclined || named.contains($0.wanted.item) }
                .map(\.wanted)
            var taken = Set<[UInt8]>()
            var mounts: [Mount]
            repeat {
                mounts = MountPlan.mounts(for: wanted, after: table, taken: taken)
            } while try await self.findConflicts(
                of: mounts.filter { !table.mounts.contains($0) }, user, &taken, deadline)
            guard mounts != table.mounts else { return table }
            // The next iteration reads the table again, for its new revision.
            let set = SetMounts(mounts, of: user, replacing: table)
            _ = try await self.drives.submit(set, deadline: deadline)
        }
        throw AccessError.unavailable("the names of the shares keep changing")
    }

    /// Adds the mounts' names that exist in the user's own drive to `taken`. Returns whether there
    /// were any.
    private func findConflicts(
        of mounts: [Mount], _ user: UserName, _ taken: inout Set<[UInt8]>, _ deadline: Instant
    ) async throws -> Bool {
        let count = taken.count
        let queries = mounts.map { ItemQuery(ItemPath([$0.name]), in: user.drive, for: user) }
        let results = await self.drives.query(all: queries, deadline: deadline)
        for (mount, result) in zip(mounts, results) {
            do {
                _ = try result.get()
                taken.insert(mount.name.key)
            } catch DriveRefusal.noSuchItem {
                // The name is free.
            }
        }
        return taken.count > count
    }

    // MARK: Changing

    /// Renames a mount. The item keeps its own name.
    ///
    /// - Throws: `DriveRefusal.noSuchItem` if it isn't mounted, or `DriveRefusal.nameTaken`.
    package func rename(
        _ item: DriveItem, to name: ItemName, for subject: Subject, deadline: Instant
    ) async throws {
        let user = subject.user
        let table = try await self.drives.query(MountsQuery(of: user), deadline: deadline)
        guard table.mounts.contains(where: { $0.item == item }) else {
            throw DriveRefusal.noSuchItem
        }
        guard !table.mounts.contains(where: { $0.item != item && $0.name.key == name.key }) else {
            throw DriveRefusal.nameTaken
        }
        let mounts = table.mounts.map { $0.item == item ? Mount(item, named: name) : $0 }
        let set = SetMounts(mounts, of: subject, replacing: table)
        switch try await self.drives.submit(set, deadline: deadline) {
        case .mountsSet: self.known.forget(user)
        case .mountsChanged: throw DriveRefusal.nameTaken
        case .forbidden: throw DriveRefusal.forbidden
        }
    }

    /// Declines a share, which removes it from the user's drive. The grant remains, and the user
    /// can accept it again.
    ///
    /// - Throws: `DriveRefusal.noSuchItem` if the item isn't shared with the user.
    package func decline(_ item: DriveItem, for subject: Subject, deadline: Instant) async throws {
        try await UserDrives(of: subject, self.drives, deadline: deadline)
            .answerShare(of: item, isDeclined: true)
        self.known.forget(subject.user)
    }
}
