import Catalog
import ClusterClient
import Primitives

/// The notes on which file a device last had at a path.
///
/// A save names only a path. If another file has moved there, it would replace the wrong one.
struct PathNotes {
    enum LastFile {
        case same, other, unknown
    }

    /// Hashes of the whole path, which detects a replaced folder, and of the name in its folder,
    /// which outlasts a move of that folder. They take the place of item numbers.
    let keys: [ItemNumber]
    private let file: ItemNumber

    init(_ file: LocatedItem) {
        let names: [ItemName] = file.folders.map(\.name) + [file.item.name]
        self.keys = [
            Self.key(of: names, from: file.top),
            Self.key(of: [file.item.name], from: file.item.folder),
        ]
        self.file = file.item.number
    }

    /// Returns the notes that the device has this file at its path.
    func notes(at time: Timestamp) -> [SyncNote] {
        // The leader keeps a key's greatest value, so the time stands in for the log index.
        let value = VersionID(
            position: UInt64(clamping: time.milliseconds) << VersionID.ordinalBits,
            history: self.file.rawValue)
        return self.keys.map { key in
            SyncNote.transferred(
                ItemState(key, revision: value, change: value, isFolder: false), ancestors: [key])
        }
    }

    /// Interprets the leader's notes on `keys`.
    func lastFile(in notes: [ItemNotes]) -> LastFile {
        let values: [UInt64] = notes.map(\.revision.history).filter { $0 != 0 }
        guard !values.isEmpty else { return .unknown }
        return values.allSatisfy { $0 == self.file.rawValue } ? .same : .other
    }

    private static func key(of names: [ItemName], from folder: ItemNumber) -> ItemNumber {
        var bytes = Array(folder.description.utf8)
        for name in names { bytes += [UInt8(ascii: "/")] + name.key }
        return ItemNumber(rawValue: DeviceNotes.hash(bytes))
    }
}
