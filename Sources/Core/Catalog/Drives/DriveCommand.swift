import OrderedStorage
import Primitives

/// A user's command on one drive.
public protocol DriveCommand: ScopedCommand {
    var drive: BucketName { get }

    /// Applies the command to the drive, which exists.
    ///
    /// - Throws: `StoreError`, or a `DriveRefusal`, which becomes the outcome. A refusal is cheap
    ///   because it rolls nothing back, so throw it before writing, or use `DriveTree.abort`.
    func apply(to tree: DriveTree) throws -> Outcome
}

extension DriveCommand {
    public var slot: Slot? { self.drive.slot }

    public func apply(to entry: OpenEntry) throws(StoreError) -> Outcome {
        try self.withTree(in: entry) { try self.apply(to: $0) }
    }

    /// Opens the drive for `body`, and turns a refusal into the command's outcome.
    func withTree(
        in entry: OpenEntry, _ body: (DriveTree) throws -> Outcome
    ) throws(StoreError) -> Outcome {
        guard let tree = try entry.tree(of: self.drive) else {
            return self.outcome(refusedFor: .noSuchDrive)
        }
        return try DriveRefusal.catching(as: self.outcome) { try body(tree) }
    }
}

/// A command that writes items on behalf of a user. `WriteRules` checks each write against the
/// user's permissions.
public protocol SubjectCommand: ScopedCommand {}

/// A command that returns the item it acted on. Consecutive ones share a `DriveTree`.
public protocol ItemCommand: DriveCommand, SubjectCommand where Outcome == DriveOutcome {}

extension ItemCommand {
    public func outcome(refusedFor reason: DriveRefusal) -> DriveOutcome { .driveRefused(reason) }
}

/// A user's query of one drive.
public protocol SubjectQuery: Query {
    associatedtype Answer

    var drive: BucketName { get }

    /// Answers from the drive, which exists.
    ///
    /// - Throws: `StoreError`, or a `DriveRefusal`. All but `.noSuchDrive` become `.absent`.
    func answer(in drive: DriveView, from view: CatalogView) throws -> Answer
}

extension SubjectQuery {
    public var slot: Slot? { self.drive.slot }

    public func answer(from view: CatalogView) throws(StoreError) -> QueryResult<Answer> {
        guard let drive = try view.drive(self.drive).opened() else { return .noSuchBucket }
        return try DriveRefusal.catching(as: { $0 == .noSuchDrive ? .noSuchBucket : .absent }) {
            .found(try self.answer(in: drive, from: view))
        }
    }
}

extension DriveRefusal {
    /// Runs code that throws a refusal or a `StoreError`, and turns the refusal into a value.
    static func catching<Value>(
        as refused: (DriveRefusal) -> Value, _ body: () throws -> Value
    ) throws(StoreError) -> Value {
        do { return try body() } catch {
            if let refusal = error as? DriveRefusal { return refused(refusal) }
            throw error as? StoreError ?? .corrupt("\(error)")
        }
    }
}
