import OrderedStorage
import Primitives
import Wire

/// Exactly-once semantics (Raft thesis §6.3): each command stream, which the thesis calls a client
/// session, stores the results of its most recent commands.
extension OpenEntry {
    /// A stream, including the changes made so far in this entry.
    struct StreamState {
        /// The stream, or `nil` if it doesn't exist or was removed.
        var stream: CommandStream?
        var isChanged = false
    }

    enum StreamLookup {
        /// The command was already applied, with this result.
        case duplicate(CommandResult)
        case refused(CommandRefusal)
        case new
    }

    /// Looks up a command in its stream and records which results the client has acknowledged.
    ///
    /// Results are kept in a ring, in which a later command overwrites an earlier one's. If a
    /// retry's result is gone, nobody can tell whether it was applied. It is then refused with
    /// `streamUnknown`, since applying it could apply it twice.
    func lookUp(_ identity: CommandIdentity) throws(StoreError) -> StreamLookup {
        guard var stream = try self.stream(identity.stream),
            identity.sequence >= stream.firstSequence
        else { return .refused(.streamUnknown) }
        // A client's later streams must start above every number that its earlier ones used.
        guard
            identity.sequence >> CatalogLimits.sequenceBitsPerIndex < self.index.rawValue
        else { return .refused(.malformed) }

        if identity.sequence < stream.firstUnused {
            if let stored = try self.view.get(identity.resultKey) {
                if stored.sequence == identity.sequence, stored.nonce == identity.nonce {
                    return .duplicate(stored.result)
                }
                if stored.sequence >= identity.sequence { return .refused(.streamUnknown) }
            }
        }
        guard identity.sequence >= stream.firstUnacknowledged else {
            return .refused(.streamUnknown)
        }
        stream.firstUnacknowledged = max(stream.firstUnacknowledged, identity.firstUnacknowledged)
        stream.firstUnused = max(stream.firstUnused, identity.sequence + 1)
        self.touch(identity.stream, &stream)
        self.streams[identity.stream] = StreamState(stream: stream, isChanged: true)
        return .new
    }

    func record(_ result: CommandResult, of identity: CommandIdentity) {
        let stored = StoredResult(
            sequence: identity.sequence, nonce: identity.nonce, result: result)
        self.put(identity.resultKey, stored)
    }

    /// Opens a stream unless it is already open, and returns its first sequence number.
    func openStream(_ id: CommandStreamID) throws(StoreError) -> UInt64 {
        if let stream = try self.stream(id) {
            return stream.firstSequence
        }
        try self.evictStreams()
        // The numbers start above all that an evicted stream with this ID could have used. A late
        // retry from that stream is thus refused, and not mistaken for a new command.
        let first = self.index.rawValue << CatalogLimits.sequenceBitsPerIndex
        let stream = CommandStream(
            firstSequence: first, firstUnacknowledged: first, firstUnused: first, lastUsed: self.now
        )
        self.streams[id] = StreamState(stream: stream, isChanged: true)
        self.put(Tables.streamsByLastUse[stream.lastUsed, id])
        try self.countStreams(adding: 1)
        return first
    }

    /// Writes the changed streams in ID order.
    func writeStreams() {
        for id in self.streams.keys.sorted() {
            guard let state = self.streams[id], state.isChanged, let stream = state.stream else {
                continue
            }
            self.put(Tables.streams[id], stream)
        }
    }

    /// Returns the stream, or `nil` if there is none. An expired stream is removed.
    private func stream(_ id: CommandStreamID) throws(StoreError) -> CommandStream? {
        if self.streams[id] == nil {
            self.streams[id] = StreamState(stream: try self.view.stream(id))
        }
        guard let stream = self.streams[id]?.stream else { return nil }
        guard self.clock.age(of: stream.lastUsed) <= CatalogLimits.streamLifetime else {
            try self.removeStream(id, lastUsed: stream.lastUsed)
            return nil
        }
        return stream
    }

    private func touch(_ id: CommandStreamID, _ stream: inout CommandStream) {
        if .zero..<CatalogLimits.streamTouchInterval ~= self.now - stream.lastUsed { return }
        self.delete(Tables.streamsByLastUse[stream.lastUsed, id])
        self.put(Tables.streamsByLastUse[self.now, id])
        stream.lastUsed = self.now
    }

    /// Removes a bounded number of expired streams. If the group is at its limit and none has
    /// expired, evicts the least recently used.
    private func evictStreams() throws(StoreError) {
        var hasCapacity = try self.view.streamCount() < CatalogLimits.streamsPerGroup
        for _ in 0..<CatalogLimits.streamsSweptPerOpening {
            let oldest = try self.view.scan(Tables.streamsByLastUse.all).next()
            guard let (lastUsed, id) = try oldest?.fields() else { return }
            let isExpired = self.clock.age(of: lastUsed) > CatalogLimits.streamLifetime
            guard isExpired || !hasCapacity else { return }
            try self.removeStream(id, lastUsed: lastUsed)
            hasCapacity = true
        }
    }

    private func removeStream(_ id: CommandStreamID, lastUsed: Timestamp) throws(StoreError) {
        self.streams[id] = StreamState(stream: nil)
        self.delete(Tables.streams[id])
        self.delete(Tables.streamsByLastUse[lastUsed, id])
        self.delete(CatalogFamilies.rows, in: Tables.results.prefix(id).keys)
        try self.countStreams(adding: -1)
    }

    private func countStreams(adding change: Int64) throws(StoreError) {
        let count = Int64(try self.view.streamCount()) + change
        self.put(Tables.streamCount.key, StoredCount(UInt64(max(0, count))))
    }
}

extension CommandIdentity {
    var resultKey: RowKey<StoredResult> {
        Tables.results[self.stream, UInt16(self.sequence % CatalogLimits.streamWindow)]
    }
}

/// A row in a stream's ring of results.
@Wire struct StoredResult: WireMessage {
    let sequence: UInt64
    let nonce: UInt64
    let result: CommandResult
}

/// A row that holds one number.
@Wire struct StoredCount: WireMessage {
    @Label("_") let value: UInt64
}
