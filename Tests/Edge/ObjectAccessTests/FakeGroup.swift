import CachePolicy
import Catalog
import CatalogSupport
import ClusterClient
import OrderedStorage
import Primitives

/// A data group with one replica that runs the production catalog.
final class FakeGroup {
    private let catalog = Catalog(group: GroupID(1))
    private let store = MemoryStore(families: CatalogFamilies.all)
    private(set) var index = LogIndex.zero
    private(set) var ring = InvalidationRing(at: .zero)
    let applied = IndexWaiters()
    private(set) var time = Timestamp(milliseconds: 1_000_000)

    private static let stream = CommandStreamID(1)
    private var nextSequence: UInt64 = 0

    init(buckets: [BucketName], owner: OwnerID) throws(StoreError) {
        try self.apply(
            buckets.map {
                CatalogCommand(
                    AdoptSlots(slots: SlotRange(first: $0.slot, last: $0.slot), epoch: Epoch(1)))
            } + [CatalogCommand(OpenCommandStream(Self.stream))])
        guard let opened = try CatalogView(self.store).stream(Self.stream) else {
            throw StoreError.corrupt("no command stream was opened")
        }
        self.nextSequence = opened.firstSequence
        for name in buckets {
            try self.send(AnyCommand(CreateBucket(name: name, owner: owner, wrappedKey: [])))
        }
    }

    /// Applies an operation as if another client had proposed it.
    @discardableResult
    func send(_ operation: AnyCommand) throws(StoreError) -> CommandResult? {
        let sequence = self.nextSequence
        self.nextSequence += 1
        let identity = CommandIdentity(
            stream: Self.stream, sequence: sequence, firstUnacknowledged: sequence)
        return try self.apply([CatalogCommand(identity: identity, operation: operation)]).first
    }

    @discardableResult
    func apply(_ commands: [CatalogCommand]) throws(StoreError) -> [CommandResult] {
        self.index = self.index.next
        self.time = self.time + .milliseconds(1)
        let applied = try self.catalog.execute(
            commands, at: self.index, clock: self.time, reading: self.store)
        try self.store.write(applied.batch, .unlogged)
        self.ring.append(applied.invalidations.map { NameHash($0) }, at: self.index)
        self.applied.reached(self.index)
        return applied.results
    }

    func answer(_ query: AnyQuery) throws(StoreError) -> CatalogAnswer {
        try CatalogView(self.store).answer(query)
    }

    /// Returns the reference count of a chunk in the first bucket.
    func references(to chunk: ChunkName) throws(StoreError) -> UInt64 {
        try CatalogView(self.store).chunk(chunk, in: FakeCluster.buckets[0].slot)?.references ?? 0
    }

    func pass(_ time: Duration) { self.time = self.time + time }

    /// Releases all unreferenced manifests, as the sweep does.
    func sweep() throws(StoreError) {
        while let first = try CatalogView(self.store).unreferencedManifests(
            before: self.time + .seconds(1), limit: 1
        ).first {
            try self.apply([CatalogCommand(SweepManifest(first))])
        }
    }

    /// Marks an unreferenced chunk for deletion, as the sweep does.
    func mark(_ chunk: ChunkName, of bucket: BucketName) throws(StoreError) {
        let key = ChunkKey(slot: bucket.slot, name: chunk)
        try self.apply([
            CatalogCommand(MarkChunksForDeletion(chunks: [key]))
        ])
    }
}
