import IORuntime
import Primitives
import SimulatedRuntime
import Testing

/// What `FolderTree` and `FolderWatcher` promise, checked on Linux and in the simulator.
struct FolderTreeContractTests {
    enum System: CaseIterable { case real, simulated }

    /// Runs `body` with an empty folder named "root", and with its parent.
    private func withFolder(
        on system: System,
        _ body:
            @escaping @Sendable (
                _ tree: any FolderTree, _ parent: any FolderTree, any EventLoop
            ) async throws -> Void
    ) async throws {
        @Sendable func run(_ environment: any Environment, in path: String) async {
            do {
                try environment.files.makeDirectory(path + "/root")
                let tree = try environment.openFolder(path + "/root")
                try await body(tree, try environment.openFolder(path), environment.loops[0])
                try environment.files.removeTree(path)
            } catch { Issue.record(error) }
        }
        switch system {
        case .simulated:
            #expect(World(nodes: 1).run { await run($0, in: "/home") }.ending == .finished)
        case .real:
            let environment = RealEnvironment(loopCount: 1)
            defer { environment.stop() }
            let base = ProgramEnvironment.variable("TMPDIR") ?? "/tmp"
            let path = "\(base)/holdfast-test-\(Hex.encode(environment.randomBytes(8)))"
            await environment.loops[0].spawn { await run(environment, in: path) }.finished()
        }
    }

    @Test(arguments: System.allCases)
    func `names are bytes, and are listed in order`(on system: System) async throws {
        try await self.withFolder(on: system) { tree, _, _ in
            let names = [path("B"), path("b"), path("u\u{308}"), path("\u{fc}"), [0xff]]
            for name in names.reversed() { try tree.write("abc", to: name) }
            try tree.createFolder(path("a"))
            let entries = try tree.list([])
            #expect(entries.map(\.name) == [names[0], path("a")] + names[1...])
            #expect(entries.map(\.status.sizeBytes) == [3, 0, 3, 3, 3, 3])
            #expect(try entries.map(\.status) == entries.compactMap { try tree.status($0.name) })
            try tree.remove([0xff])
        }
    }

    @Test(arguments: System.allCases)
    func `no call follows a link or leaves the folder`(on system: System) async throws {
        try await self.withFolder(on: system) { tree, parent, _ in
            try parent.write("secret", to: path("outside"))
            try tree.createLink(path("up"), to: path(".."))
            try tree.createLink(path("link"), to: path("../outside"))
            #expect(try tree.readLink(path("up")) == path(".."))
            #expect(try tree.status(path("up"))?.kind == .symbolicLink)
            #expect(try tree.status(path("up/outside")) == nil)
            #expect(failure { _ = try tree.list(path("up")) } == "notFound")
            #expect(failure { _ = try tree.open(path("link"), .openOrCreate) } == "notFound")
            #expect(failure { _ = try tree.open(path("link"), .create) } == "exists")
            #expect(failure { _ = try tree.open(path("up/new"), .create) } == "notFound")
            #expect(failure { try tree.setExecutable(path("link"), true) } == "notFound")
            #expect(failure { try tree.remove(path("up/outside")) } == "notFound")
            #expect(failure { try tree.rename(path("link"), to: path("up/x")) } == "notFound")
            #expect(failure { try tree.remove(path("../outside")) } == "errno 22")
            try tree.remove(path("link"))
            #expect(try parent.list([]).map(\.name) == [path("outside"), path("root")])
        }
    }

    @Test(arguments: System.allCases)
    func `nothing is replaced or removed by accident`(on system: System) async throws {
        try await self.withFolder(on: system) { tree, _, _ in
            try tree.createFolder(path("d"))
            try tree.write("1", to: path("d/f"))
            try tree.write("2", to: path("g"))
            #expect(failure { try tree.rename(path("g"), to: path("d/f")) } == "exists")
            #expect(failure { try tree.rename(path("d"), to: path("d/e")) } == "errno 22")
            #expect(failure { try tree.createFolder(path("g")) } == "exists")
            #expect(failure { try tree.remove(path("d")) } == "notFound")
            #expect(failure { _ = try tree.removeFolder(path("g")) } == "notFound")
            #expect(failure { _ = try tree.open(path("d"), .read) } == "notFound")
            #expect(failure { _ = try tree.readLink(path("g")) } == "notFound")
            #expect(failure { _ = try tree.exchange(path("g"), path("h")) } == "notFound")
            #expect(try !tree.removeFolder(path("d")))
            try tree.remove(path("d/f"))
            #expect(try tree.removeFolder(path("d")))
            try tree.sync([path("d/f"), path("g")])
        }
    }

    @Test(arguments: System.allCases)
    func `an identity follows its file through renames and exchanges`(
        on system: System
    ) async throws {
        try await self.withFolder(on: system) { tree, _, _ in
            try tree.write("1", to: path("a"))
            try tree.write("22", to: path("b"))
            let before = try tree.list([]).map(\.status.identity)
            try tree.rename(path("a"), to: path("c"))
            #expect(try tree.exchange(path("b"), path("c")))
            #expect(try tree.list([]).map(\.status.identity) == before)
            #expect(try tree.open(path("b"), .read).read(9, at: 0) == path("1"))
        }
    }

    @Test(arguments: System.allCases)
    func `attributes can be set, but not the change time`(on system: System) async throws {
        try await self.withFolder(on: system) { tree, _, _ in
            try tree.write("1", to: path("a"))
            try tree.write("2", to: path("b"))
            let now = try tree.touch(path("b"))
            try tree.setModified(path("a"), nanoseconds: 5_000_000)
            try tree.setExecutable(path("a"), true)
            try tree.setOwnerOnly(path("a"), true)
            try tree.copyPermissions(from: path("a"), to: path("b"))
            let found = try tree.list([]).map(\.status)
            #expect(found.map(\.modifiedNanoseconds) == [5_000_000, now])
            #expect(found.allSatisfy { $0.isExecutable && $0.changedNanoseconds >= now })
            try tree.setOwnerOnly(path("a"), false)
            try tree.create(path("c"), asIn: []).close()
            let isPrivate = try tree.list([]).map(\.status.isOwnerOnly)
            #expect(isPrivate[1] && isPrivate[0] == isPrivate[2])
            try tree.createFolder(path("d"))
            try tree.setOwnerOnly(path("d"), true)
            #expect(try tree.status(path("d"))?.isOwnerOnly == true)
            try tree.setOwnerOnly(path("d"), false)
            #expect(try tree.status(path("d"))?.isOwnerOnly == isPrivate[2])
            #expect(try tree.freeBytes() > 0)
        }
    }

    @Test(arguments: System.allCases)
    func `a file that is open for writing is recognized`(on system: System) async throws {
        try await self.withFolder(on: system) { tree, _, _ in
            let file = try tree.open(path("a"), .create)
            #expect(tree.isOpenForWriting(path("a")))
            file.close()
            #expect(!tree.isOpenForWriting(path("b")))
        }
    }

    @Test(arguments: System.allCases)
    func `a watch follows its folder, and reports the root's move as an overflow`(
        on system: System
    ) async throws {
        try await self.withFolder(on: system) { tree, parent, loop in
            try tree.createFolder(path("d"))
            let watcher = try #require(tree.watcher(on: loop))
            let watch = try #require(try watcher.add(path("d")))
            try tree.rename(path("d"), to: path("e"))
            #expect(try watcher.add(path("e")) == watch)
            try tree.write("1", to: path("e/f"))
            #expect(await watcher.next().last == .closed(watch: watch, name: path("f")))

            watcher.remove(watch)
            try tree.remove(path("e/f"))
            _ = try watcher.add([])
            #expect(tree.isInPlace())
            try parent.rename(path("root"), to: path("moved"))
            try parent.createFolder(path("root"))
            #expect(await watcher.next() == [.overflow])
            #expect(!tree.isInPlace())

            let waiter = loop.spawn { #expect(await watcher.next() == []) }
            waiter.cancel()
            await waiter.finished()
        }
    }
}

/// What only the simulator can show.
struct SimulatedFolderTests {
    @Test func `a power cut keeps what was synced, and can lose the rest`() throws {
        var listings: Set<[[UInt8]]> = []
        for seed: UInt64 in 1...30 {
            let node = World(seed: seed, nodes: 1)[0]
            try node.openFolder("/").write("kept", to: path("a"))
            try node.openFolder("/").sync([path("a")])
            try node.openFolder("/").rename(path("a"), to: path("b"))
            node.powerCut()
            let entries = try node.openFolder("/").list([])
            #expect(entries.map(\.status.sizeBytes) == [4])
            listings.insert(entries.map(\.name))
        }
        #expect(listings == [[path("a")], [path("b")]])
    }

    @Test func `on a simple file system a new file can look like a deleted one`() throws {
        let node = World(nodes: 1)[0]
        node.disk.folderConditions.foldsCase = true
        node.disk.folderConditions.timeResolution = .seconds(2)
        let tree = try node.openFolder("/")
        try tree.write("1", to: path("a"))
        let old = try tree.status(path("a"))
        node.jumpWallClock(by: .seconds(1))
        try tree.remove(path("A"))
        try tree.write("2", to: path("a"))
        try tree.rename(path("a"), to: path("A"))
        #expect(try tree.list([]).map(\.name) == [path("A")])
        #expect(try tree.status(path("a")) == old)
    }
}

private func path(_ text: String) -> [UInt8] { Array(text.utf8) }

/// Returns the kind of error that `body` throws.
private func failure(_ body: () throws -> Void) -> String? {
    do { try body() } catch {
        switch error as? FileError {
        case .notFound: return "notFound"
        case .exists: return "exists"
        case .system(_, _, let errno): return "errno \(errno)"
        case .full, nil: return "\(error)"
        }
    }
    return nil
}

extension FolderTree {
    fileprivate func write(_ text: String, to path: [UInt8]) throws {
        let file = try self.open(path, .create)
        defer { file.close() }
        try file.write(Array(text.utf8), at: 0)
    }
}
