import Catalog
import Primitives

extension Denial {
    /// What a drive has refused a query or command about, and to whom.
    ///
    /// A drive answers alike for an item that is missing and for one that is hidden. The target
    /// lets the edge find out afterwards which it was.
    package struct Target: Equatable, Sendable {
        package let drive: BucketName
        /// A move or copy has two. It is empty if the request concerns the whole drive.
        package let paths: [ItemPath]
        package let subject: Subject

        /// Reads the target from the fields of a query or command, so that a new one needs no code
        /// for it. Returns `nil` unless it names a drive and a subject.
        init?(of request: Any) {
            let fields = Mirror(reflecting: request).children.map(\.value)
            func all<Field>(_: Field.Type) -> [Field] { fields.compactMap { $0 as? Field } }
            let items = all(DriveItem.self)
            guard let subject = all(Subject.self).first,
                let drive = all(BucketName.self).first ?? items.first?.drive
            else { return nil }
            (self.drive, self.subject) = (drive, subject)
            self.paths = all(ItemPath.self) + items.map { ItemPath(from: $0.number) }
        }

        /// Whether the subject sees the whole drive, so that what it doesn't find is missing.
        package var hidesNothing: Bool {
            let scope = self.subject.scope
            return self.drive == self.subject.user.drive && scope?.item == nil
                && scope?.role != .uploader
        }
    }
}

extension Denial.Target: CustomStringConvertible {
    package var description: String {
        let paths = self.paths.map { path in
            let start = path.start == .root ? "\(self.drive)" : "\(self.drive):\(path.start)"
            return ([start] + path.names.map(\.description)).joined(separator: "/")
        }
        let scope = self.subject.scope.map { scope in
            let folder = scope.item.map { " on \($0.drive):\($0.number)" } ?? ""
            return ", whose scope is \(scope.role)\(folder)"
        }
        let items = paths.isEmpty ? "\(self.drive)" : paths.joined(separator: " to ")
        return "for \(self.subject.user)\(scope ?? ""): \(items)"
    }
}

extension Command {
    /// Returns the command, or the last change of a batch, that a drive has denied to its subject.
    func denied(in outcome: Outcome) -> (any Sendable)? {
        if let scoped = self as? any ScopedCommand { return scoped.isDenied(outcome) ? self : nil }
        guard let batch = self as? ChangeItems,
            case .itemsChanged(let outcomes)? = outcome as? ChangeItems.Outcome
        else { return nil }
        let denied = zip(batch.changes, outcomes).filter { change, outcome in
            guard case .driveRefused = outcome else { return false }
            return change.command.isDenied(outcome)
        }
        return denied.last?.0.command
    }
}

extension ScopedCommand {
    /// Returns whether an outcome says that the subject can't see or may not change the item.
    fileprivate func isDenied(_ outcome: Any) -> Bool {
        [DriveRefusal.forbidden, .noSuchItem].contains {
            self.outcome(refusedFor: $0) == outcome as? Outcome
        }
    }
}
