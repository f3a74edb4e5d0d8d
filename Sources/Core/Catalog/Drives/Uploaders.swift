internal import OrderedStorage
internal import Primitives

/// Uploaders put files into a folder and see nothing of it. So no answer may depend on what is there.
extension DriveTree {
    /// The place for a file of an uploader. Its name is free: if a file has the one that was asked for, the new file gets
    /// another. Nil if the user may see the folder, or if the path is not just names in that folder.
    func freePlace(
        for path: ItemPath, _ found: FoundPath, makesFolders: Bool, sentBy subject: Subject
    ) throws(StoreError) -> FoundPath? {
        guard path.names.count == 1 || makesFolders && path.names.count > 1,
            let name = path.names.last,
            let start = found.folders.lastIndex(where: { $0.number == path.start }),
            found.folders[start].isFolder, found.folders.allSatisfy(\.isPresent),
            try self.isUploader(subject, in: found.folders)
        else { return nil }
        guard path.names.count > 1 else {
            return found.item == nil ? found : try self.place(beside: found, name)
        }
        let top = Array(found.folders[...start])
        guard try self.isUploader(subject, in: top) else { return nil }
        return try self.freePlace(for: path.names, below: top)
    }

    /// The place for a file whose path has folders. A folder that is there already is used, even if somebody else made it.
    private func freePlace(
        for names: [ItemName], below top: [Item]
    ) throws(StoreError) -> FoundPath? {
        var (folders, missing) = (top, names[...])
        while let name = missing.first, let folder = folders.last,
            let item = try self.view.item(at: .child(of: folder.number, key: name.key))
        {
            missing.removeFirst()
            guard !missing.isEmpty else {
                return try self.place(
                    beside: FoundPath(folders: folders, item: item, missing: []), name)
            }
            // If a file has the folder's name, all files for that folder must get the same other one.
            let (other, next) =
                item.isFolder
                ? (name, item)
                : try self.otherName(for: name, first: item.number, in: folder, acceptsFolder: true)
            guard let next else {
                missing = [other] + missing
                break
            }
            folders.append(next)
        }
        return folders.count + missing.count - 1 > CatalogLimits.itemDepth
            ? nil : FoundPath(folders: folders, item: nil, missing: missing)
    }

    /// Takes a number for each folder of a path that was there already. Otherwise an uploader would learn from the next
    /// number which ones weren't.
    func skipNumbers(for path: ItemPath, to place: FoundPath) {
        for _ in 0..<(path.names.count - place.missing.count) { _ = self.takeNumber() }
    }

    /// Whether somebody may put files into these folders, and not change what is there. Most uploaders see nothing of it,
    /// but some may view it as well.
    func isUploader(_ subject: Subject, in folders: [Item]) throws(StoreError) -> Bool {
        guard let rights = try self.rights(of: subject, to: folders) else { return false }
        return rights.mayAdd && rights.role < .editor
    }

    /// A free place in the same folder, for a file whose name was taken meanwhile.
    func place(beside found: FoundPath, _ name: ItemName) throws(StoreError) -> FoundPath {
        guard let folder = found.folders.last else { brokenInvariant("a name is in a folder") }
        let free = try self.otherName(for: name, first: self.drive.nextItem, in: folder)
        return FoundPath(folders: found.folders, item: nil, missing: [free.name])
    }

    private static let maxNameAttempts: UInt64 = 8

    /// Finds a numbered form of a name that is free, or that an acceptable folder has.
    ///
    /// Somebody may have taken the form with the first number on purpose. The others come from the
    /// command's position in the log, which changes with every attempt.
    private func otherName(
        for name: ItemName, first: ItemNumber, in folder: Item, acceptsFolder: Bool = false
    ) throws(StoreError) -> (name: ItemName, folder: Item?) {
        for attempt in 0..<Self.maxNameAttempts {
            let later = ItemNumber(rawValue: self.entry.version.rawValue &+ attempt)
            let other = name.numbered(attempt == 0 ? first : later)
            let item = try self.view.item(at: .child(of: folder.number, key: other.key))
            if item.map({ acceptsFolder && $0.isFolder }) ?? true { return (other, item) }
        }
        throw self.abort(.nameTaken)
    }
}

extension ItemName {
    /// The same name with a number behind it, such as `plan (1k9x).pdf`.
    ///
    /// Only ASCII is added, so that the key needs no table of Unicode: all replicas must make the same one.
    func numbered(_ number: ItemNumber) -> ItemName {
        let mark = Array(" (\(number))".utf8)
        func insert(_ text: [UInt8]) -> [UInt8] {
            let dot = text.lastIndex(of: UInt8(ascii: ".")) ?? text.endIndex
            let place = dot == text.startIndex ? text.endIndex : dot
            return text[..<place] + mark + text[place...]
        }
        let numbered = ItemName(utf8: insert(self.utf8), key: insert(self.key))
        // A name that has no room for it is replaced.
        let number = Array(mark.dropFirst())
        guard let name = numbered ?? ItemName(utf8: number, key: number) else {
            brokenInvariant("a number in brackets is a name")
        }
        return name
    }
}
