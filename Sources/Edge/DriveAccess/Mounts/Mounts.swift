import Catalog
import IORuntime
import ObjectAccess
import Primitives

/// An item of another drive that a user finds in the root of their own.
package struct MountedItem: Equatable, Sendable {
    package enum Origin: Equatable, Sendable {
        /// Somebody shares it with the user.
        case share
        /// Somebody shares it with a team of the user.
        case teamShare
        case teamDrive
    }

    package let item: DriveItem
    package let name: ItemName
    package let origin: Origin

    package init(_ item: DriveItem, named name: ItemName, from origin: Origin) {
        self.item = item
        self.name = name
        self.origin = origin
    }

    /// Whose it is, as its name says in brackets.
    package var owner: String { self.origin == .teamDrive ? Self.team : self.item.drive.text }

    fileprivate static let team = "team"

    /// Whether the user may give it a name. The name must still say whose it is (see `MountPlan`).
    package func mayBeNamed(_ name: ItemName) -> Bool {
        ["(\(self.owner))", "(\(self.owner) "].contains { name.description.contains($0) }
    }
}

/// Everything that a user finds in the root of their own drive, and doesn't own.
package struct MountList: Equatable, Sendable {
    package let items: [MountedItem]
    /// Changes when an item comes, goes for good or is renamed, and never returns. 0: there was no item yet.
    package let revision: VersionID
}

/// What others share with users, and the drives of their teams, in the root of their own drives. Sync clients know no
/// other place.
package final class Mounts: Sendable {
    private static let lifetime: Duration = .seconds(1)
    private static let maxUsers = 10_000
    /// How often names are chosen again if somebody else changes them.
    private static let maxTries = 10

    private let drives: DriveAccess
    private let known: TTLCache<UserName, MountList, DriveError>

    package init(_ drives: DriveAccess) {
        self.drives = drives
        self.known = TTLCache(
            lifetime: Self.lifetime, maxFacts: Self.maxUsers, maxAbsences: 0)
    }

    /// Everything that the user hasn't hidden. Some of it may be gone; the drives know that.
    ///
    /// Throws if anything can't be read: a client deletes its copy of a folder that is missing from a list.
    ///
    /// - Parameter isFreshOnly: false: what was true a second ago is good enough.
    package func list(
        of subject: Subject, isFreshOnly: Bool = false, deadline: Instant
    ) async throws(DriveError) -> MountList {
        let list = try await self.known.fact(
            subject.user, in: self.drives.environment, deadline: deadline,
            isFreshOnly: isFreshOnly
        ) { () async throws(DriveError) -> MountList? in
            try await self.read(subject, deadline: deadline)
        }
        guard let list else { throw .access(.unavailable("the shares of a user")) }
        return list
    }

    private struct Found {
        let wanted: MountPlan.Wanted
        let origin: MountedItem.Origin
        var isHidden = false
    }

    private func read(
        _ subject: Subject, deadline: Instant
    ) async throws(DriveError) -> MountList {
        let found = try await self.find(subject, deadline: deadline)
        let table = try await self.name(found.map(\.wanted), for: subject.user, deadline)
        let names = Dictionary(uniqueKeysWithValues: table.mounts.map { ($0.item, $0.name) })
        // What is hidden keeps its name.
        let items = found.filter { !$0.isHidden }.compactMap { found in
            names[found.wanted.item].map {
                MountedItem(found.wanted.item, named: $0, from: found.origin)
            }
        }
        return MountList(items: items, revision: table.revision)
    }

    private func find(
        _ subject: Subject, deadline: Instant
    ) async throws(DriveError) -> [Found] {
        let own = subject.user.drive
        let teamDrives = try await self.drives.teamDrives(of: subject, deadline: deadline)
        var found = teamDrives.map { drive in
            Found(
                wanted: MountPlan.Wanted(
                    DriveItem(.root, in: drive), named: drive.text, from: MountedItem.team,
                    isFolder: true),
                origin: .teamDrive)
        }
        var items = Set(found.map(\.wanted.item))
        let shares = try await self.drives.shares(with: subject, deadline: deadline)
        for share in shares.sorted(by: { $0.recorded < $1.recorded }) {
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
                    isHidden: share.isHidden))
        }
        return found
    }

    /// The names of items, which the user's group keeps. New ones get theirs here.
    private func name(
        _ wanted: [MountPlan.Wanted], for user: UserName, _ deadline: Instant
    ) async throws(DriveError) -> MountTable {
        for _ in 0..<Self.maxTries {
            let table = try await self.drives.ask(MountsQuery(of: user), deadline: deadline)
            var taken = Set<[UInt8]>()
            var mounts: [Mount]
            repeat {
                mounts = MountPlan.mounts(for: wanted, after: table, taken: taken)
            } while try await self.takeNames(
                of: mounts.filter { !table.mounts.contains($0) }, user, &taken, deadline)
            guard mounts != table.mounts else { return table }
            // Read again: it has a new revision then.
            let set = SetMounts(mounts, of: user, replacing: table)
            _ = try await self.drives.submit(set, deadline: deadline)
        }
        throw .access(.unavailable("others go on changing the names of shares"))
    }

    /// Whether the own drive has some of the names already.
    private func takeNames(
        of mounts: [Mount], _ user: UserName, _ taken: inout Set<[UInt8]>, _ deadline: Instant
    ) async throws(DriveError) -> Bool {
        let count = taken.count
        for mount in mounts {
            do throws(DriveError) {
                _ = try await self.drives.find(
                    ItemPath([mount.name]), in: user.drive, for: user, deadline: deadline)
                taken.insert(mount.name.key)
            } catch { guard error == .refused(.noSuchItem) else { throw error } }
        }
        return taken.count > count
    }

    // MARK: Changing

    /// Gives a mount another name. The item itself keeps its own.
    package func rename(
        _ item: DriveItem, to name: ItemName, of user: UserName, deadline: Instant
    ) async throws(DriveError) {
        let table = try await self.drives.ask(MountsQuery(of: user), deadline: deadline)
        guard table.mounts.contains(where: { $0.item == item }) else {
            throw .refused(.noSuchItem)
        }
        guard !table.mounts.contains(where: { $0.item != item && $0.name.key == name.key }) else {
            throw .refused(.nameTaken)
        }
        let mounts = table.mounts.map { $0.item == item ? Mount(item, named: name) : $0 }
        let set = SetMounts(mounts, of: user, replacing: table)
        // Another edge has changed the mounts, or the own drive has the name.
        guard try await self.drives.submit(set, deadline: deadline) == .mountsSet else {
            throw .refused(.nameTaken)
        }
        self.known.forget(user)
    }

    /// Takes a share out of the user's drive. The right stays, and the page can show it again.
    package func hide(
        _ item: DriveItem, of user: UserName, deadline: Instant
    ) async throws(DriveError) {
        let hide = HideShare(item, of: user, isHidden: true)
        guard try await self.drives.submit(hide, deadline: deadline) == .shareRecorded else {
            throw .refused(.noSuchItem)
        }
        self.known.forget(user)
    }
}
