import Cryptography
import IORuntime
import Primitives
import SyncPlan

/// The files that the agent has deleted or replaced. All methods block.
///
/// Each is stored under its ID, beside a record `ID.json`. Other processes may restore and remove
/// files while the agent runs.
package final class LocalTrash {
    private static let retentionMilliseconds: Int64 = 7 * 86_400_000
    /// How long a record without a file is kept, since another process may be about to add that.
    private static let maxArrivalMilliseconds: UInt64 = 3_600_000
    /// What a file takes beyond its size: its record, and a partly used block.
    static let overheadBytes: UInt64 = 8_192

    /// Where a file came from, and when.
    package struct Record: Codable, Sendable {
        package let path: String
        /// The device's date, and the trash's age clock.
        package let dateMilliseconds: Int64
        let ageMilliseconds: Int64
        /// The remote item's number and the content hash, with which the server can be asked.
        var number: String?
        package var hash: String?
        /// The `ChangeBurst`, if the server caused the removal.
        var burst: String?
        var successor: Successor?
        /// Whether `git gc` explains its deletion.
        var isPruned: Bool?
        /// Whether it is from a revoked share. Restoring it could upload it to another drive.
        package var isRevoked = false
    }

    /// The version that replaced a file.
    struct Successor: Codable {
        let sizeBytes: UInt64
        let modifiedSeconds: Int64

        /// Allows for file systems that round times to two seconds.
        func matches(_ status: EntryStatus) -> Bool {
            let offset = status.modifiedNanoseconds / 1_000_000_000 &- self.modifiedSeconds
            return status.kind != .directory && status.sizeBytes == self.sizeBytes
                && offset.magnitude <= 2
        }
    }

    package typealias Item = (id: String, sizeBytes: UInt64, record: Record)

    /// A reading of the age clock, which advances only with the machine's uptime.
    private struct Reading: Codable {
        let ageMilliseconds: Int64
        let uptimeMilliseconds: Int64
    }

    package private(set) var items: [String: Item] = [:]
    private(set) var usedBytes: UInt64 = 0
    /// The mass changes that can be undone. Each is stored as `ID.mass`.
    package private(set) var massChanges: [IncomingMassChange] = []
    private var unsaved: [String: IncomingMassChange] = [:]
    private var burst = ChangeBurst()
    /// Whether the files that are added from now on are from a revoked share.
    var isRevoking = false
    private let tree: any FolderTree
    private let environment: any Environment
    private let clock: JSONFile<Reading>
    private var ageAtBoot: Int64 = 0
    private var arrivals: [(id: String, path: [UInt8])] = []

    private var uptime: Int64 { Int64(self.environment.now.nanoseconds / 1_000_000) }

    /// Reads the trash of a synced folder.
    package init(_ tree: any FolderTree, _ environment: any Environment) throws(FileError) {
        (self.tree, self.environment) = (tree, environment)
        self.clock = JSONFile(tree: tree, path: Self.path("age.clock"))
        // After a reboot, the difference of two uptimes is less than the time between them.
        let age = try self.clock.read().last.map {
            $0.ageMilliseconds &+ max(0, self.uptime &- $0.uptimeMilliseconds)
        }
        self.ageAtBoot = (age ?? 0) &- self.uptime
        try self.load()
        // If the saved reading is missing or old, the clock must not start before the newest file:
        // files added from now on would sort before it.
        let newest = self.items.values.map(\.record.ageMilliseconds).max() ?? 0
        self.ageAtBoot = max(self.ageAtBoot, newest &- self.uptime)
        self.burst = ChangeBurst(after: self.oldestFirst.map(\.record))
    }

    package var oldestFirst: [Item] {
        self.items.values.sorted {
            ($0.record.ageMilliseconds, $0.id) < ($1.record.ageMilliseconds, $1.id)
        }
    }

    /// Moves a file back, under another name if its own is taken, and returns its path.
    package func restore(_ item: Item) throws(FileError) -> String {
        try self.move(item, from: Self.path(item.id), to: item.record.path, in: self.tree)
    }

    /// Restores a file of the synced folder `root` elsewhere. All paths are absolute.
    package func restore(_ item: Item, from root: String, to target: String) throws(FileError)
        -> String
    {
        let all = try self.environment.openFolder("/")
        defer { all.close() }
        let source = "\(root)/".utf8.dropFirst() + Self.path(item.id)
        return try "/" + self.move(item, from: source, to: target, in: all)
    }

    private func move(
        _ item: Item, from source: [UInt8], to target: String, in tree: any FolderTree
    ) throws(FileError) -> String {
        var names = target.splitBytes(separator: "/").map(String.init)
        let name = names.popLast() ?? item.id
        var prefix = ""
        for folder in names {
            let path = Array((prefix + folder).utf8)
            do { try tree.createFolder(path) } catch .exists {}
            guard try tree.status(path)?.kind == .directory else { break }
            // A share that has taken the folder's name would upload the file to another drive.
            if !target.hasBytePrefix("/"), tree.shareID(of: path) != nil { break }
            prefix += folder + "/"
        }
        var path = prefix + name
        do { try tree.move(source, to: Array(path.utf8)) } catch .exists {
            path = prefix + ConflictName.adding("restored \(item.id)", to: name, isFolder: false)
            try tree.move(source, to: Array(path.utf8))
        }
        try tree.sync([Array(path.utf8)])
        try self.remove(item.id)
        return path
    }

    /// Puts the files back as they were before a mass change, and returns their paths. What
    /// replaced one goes to the trash. If that has been edited since, both are kept.
    package func undo(_ change: IncomingMassChange) throws(FileError) -> [String] {
        let items = self.oldestFirst.filter { $0.record.burst == change.id && !$0.record.isRevoked }
        var restored: [String] = []
        let byPath = Dictionary(grouping: items, by: \.record.path)
        for (path, states) in byPath.sorted(by: { $0.key < $1.key }) {
            // A path may have been replaced several times. The last record describes what should be
            // there now, and the first has the file from before the mass change.
            if let successor = states.last?.record.successor,
                let status = try self.tree.status(Array(path.utf8)), successor.matches(status),
                !self.tree.isOpenForWriting(Array(path.utf8))
            {
                try self.take(path)
            }
            restored.append(try self.restore(states[0]))
        }
        try self.massFile(change.id).remove()
        return restored
    }

    /// Moves a file that the trees don't describe to the trash.
    func take(_ path: String) throws(FileError) {
        let id = Self.id(.root, "\(self.environment.randomNumber())")
        do { try self.tree.createFolder(Array(StatePath.trash.utf8)) } catch .exists {}
        try self.recordFile(id).append(self.newRecord(path))
        do { try self.tree.rename(Array(path.utf8), to: Self.path(id)) } catch {
            guard error.isCrossDevice else { throw error }
            // The agent leaves a temporary file of this name alone.
            let aside = StatePath.temporary("undo.\(id)", beside: Array(path.utf8))
            try self.tree.rename(Array(path.utf8), to: aside)
            try self.tree.move(aside, to: Self.path(id))
        }
    }

    /// Deletes a file permanently.
    package func remove(_ id: String) throws(FileError) {
        do { try self.tree.remove(Self.path(id)) } catch .notFound {}
        try self.recordFile(id).remove()
        guard let item = self.items.removeValue(forKey: id) else { return }
        self.usedBytes -= item.sizeBytes + Self.overheadBytes
    }

    // MARK: For the agent

    /// Returns the ID of a state of a file, which can be derived again after a crash.
    static func id(_ entry: EntryID, _ state: String) -> String {
        Hex.encode(SHA256.hash(Array("\(entry.rawValue) \(state)".utf8)).prefix(8))
    }

    func record(_ id: String) throws(FileError) -> Record? { try self.recordFile(id).read().last }

    /// Returns the record for a synced file.
    func newRecord(_ entry: SyncEntry, at path: String) -> Record {
        var record = self.newRecord(path)
        record.number = entry.remoteStamp.map { "\($0.number)" }
        record.hash = entry.local?.content?.hash.map { Hex.encode($0) }
        if let content = entry.remote?.content, let stamp = entry.remoteStamp {
            record.successor = Successor(
                sizeBytes: content.sizeBytes, modifiedSeconds: stamp.modified / 1_000_000_000)
        } else if ChangeBurst.gitPrunes(path, sizeBytes: entry.local?.content?.sizeBytes ?? 0) {
            record.isPruned = true
        }
        return record
    }

    /// Writes the record of a file that is about to be added.
    func describe(_ id: String, _ record: Record) throws(FileError) {
        do { try self.tree.createFolder(Array(StatePath.trash.utf8)) } catch .exists {}
        // Two versions can have one size, time and inode number, if the last two are unreliable.
        if let old = self.items[id], old.record.hash != record.hash,
            try self.tree.status(Self.path(id)) != nil
        {
            let free = Self.id(.root, "\(id) \(old.record.hash ?? "")")
            try self.recordFile(free).append(old.record)
            try self.tree.sync([self.recordFile(free).path])
            do { try self.tree.rename(Self.path(id), to: Self.path(free)) } catch .exists {}
            self.count(free, sizeBytes: old.sizeBytes, old.record)
            try self.remove(id)
        }
        try self.recordFile(id).append(record)
    }

    /// Counts a file that the server has deleted or replaced; see `ChangeBurst.add`.
    func addToBurst(_ record: inout Record, id: String, delay: Int64, total: UInt64) {
        if let change = self.burst.add(record, id: id, delay: delay, total: total) {
            self.massChanges = self.massChanges.filter { $0.id != change.id } + [change]
            self.unsaved[change.id] = change
        }
        record.burst = self.burst.id
    }

    /// Adds a file, which stays at `path` until `moveArrivals`.
    func add(_ id: String, from path: [UInt8], sizeBytes: UInt64) throws(FileError) {
        try self.count(id, sizeBytes: sizeBytes, self.record(id))
        self.arrivals.append((id, path))
    }

    /// Moves the added files in once their records are durable. Returns the paths that changed.
    func moveArrivals() throws(FileError) -> [[UInt8]] {
        guard !self.arrivals.isEmpty || !self.unsaved.isEmpty else { return [] }
        do { try self.tree.createFolder(Array(StatePath.trash.utf8)) } catch .exists {}
        let changes = exchange(&self.unsaved, with: [:]).values.sorted { $0.id < $1.id }
        for change in changes { try self.massFile(change.id).append(change) }
        try self.tree.sync(
            self.arrivals.map { self.recordFile($0.id).path }
                + changes.map { self.massFile($0.id).path })
        for (id, path) in self.arrivals {
            do { try self.tree.move(path, to: Self.path(id)) } catch .exists {
                try self.tree.remove(path)
            } catch .notFound {}
        }
        return exchange(&self.arrivals, with: []).flatMap { [Self.path($0.id), $0.path] }
    }

    /// Takes over the trash of the revoked share in the folder `name`.
    func adopt(_ other: LocalTrash, of name: String) throws(FileError) {
        self.isRevoking = true
        do { try self.tree.createFolder(Array(StatePath.trash.utf8)) } catch .exists {}
        for item in other.oldestFirst {
            let id = Self.id(.root, "\(name)/\(item.id)")
            try self.recordFile(id).append(self.newRecord("\(name)/\(item.record.path)"))
            self.arrivals.append((id, "\(name)/".utf8 + Self.path(item.id)))
        }
        try self.tree.sync(self.moveArrivals())
    }

    /// Reads the trash again, and removes the files that both the age clock and the date say have
    /// expired. A date in the future says nothing. There must be no arrivals.
    package func expire() throws(FileError) {
        let (now, retention) = (self.newRecord(""), Self.retentionMilliseconds)
        for file in try self.load() where file.text.hasByteSuffix(".json") {
            let id = String(file.text.prefix { $0 != "." })
            let age = now.dateMilliseconds &- file.status.modifiedNanoseconds / 1_000_000
            if self.items[id] == nil, age.magnitude > Self.maxArrivalMilliseconds {
                try self.recordFile(id).remove()
            }
        }
        for (id, _, record) in self.oldestFirst
        where now.ageMilliseconds &- record.ageMilliseconds >= retention
            && !(0..<retention).contains(now.dateMilliseconds &- record.dateMilliseconds)
        {
            try self.remove(id)
        }
        for change in self.massChanges
        where now.ageMilliseconds &- change.ageMilliseconds >= retention {
            try self.massFile(change.id).remove()
        }
        // Without the reading, files only stay longer.
        try self.clock.remove()
        guard !self.items.isEmpty || !self.massChanges.isEmpty else { return }
        let reading = Reading(ageMilliseconds: now.ageMilliseconds, uptimeMilliseconds: self.uptime)
        do { try self.clock.append(reading) } catch .full, .notFound {}
    }

    /// Finds the files, and returns all entries of the trash.
    @discardableResult
    private func load() throws(FileError) -> [FolderEntry] {
        let known = exchange(&self.items, with: [:])
        self.usedBytes = 0
        var files: [FolderEntry] = []
        do { files = try self.tree.list(Array(StatePath.trash.utf8)) } catch .notFound {}
        let names = files.map(\.text)
        for (id, file) in zip(names, files) where !id.containsByte(".") {
            var record = known[id]?.record
            if record == nil { record = try self.record(id) }
            self.count(id, sizeBytes: file.status.sizeBytes, record)
        }
        let countBefore = exchange(&self.massChanges, with: []).count
        for name in names where name.hasByteSuffix(".mass") {
            let id = String(name.prefix { $0 != "." })
            self.massChanges += try self.massFile(id).read().suffix(1)
        }
        // What follows an undo is a new burst.
        if self.massChanges.count < countBefore { self.burst = ChangeBurst() }
        return files
    }

    private func count(_ id: String, sizeBytes: UInt64, _ record: Record?) {
        let item = (id, sizeBytes, record ?? self.newRecord("recovered-\(id)"))
        guard self.items.updateValue(item, forKey: id) == nil else { return }
        self.usedBytes += sizeBytes + Self.overheadBytes
    }

    private func newRecord(_ path: String) -> Record {
        Record(
            path: path, dateMilliseconds: self.environment.wallClock.milliseconds,
            ageMilliseconds: self.ageAtBoot &+ self.uptime, isRevoked: self.isRevoking)
    }

    private func recordFile(_ id: String) -> JSONFile<Record> {
        JSONFile(tree: self.tree, path: Self.path(id + ".json"))
    }

    private func massFile(_ id: String) -> JSONFile<IncomingMassChange> {
        JSONFile(tree: self.tree, path: Self.path(id + ".mass"))
    }

    private static func path(_ name: String) -> [UInt8] { Array("\(StatePath.trash)/\(name)".utf8) }
}
