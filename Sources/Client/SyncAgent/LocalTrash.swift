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
    }

    package typealias Item = (id: String, sizeBytes: UInt64, record: Record)

    /// A reading of the age clock, which advances only with the machine's uptime.
    private struct Reading: Codable {
        let ageMilliseconds: Int64
        let uptimeMilliseconds: Int64
    }

    package private(set) var items: [String: Item] = [:]
    private(set) var usedBytes: UInt64 = 0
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
        let newest = self.items.values.map(\.record.ageMilliseconds).max() ?? 0
        self.ageAtBoot = max(self.ageAtBoot, newest &- self.uptime)
    }

    package var oldestFirst: [Item] {
        self.items.values.sorted {
            ($0.record.ageMilliseconds, $0.id) < ($1.record.ageMilliseconds, $1.id)
        }
    }

    /// Moves a file back, under another name if its own is taken, and returns its path.
    package func restore(_ item: Item) throws(FileError) -> String {
        var names = item.record.path.splitBytes(separator: "/").map(String.init)
        let name = names.popLast() ?? item.id
        var prefix = ""
        for folder in names {
            let path = Array((prefix + folder).utf8)
            do { try self.tree.createFolder(path) } catch .exists {}
            guard try self.tree.status(path)?.kind == .directory else { break }
            prefix += folder + "/"
        }
        var path = prefix + name
        do { try self.tree.rename(Self.path(item.id), to: Array(path.utf8)) } catch .exists {
            path = prefix + ConflictName.adding("restored \(item.id)", to: name, isFolder: false)
            try self.tree.rename(Self.path(item.id), to: Array(path.utf8))
        }
        try self.tree.sync([Array(path.utf8)])
        try self.remove(item.id)
        return path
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

    /// Writes the record of a file that is about to be added.
    func describe(_ id: String, _ entry: SyncEntry, at path: String) throws(FileError) {
        do { try self.tree.createFolder(Array(StatePath.trash.utf8)) } catch .exists {}
        var record = self.newRecord(path)
        record.number = entry.remoteStamp.map { "\($0.number)" }
        record.hash = entry.local?.content?.hash.map { Hex.encode($0) }
        try self.recordFile(id).append(record)
    }

    /// Adds a file, which stays at `path` until `moveArrivals`.
    func add(_ id: String, from path: [UInt8], sizeBytes: UInt64) throws(FileError) {
        try self.count(id, sizeBytes: sizeBytes, self.record(id))
        self.arrivals.append((id, path))
    }

    /// Moves the added files in once their records are durable. Returns the paths that changed.
    func moveArrivals() throws(FileError) -> [[UInt8]] {
        guard !self.arrivals.isEmpty else { return [] }
        do { try self.tree.createFolder(Array(StatePath.trash.utf8)) } catch .exists {}
        try self.tree.sync(self.arrivals.map { self.recordFile($0.id).path })
        for (id, path) in self.arrivals {
            do { try self.tree.rename(path, to: Self.path(id)) } catch .exists {
                try self.tree.remove(path)
            } catch .notFound {}
        }
        return exchange(&self.arrivals, with: []).flatMap { [Self.path($0.id), $0.path] }
    }

    /// Reads the trash again, and removes the files that both the age clock and the date say have
    /// expired. A date in the future says nothing. There must be no arrivals.
    func expire() throws(FileError) {
        for name in try self.load() where name.hasByteSuffix(".json") {
            let id = String(name.prefix { $0 != "." })
            if self.items[id] == nil { try self.recordFile(id).remove() }
        }
        let (now, retention) = (self.newRecord(""), Self.retentionMilliseconds)
        for (id, _, record) in self.oldestFirst
        where now.ageMilliseconds &- record.ageMilliseconds >= retention
            && !(0..<retention).contains(now.dateMilliseconds &- record.dateMilliseconds)
        {
            try self.remove(id)
        }
        // Without the reading, files only stay longer.
        try self.clock.remove()
        guard !self.items.isEmpty else { return }
        let reading = Reading(ageMilliseconds: now.ageMilliseconds, uptimeMilliseconds: self.uptime)
        do { try self.clock.append(reading) } catch .full {}
    }

    /// Finds the files, and returns all names in the trash.
    @discardableResult
    private func load() throws(FileError) -> [String] {
        let known = exchange(&self.items, with: [:])
        self.usedBytes = 0
        var files: [FolderEntry] = []
        do { files = try self.tree.list(Array(StatePath.trash.utf8)) } catch .notFound {}
        let names = files.map { String(decoding: $0.name, as: UTF8.self) }
        for (id, file) in zip(names, files) where !id.containsByte(".") {
            var record = known[id]?.record
            if record == nil { record = try self.record(id) }
            self.count(id, sizeBytes: file.status.sizeBytes, record)
        }
        return names
    }

    private func count(_ id: String, sizeBytes: UInt64, _ record: Record?) {
        let item = (id, sizeBytes, record ?? self.newRecord("recovered-\(id)"))
        guard self.items.updateValue(item, forKey: id) == nil else { return }
        self.usedBytes += sizeBytes + Self.overheadBytes
    }

    private func newRecord(_ path: String) -> Record {
        Record(
            path: path, dateMilliseconds: self.environment.wallClock.milliseconds,
            ageMilliseconds: self.ageAtBoot &+ self.uptime)
    }

    private func recordFile(_ id: String) -> JSONFile<Record> {
        JSONFile(tree: self.tree, path: Self.path(id + ".json"))
    }

    private static func path(_ name: String) -> [UInt8] { Array("\(StatePath.trash)/\(name)".utf8) }
}
