import Catalog
import Primitives

/// Deleted items.
extension DriveAccess {
    /// How many names are tried if others have taken that of the item.
    private static let mostNames = 100

    /// Brings an item back to where it was, or to the nearest folder that is left. If its name is taken, it gets another.
    package func restore(
        _ item: DriveItem, by subject: Subject, deadline: Instant
    ) async throws(DriveFault) -> LocatedItem {
        let path = ItemPath(from: item.number)
        let found = try await self.find(path, in: item.drive, for: subject, deadline: deadline)
        guard !found.place.isPresent else { throw .refused(.noSuchItem) }
        let folder = found.place.folderToRestoreTo
        for count in 0..<Self.mostNames {
            let mark = count == 0 ? "" : count == 1 ? " (restored)" : " (restored \(count))"
            guard let name = found.item.name.with(mark, isFolder: found.item.isFolder) else {
                break
            }
            do throws(DriveFault) {
                return try await self.change(
                    MoveItem(
                        path, to: ItemPath(from: folder, [name]), in: item.drive, by: subject),
                    deadline: deadline)
            } catch { guard error == .refused(.nameTaken) else { throw error } }
        }
        throw .refused(.nameTaken)
    }

    /// Deletes for good what was deleted from a drive.
    package func emptyTrash(
        of drive: BucketName, by subject: Subject, deadline: Instant
    ) async throws(DriveFault) {
        while true {
            switch try await self.submit(EmptyTrash(of: drive, by: subject), deadline: deadline) {
            case .trashLeft: continue
            case .trashEmptied: return
            case .noSuchBucket: throw .refused(.noSuchDrive)
            case .forbidden: throw .refused(.forbidden)
            }
        }
    }
}

extension LocatedItem {
    /// Where a deleted item was, or the nearest folder that is left. People who see nothing above a shared folder restore
    /// to that folder.
    package var folderToRestoreTo: ItemNumber {
        self.folders.prefix { $0.isPresent }.last?.number ?? self.top
    }
}

extension ItemName {
    /// What follows the last dot is a suffix up to this length. A longer one would leave no room for a mark.
    private static let mostSuffixBytes = 32

    /// The name with a mark behind it, or before the suffix of a file. Nil if there is no such name.
    func with(_ mark: String, isFolder: Bool) -> ItemName? {
        let text = self.description
        let dot = isFolder ? nil : text.lastByteIndex(of: ".")
        let isSuffix = { (dot: String.Index) in
            dot != text.startIndex && text[dot...].utf8.count <= Self.mostSuffixBytes
        }
        let end = dot.flatMap { isSuffix($0) ? $0 : nil } ?? text.endIndex
        let room =
            CatalogLimits.itemNameBytes.upperBound - mark.utf8.count - text[end...].utf8.count
        return ItemName(String(text[..<end]).prefix(bytes: max(0, room)) + mark + text[end...])
    }
}
