import Catalog
import ClusterClient
import Gateway
import HTTPSyntax
import Primitives
import WebDAV

/// Notes values under keys for one device, at any edge, and tells whether a key has had only one.
///
/// The leader keeps only the greatest value of a note. So a key takes two notes, of the value and
/// of its complement, which give the greatest value and the least. Like all `DeviceNotes`, they are
/// lost when the leader changes.
struct NotedValues {
    /// Tells a note from an absent one, whose position is 0.
    private static let position: UInt64 = 1 << VersionID.ordinalBits

    private let request: DAVRequest
    private let notes: DeviceNotes

    init(_ request: DAVRequest) {
        self.request = request
        self.notes = DeviceNotes(request, in: request.user.drive, table: .values)
    }

    func add(_ pairs: [(key: String, value: UInt64)]) async throws {
        var notes: [SyncNote] = []
        for (key, value) in pairs {
            for (item, value) in zip(Self.items(of: key), [value, ~value]) {
                let noted = VersionID(position: Self.position, history: value)
                let state = ItemState(item, revision: noted, change: noted, isFolder: false)
                notes.append(.transferred(state, ancestors: [item]))
            }
        }
        if !notes.isEmpty { try await self.notes.send(notes, deadline: self.request.deadline) }
    }

    /// Returns the greatest and the least value of each of the keys that has any.
    func values(of keys: [String]) async throws -> Set<UInt64> {
        let page = try await self.notes.send(
            reading: keys.flatMap(Self.items), deadline: self.request.deadline)
        var values: Set<UInt64> = []
        for index in keys.indices {
            let (high, low) = (page.items[2 * index].revision, page.items[2 * index + 1].revision)
            // If only one was evicted, the two differ, which is the safe answer.
            if high.position + low.position > 0 { values.formUnion([high.history, ~low.history]) }
        }
        return values
    }

    /// Returns what a short name meant when it was last shown to the device.
    ///
    /// - Returns: `nil` if that is unknown, but an edge that notes nothing may have shown it.
    /// - Throws: 409 if it has meant several things, or 404 if it is unknown.
    func meaning(of key: String) async throws -> UInt64? {
        let values = try await self.values(of: [key])
        guard values.count <= 1 else { throw Self.ambiguous }
        guard values.isEmpty, try await self.request.hasFullIDs else { return values.first }
        throw DAVProblem(.notFound, "This list is out of date. Open it again")
    }

    static let ambiguous = DAVProblem(.conflict, "Several entries have this ID. Use the web app")

    private static func items(of key: String) -> [ItemNumber] {
        let hash = DeviceNotes.hash(Array(key.utf8))
        return [ItemNumber(rawValue: hash | 1), ItemNumber(rawValue: hash & ~1)]
    }
}
