import Catalog
import IORuntime
import Primitives

/// Restoring items from the trash.
extension DriveAccess {

    /// Restores many items, with a result that doesn't depend on their order. Folders are restored
    /// before their contents, and if several items have the same path, the one deleted last gets
    /// the name.
    ///
    /// - Returns: A result for each item, in the given order. An item that is already present
    ///   counts as restored.
    package func restore(
        _ items: [(located: LocatedItem, drive: BucketName)], by subject: Subject
    ) async -> [Result<LocatedItem, any Error>] {
        struct Name: Hashable {
            let folder: DriveItem
            let key: [UInt8]
        }
        var names: Set<Name> = []
        var rounds: [Int: [Int]] = [:]
        let latestFirst = items.indices.sorted {
            items[$0].located.item.revision > items[$1].located.item.revision
        }
        for index in latestFirst {
            let (located, drive) = items[index]
            let folder = DriveItem(located.item.folder, in: drive)
            let isLatest = names.insert(Name(folder: folder, key: located.item.name.key)).inserted
            // Each depth has two rounds, shallowest first. The items of one round are restored
            // in any order, so those that must lose a contested name wait for the second.
            rounds[2 * located.folders.count + (isLatest ? 0 : 1), default: []].append(index)
        }
        var results = items.map { Result<LocatedItem, any Error>.success($0.located) }
        for (_, round) in rounds.sorted(by: { $0.key < $1.key }) {
            for batch in round.batches(of: CatalogLimits.filesPerCommand) {
                let restored = await self.restore(
                    together: batch.map {
                        DriveItem(items[$0].located.item.number, in: items[$0].drive)
                    }, by: subject)
                for (index, result) in zip(batch, restored) { results[index] = result }
            }
        }
        return results
    }

    /// Restores items under their own names with one command. Each that is refused gets a second
    /// attempt by itself, which may choose another name.
    private func restore(
        together items: [DriveItem], by subject: Subject
    ) async -> [Result<LocatedItem, any Error>] {
        // An earlier round may have restored an item's folder, or the item along with it.
        var results = await UserDrives(of: subject, self, deadline: self.stepDeadline).find(items)
        var (deleted, moves) = ([Int](), [ChangeItems.Change]())
        for case (let index, .success(let found)) in results.enumerated() where !found.isPresent {
            let drive = self.drive(items[index].drive, for: subject)
            deleted.append(index)
            moves.append(.move(drive.restoration(of: found, as: found.item.name)))
        }
        var refused: [Int] = []
        let moved = await self.change(all: moves, deadline: self.stepDeadline)
        for (index, result) in zip(deleted, moved) {
            results[index] = result
            if case .failure(let error) = result, error is DriveRefusal { refused.append(index) }
        }
        let again = await refused.concurrentResults(limit: DriveAccess.maxCalls) { index in
            try await self.drive(items[index].drive, for: subject)
                .restoreUnlessPresent(items[index].number)
        }
        for (index, result) in zip(refused, again) { results[index] = result }
        return results
    }
}

extension DriveHandle {
    /// The maximum number of names to try if a restored item's name is taken.
    private static let maxNames = 100

    /// Restores an item from the trash, and adds "(restored)" to its name if that is taken.
    ///
    /// - Throws: `DriveRefusal.noSuchItem` if the item isn't in the trash.
    package func restore(_ item: ItemNumber) async throws -> LocatedItem {
        let found = try await self.find(ItemPath(from: item))
        guard !found.located.isPresent else { throw DriveRefusal.noSuchItem }
        // All attempts share one deadline.
        let deadline = self.deadline()
        let drive = self.access.drive(self.name, for: self.subject, deadline: deadline)
        for count in 0..<Self.maxNames {
            let mark = count == 0 ? "" : count == 1 ? " (restored)" : " (restored \(count))"
            guard let name = found.item.name.with(mark, isFolder: found.item.isFolder) else {
                break
            }
            do {
                return try await drive.restore(found.located, as: name)
            } catch DriveRefusal.changed {
                // A concurrent request has restored it.
                throw DriveRefusal.noSuchItem
            } catch DriveRefusal.nameTaken { continue }
        }
        throw DriveRefusal.nameTaken
    }

    fileprivate func restoreUnlessPresent(_ item: ItemNumber) async throws -> LocatedItem {
        do {
            return try await self.restore(item)
        } catch {
            guard error as? DriveRefusal == .noSuchItem else { throw error }
            // It was restored with its folder, or by a request whose response was lost.
            let found = try await self.find(ItemPath(from: item))
            guard found.located.isPresent else { throw error }
            return found.located
        }
    }
}

extension ItemName {
    /// The maximum length of a file extension. A longer one would leave no space for the mark.
    private static let maxSuffixBytes = 32

    /// Returns the name with `mark` appended, before the extension if it is a file. The name is
    /// truncated to fit. Returns `nil` if the result is invalid.
    func with(_ mark: String, isFolder: Bool) -> ItemName? {
        let text = self.description
        let dot = isFolder ? nil : text.lastByteIndex(of: ".")
        let isSuffix = { (dot: String.Index) in
            dot != text.startIndex && text[dot...].utf8.count <= Self.maxSuffixBytes
        }
        let end = dot.flatMap { isSuffix($0) ? $0 : nil } ?? text.endIndex
        let maxStemBytes =
            CatalogLimits.itemNameBytes.upperBound - mark.utf8.count - text[end...].utf8.count
        return ItemName(
            String(text[..<end]).prefix(bytes: max(0, maxStemBytes)) + mark + text[end...])
    }
}
