import OrderedStorage
import Primitives

/// Uploaders can add files to a folder but can't see it, so no outcome may reveal its contents.
extension DriveTree {
    /// Returns an unused path for an uploader's file. If the requested name is taken, the file gets
    /// a numbered one.
    ///
    /// - Returns: `nil` if the subject isn't an uploader there, or the path isn't a valid
    ///   destination below an existing folder.
    func uploaderDestination(
        for path: ItemPath, _ found: FoundPath, createsParents: Bool, sentBy subject: Subject
    ) throws(StoreError) -> FoundPath? {
        guard path.names.count == 1 || createsParents && path.names.count > 1,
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
        return try self.uploaderDestination(for: path.names, below: top)
    }

    /// Resolves a path with several components. Existing folders are reused, even if another user
    /// created them.
    private func uploaderDestination(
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
            // If a file has the folder's name, all uploads into that folder must choose the same
            // alternative.
            let (other, next) =
                item.isFolder
                ? (name, item)
                : try self.otherName(for: name, in: folder, acceptsFolder: true)
            guard let next else {
                missing = [other] + missing
                break
            }
            folders.append(next)
        }
        return folders.count + missing.count - 1 > CatalogLimits.itemDepth
            ? nil : FoundPath(folders: folders, item: nil, missing: missing)
    }

    /// Allocates an item number for each folder on the path that already existed. Otherwise the
    /// file's number would reveal to an uploader which folders were new.
    func skipNumbers(for path: ItemPath, to place: FoundPath) {
        for _ in 0..<(path.names.count - place.missing.count) { _ = self.allocateNumber() }
    }

    /// Returns whether the subject may add files to the last of `folders` but not edit it. An
    /// uploader may also be a viewer.
    func isUploader(_ subject: Subject, in folders: [Item]) throws(StoreError) -> Bool {
        guard let rights = try self.view.rights(of: subject, to: folders) else { return false }
        return rights.mayAdd && rights.role < .editor
    }

    /// Returns an unused name in the same folder, for a file whose name is taken.
    func place(beside found: FoundPath, _ name: ItemName) throws(StoreError) -> FoundPath {
        guard let folder = found.folders.last else {
            brokenInvariant("a name needs a parent folder")
        }
        let free = try self.otherName(for: name, in: folder)
        return FoundPath(folders: found.folders, item: nil, missing: [free.name])
    }

    private static let maxSequentialNumber: UInt64 = 1 << 20
    private static let maxNameAttempts: UInt64 = 8

    /// Finds a numbered variant of a name that is unused or, with `acceptsFolder`, names a folder.
    ///
    /// The numbers count up from 2. An exponential search finds the end of their sequence in at
    /// most 40 reads, since phones call every photo `image.jpg`.
    private func otherName(
        for name: ItemName, in folder: Item, acceptsFolder: Bool = false
    ) throws(StoreError) -> (name: ItemName, folder: Item?) {
        func variant(_ number: UInt64) throws(StoreError) -> (name: ItemName, folder: Item?)? {
            let other = name.numbered(number)
            let item = try self.view.item(at: .child(of: folder.number, key: other.key))
            return item.map { acceptsFolder && $0.isFolder } ?? true ? (other, item) : nil
        }
        var taken: UInt64 = 1
        while taken < Self.maxSequentialNumber {
            var free = 2 * taken
            guard var found = try variant(free) else {
                taken = free
                continue
            }
            while free - taken > 1 {
                let middle = (taken + free) / 2
                if let lower = try variant(middle) {
                    (free, found) = (middle, lower)
                } else {
                    taken = middle
                }
            }
            return found
        }
        // An attacker has taken the numbers, so that a refusal would show that the name exists.
        // The command's log position differs with every attempt.
        for attempt in 0..<Self.maxNameAttempts {
            if let found = try variant(self.entry.version.position &+ attempt) { return found }
        }
        throw self.abort(.nameTaken)
    }
}

extension ItemName {
    /// Returns the name with a number before its extension, such as `plan (2).pdf`.
    ///
    /// Only ASCII is added, so all replicas derive the same key without Unicode tables.
    func numbered(_ number: UInt64) -> ItemName {
        let mark = Array(" (\(number))".utf8)
        func insert(_ text: [UInt8]) -> [UInt8] {
            let dot = text.lastIndex(of: UInt8(ascii: ".")) ?? text.endIndex
            let place = dot == text.startIndex ? text.endIndex : dot
            return text[..<place] + mark + text[place...]
        }
        let numbered = ItemName(utf8: insert(self.utf8), key: insert(self.key))
        // If the result is too long, use the number alone.
        let number = Array(mark.dropFirst())
        guard let name = numbered ?? ItemName(utf8: number, key: number) else {
            brokenInvariant("a number in parentheses is a valid name")
        }
        return name
    }
}
