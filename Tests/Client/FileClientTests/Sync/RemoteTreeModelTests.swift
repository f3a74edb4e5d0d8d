import FileClient
import Formats
import HTTPSyntax
import Primitives
import SimulatedAPI
import TestSupport
import Testing

/// Changes a drive at random, inside and outside of one folder, and records each of its states.
private struct RandomWriter {
    let user: APIClient
    let top: UInt64
    private var drive: RemoteTree
    private var random: SeededGenerator
    private var trash: [UInt64] = []
    /// The folder's contents, by its change number.
    private(set) var history: [ChangeNumber: [RemoteItem]] = [:]

    init(_ user: APIClient, root: RemoteFolder, top: UInt64, seed: UInt64) async throws {
        self.user = user
        self.top = top
        self.drive = try await RemoteTree(root)
        self.random = SeededGenerator(seed: seed)
        self.record()
    }

    mutating func write(count: Int) async throws {
        for _ in 0..<count {
            let response = try await self.change()
            expectTrue(response.status.rawValue < 500, response.text)
            self.drive = try await RemoteTree(self.drive.folder)
            self.record()
        }
    }

    private mutating func record() {
        self.history[self.drive.items[self.top]?.change ?? .zero] = self.drive.items(
            below: self.top)
    }

    /// Sends one change, which may be refused.
    private mutating func change() async throws -> APIResponse {
        let (user, root, top) = (self.user, self.drive.folder, self.top)
        let items = self.drive.sorted.filter { $0.number != top }
        let folders = items.filter { $0.file == nil }.map(\.number)
        let parent = root.id(self.pick(folders + [top, top, root.number]))
        let name = "n\(self.random.next() % 1_000)"
        let target: JSONValue = ["parent_id": .text(parent), "name": .text(name)]
        // Folders make the harder cases, so they are chosen more often.
        let item = self.pick(items.map(\.number) + folders + [9_999])
        let deleted = root.id(self.pick(self.trash.suffix(4) + [item]))
        switch self.random.next() % (items.count < 12 ? 6 : 20) {
        case 0..<3: return try await user.request("POST folders", target)
        case 3..<6: return try await user.request("PUT content/\(parent)/\(name)", text: name)
        case 6: return try await user.request("PUT content/\(root.id(item))", text: name)
        case 7..<15: return try await user.request("PATCH files/\(root.id(item))", target)
        case 15..<17:
            self.trash += self.drive.items(below: item).prefix(1).map(\.number) + [item]
            return try await user.request("DELETE files/\(root.id(item))")
        case 17..<19: return try await user.request("POST trash/\(deleted)/restore")
        default: return try await user.request("DELETE trash/\(deleted)")
        }
    }

    private mutating func pick(_ numbers: [UInt64]) -> UInt64 {
        numbers[Int(self.random.next() % UInt64(numbers.count))]
    }
}

@Suite struct RemoteTreeModelTests {
    @Test(.ci) func `each pass gives exactly the tree at its state, whatever changes meanwhile`()
        throws
    {
        try Self.run(seed: 1, rounds: 4)
    }

    @Test(.long, arguments: 2...9 as ClosedRange<UInt64>)
    func `each pass of a long history gives exactly the tree at its state`(seed: UInt64) throws {
        try Self.run(seed: seed, rounds: 20)
    }

    private static func run(seed: UInt64, rounds: Int) throws {
        try APIClient.run(seed: seed) { _, ben in
            try await ben.withFolder("ben/top") { top in
                let root = try await RemoteFolder.open(
                    "ben", createsMissing: false, client: top.client)
                var writer = try await RandomWriter(ben, root: root, top: top.number, seed: seed)
                var tree = try await RemoteTree(top.paged(by: 1 + Int(seed % 2)))
                for round in 0..<rounds {
                    try await writer.write(count: 10)
                    let before = writer
                    async let written = {
                        var writer = before
                        try await writer.write(count: 8)
                        return writer
                    }()
                    if round % 3 == 2 {
                        tree = try await RemoteTree(tree.folder) { _ in
                            try await ben.wait(.milliseconds(10))
                        }
                    }
                    var seen: [RemoteTree] = []
                    for _ in 0..<3 {
                        try await tree.update(from: round % 2 == 1 ? PassSnapshot() : nil)
                        seen.append(tree)
                    }
                    writer = try await written
                    for tree in seen { try Self.check(tree, writer.history[tree.state.change]) }
                }
                try await tree.update()
                expectEqual(try await top.digest()?.digest, tree.digest)
            }
        }
    }

    private static func check(_ tree: RemoteTree, _ expected: [RemoteItem]?) throws {
        let items = tree.sorted
        try #require(items == expected)
        let files = items.compactMap(\.file)
        expectEqual(
            tree.state.totals,
            FolderTotals(
                files: UInt64(files.count), folders: UInt64(items.count - files.count),
                bytes: files.reduce(0) { $0 + $1.sizeBytes }))
    }
}
