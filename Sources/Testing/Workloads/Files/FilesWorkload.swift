import APITesting
import Formats
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation

/// Two users work in the same folder at once, through the files API and WebDAV. Every answer must
/// be explained by one order of their requests in `FolderModel`. Other folders move between their
/// drives (`FolderTransfer`).
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class FilesWorkload: SimulatedWorkload, @unchecked Sendable {
    static let name = "files"
    static let buckets = ["files-owner", "files-editor"]

    /// The number of folders in use at a time, and of the clients in each.
    private static let (folderCount, clientCount) = (3, 3)
    /// The longest pause between two bursts of requests, and between two transfers.
    private static let maxPause: Duration = .milliseconds(500)
    private static let maxTransferPause: Duration = .seconds(10)
    /// How long the final reads may fail. An interrupted job is resumed within 25 seconds.
    private static let verifyTimeout: Duration = .seconds(120)

    private let clients: FileClients
    /// What the clients do, repeated by weight. Each seed leaves some moves out.
    private let moves: [SharedFolder.Move]
    private let webDAVProbability: Double
    private var folders: [SharedFolder] = []
    private var transfers: [FolderTransfer] = []
    /// The earliest and the latest time that a node's clock has shown.
    private var clockRange: ClosedRange<Timestamp>?
    /// Whether a clock has been over a second behind a time that some clock had already shown.
    private var timeMayGoBack = false
    private(set) var checkedOperations = 0

    init(_ cluster: SimulatedCluster, span: Duration, random: SeededGenerator) {
        var random = random
        self.moves =
            [.write, .write, .createFolder, .read, .list]
            + SharedFolder.Move.allCases.flatMap {
                Array(repeating: $0, count: random.chance(0.25) ? 0 : 1 + random.below(3))
            }
        self.webDAVProbability = random.pick([0, 0.3, 0.3, 0.8]) ?? 0
        self.clients = FileClients(Self.buckets, cluster, random: random)
    }

    var violations: [String] { self.clients.violations }

    func setUp() async throws {
        try await self.clients.signUp()
        for (user, other) in zip(self.clients.users, self.clients.users.reversed()) {
            let root = try await self.clients.call(user, "GET", "/v1/files?path=\(user.name)")
            try await self.clients.share(root.id, of: user, with: other)
        }
    }

    func run(until end: Instant) async throws {
        try await withThrowingTaskGroup(of: Void.self) { group in
            for _ in 0..<Self.folderCount { group.addTask { try await self.edit(until: end) } }
            group.addTask { try await self.transfer(until: end) }
            group.addTask { try await self.watchClocks(until: end) }
            try await group.waitForAll()
        }
    }

    /// Starts requests in bursts, since only those within milliseconds of each other race.
    private func edit(until end: Instant) async throws {
        let clients = self.clients
        var current: SharedFolder?
        while clients.now < end {
            try await clients.sleep(upTo: Self.maxPause)
            guard let folder = current, !folder.isRetired else {
                guard let (id, path) = await clients.createFolder("work", of: clients.owner) else {
                    continue
                }
                self.folders.append(SharedFolder(id: id, path: path, clients))
                current = self.folders.last
                continue
            }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for _ in 0...clients.random.below(Self.clientCount) {
                    group.addTask { try await self.work(in: folder, until: end) }
                }
                try await group.waitForAll()
            }
            await folder.perform(folder.treeRequest, as: clients.owner)
        }
    }

    private func work(in folder: SharedFolder, until end: Instant) async throws {
        let clients = self.clients
        for _ in 0...clients.random.below(3) where !folder.isRetired && clients.now < end {
            try await clients.sleep(upTo: .milliseconds(5))
            var user = clients.random.pick(clients.users) ?? clients.owner
            // Some clients give up while their request is still waiting.
            user.timeout = .seconds(clients.random.pick([2, 6, 6]) ?? 0)
            await FolderUser(
                user, in: folder, usesWebDAV: clients.random.chance(self.webDAVProbability)
            ).make(clients.random.pick(self.moves) ?? .list)
        }
    }

    private func transfer(until end: Instant) async throws {
        while true {
            try await self.clients.sleep(
                upTo: min(Self.maxTransferPause, max(end - self.clients.now, .zero)))
            guard self.clients.now + .seconds(3) < end else { return }
            if let transfer = try await FolderTransfer(self.clients) {
                self.transfers.append(transfer)
            }
        }
    }

    private func watchClocks(until end: Instant) async throws {
        while self.clients.now < end {
            self.readClocks()
            try await self.clients.sleep(upTo: .milliseconds(200))
        }
    }

    private func readClocks() {
        for time in self.clients.clocks {
            let range = self.clockRange ?? time...time
            if range.upperBound - time > .seconds(1) { self.timeMayGoBack = true }
            self.clockRange = min(range.lowerBound, time)...max(range.upperBound, time)
        }
    }

    func probe(through machine: SimulatedNode) async -> Bool {
        await self.clients.probe(through: machine)
    }

    func verify(through machines: [SimulatedNode]) async throws {
        let end = self.clients.now + Self.verifyTimeout
        func repeating(_ what: String, _ read: (SimulatedNode) async -> Bool) async throws {
            while let machine = self.clients.random.pick(machines), await !read(machine) {
                guard self.clients.now < end else { return self.clients.fail("\(what) never ends") }
                try await self.clients.sleep(upTo: .seconds(4))
            }
        }
        for folder in self.folders { try await repeating("reading \(folder.path)", folder.readAll) }
        for transfer in self.transfers { try await repeating("a transfer", transfer.verify) }
        self.readClocks()
        let spread = self.clockRange.map { $0.upperBound - $0.lowerBound } ?? .zero
        let locksMayExpire = spread >= .seconds(FolderUser.lockSeconds)
        self.checkedOperations = self.folders.reduce(self.transfers.count) {
            $0 + $1.check(locksMayExpire: locksMayExpire, timeMayGoBack: self.timeMayGoBack)
        }
    }
}
