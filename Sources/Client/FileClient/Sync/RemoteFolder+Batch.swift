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
        }
    }

    fileprivate var isDeletion: Bool {
        switch self {
        case .deleteFile, .deleteFolder: true
        case .createFolder, .put, .copy, .move, .setAttributes: false
        }
    }
}

extension RemoteFolder {
    /// The maximum size of a file in `apply` and `fetch`.
    package static let maxSmallFileBytes = 256 << 10

    /// Applies up to 1,000 changes with up to 8 MiB of content. They must not depend on each other,
    /// since they run in any order.
    ///
    /// - Returns: For each change, the item's new state (`nil` after a deletion) or its refusal. A
    ///   failed condition is 409 or 412, and a missing item may be 404. After a 5xx other than 507,
    ///   the change may have been applied.
    /// - Throws: The errors of `FileClient` if the request as a whole fails.
    package func apply(
        _ changes: [RemoteChange]
    ) async throws(FileClientError) -> [Result<RemoteItem?, EdgeRefusal>] {
        let order = changes.indices.sorted { (changes[$0].rank, $0) < (changes[$1].rank, $1) }
        var request = BatchRequest()
        for index in order { self.add(changes[index], to: &request) }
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

    typealias Members = [JSONValue.Member]

    private func add(_ change: RemoteChange, to request: inout BatchRequest) {
        func item(_ number: UInt64, at place: RemotePlace? = nil) -> Members {
            let condition: Members = place.map { [.init("if_at", .object(self.members($0)))] } ?? []
            return [.init("id", .text(self.id(number)))] + condition
        }
        switch change {
        case .createFolder(let place): request.add("create-folder", self.members(place))
        case .put(let destination, let bytes, let attributes):
            request.put(bytes, self.members(destination, idName: "id") + Self.members(attributes))
        case .copy(let number, let version, let destination, let attributes):
            let source: Members = item(number) + [.init("version_id", .text(version))]
            let target = self.members(destination, idName: "target_id")
            request.add("copy", source + target + Self.members(attributes))
        case .move(let number, let from, let to):
            request.add("move", item(number, at: from) + self.members(to))
        case .deleteFile(let number, let place, let version):
            request.add("delete", item(number, at: place) + [.init("if_version", .text(version))])
        case .deleteFolder(let number, let place, let change):
            request.add(
                "delete", item(number, at: place) + [.init("if_change", .text("\(change)"))])
        case .setAttributes(let number, let version, let old, let new):
            var target = item(number)
            if !version.isEmpty { target.append(.init("if_version", .text(version))) }
            request.add("set-attributes", target + Self.members(new, differingFrom: old))
        }
    }

    private func members(_ place: RemotePlace) -> Members {
        [.init("parent_id", .text(self.id(place.parent))), .init("name", .text(place.name))]
    }

    func members(_ destination: Destination, idName: String) -> Members {
        switch destination {
        case .new(let place): self.members(place) + [.init("if_absent", true)]
        case .version(let number, let version):
            [.init(idName, .text(self.id(number))), .init("if_version", .text(version))]
        }
    }

    /// Returns the attributes that differ from `old`, or else the time and the flags that are set.
    /// A new version keeps the flags that it doesn't state.
    static func members(_ new: FileAttributes, differingFrom old: FileAttributes? = nil) -> Members
    {
        var members: Members = []
        if new.modifiedNanoseconds != old?.modifiedNanoseconds {
            let modified = ISOTime.text(nanoseconds: new.modifiedNanoseconds)
            members.append(.init("modified_at", .text(modified)))
        }
        let flags: KeyValuePairs<String, (FileAttributes) -> Bool> = [
            "executable": \.isExecutable, "owner_only": \.isOwnerOnly, "symlink": \.isSymbolicLink,
        ]
        for (name, flag) in flags where flag(new) != old.map(flag) ?? false {
            members.append(.init(name, .bool(flag(new))))
        }
        return members
    }
}
