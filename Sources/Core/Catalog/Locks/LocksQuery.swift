import OrderedStorage
import Primitives
import Wire

/// Returns the locks that cover an item or are on its descendants.
package struct LocksQuery: Query {
    package static let rules = QueryRules(tag: 200, answerTag: 200, mayAnswerFromMemory: false)

    package let drive: BucketName
    package let subject: Subject
    package let path: ItemPath
    /// Locks that have expired by this time are ignored. Log time stands still in an idle group.
    package let now: Timestamp

    package init(
        _ path: ItemPath, in drive: BucketName, for subject: some SubjectConvertible,
        at now: Timestamp
    ) {
        self.drive = drive
        self.subject = subject.subject
        self.path = path
        self.now = now
    }

    package var slot: Slot? { self.drive.slot }

    package func answer(from view: CatalogView) throws(StoreError) -> QueryResult<FoundLocks> {
        let drive = view.drive(self.drive)
        guard let owner = try drive.owner() else { return .noSuchBucket }
        let found = try drive.find(self.path)
        guard let item = found.item, found.isPresent,
            let access = try drive.access(of: self.subject, to: found.items, ownedBy: owner)
        else { return .absent }
        let locks = try LockView(view, self.drive, drive.row(), at: self.now)
        return .found(
            FoundLocks(
                place: LocatedItem(item, in: found.folders, for: access),
                covering: try locks.covering(found.items),
                below: try locks.rows(below: found.items).flatMap(\.locks)
                    .filter { $0.item != item.number },
                allowsChanging: try locks.allowsChanging(found.items, by: self.subject),
                allowsRemoving: try locks.allowsRemoving(found.items, by: self.subject)))
    }
}

/// The result of a `LocksQuery`.
package struct FoundLocks: Equatable, Sendable {
    package let place: LocatedItem
    /// The locks on the item, and the deep locks on its ancestors, which the subject may not see.
    package let covering: [Lock]
    /// The locks on the item's descendants.
    package let below: [Lock]
    /// Whether the locks let the subject change the item, or add a child to it.
    package let allowsChanging: Bool
    /// Whether the locks let the subject move or delete the item.
    package let allowsRemoving: Bool
}

extension LocksQuery: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.drive)
        writer.write(self.subject)
        writer.write(self.path)
        writer.write(self.now)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.drive = try BucketName(from: &reader)
        self.subject = try Subject(from: &reader)
        self.path = try ItemPath(from: &reader)
        self.now = try reader.readTimestamp()
    }
}

extension FoundLocks: WireMessage {
    package func encode(into writer: inout ByteWriter) {
        writer.write(self.place)
        writer.writeMessages(self.covering)
        writer.writeMessages(self.below)
        writer.write(self.allowsChanging)
        writer.write(self.allowsRemoving)
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        self.place = try LocatedItem(from: &reader)
        self.covering = try reader.readMessages(field: "locks", limit: CatalogLimits.locksPerDrive)
        self.below = try reader.readMessages(field: "locks", limit: CatalogLimits.locksPerDrive)
        self.allowsChanging = try reader.readBool()
        self.allowsRemoving = try reader.readBool()
    }
}
