import Catalog
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives

/// A deletion by a sync client. It takes only what the device has seen.
///
/// The user has deleted the copy on their device. Files that others have written since then stay, with the folders above
/// them, as if they had come just after the deletion. The client fetches them in its next run.
struct SyncDeletion {
    /// An item that the device has seen with everything below it.
    private struct Part: Sendable {
        let number: ItemNumber
        let change: VersionID
        let folders: [ItemNumber]
    }

    /// Deletions that are proposed at once.
    private static let together = 16

    private let request: DAVRequest
    private let target: DAVTarget
    private let place: LocatedItem
    private let device: SeenItems.Device

    /// Nil for other programs, and for requests that state conditions of their own.
    init?(of target: DAVTarget, _ request: DAVRequest) {
        guard let place = target.place, let device = request.device(in: target.drive),
            !request.hasConditions
        else { return nil }
        self.request = request
        self.target = target
        self.place = place
        self.device = device
    }

    /// Throws 412 if the client has to list again first.
    func run() async throws(DAVProblem) {
        let item = self.place.item
        let verdict = self.request.seen.verdict(
            on: SeenItems.State(item), at: self.place.ancestors, for: self.device)
        switch verdict {
        case nil:
            throw DAVProblem(
                .preconditionFailed, "The server has restarted since the sync began. Sync again")
        case .unseen:
            throw DAVProblem(.preconditionFailed, "Somebody has changed it meanwhile. Sync again")
        case .seen: break
        case .folderSeen(let evidence):
            var parts: [Part] = []
            guard try await self.collect(&parts, in: self.target.ancestors, from: evidence) else {
                return try await self.delete(parts)
            }
        }
        try await FileOperations.delete(self.target, if: .change(item.change), self.request)
    }

    /// Adds the items below a folder that the device has seen. Returns whether it has seen all of them.
    ///
    /// - Parameter ancestors: ends with the folder.
    private func collect(
        _ parts: inout [Part], in ancestors: [ItemNumber], from evidence: SeenItems.Evidence
    ) async throws(DAVProblem) -> Bool {
        var isAllSeen = true
        var after: [UInt8]?
        repeat {
            let page = try await self.request.children(
                of: ancestors[ancestors.count - 1], in: self.target.drive, after: after)
            for child in page.children {
                switch self.request.seen.verdict(on: SeenItems.State(child), from: evidence) {
                case .unseen:
                    isAllSeen = false
                    continue
                case .seen: break
                case .folderSeen(let evidence):
                    var inner: [Part] = []
                    guard
                        try await self.collect(&inner, in: ancestors + [child.number], from: evidence)
                    else {
                        parts += inner
                        isAllSeen = false
                        continue
                    }
                }
                parts.append(Part(number: child.number, change: child.change, folders: ancestors))
            }
            after = page.next
        } while after != nil
        return isAllSeen
    }

    /// Deletes parts of the folder, and leaves the rest.
    private func delete(_ parts: [Part]) async throws(DAVProblem) {
        // The client forgets the folder. It finds it again only if the tags above it change.
        if parts.isEmpty {
            try await self.request.renewTag(of: self.place.item, in: self.target.drive)
        }
        for start in stride(from: 0, to: parts.count, by: Self.together) {
            let (drives, locks, deadline) = (
                self.request.drives, self.request.locks, self.request.stepDeadline
            )
            let faults = await withTaskGroup(of: DriveError?.self) { group in
                for part in parts[start...].prefix(Self.together) {
                    let command = DeleteItem(
                        ItemPath(from: part.number), in: self.target.drive,
                        by: self.request.subject, precondition: .change(part.change))
                    group.addTask {
                        do throws(DriveError) {
                            _ = try await drives.change(command, deadline: deadline)
                            locks.remove(below: part.folders + [part.number], in: command.drive)
                            return nil
                        } catch {
                            return error.isOvertaken ? nil : error
                        }
                    }
                }
                return await group.reduce(into: []) { $0.append($1) }
            }
            if let failure = faults.compactMap(\.self).first { throw DAVProblem(failure) }
        }
    }
}
