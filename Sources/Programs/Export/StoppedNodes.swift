import Catalog
import ChunkProtocol
import ChunkStore
import IORuntime
import MetaNode
import OrderedStorage
import Placement
import Primitives

/// The data directories of stopped nodes, which are only read.
///
/// The stores' indexes may be stale or corrupt, so the chunks are located by reading the header of
/// every record.
///
/// An export may be the last resort after a cluster is lost. So damage doesn't stop it: whatever is
/// unreadable is reported, and the other nodes' logs, states and copies are used instead.
package struct StoppedNodes: ExportSource {
    /// Opens a store without changing it. See `RocksStoreFactory.openDamaged`.
    package typealias Opener =
        @Sendable (_ directory: String, StoreOptions, _ skipsDamage: Bool) throws(StoreError) ->
        any OrderedStore

    private(set) var groups: [GroupID: any OrderedReader] = [:]
    let expectsAllGroups: Bool
    private let environment: any Environment
    private let report: FileExport.Report
    /// Has a key for each record: the whole chunk's name, the low half of its own, its position in
    /// `chunkStores`, segment and offset. So copies come before data fragments, and parity last.
    private let locations: any OrderedStore
    private var chunkStores: [StoppedStore] = []
    /// Keeps the nodes from starting until this value is released.
    private var locks: [any File] = []

    private static let family = Family(index: 0, name: "locations")

    /// Replays the logs and locates the chunks. Blocking.
    ///
    /// - Throws: `ExportError` if the directories aren't those of one cluster's stopped nodes.
    ///   Damage is reported instead.
    init(
        _ directories: [String], setAside: String?, open: Opener, scratch target: ExportTarget,
        in environment: any Environment, report: @escaping FileExport.Report
    ) throws {
        self.environment = environment
        self.report = report
        self.expectsAllGroups = setAside == nil
        self.locations = try target.scratchStore("chunks", families: [Self.family])
        try self.check(directories)
        if let setAside {
            try self.read(setAside: setAside, in: directories, open)
        } else {
            self.replay(directories.map { $0 + "/meta" }, open)
        }
        guard !self.groups.isEmpty else { throw ExportError.noMetadata }
        for disk in self.disks(of: directories) { try self.locateChunks(in: disk) }
    }

    private mutating func check(_ directories: [String]) throws {
        let files = self.environment.files
        var first: (directory: String, cluster: String)?
        for directory in directories {
            let names = try files.list(directory)
            let marker = names.contains("node") ? try files.contents(of: directory + "/node") : []
            var isLocked = false
            if try files.status(directory + "/index/lock") != nil {
                let lock = try files.open(directory + "/index/lock", .read)
                self.locks.append(lock)
                isLocked = try !lock.tryLock()
            }
            guard ["meta", "chunks", "disks", "segments"].contains(where: names.contains) else {
                throw ExportError.noNode(directory: directory)
            }
            if isLocked { throw ExportError.inUse(directory: directory) }
            // The marker reads "cluster ID node ID format N".
            guard let cluster = marker.text.splitBytes(separator: " ").dropFirst().first else {
                continue
            }
            guard marker.text.hasSuffix(DirectoryFormat.suffix) else {
                throw ExportError.unknownFormat(directory: directory)
            }
            if let first, first.cluster != cluster {
                throw ExportError.differentClusters(first.directory, directory)
            }
            first = (directory, String(cluster))
        }
    }

    // MARK: Metadata

    private mutating func replay(_ directories: [String], _ open: Opener) {
        var logs: [RaftLogTables] = []
        var states: [GroupID: [any OrderedReader]] = [:]
        for directory in directories where !self.list(directory).isEmpty {
            self.report(.reading(directory))
            let log = self.openLog(directory + "/raft", open)
            if let log { logs.append(log) }
            for name in self.list(directory + "/state") {
                guard let (group, generation) = GroupState.parse(name: name) else { continue }
                let path = "\(directory)/state/\(name)"
                // Note the group even if no state of it can be used, so that it isn't silently
                // missing.
                states[group, default: []] += []
                guard log?.mayUse(generation, of: group) ?? true else { continue }
                do {
                    states[group, default: []].append(try open(path, GroupState.options, true))
                } catch {
                    // A node that was killed while it created a state has left no rows there.
                    let hasRows = self.list(path).contains { $0.hasByteSuffix(".sst") }
                    if hasRows { self.report(.unreadable(path, reason: "\(error)")) }
                }
            }
            // A start moves a corrupt state here, and begins an empty one. If no other replica has
            // refilled that, most rows are only here. If one has, this one doesn't matter.
            for name in self.list(directory + "/damaged") {
                guard let (group, _) = GroupState.parse(name: name) else { continue }
                do {
                    let state = try open("\(directory)/damaged/\(name)", GroupState.options, true)
                    states[group, default: []].append(state)
                } catch { continue }
            }
        }
        for group in Set(states.keys).union(logs.flatMap(\.groups)).sorted() {
            self.report(.reading("the log of group \(group)"))
            let replayed = ReplayedGroup(group, states: states[group] ?? [], logs: logs)
            self.groups[group] = replayed.state
            if let reason = replayed.shortfall {
                self.report(.unreadable("the last changes of group \(group)", reason: reason))
            }
        }
    }

    /// Opens a state that a replica has set aside. The logs belong to the majority's history by
    /// now, so none of their entries is applied to it.
    private mutating func read(
        setAside name: String, in directories: [String], _ open: Opener
    ) throws {
        let parents = directories.map { "\($0)/meta/\(SetAsideReplicas.directoryName)" }
        guard let group = SetAsideReplicas.group(of: name),
            let parent = parents.first(where: { self.list($0).contains(name) })
        else { throw ExportError.notSetAside(name: name, found: parents.flatMap(self.list)) }
        do {
            self.groups[group] = try open("\(parent)/\(name)", GroupState.options, true)
        } catch { self.report(.unreadable("\(parent)/\(name)", reason: "\(error)")) }
    }

    /// Opens a Raft log, and skips damage only after a first attempt has reported it. Damage at the
    /// end of a log takes the record of that end with it, so the replay couldn't notice the loss.
    private func openLog(_ path: String, _ open: Opener) -> RaftLogTables? {
        guard !self.list(path).isEmpty else {
            self.report(.unreadable(path, reason: "the Raft log is missing"))
            return nil
        }
        for skipsDamage in [false, true] {
            do {
                return RaftLogTables(store: try open(path, RaftLogTables.options, skipsDamage))
            } catch {
                self.report(.unreadable((skipsDamage ? "" : "part of ") + path, reason: "\(error)"))
            }
        }
        return nil
    }

    /// Returns the names in a directory, or none if it is missing or unreadable.
    private func list(_ directory: String) -> [String] {
        do { return try self.environment.files.list(directory) } catch {
            if case FileError.notFound = error { return [] }
            self.report(.unreadable(directory, reason: "\(error)"))
            return []
        }
    }

    // MARK: Chunks

    /// Returns the paths that may have segments, and reports the listed disks that are at none.
    private func disks(of directories: [String]) -> [String] {
        var listed: [DiskList.Entry] = []
        for directory in directories {
            do { listed += try DiskList(of: directory, self.environment.files).entries } catch {
                self.report(.unreadable("the list of disks", reason: "\(error)"))
            }
        }
        var seen: Set<String> = []
        let paths = (directories.flatMap { [$0, $0 + "/chunks"] } + listed.map(\.path))
            .filter { seen.insert($0).inserted }
        let names = Set(paths.flatMap(self.list))
        for disk in listed where !names.contains("disk-" + disk.id) {
            self.report(.unreadable(disk.path, reason: "mount this disk, or pass its new path"))
        }
        return paths
    }

    private mutating func locateChunks(in directory: String) throws {
        let store = StoppedStore(directory, self.environment.files)
        let segments: [UInt64]
        do { segments = try store.segments() } catch {
            if case FileError.notFound = error { return }
            return self.report(.unreadable(directory, reason: "\(error)"))
        }
        for (position, segment) in segments.enumerated() {
            self.report(.reading("segment \(position + 1) of \(segments.count) in \(directory)"))
            var batch = WriteBatch()
            do {
                for (name, offset) in try store.chunks(in: segment) {
                    let place = [name.low, UInt64(self.chunkStores.count), segment, offset]
                    batch.put(Self.family, Self.key(name.whole, place), [])
                }
            } catch { self.report(.unreadable("a segment", reason: "\(error)")) }
            guard !batch.isEmpty else { continue }
            do { try self.locations.write(batch, .unlogged) } catch {
                throw ExportError.scratch(error)
            }
        }
        self.chunkStores.append(store)
    }

    private static func key(_ name: ChunkName, _ place: [UInt64] = []) -> [UInt8] {
        var writer = ByteWriter(capacity: 40)
        for number in [name.high, name.low] + place { writer.writeBigEndian(number) }
        return writer.bytes
    }

    func copy(_ number: Int, of chunk: ChunkReference) async throws -> StoredCopy? {
        try await self.environment.blocking(.disk) {
            let prefix = Self.key(chunk.name)
            var pair: KeyValue?
            do throws(StoreError) {
                let cursor = self.locations.scan(Self.family, KeyRange(prefix: prefix))
                for _ in 0...number { pair = try cursor.next() }
            } catch { throw ExportError.scratch(error) }
            guard let pair else { return nil }
            let place = stride(from: prefix.count, to: pair.key.count, by: 8).map { start in
                pair.key[start..<start + 8].reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
            }
            // An unreadable copy is returned as empty, since `nil` would mean that no more follow.
            // The file is reported only if no other copy makes up for this one.
            let empty = StoredCopy(chunk.name, frames: [], body: [])
            do {
                return try self.chunkStores[Int(place[1])].copy(at: place[3], in: place[2]) ?? empty
            } catch {
                return empty
            }
        }
    }
}

extension RaftLogTables {
    /// The groups that have a log, or none if that is unreadable.
    fileprivate var groups: [GroupID] {
        do { return Array(try self.allMetadata().keys) } catch { return [] }
    }

    /// Returns `false` for a state that the replica is known to have rejected as diverged.
    fileprivate func mayUse(_ generation: UInt64, of group: GroupID) -> Bool {
        do {
            guard let metadata = try self.metadata(of: group) else { return true }
            return !metadata.isStateRejected || generation > metadata.stateGeneration
        } catch { return true }
    }
}
