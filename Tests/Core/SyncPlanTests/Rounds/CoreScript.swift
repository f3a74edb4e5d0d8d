import OrderedStorage
import Primitives
import SyncPlan

/// Plays the shell of a `SyncCore`, with a manual clock.
final class CoreScript {
    private(set) var trees: SyncTrees
    private(set) var core: SyncCore
    var now = Instant(nanoseconds: 0)
    var folder = FolderView()
    /// What the other agents answer when asked for their unsent contents.
    var unsent: [Set<Content>]? = []
    private(set) var started: [Intent] = []
    private let store = MemoryStore(families: SyncTrees.storeOptions.families, isLogged: true)
    private let options: SyncCore.Options
    /// What the next scan finds.
    var observations: [Observation] = []
    private var lines: [String] = []

    init(_ options: SyncCore.Options = .init()) throws {
        self.options = options
        self.trees = try SyncTrees(self.store)
        self.core = SyncCore(self.trees, options, author: Self.author, now: self.now)
    }

    private static let author = (user: "ada", device: "laptop", time: Timestamp(milliseconds: 0))

    static func content(_ version: UInt8) -> Content { Content(hash: [version], sizeBytes: 1) }

    /// Loses everything that was not committed.
    func crash() throws {
        self.trees = try SyncTrees(self.store)
        self.core = SyncCore(self.trees, self.options, author: Self.author, now: self.now)
    }

    /// Returns a listing of a drive with only one file, or that is empty.
    func feed(_ version: UInt8?, name: String = "a") -> FeedPass {
        var update = RemoteUpdate(isComplete: true)
        if let version {
            let stamp = RemoteStamp(
                number: 2, version: "\(version)", change: .zero, modified: 0,
                updated: Self.author.time, updatedBy: "ben")
            update.change(
                RemoteNode(
                    parent: 1, name: name, content: Self.content(version), isExecutable: false,
                    stamp: stamp))
        }
        var position = self.trees.position
        position.number = 1
        position.cursor = "cursor"
        let count: UInt64 = version == nil ? 0 : 1
        return FeedPass(
            update: update, position: position, totals: (count, 0, count), isWritable: true,
            serverTime: Self.author.time, device: "laptop")
    }

    /// Syncs version 1 of `a`.
    func synced() throws -> Self {
        try self.round(SyncRound(feed: self.feed(1)))
        try self.finish(.success(.downloaded(hash: [1])))
        return self
    }

    var entry: SyncEntry? { self.trees.entry(withNumber: 2) }

    /// Runs a round whose scan finds that the user has edited `a`, or else deleted it.
    @discardableResult
    func edit(to version: UInt8?) throws -> String {
        guard let entry = self.entry, let stamp = entry.localStamp else { return "no file" }
        var item = LocalItem(stamp: stamp, content: version.map(Self.content))
        item.stamp.changed += 1
        self.observations = [
            version == nil ? .deleted(entry.id) : .found(item, at: Place(.root, "a"), as: entry)
        ]
        return try self.round()
    }

    /// Runs a round with the result of the job that started last.
    @discardableResult
    func finish(_ result: Result<SyncRound.Outcome, ItemError>) throws -> String {
        try self.round(
            SyncRound(freedLanes: [self.lane], jobs: [self.started.map { ($0, result) }]))
    }

    private var lane = JobLane.local

    @discardableResult
    func round(_ round: SyncRound = SyncRound(), after span: Duration = .zero) throws -> String {
        self.now = self.now + span
        return try self.run(.roundBegan(round))
    }

    /// Returns the effects whose order matters.
    func run(_ input: SyncInput) throws -> String {
        self.lines = []
        try self.step(input)
        while !self.core.isBetweenRounds { try self.step(.ready(self.folder)) }
        return self.lines.joined(separator: " ")
    }

    private func step(_ input: SyncInput) throws {
        var effects: [SyncEffect] = []
        self.core.step(input, at: self.now, into: &effects)
        for effect in effects {
            let name = Mirror(reflecting: effect).children.first?.label ?? "\(effect)"
            if Self.shown.contains(name) { self.lines.append(name) }
            if let answer = try self.perform(effect) { try self.step(answer) }
        }
    }

    private static let shown: Set = [
        "scan", "commit", "flush", "flushNow", "change", "install", "start", "startOver",
        "askGroup", "cancel", "allowUpload", "commitRevocation", "clearFolder",
    ]

    private func perform(_ effect: SyncEffect) throws -> SyncInput? {
        switch effect {
        case .scan:
            for found in exchange(&self.observations, with: []) { self.core.observe(found) }
            return .scanned(ScanResult())
        case .commit: try self.trees.commit()
        case .prepare(let intent): return .prepared(intent)
        case .askGroup(let intent, _): return .groupAnswered(intent, unsent: self.unsent)
        case .start(let lane, let intents):
            self.lane = lane
            self.started = intents
        case .install(let intent, let entry, let content, let attributes):
            let node = TreeNode(Place(.root, "a"), content: content, attributes: attributes)
            self.core.observe(
                .wrote(entry.id, node, LocalStamp(inode: 7, created: 1, modified: 0, changed: 1)))
            return .installed(intent)
        default: break
        }
        return nil
    }
}
