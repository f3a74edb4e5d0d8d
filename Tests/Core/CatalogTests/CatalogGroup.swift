import Catalog
import CatalogSupport
import OrderedStorage
import Placement
import Primitives
import TestSupport
import Testing
import Wire

/// A single-replica group that applies entries to an in-memory store.
final class CatalogGroup {
    let catalog: Catalog
    let store = MemoryStore(families: CatalogFamilies.all)
    private(set) var index = LogIndex.zero
    private(set) var time = Timestamp(milliseconds: 1_000_000)
    /// Draws the history IDs. Without it they are 0, so versions and item numbers are predictable.
    var histories: SeededGenerator?
    private var skew = Duration.zero
    private var nextSequence: [CommandStreamID: UInt64] = [:]

    init(_ group: GroupID = GroupID(1)) { self.catalog = Catalog(group: group) }

    /// Returns a data group with a command stream and a bucket.
    static func withBucket() throws -> CatalogGroup {
        let group = CatalogGroup()
        try group.own([photos.slot])
        try group.open(client)
        try expectEqual(group.send(create(photos)), .bucketCreated)
        return group
    }

    /// Makes the group the owner of slots, in epoch 1.
    func own(_ slots: [Slot], versionFloor: UInt64 = 0) throws {
        try self.apply(
            slots.map {
                CatalogCommand(
                    AdoptSlots(
                        slots: SlotRange(first: $0, last: $0), epoch: Epoch(1),
                        versionFloor: versionFloor))
            })
    }

    /// Returns the bucket's current version.
    func version(of bucket: BucketName) throws -> VersionID {
        unwrap(try self.view.bucket(bucket)).version
    }

    var view: CatalogView { CatalogView(self.store) }

    func pass(_ time: Duration) { self.time = self.time + time }

    /// Changes the date without any uptime passing.
    func jump(_ span: Duration) { (self.time, self.skew) = (self.time + span, self.skew + span) }

    var reading: ClockReading {
        ClockReading(
            date: self.time, term: Term(1),
            uptime: .milliseconds(self.time.milliseconds) - self.skew)
    }

    @discardableResult
    func apply(_ commands: [CatalogCommand], at clock: Timestamp? = nil) throws -> Executed {
        self.index = self.index.next
        let executed = try self.catalog.execute(
            commands, at: self.index, clock: clock ?? self.time, skew: self.skew,
            history: self.histories?.next() ?? 0, reading: self.store)
        try self.store.write(executed.batch, .unlogged)
        return executed
    }

    @discardableResult
    func apply(payload: [UInt8]) throws -> Applied {
        self.index = self.index.next
        let applied = try self.catalog.apply(
            payload: payload, at: self.index, term: Term(1), reading: self.store)
        try self.store.write(applied.batch, .unlogged)
        return applied
    }

    /// Applies one operation without an identity.
    @discardableResult
    func apply(operation: AnyCommand) throws -> CommandResult? {
        try self.apply([CatalogCommand(operation: operation)]).results.first
    }

    /// Opens a command stream and starts tracking its sequence numbers.
    func open(_ stream: CommandStreamID) throws {
        let result = try self.apply(operation: OpenCommandStream(stream))
        guard case .streamOpened(let first) = result?.read(as: OpenCommandStream.Outcome.self)
        else {
            Issue.record("command stream \(stream) was not opened")
            return
        }
        self.nextSequence[stream] = first
    }

    /// Returns the command stream's next command, acknowledging all earlier ones.
    func command(_ operation: AnyCommand, from stream: CommandStreamID = client) -> CatalogCommand {
        let sequence = self.nextSequence[stream] ?? 0
        self.nextSequence[stream] = sequence + 1
        return CatalogCommand(
            identity: CommandIdentity(
                stream: stream, sequence: sequence, firstUnacknowledged: sequence),
            operation: operation)
    }

    /// Applies one new command in an entry of its own.
    @discardableResult
    func send(_ operation: AnyCommand, from stream: CommandStreamID = client) throws
        -> CommandResult?
    {
        try self.apply([self.command(operation, from: stream)]).results.first
    }
}

/// The same calls for a command of a known type. The result is the command's own outcome where a
/// test compares it with one, and `nil` then stands for a refusal.
extension CatalogGroup {
    func command(_ command: some Command, from stream: CommandStreamID = client) -> CatalogCommand {
        self.command(AnyCommand(command), from: stream)
    }

    @discardableResult
    func send(_ command: some Command, from stream: CommandStreamID = client) throws
        -> CommandResult?
    {
        try self.send(AnyCommand(command), from: stream)
    }

    @_disfavoredOverload
    func send<C: Command>(_ command: C, from stream: CommandStreamID = client) throws -> C.Outcome?
    {
        try self.send(AnyCommand(command), from: stream)?.read(as: C.Outcome.self)
    }

    @discardableResult
    func apply(operation: some Command) throws -> CommandResult? {
        try self.apply(operation: AnyCommand(operation))
    }

    @_disfavoredOverload
    func apply<C: Command>(operation: C) throws -> C.Outcome? {
        try self.apply(operation: AnyCommand(operation))?.read(as: C.Outcome.self)
    }

    /// Applies a command on chunks, and returns the verdict on each.
    func verdicts(of command: any Command) throws -> [ChunkVerdict]? {
        let outcome = try self.apply(operation: AnyCommand(command))?.read(as: ChunkOutcome.self)
        return if case .chunks(let verdicts) = outcome { verdicts } else { nil }
    }
}

extension CatalogGroup {
    /// Releases all unreferenced manifests, as the leader's sweep does.
    func sweep() throws {
        while let unreferenced = try self.view.unreferencedManifests(
            before: self.time + .seconds(1), limit: 1
        )
        .first {
            while try self.apply(operation: SweepManifest(unreferenced))
                != .manifestSwept(isDone: true)
            {}
        }
    }

    /// Takes a lock as release 0.1.0 did, without changing the item's ancestors. The recorded
    /// answers of that release contain their change numbers.
    func sendKeepingItems(_ lock: LockItem) throws {
        let itemsTable: UInt8 = 0x4a
        let before = self.store.snapshot()
        let executed = try self.apply([self.command(lock)])
        var undo = WriteBatch()
        for case .put(let family, let key, _) in executed.batch.changes {
            guard key.first == itemsTable, let row = try before.get(family, key) else { continue }
            undo.put(family, key, row)
        }
        try self.store.write(undo, .unlogged)
    }

    /// Gives the first row of a table a shape that no command writes.
    func rewriteRow<Row: WireMessage>(inTable table: UInt8, _ change: (inout Row) -> Void) throws {
        let family = CatalogFamilies.rows
        let cursor = self.store.snapshot().scan(family, KeyRange(start: [table], end: [table + 1]))
        let pair = unwrap(try cursor.next())
        var (row, batch) = (try Row(decoding: pair.value), WriteBatch())
        change(&row)
        batch.put(family, pair.key, row.encoded)
        try self.store.write(batch, .unlogged)
    }

    static let mac = unwrap(ChunkFingerprint(bytes: Array(repeating: 7, count: 32)))

    /// Adds a row to the index of chunks by MAC, which no command writes. Returns its key.
    @discardableResult
    func storeMAC(of chunk: ChunkReference, in slot: Slot) throws -> [UInt8] {
        let key =
            [0x57] + withUnsafeBytes(of: slot.rawValue.bigEndian) { Array($0) } + Self.mac.bytes
        var batch = WriteBatch()
        batch.put(CatalogFamilies.rows, key, chunk.encoded)
        try self.store.write(batch, .unlogged)
        return key
    }

    /// Releases claims as an edge does: one command finds them, and the next one names them.
    func revokeClaims(of holder: UserName, in drive: BucketName, keeping teams: [Membership]?)
        throws
    {
        var revoke = RevokeClaims(of: holder, in: drive, keeping: teams, only: [])
        guard
            case .claimsSpared(let ids)? = try self.send(revoke)?.read(
                as: RevokeClaims.Outcome.self)
        else { return }
        revoke.only = ids
        try self.send(revoke)
    }

    /// Runs a complete reference scan.
    func recount<Count: ReferenceCounting>(_ count: Count) throws -> Count {
        var walk = ReferenceScan()
        var count = count
        while !walk.isFinished { try walk.step(over: self.view, limit: 7, into: &count) }
        return count
    }

    /// Deletes a marked chunk and purges its tombstone.
    func deleteAndForget(_ counter: UInt64) throws {
        let (key, store) = (chunkKey(counter), NodeID(1))
        let authorized = AuthorizeDeletions(grace: .zero, chunks: [.init(key: key, homes: [store])])
        try self.apply(operation: AnyCommand(authorized))
        try self.apply(operation: ConfirmDeletions(node: store, chunks: [key]))
        self.pass(CatalogLimits.tombstoneLifetime)
        try expectEqual(self.apply(operation: ForgetChunks([key])), .chunks([.done]))
        // The previous command stream has expired.
        try self.open(client)
    }

    /// Returns all of a manifest's chunks, in reading order.
    func chunks(of id: ManifestID, in bucket: BucketName) throws -> [ChunkReference] {
        switch unwrap(try self.view.manifest(id, in: bucket)) {
        case .inline: return []
        case .chunks(let chunks): return chunks
        case .parts(let table):
            var chunks: [ChunkReference] = []
            let rows = try self.view.parts(of: id, in: bucket, from: .min, limit: 64)
            for part in rows where table.part(part.number) != nil {
                switch part.content {
                case .chunks(let own): chunks += own
                case .manifest(let inner): chunks += try self.chunks(of: inner, in: bucket)
                }
            }
            return chunks
        }
    }
}

extension CommandResult {
    /// Whether the command was refused for referencing a chunk that is no longer live.
    var isChunkMarkedForDeletion: Bool {
        if case .chunkMarkedForDeletion = self.read(as: PutObject.Outcome.self) {
            true
        } else {
            false
        }
    }
}

// Shared fixtures.

let client = CommandStreamID(7)
let photos = bucketName("photos")
/// The bucket's version in `CatalogGroup.withBucket`, after entries for the slots and the command
/// stream.
let photosVersion = VersionID(index: LogIndex(3), ordinal: 0)
/// The slots that `CatalogGroup.withBucket` owns.
let photosSlots = SlotRange(first: photos.slot, last: photos.slot)
let alice = owner("alice")
let bob = owner("bob")

func bucketName(_ text: String) -> BucketName { unwrap(BucketName(text)) }
func key(_ text: String) -> ObjectKey { unwrap(ObjectKey(text)) }
func owner(_ text: String) -> OwnerID { unwrap(OwnerID(text)) }
func tag(_ text: String) -> ObjectETag { unwrap(ObjectETag(text)) }
func accessKeyID(_ text: String) -> AccessKeyID { unwrap(AccessKeyID(text)) }

func unwrap<Value>(_ value: Value?) -> Value {
    guard let value else { brokenInvariant("a test fixture is invalid") }
    return value
}

func create(_ name: BucketName, owner: OwnerID = alice) -> CreateBucket {
    CreateBucket(name: name, owner: owner, wrappedKey: [1, 2, 3])
}

func chunk(_ counter: UInt64, length: UInt32 = 100, holders: [NodeID] = []) -> ChunkReference {
    ChunkReference(
        name: ChunkName(high: 9, low: counter), plainLength: length,
        sealedLength: length + 16, holders: holders)
}

func chunkKey(_ counter: UInt64, in slot: Slot = photos.slot) -> ChunkKey {
    ChunkKey(slot: slot, name: chunk(counter).name)
}

/// Returns a command that stores a small, inline object.
func put(
    _ text: String, in bucket: BucketName = photos, sealedFor version: VersionID = photosVersion,
    tag name: String = "tag-1", if precondition: ObjectPrecondition = .none
) -> PutObject {
    PutObject(
        bucket: bucket, key: key(text), size: 3, etag: tag(name),
        content: ObjectContent(
            .inline(name: ChunkName(high: 9, low: 1), sealed: [1, 2, 3]),
            placedBy: LayoutVersion(1), sealedFor: version),
        precondition: precondition)
}

/// A sealing time that is never too old, however far a test advances the clock.
let neverStale = Timestamp(milliseconds: .max)

/// Returns a command that stores a chunked object.
func put(
    _ text: String, chunks: [ChunkReference], oldestSealed: Timestamp? = neverStale,
    placedBy layout: LayoutVersion = LayoutVersion(1), tag name: String = "tag-1"
) -> PutObject {
    PutObject(
        bucket: photos, key: key(text),
        size: chunks.reduce(0) { $0 + UInt64($1.plainLength) }, etag: tag(name),
        content: ObjectContent(
            .chunks(chunks), placedBy: layout, sealedFor: photosVersion,
            oldestSealed: oldestSealed))
}

/// Returns a command that copies a version to another key.
func copy(
    _ source: String, _ version: VersionID, to text: String, attributes: ObjectAttributes? = nil,
    if precondition: ObjectPrecondition = .none
) -> CopyObject {
    CopyObject(
        bucket: photos, source: key(source), version: version, key: key(text),
        attributes: attributes, precondition: precondition)
}

func delete(
    _ text: String, in bucket: BucketName = photos, if precondition: ObjectPrecondition = .none
) -> DeleteObject {
    DeleteObject(bucket: bucket, key: key(text), precondition: precondition)
}
