import Catalog
import ClusterClient
import Formats
import MetaNode
import Node
import OrderedStorage
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Testing

/// Keeps `size` small files in the root of ada's drive, in the samples' folder `d`, and in her
/// trash. It also counts the items that each request changes.
final class GrownDrive {
    struct File {
        let id: String
        let name: String

        /// The ID without the drive.
        var number: String { String(self.id.dropFirst("ada:".count)) }
    }

    /// The drives into which samples copy or move many items.
    private static let drives = ["ada", "plans", "staff"].compactMap { BucketName($0) }

    private let ada: APIClient
    private let size: Int
    /// They sort before and after the samples' names. Their type needs no background work, and no
    /// sample of the fuzzer searches for them.
    private let names: [String]
    private var isFilled = false
    /// Whether the search indexes lack a change of many items.
    private var areIndexesBehind = false
    private var lastCounts: [Int] = []

    init(of ada: APIClient, size: Int) {
        self.ada = ada
        self.size = size
        self.names = (0..<size).map { "\($0.isMultiple(of: 2) ? "0" : "z")-\($0).bin" }
    }

    /// Prepares for the next request. The folder `d` must exist.
    ///
    /// - Returns: Whether it has sent requests of its own.
    func prepare() async throws -> Bool {
        // Some samples empty the trash, and later ones list it.
        if try self.row(of: Self.drives[0])?.trashBytes ?? 0 < self.size {
            try await self.fillTrash()
            self.areIndexesBehind = true
        }
        if !self.isFilled { try await self.fillFolders() }
        guard self.areIndexesBehind else { return false }
        // An index catches up in the next search, which would be charged with all those items.
        try await self.ada.get("search?q=nothing")
        self.areIndexesBehind = false
        self.lastCounts = try self.counts()
        return true
    }

    /// Returns the files that it has put into `d`.
    func files() async throws -> [File] { try await self.files(in: "ada/d") }

    /// Returns by how much the drives' files, trash and versions have changed in number since the
    /// last call. Moves within a drive don't count.
    func takeChangedItems() throws -> Int {
        let counts = try self.counts()
        let changed = zip(counts, self.lastCounts).reduce(0) { $0 + abs($1.0 - $1.1) }
        self.lastCounts = counts
        if changed >= self.size { self.areIndexesBehind = true }
        return changed
    }

    private func fillFolders() async throws {
        for folder in ["ada", "ada/d"] { try await self.ada.create(self.names, in: folder) }
        // Whoever follows a folder's changes reads those of the last few log entries again. That is
        // bounded, but would include all the files.
        for number in 0...CatalogLimits.changeDelay {
            try await self.ada.put("ada/d/busy.bin", "\(number)")
        }
        (self.isFilled, self.areIndexesBehind) = (true, true)
    }

    /// The items come from a folder of their own, since a refill must not be a change of `d`.
    private func fillTrash() async throws {
        try await self.ada.create(self.names, in: "ada/old")
        let changes = try await self.files(in: "ada/old").map { file -> JSONValue in
            ["action": "delete", "id": .text(file.id)]
        }
        let results = try await self.ada.expect(200, "POST batch", ["changes": .array(changes)])
        try #require(results.list("results").allSatisfy { $0["problem"] == nil })
    }

    private func files(in folder: String) async throws -> [File] {
        let id = try await self.ada.id(folder)
        let names = Set(self.names)
        let files = try await self.ada.get("files/\(id)/children?limit=1000").list("files")
            .map { File(id: $0.string("id"), name: $0.string("name")) }
            .filter { names.contains($0.name) }
        try #require(files.count == self.size)
        return files
    }

    private func counts() throws -> [Int] {
        try Self.drives.flatMap { drive -> [Int] in
            let row = try self.row(of: drive)
            let types = row?.derived.typeCounts?.types ?? []
            return [types.reduce(0) { $0 + Int($1.files) }, Int(row?.historyItems ?? 0)]
        }
    }

    /// Reads a drive's row from the store, which takes no virtual time and fills no cache.
    private func row(of drive: BucketName) throws -> Drive? {
        let node = try self.ada.testbed.node(0)
        let group = try #require(node.cluster.group(owning: drive.slot))
        let store = try #require(node.meta?.states[group]?.store.base as? SimulatedStore)
        var row: Drive?
        try store.inspect { row = try CatalogView($0).drive(drive).row() }
        return row
    }
}
