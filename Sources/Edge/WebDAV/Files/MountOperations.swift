import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import ObjectAccess
import Primitives

/// Renames and deletes that are about a mount, and not about the item of another drive that it shows.
enum MountOperations {
    /// The owner keeps everything, and so does everybody else who has a right.
    static func hide(_ mount: MountedItem, _ request: DAVRequest) async throws(DAVProblem) {
        guard mount.origin == .share else {
            throw DAVProblem(
                .forbidden, "This belongs to a team. Somebody who manages the team can remove you")
        }
        try await mappingErrors { () throws(DriveError) in
            try await request.mounts.hide(
                mount.item, of: request.user, deadline: request.deadline)
        }
        await request.respond(.noContent)
    }

    static func rename(
        _ mount: MountedItem, to target: DAVPath, _ request: DAVRequest
    ) async throws(DAVProblem) {
        let isAtTop = target.mount == nil ? target.names.count == 1 : target.isMount
        guard target.isInTree, isAtTop, let name = target.treeName else {
            throw DAVProblem(
                .forbidden, "What others share stays in the top folder. You can copy it")
        }
        guard target.mount == nil || target.mount == mount else {
            throw DAVProblem(.forbidden, "Something else that others share has this name")
        }
        guard mount.mayBeNamed(name) else {
            throw DAVProblem(
                .forbidden,
                "Keep (\(mount.owner)) in the name. Without it, a device could mix the share with a "
                    + "folder of your own")
        }
        try await mappingErrors { () throws(DriveError) in
            try await request.mounts.rename(
                mount.item, to: name, of: request.user, deadline: request.deadline)
        }
        await request.respond(.created)
    }
}

/// A mount, and what it shows now.
struct FoundMount {
    let mount: MountedItem
    let place: LocatedItem
}

/// What the top folder of a user has beside the user's own items.
struct FoundMounts {
    /// Those that the user can open.
    private(set) var present: [FoundMount] = []
    /// Changes when anything is mounted, renamed or unmounted, when anything below a mount changes, and with what the
    /// user may do there. Nil: there was no mount yet.
    private var mark: String?

    /// Asked at the same time.
    private static let together = 16

    static let none = FoundMounts()
    private init() {}

    init(_ request: DAVRequest) async throws(DAVProblem) {
        try await self.init(
            of: request.subject, request.mounts, request.drives, request.deadline)
    }

    /// Throws if any mount can't be asked for: a client would delete its copy.
    init(
        of subject: Subject, _ mounts: Mounts, _ drives: DriveAccess, _ deadline: Instant
    ) async throws(DAVProblem) {
        let list = try await mappingErrors { () throws(DriveError) in
            try await mounts.list(of: subject, isFreshOnly: true, deadline: deadline)
        }
        guard list.revision.rawValue != 0 else { return }
        var found: [FoundMount] = []
        for start in stride(from: 0, to: list.items.count, by: Self.together) {
            found += try await Self.find(
                list.items[start...].prefix(Self.together), for: subject, drives, deadline)
        }
        let marks = found.map { found in
            "\(found.mount.item.drive):\(found.place.item.davTag):\(found.place.role)"
                + ":\(found.place.isPresent)"
        }
        let text = ["\(list.revision.rawValue)"] + marks
        self.mark = String(StableHash.of(text.joined(separator: "/").utf8), radix: 36)
        // What is in another mount is found there.
        let tops = Set(found.map(\.mount.item))
        self.present = found.filter { found in
            let above = found.place.ancestors.dropLast()
            return found.place.isPresent
                && !above.contains { tops.contains(DriveItem($0, in: found.mount.item.drive)) }
        }
    }

    /// The tag of the top folder.
    func tag(of root: Item) -> String {
        self.mark.map { "\(root.davTag)-\($0)" } ?? root.davTag
    }

    private static func find(
        _ mounts: ArraySlice<MountedItem>, for subject: Subject, _ drives: DriveAccess,
        _ deadline: Instant
    ) async throws(DAVProblem) -> [FoundMount] {
        let answers = await withTaskGroup(of: (Int, Result<FoundItem, DriveError>).self) { group in
            for (place, mount) in zip(mounts.indices, mounts) {
                group.addTask {
                    do throws(DriveError) {
                        let found = try await drives.find(
                            ItemPath(from: mount.item.number), in: mount.item.drive, for: subject,
                            deadline: deadline)
                        return (place, .success(found))
                    } catch { return (place, .failure(error)) }
                }
            }
            var answers: [Int: Result<FoundItem, DriveError>] = [:]
            for await (place, answer) in group { answers[place] = answer }
            return answers
        }
        var found: [FoundMount] = []
        for (place, mount) in zip(mounts.indices, mounts) {
            switch answers[place] {
            case .success(let item): found.append(FoundMount(mount: mount, place: item.place))
            // It was deleted for good, the right has ended, or it only lets the user add files.
            case .failure(.refused(.noSuchItem)), .failure(.refused(.noSuchDrive)): continue
            case .failure(let failure): throw DAVProblem(failure)
            case nil: throw DAVProblem(Refusal(.internalError, cause: "a mount has no answer"))
            }
        }
        return found
    }
}
