import Consensus
import IORuntime
import OrderedStorage
import PeerTransport
import Primitives
import Telemetry
import Wire

/// The Raft logs of all groups of a node. They share one store, `raft/`, so that one sync serves
/// every group.
///
/// | family | key (big-endian) | value                          |
/// |--------|------------------|--------------------------------|
/// | `log`  | group, index     | version 1, entry               |
/// | `hard` | group            | version 1, `Metadata`, CRC-32C |
///
/// Every write to a log also writes its metadata, which records the last entry. If the two
/// disagree, the disk has lost acknowledged data. See `ReplicaFinding`. The family `log` also has
/// each `TermBoundary`.
package struct RaftLogTables: Sendable {
    package static let log = Family(index: 0, name: "log")
    package static let hard = Family(index: 1, name: "hard")
    package static let options = StoreOptions(families: [log, hard], isLogged: true)

    package let store: any OrderedStore

    package init(store: any OrderedStore) { self.store = store }

    /// A group's persistent Raft state apart from its entries.
    package struct Metadata: Equatable, Sendable {
        package var hardState: HardState
        package var truncated: LogAnchor
        /// The last entry, or `truncated` if the log is empty.
        package var last: LogAnchor
        /// Selects the group's state directory, `state/<group>-<generation>/`. Installing a
        /// snapshot increments it.
        package var stateGeneration: UInt64
        /// Whether the replica was removed from this node. Term and vote are kept forever, so that
        /// it cannot vote twice if it is added again.
        package var isRemoved: Bool
        /// Whether the state has diverged. It is not used until a snapshot replaces it.
        package var isStateRejected = false

        package static let initial = Metadata(
            hardState: .initial, truncated: .zero, last: .zero, stateGeneration: 0,
            isRemoved: false)
    }

    /// An error from the store, or a corrupt log.
    package enum Failure: Error, Equatable {
        case store(StoreError)
        /// A row is missing or corrupt.
        case damaged(group: GroupID, String)
    }

    // MARK: Writing

    /// Adds a replica's write to a batch that will be synced.
    package static func add(
        _ write: LogWrite, of group: GroupID, _ metadata: inout Metadata, to batch: inout WriteBatch
    ) {
        if let last = write.entries.last {
            for entry in write.entries {
                Self.put(entry, of: group, to: &batch)
            }
            // Delete what remains of a conflicting suffix beyond the new entries.
            var stale = last.index.next
            while stale <= metadata.last.index {
                batch.delete(Self.log, Self.key(group, stale))
                stale = stale.next
            }
            metadata.last = last.anchor
        }
        if let hardState = write.hardState { metadata.hardState = hardState }
        Self.put(metadata, of: group, to: &batch)
    }

    /// Adds the truncation of all entries through `anchor` to a batch.
    package static func addTruncation(
        through anchor: LogAnchor, of group: GroupID, _ metadata: inout Metadata,
        to batch: inout WriteBatch
    ) {
        guard anchor.index > metadata.truncated.index else { return }
        let range = KeyRange(
            start: Self.key(group, metadata.truncated.index.next),
            end: Self.key(group, anchor.index.next))
        batch.delete(Self.log, in: range)
        metadata.truncated = anchor
        Self.put(metadata, of: group, to: &batch)
    }

    package static func put(_ entry: Entry, of group: GroupID, to batch: inout WriteBatch) {
        var writer = ByteWriter(capacity: entry.payload.count + 32)
        writer.write(UInt8(1))
        entry.encode(into: &writer)
        batch.put(Self.log, Self.key(group, entry.index), writer.bytes)
    }

    package static func put(
        _ metadata: Metadata, of group: GroupID, to batch: inout WriteBatch
    ) {
        var writer = ByteWriter(capacity: 112)
        writer.write(UInt8(1))
        writer.write(metadata.hardState.term.rawValue)
        writer.writeOptional(metadata.hardState.vote) { $0.write($1.rawValue) }
        writer.write(metadata.hardState.commit.rawValue)
        writer.writeOptional(metadata.hardState.recoveryTarget) { $0.write($1) }
        writer.write(metadata.truncated)
        writer.write(metadata.last)
        writer.write(metadata.stateGeneration)
        writer.write(metadata.isRemoved)
        writer.write(metadata.isStateRejected)
        writer.write(CRC32C.of(writer.bytes))
        batch.put(Self.hard, Self.key(group), writer.bytes)
    }

    // MARK: Reading

    /// Reads the entries that a replica requested. Blocking.
    ///
    /// - Throws: `Failure.damaged` if untruncated entries are missing or corrupt.
    package func load(
        _ request: LoadRequest, of group: GroupID
    ) throws(Failure) -> LoadedEntries {
        invariant(request.from <= request.through, "a load requests at least one entry")
        func answer(_ outcome: LoadedEntries.Outcome) -> LoadedEntries {
            LoadedEntries(peer: request.peer, from: request.from, outcome: outcome)
        }
        let view = self.store.snapshot()
        let truncated = try self.metadata(of: group, in: view)?.truncated ?? .zero
        guard request.from > truncated.index else { return answer(.truncated) }
        let anchorIndex = LogIndex(request.from.rawValue - 1)
        let start = anchorIndex > truncated.index ? anchorIndex : request.from
        let cursor = view.scan(
            Self.log,
            KeyRange(
                start: Self.key(group, start), end: Self.key(group, request.through.next)))
        var previous = truncated
        var entries: [Entry] = []
        var sizeBytes = 0
        while let entry = try self.next(cursor, group) {
            if entry.index < request.from {
                previous = entry.anchor
                continue
            }
            entries.append(entry)
            sizeBytes += entry.sizeBytes
            if sizeBytes >= request.limitBytes { break }
        }
        guard entries.first?.index == request.from, previous.index == anchorIndex else {
            throw .damaged(
                group: group, "entries after \(anchorIndex) are missing but were never truncated")
        }
        return answer(.entries(previous: previous, entries))
    }

    /// Returns the anchor of a stored entry, or `nil` if it is absent. Blocking.
    package func anchor(of index: LogIndex, in group: GroupID) throws(Failure) -> LogAnchor? {
        try self.entry(at: index, in: group)?.anchor
    }

    /// Returns a stored entry without verifying its chain hash, or `nil` if it is absent. Blocking.
    package func entry(at index: LogIndex, in group: GroupID) throws(Failure) -> Entry? {
        let value: [UInt8]?
        do throws(StoreError) {
            value = try self.store.get(Self.log, Self.key(group, index))
        } catch { throw .store(error) }
        guard let value else { return nil }
        do throws(FormatError) { return try Self.entry(at: index, from: value) } catch {
            throw .damaged(group: group, "entry \(index) cannot be read: \(error)")
        }
    }

    func next(
        _ cursor: any OrderedCursor, _ group: GroupID
    ) throws(Failure) -> Entry? {
        let pair: KeyValue?
        do throws(StoreError) { pair = try cursor.next() } catch { throw .store(error) }
        guard let pair else { return nil }
        do throws(FormatError) {
            var key = ByteReader(pair.key)
            _ = try key.readRaw(4)
            let index = LogIndex(try key.readBigEndian())
            try key.finish()
            return try Self.entry(at: index, from: pair.value)
        } catch {
            throw .damaged(group: group, "an entry cannot be read: \(error)")
        }
    }

    private static func entry(
        at index: LogIndex, from value: [UInt8]
    ) throws(FormatError) -> Entry {
        var reader = ByteReader(value)
        try reader.readVersion(1)
        let entry = try Entry(at: index, from: &reader)
        try reader.finish()
        return entry
    }

    /// Returns a group's metadata, or `nil` if it has none. Blocking.
    package func metadata(of group: GroupID) throws(Failure) -> Metadata? {
        try self.metadata(of: group, in: self.store)
    }

    private func metadata(
        of group: GroupID, in reader: any OrderedReader
    ) throws(Failure) -> Metadata? {
        let value: [UInt8]?
        do throws(StoreError) { value = try reader.get(Self.hard, Self.key(group)) } catch {
            throw .store(error)
        }
        guard let value else { return nil }
        do throws(FormatError) { return try Self.metadata(from: value) } catch {
            throw .damaged(group: group, "term and vote cannot be read: \(error)")
        }
    }

    static func metadata(from value: [UInt8]) throws(FormatError) -> Metadata {
        var reader = ByteReader(value)
        try reader.readVersion(1)
        let term = try reader.readTerm()
        let vote = try reader.readOptional { reader throws(FormatError) in
            NodeID(try reader.read())
        }
        let commit = try reader.readIndex()
        let recoveryTarget = try reader.readOptional { reader throws(FormatError) in
            try reader.readPosition()
        }
        let truncated = try reader.readLogAnchor()
        let last = try reader.readLogAnchor()
        let generation = try reader.readCounter(field: "generation")
        let isRemoved = try reader.readBool(field: "removed")
        let isStateRejected = try reader.readBool(field: "state refused")
        let computed = CRC32C.of(value[..<reader.offset])
        let recorded: UInt32 = try reader.read()
        guard recorded == computed else {
            throw .checksumMismatch(recorded: recorded, computed: computed)
        }
        try reader.finish()
        return Metadata(
            hardState: HardState(
                term: term, vote: vote, commit: commit, recoveryTarget: recoveryTarget),
            truncated: truncated, last: last, stateGeneration: generation, isRemoved: isRemoved,
            isStateRejected: isStateRejected)
    }

    package static func key(_ group: GroupID) -> [UInt8] {
        var writer = ByteWriter(capacity: 4)
        writer.writeBigEndian(group.rawValue)
        return writer.bytes
    }

    package static func key(_ group: GroupID, _ index: LogIndex) -> [UInt8] {
        var writer = ByteWriter(capacity: 12)
        writer.writeBigEndian(group.rawValue)
        writer.writeBigEndian(index.rawValue)
        return writer.bytes
    }
}

extension RaftLogTables.Failure: CustomStringConvertible {
    package var description: String {
        switch self {
        case .store(let error): "\(error)"
        case .damaged(let group, let reason): "group \(group): \(reason)"
        }
    }
}

extension ByteWriter {
    fileprivate mutating func write(_ position: LogPosition) {
        self.write(position.term.rawValue)
        self.write(position.index.rawValue)
    }

    fileprivate mutating func write(_ anchor: LogAnchor) {
        self.write(anchor.position)
        self.write(anchor.chain)
    }
}

extension ByteReader {
    fileprivate mutating func readLogAnchor() throws(FormatError) -> LogAnchor {
        LogAnchor(position: try self.readPosition(), chain: try self.read())
    }
}
