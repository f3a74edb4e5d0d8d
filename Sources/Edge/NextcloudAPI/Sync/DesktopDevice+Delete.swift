import Catalog
import ClusterClient
import DriveAccess
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import WebDAV

extension DesktopDevice {
    /// A subtree that the device has seen completely.
    struct Part: Sendable {
        let number: ItemNumber
        let change: VersionID
    }

    /// Deletes only what the device has seen.
    ///
    /// The user deleted the device's copy. Files that others have written since remain, with their
    /// ancestors, as if they had arrived just after the deletion. The client downloads them in its
    /// next sync run. Subfolders that it doesn't sync remain too.
    ///
    /// - Throws: Status 412 if the client must list the item again first, or 423 after a
    ///   `SubfolderProbe`.
    func delete(_ located: LocatedItem, at target: DAVTarget) async throws {
        let item = located.item
        let page = try await self.notes.send(
            reading: Array(located.ancestors.suffix(2)), below: located.ancestors,
            deadline: self.request.deadline)
        guard let run = page.run, let notes = page.items.last else { throw DAVProblem.unknownRun }
        var probe = SubfolderProbe(located, page, of: self)
        let evidence = SyncEvidence(run, page.items)
        switch evidence.verdict(on: ItemState(item), notes, hasSubfolders: probe != nil) {
        case .unseen: throw DAVProblem.unseen
        case .seen: break
        case .folderSeen(let evidence):
            var parts: [Part] = []
            if try await probe?.isListed(item, notes, at: target.ancestors) ?? true,
                try await self.collect(&parts, in: target.ancestors, from: evidence, &probe)
            {
                break
            }
            guard let probe, probe.isNeeded else { return try await self.delete(parts, of: item) }
            // Otherwise the parts wait, so that the folder goes to the trash in one piece.
            if probe.isLarge, !parts.isEmpty { try await self.delete(parts, of: item) }
            try await probe.send()
            throw DAVProblem.probed
        }
        // The device has seen all of it. The condition keeps a file that arrives after this check
        // from being deleted too.
        try await FileMethods.delete(target, if: .change(item.change), self.request)
    }

    /// Collects the subtrees of a folder that the device has seen, and returns whether it has seen
    /// them all.
    ///
    /// - Parameter ancestors: The path of item numbers that ends with the folder.
    private func collect(
        _ parts: inout [Part], in ancestors: [ItemNumber], from evidence: SyncEvidence,
        _ probe: inout SubfolderProbe?
    ) async throws -> Bool {
        var isAllSeen = true
        var children = Children(device: self, ancestors: ancestors, run: evidence.run)
        while let (child, notes) = try await children.next() {
            let path = ancestors + [child.number]
            var verdict = evidence.verdict(
                on: ItemState(child), notes, hasSubfolders: probe != nil && child.hasSubfolders)
            if child.isFolder, verdict != .unseen,
                try await probe?.isListed(child, notes, at: path) == false
            {
                verdict = .unseen
            }
            switch verdict {
            case .unseen:
                isAllSeen = false
                continue
            case .seen: break
            case .folderSeen(let evidence):
                var inner: [Part] = []
                guard try await self.collect(&inner, in: path, from: evidence, &probe) else {
                    parts += inner
                    isAllSeen = false
                    continue
                }
            }
            parts.append(Part(number: child.number, change: child.change))
        }
        return isAllSeen
    }

    /// Deletes the given subtrees and keeps the rest of the folder.
    func delete(_ parts: [Part], of folder: Item) async throws {
        // The client forgets the folder, and finds it again only if its ancestors' ETags change.
        if parts.isEmpty {
            try await self.renewETag(of: folder)
        }
        for batch in parts.batches(of: Self.maxConcurrency) {
            let (drives, deadline) = (self.request.drives, self.request.deadline)
            let (name, subject) = (self.drive, self.request.subject)
            let results = await batch.concurrentResults { part in
                try await drives.drive(name, for: subject, deadline: deadline).delete(
                    ItemPath(from: part.number), precondition: .change(part.change))
            }
            // A subtree that has changed meanwhile has something unseen, so it is right that it
            // stays.
            for case .failure(let error) in results where !error.isLostRace { throw error }
        }
    }
}
