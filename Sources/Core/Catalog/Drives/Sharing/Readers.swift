import OrderedStorage
import Primitives
import Wire

/// What a move may do to an item's `Readers`.
public enum ReadersCondition: UInt8, CaseIterable, WireMessage {
    case same = 1
    case noneAdded = 2
    case noneLost = 3
}

/// A move that a client has yet to send. A write that names it is refused if the move would lose
/// readers: they would see content that its author wrote after taking the item away from them.
@Wire public struct PlannedMove: WireMessage, Equatable {
    @Label("_") public let item: ItemNumber
    @Label("into") public let folder: ItemNumber

    /// - Throws: A `DriveRefusal` if the move would lose readers, or the subject may not make it.
    func requireKeepsReaders(for subject: Subject, in tree: DriveTree) throws {
        let source = try tree.view.find(ItemPath(from: self.item))
        guard let item = source.item, source.isPresent else { throw DriveRefusal.noSuchItem }
        // Otherwise the refusal would tell anybody which folders are shared.
        try tree.view.requireRemovable(item, from: source.folders, by: subject)
        let target = try tree.view.require(ItemPath(from: self.folder), for: subject, as: .editor)
        guard target.item.isFolder else { throw DriveRefusal.wrongKind }
        let folders = target.path.items
        if folders.contains(where: { $0.number == item.number }) { throw DriveRefusal.insideItself }
        try tree.readers.require(.noneLost, from: source.folders, to: folders)
    }
}

/// Compares who can read an item in two places, and caches what the current command has read.
///
/// An item's *readers* are the recipients and links that its ancestors name, except those that may
/// only upload. Recipients are compared by name, so a team differs from its members. For example,
/// if `/a` is shared with Ben, and `/b` with Ben and Cy, a move from `/a` to `/b` adds readers and
/// loses none.
///
/// Doubt counts as a difference. An expired grant that a corrected clock could bring back is a
/// reader of its place, but doesn't stand in for a grant in the other place.
final class Readers {
    /// Bounds the rows that one command reads and the names that it compares. Beyond it, a move
    /// counts as both adding and losing readers.
    private static let maxSteps = 20_000

    /// The readers that one folder names.
    private struct Named {
        var recipients: [UserName] = []
        var unexpired: Set<UserName> = []
        var hasLink = false
    }

    private unowned let entry: OpenEntry
    private let drive: BucketName
    private var commandIndex = -1
    /// Each part of a `ChangeItems` has the steps that it would have alone.
    private var commandChanges = -1
    private var stepsLeft = 0
    private var stepsOfCommand = 0
    private var named: [ItemNumber: Named] = [:]
    /// The results of `hasReader`, by its arguments.
    private var results: [[[ItemNumber]]: Bool] = [:]

    init(in drive: BucketName, _ entry: OpenEntry) { (self.drive, self.entry) = (drive, entry) }

    /// Whether the parts of the running command have taken as many steps as one command may.
    var isSpent: Bool {
        self.commandIndex == self.entry.commandIndex && self.stepsOfCommand >= Self.maxSteps
    }

    /// Checks a move between two places, each given by all of its ancestors.
    ///
    /// - Throws: A `DriveRefusal` that says both whether it adds readers and whether it loses any.
    func require(_ condition: ReadersCondition?, from old: [Item], to new: [Item]) throws {
        guard let condition else { return }
        if self.commandIndex != self.entry.commandIndex {
            (self.commandIndex, self.stepsOfCommand) = (self.entry.commandIndex, 0)
            (self.named, self.results) = ([:], [:])
        }
        if self.commandChanges != self.entry.commandChanges {
            (self.commandChanges, self.stepsLeft) = (self.entry.commandChanges, Self.maxSteps)
        }
        let stepsBefore = self.stepsLeft
        defer { self.stepsOfCommand += stepsBefore - self.stepsLeft }
        let (before, after) = (old.map(\.number), new.map(\.number))
        guard let adds = try self.hasReader(in: after, missingFrom: before),
            let loses = try self.hasReader(in: before, missingFrom: after)
        else { throw DriveRefusal.readersAddedAndLost }
        guard adds && condition != .noneLost || loses && condition != .noneAdded else { return }
        if adds, loses { throw DriveRefusal.readersAddedAndLost }
        throw adds ? DriveRefusal.readersAdded : DriveRefusal.readersLost
    }

    /// Returns whether `folders` name a reader that `others` don't, or `nil` at the bound.
    ///
    /// The folders that both have are read only if another one names a recipient.
    private func hasReader(
        in folders: [ItemNumber], missingFrom others: [ItemNumber]
    ) throws(StoreError) -> Bool? {
        let key = [folders, others]
        if let known = self.results[key] { return known }
        var missing: Set<UserName> = []
        for folder in folders where !others.contains(folder) {
            guard let named = try self.read(folder) else { return nil }
            if named.hasLink { return true }
            guard self.take(named.recipients.count) else { return nil }
            missing.formUnion(named.recipients)
        }
        for folder in others.reversed() where !missing.isEmpty {
            guard let named = try self.read(folder),
                self.take(min(missing.count, named.unexpired.count))
            else { return nil }
            missing.subtract(missing.intersection(named.unexpired))
        }
        self.results[key] = !missing.isEmpty
        return !missing.isEmpty
    }

    private func read(_ folder: ItemNumber) throws(StoreError) -> Named? {
        if let known = self.named[folder] { return known }
        var named = Named()
        let grants = self.entry.view.scan(Tables.grants.prefix(self.drive, folder))
        while let row = try grants.next() {
            guard self.take(1) else { return nil }
            let (grant, recipient) = (try row.value(), try row.fields().2)
            guard grant.role >= .viewer else { continue }
            named.recipients.append(recipient)
            if grant.expires.map({ $0 > self.entry.now }) ?? true {
                named.unexpired.insert(recipient)
            }
        }
        let links = self.entry.view.scan(Tables.linksByItem.prefix(self.drive, folder))
        while !named.hasLink, let row = try links.next() {
            guard self.take(1) else { return nil }
            let link = try self.entry.view.link(indexedAs: row.key, in: self.drive)
            named.hasLink = link.options.role >= .viewer
        }
        self.named[folder] = named
        return named
    }

    /// Uses up steps, or returns `false` if too few are left.
    private func take(_ steps: Int) -> Bool {
        guard steps <= self.stepsLeft else { return false }
        self.stepsLeft -= steps
        return true
    }
}
