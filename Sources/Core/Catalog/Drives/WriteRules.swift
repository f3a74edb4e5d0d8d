import OrderedStorage

/// The invariants, permissions and locks that every write of an item must satisfy, regardless of
/// the command. `DriveTree.write` rolls the command back on a violation.
///
/// Commands also check permissions before anything else, so that an error reveals nothing about an
/// item that the user may not see.
struct WriteRules {
    let tree: DriveTree

    /// Returns why an item may not be written, or `nil` if it may.
    ///
    /// - Parameter before: The item's previous state, or `nil` if it is new.
    func violation(writing item: Item, over before: Item?) throws(StoreError) -> DriveRefusal? {
        guard let folders = try self.tree.view.folders(above: item) else { return .noSuchItem }
        // An item in the trash can't change, except by leaving the trash.
        if before?.location == item.location, !item.isPresent || !folders.allSatisfy(\.isPresent) {
            return .noSuchItem
        }
        if item.isPresent, before?.location != item.location,
            let violation = try self.violation(placing: item, in: folders)
        {
            return violation
        }
        guard try self.permits(item, over: before, in: folders) else { return .forbidden }
        if item.file?.head.attributes.fitsDrive == false { return .mediaTypeTooLong }
        return try self.isLocked(item, over: before, in: folders) ? .locked : nil
    }

    /// Returns whether a lock forbids changing the item, or adding it to its folder.
    /// `DriveTree.detach` checks the folder that an item leaves.
    private func isLocked(
        _ item: Item, over before: Item?, in folders: [Item]
    ) throws(StoreError) -> Bool {
        guard self.tree.drive.lockCount > 0, item.isPresent, let subject = self.tree.subject else {
            return false
        }
        let changed = before?.location == item.location ? folders + [item] : folders
        return try !self.tree.locks.allowsWriting(changed, by: subject)
    }

    private func violation(
        placing item: Item, in folders: [Item]
    ) throws(StoreError) -> DriveRefusal? {
        if !folders.allSatisfy(\.isPresent) { return .noSuchItem }
        if !folders.allSatisfy(\.isFolder) { return .wrongKind }
        if folders.contains(where: { $0.number == item.number }) { return .insideItself }
        if folders.count + item.height > CatalogLimits.itemDepth { return .tooDeep }
        return try self.tree.view.item(at: item.location) == nil ? nil : .nameTaken
    }

    private func permits(
        _ item: Item, over before: Item?, in folders: [Item]
    ) throws(StoreError) -> Bool {
        guard let command = self.tree.entry.command else { return true }
        // A command without a subject must come from a leader or an operator.
        guard let subject = self.tree.subject else { return command.proposer != .edge }
        // The mark is its permission, since the job may have failed because its user lost access.
        if let removal = command as? RemoveCopy { return removal.covers(before) }
        func mayEdit(_ items: [Item]?) throws(StoreError) -> Bool {
            try self.tree.allows(.editor, to: subject, on: items ?? [])
        }
        guard let before else {
            return try self.tree.view.rights(of: subject, to: folders)?.mayAdd ?? false
        }
        // A name belongs to its folder, so a role on the item alone doesn't allow moving or
        // deleting it.
        if before.location == item.location, before.name == item.name {
            return try mayEdit(folders + [item])
        }
        guard try mayEdit(folders) else { return false }
        return before.folder == item.folder
            ? true : try mayEdit(self.tree.view.folders(above: before))
    }
}
