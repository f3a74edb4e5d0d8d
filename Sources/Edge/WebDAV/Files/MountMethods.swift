import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import ObjectAccess
import Primitives

/// Renames and removes mount points, without changing the shared items that they show.
enum MountMethods {
    /// Removes a share from the user's tree. Its owner and other recipients are unaffected.
    static func hide(_ mount: MountedItem, _ request: DAVRequest) async throws {
        guard mount.origin == .share else {
            throw DAVProblem(
                .unsupported, "This belongs to a team. Ask a team manager to remove you")
        }
        try await request.mounts.decline(
            mount.item, for: request.subject, deadline: request.deadline)
        await request.respond(.noContent)
    }

    static func rename(
        _ mount: MountedItem, to target: DAVPath, _ request: DAVRequest
    ) async throws {
        let isAtTop = target.mount == nil ? target.names.count == 1 : target.isMount
        guard target.isInTree, isAtTop, let name = target.treeName else {
            throw DAVProblem(
                .unsupported, "Shared items must stay in the top folder. Copy it instead")
        }
        guard target.mount == nil || target.mount == mount else {
            throw DAVProblem(.unsupported, "Another shared item already has this name")
        }
        guard mount.mayBeNamed(name) else {
            throw DAVProblem(
                .unsupported,
                "Keep (\(mount.owner)) in the name. Without it, a device could confuse the "
                    + "share with a folder of your own")
        }
        try await request.mounts.rename(
            mount.item, to: name, for: request.subject, deadline: request.deadline)
        await request.respond(.created)
    }
}

/// A mount and the current state of its item.
package struct FoundMount: Sendable {
    package let mount: MountedItem
    /// The item with its locks, but without its children.
    let page: FolderPage
    /// The locks on a mounted file. The user sees no folder whose ETag they would change.
    let locks: [Lock]

    package var located: LocatedItem { self.page.folder }

    fileprivate init(_ mount: MountedItem, _ page: FolderPage, at now: Timestamp) {
        self.mount = mount
        self.page = page
        let locks = mount.isFolder ? [] : page.locks(at: now)(page.folder.item)
        self.locks = locks.filter { $0.item == mount.item.number }
    }
}

/// The mounts in the root of a user's tree.
package struct FoundMounts {
    /// The mounts that the user can open.
    package private(set) var present: [FoundMount] = []
    /// A hash that changes with the set of mounts, their names, their contents and the user's
    /// roles. It is `nil` if the user has never had a mount.
    private var mark: String?
    /// All mounts, including those whose items are deleted or hidden.
    private var listed: [MountedItem] = []

    static let none = FoundMounts()
    private init() {}

    /// Looks up the mounts of the request's user.
    package init(_ request: DAVRequest) async throws {
        try await self.init(of: request.subject, request.mounts, request.drives, request.deadline)
    }

    /// Returns only what `etag` needs, for a poll. See `MountMarks`.
    static func polled(by request: DAVRequest) async throws -> FoundMounts {
        var mounts = FoundMounts()
        mounts.mark = try await request.mounts.marks.mark(of: request.userDrives) {
            let found = try await FoundMounts(request)
            return (found.mark, found.listed)
        }
        return mounts
    }

    /// Looks up all mounts.
    ///
    /// - Throws: If any lookup fails, because a client would delete its copy of an omitted mount.
    package init(
        of subject: Subject, _ mounts: Mounts, _ drives: DriveAccess, _ deadline: Instant
    ) async throws {
        let list = try await mounts.list(of: subject, bypassCache: true, deadline: deadline)
        guard list.revision.rawValue != 0 else { return }
        self.listed = list.items
        var found: [FoundMount] = []
        let pages = try await UserDrives(of: subject, drives, deadline: deadline)
            .answers(to: list.items.map { Listing.query(of: $0.item, for: subject) })
        // A refused item was permanently deleted, or its grant was revoked or is upload-only.
        for case (let mount, let page?) in zip(list.items, pages) {
            found.append(FoundMount(mount, page, at: drives.clusterTime))
        }
        let marks = found.map { found in
            "\(found.mount.item.drive):\(found.located.item.davETag):\(found.located.role)"
                + ":\(found.located.isPresent)"
        }
        let locks = found.flatMap(\.locks).map { "\($0.token):\($0.expires.milliseconds)" }
        let text: [String] = ["\(list.revision.rawValue)"] + marks + locks
        self.mark = String(StableHash.of(text.joined(separator: "/").utf8), radix: 36)
        // A mount nested in another one is reachable through the outer one.
        let tops = Set(found.map(\.mount.item))
        self.present = found.filter { found in
            let above = found.located.ancestors.dropLast()
            return found.located.isPresent
                && !above.contains { tops.contains(DriveItem($0, in: found.mount.item.drive)) }
        }
    }

    /// Returns the ETag of the tree's root.
    package func etag(of root: Item) -> String {
        self.mark.map { "\(root.davETag)-\($0)" } ?? root.davETag
    }
}
