import APIDocuments
import Formats
import Primitives

/// A conditional change to a drive. Items are identified by their numbers.
package enum RemoteChange: Equatable, Sendable {
    /// Creates a folder if the name is free.
    case createFolder(RemotePlace)
    /// Stores a file of at most `RemoteFolder.maxSmallFileBytes`.
    case put(Destination, bytes: [UInt8], FileAttributes)
    /// Stores a version of a file at another destination, without transferring it.
    case copy(UInt64, version: String, to: Destination, FileAttributes)
    /// Moves an item if it is still at `from`. It never replaces another item.
    case move(UInt64, from: RemotePlace, to: RemotePlace)
    case deleteFile(UInt64, at: RemotePlace, version: String)
    /// Deletes a folder unless it or anything below it has changed since `change`.
    case deleteFolder(UInt64, at: RemotePlace, change: ChangeNumber)
    /// Changes the attributes that differ, so that a concurrent change of another one stands.
    /// A folder has an empty version, and only `isOwnerOnly`.
    case setAttributes(UInt64, version: String, from: FileAttributes, to: FileAttributes)
    /// Makes a change only if a further condition holds.
    indirect case only(RemoteChange, if: ChangeCondition)

    /// The position of the change's action in a request. An edge runs only consecutive changes with
    /// the same action together.
    fileprivate var rank: Int {
        switch self {
        case .createFolder: 0
        case .copy: 1
        case .move: 2
        case .setAttributes: 3
        case .put: 4
        case .deleteFile, .deleteFolder: 5
        case .only(let change, _): change.rank
        }
    }

    fileprivate var isDeletion: Bool {
        switch self {
        case .deleteFile, .deleteFolder: true
        case .createFolder, .put, .copy, .move, .setAttributes: false
        case .only(let change, _): change.isDeletion
        }
    }
}

/// A condition of a `RemoteChange`. An item's *readers* are the recipients and links that the
/// folders above it name.
///
/// The refusal's code is `readers-added`, `readers-lost` or `readers-added-and-lost` for what the
/// move would do, `shared` for `unshared`, and `unsupported` if the server can't tell.
package enum ChangeCondition: Equatable, Sendable {
    /// A move neither adds nor loses readers.
    case sameReaders
    /// A move adds no readers.
    case noNewReaders
    /// Moving another item into a folder would lose no readers. It is for a file's new version.
    case keepsReaders(moving: UInt64, into: UInt64)
    /// Neither the item that is moved nor anything below it has changed.
    case unchanged(since: ChangeNumber)
    /// The file that is deleted has no grant and no link of its own.
    case unshared
}

extension RemoteFolder {
    /// The maximum size of a file in `apply` and `fetch`.
    package static let maxSmallFileBytes = 256 << 10

    /// Applies up to 1,000 changes with up to 8 MiB of content. They must not depend on each other,
    /// since they run in any order.
    ///
    /// - Parameter isAtomic: Whether they are moves and deletions that all take effect at once, or
    ///   not at all. They may then take each other's names.
    /// - Returns: For each change, the item's new state (`nil` after a deletion) or its refusal. A
    ///   failed condition is 409 or 412, and a missing item may be 404. After a 5xx other than 507,
    ///   the change may have been applied.
    /// - Throws: The errors of `FileClient` if the request as a whole fails.
    package func apply(
        _ changes: [RemoteChange], isAtomic: Bool = false
    ) async throws(FileClientError) -> [Result<RemoteItem?, EdgeRefusal>] {
        let order = changes.indices.sorted { (changes[$0].rank, $0) < (changes[$1].rank, $1) }
        var request = BatchRequest()
        request.isAtomic = isAtomic
        for index in order {
            let (entry, content) = self.entry(for: changes[index])
            request.add(entry, content: content)
        }
        let (subject, fence) = (self.id(self.number), self.client.edges.fence)
        let token = fence.token
        let files = try await request.send(
            restoreGeneration: self.restoreGeneration, about: subject, through: self.client.edges)
        var results = [Result<RemoteItem?, EdgeRefusal>](
            repeating: .success(nil), count: changes.count)
        for (index, file) in zip(order, files) {
            if case .failure(let refusal) = file { fence.note(refusal, of: token) }
            results[index] = file.map { $0.flatMap { RemoteItem($0) } }
            guard results[index] != .success(nil) || changes[index].isDeletion else {
                throw .malformedResponse(subject: subject)
            }
        }
        return results
    }

    private func entry(for change: RemoteChange) -> (Requests.Change, content: [UInt8]?) {
        func item(_ action: String, _ number: UInt64, at place: RemotePlace?) -> Requests.Change {
            Requests.Change(
                action: action, id: self.id(number),
                ifAt: place.map { .init(parentID: self.id($0.parent), name: $0.name) })
        }
        var entry: Requests.Change
        var content: [UInt8]?
        switch change {
        case .createFolder(let place):
            entry = .init(
                action: "create-folder", parentID: self.id(place.parent), name: place.name)
        case .put(let destination, let bytes, let attributes):
            entry = self.change("put", storing: attributes, at: destination, id: \.id)
            content = bytes
        case .copy(let number, let version, let destination, let attributes):
            entry = self.change("copy", storing: attributes, at: destination, id: \.targetID)
            (entry.id, entry.versionID) = (self.id(number), version)
        case .move(let number, let from, let to):
            entry = item("move", number, at: from)
            (entry.parentID, entry.name) = (self.id(to.parent), to.name)
            if !to.newFolders.isEmpty { entry.newFolders = to.newFolders }
        case .deleteFile(let number, let place, let version):
            entry = item("delete", number, at: place)
            entry.ifVersion = version
        case .deleteFolder(let number, let place, let change):
            entry = item("delete", number, at: place)
            entry.ifChange = "\(change)"
        case .setAttributes(let number, let version, let old, let new):
            entry = item("set-attributes", number, at: nil)
            if !version.isEmpty { entry.ifVersion = version }
            entry.state(new, differingFrom: old)
        case .only(let inner, let condition):
            (entry, content) = self.entry(for: inner)
            self.state(condition, in: &entry)
        }
        return (entry, content)
    }

    func state(_ condition: ChangeCondition, in entry: inout Requests.Change) {
        switch condition {
        case .sameReaders: entry.ifReaders = "same"
        case .noNewReaders: entry.ifReaders = "none-added"
        case .keepsReaders(let item, let folder):
            entry.ifMoveKeepsReaders = .init(id: self.id(item), parentID: self.id(folder))
        case .unchanged(let change): entry.ifChange = "\(change)"
        case .unshared: entry.ifUnshared = true
        }
    }

    /// - Parameter id: The field for the ID of a file that gets a new version.
    func change(
        _ action: String, storing attributes: FileAttributes, at destination: Destination,
        id: WritableKeyPath<Requests.Change, String?>
    ) -> Requests.Change {
        var change = Requests.Change(action: action)
        switch destination {
        case .new(let place):
            (change.parentID, change.name, change.ifAbsent) = (
                self.id(place.parent), place.name, true
            )
        case .version(let number, let version):
            (change[keyPath: id], change.ifVersion) = (self.id(number), version)
        }
        change.state(attributes, differingFrom: nil)
        return change
    }
}

extension Requests.Change {
    /// States the attributes that differ from `old`, or else the time and the flags that are set.
    /// A new version keeps the flags that it doesn't state.
    fileprivate mutating func state(_ new: FileAttributes, differingFrom old: FileAttributes?) {
        func flag(_ read: (FileAttributes) -> Bool) -> Bool? {
            read(new) == old.map(read) ?? false ? nil : read(new)
        }
        if new.modifiedNanoseconds != old?.modifiedNanoseconds {
            self.modifiedAt = ISOTime.text(nanoseconds: new.modifiedNanoseconds)
        }
        self.executable = flag(\.isExecutable)
        self.ownerOnly = flag(\.isOwnerOnly)
        self.symlink = flag(\.isSymbolicLink)
    }
}
