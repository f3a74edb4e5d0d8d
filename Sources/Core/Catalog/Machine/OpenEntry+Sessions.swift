import OrderedStorage
import Primitives
import Wire

/// Exactly-once semantics (Raft thesis §6.3): each session stores the results of its most recent
/// commands.
extension OpenEntry {
    /// A session, including the changes made so far in this entry.
    struct SessionState {
        /// The session, or `nil` if it doesn't exist or was removed.
        var session: Session?
        var isChanged = false
    }

    enum SessionLookup {
        /// The command was already applied, with this result.
        case duplicate(CommandResult)
        case refused(CommandRefusal)
        case new
    }

    /// Looks up a command in its session and records which results the client has acknowledged.
    func lookUp(_ identity: CommandIdentity) throws(StoreError) -> SessionLookup {
        guard var session = try self.session(identity.session),
            identity.sequence >= session.firstSequence
        else { return .refused(.sessionUnknown) }
        // A client's later sessions must start above every number that its earlier ones used.
        guard
            identity.sequence >> CatalogLimits.sequenceBitsPerIndex < self.index.rawValue
        else { return .refused(.malformed) }

        if identity.sequence < session.firstUnused, !PlantedBug.applyRetryTwice.isPlanted {
            if let stored = try self.view.get(identity.resultKey) {
                if stored.sequence == identity.sequence, stored.nonce == identity.nonce {
                    return .duplicate(stored.result)
                }
                if stored.sequence >= identity.sequence { return .refused(.sessionUnknown) }
            }
        }
        guard identity.sequence >= session.firstUnacknowledged else {
            return .refused(.sessionUnknown)
        }
        self.advance(&session, past: identity)
        self.touch(identity.session, session)
        return .new
    }

    private func advance(_ session: inout Session, past identity: CommandIdentity) {
        session.firstUnacknowledged = max(
            session.firstUnacknowledged, identity.firstUnacknowledged)
        session.firstUnused = max(session.firstUnused, identity.sequence + 1)
        self.sessions[identity.session] = SessionState(session: session, isChanged: true)
    }

    func record(_ result: CommandResult, of identity: CommandIdentity) {
        let stored = StoredResult(
            sequence: identity.sequence, nonce: identity.nonce, result: result)
        self.put(identity.resultKey, stored)
    }

    /// Opens a session unless it is already open, and returns its first sequence number.
    func openSession(_ id: SessionID) throws(StoreError) -> UInt64 {
        if let session = try self.session(id) {
            return session.firstSequence
        }
        try self.evictSessions()
        let first = self.index.rawValue << CatalogLimits.sequenceBitsPerIndex
        let session = Session(
            firstSequence: first, firstUnacknowledged: first, firstUnused: first, lastUsed: self.now
        )
        self.sessions[id] = SessionState(session: session, isChanged: true)
        self.put(Tables.sessionsByLastUse[session.lastUsed, id])
        try self.countSessions(adding: 1)
        return first
    }

    /// Writes the changed sessions in ID order.
    func writeSessions() {
        for id in self.sessions.keys.sorted() {
            guard let state = self.sessions[id], state.isChanged, let session = state.session else {
                continue
            }
            self.put(Tables.sessions[id], session)
        }
    }

    /// Returns the session, or `nil` if there is none. An expired session is removed.
    private func session(_ id: SessionID) throws(StoreError) -> Session? {
        let state: SessionState
        if let known = self.sessions[id] {
            state = known
        } else {
            state = SessionState(session: try self.view.session(id))
            self.sessions[id] = state
        }
        guard let session = state.session else { return nil }
        guard self.clock.age(of: session.lastUsed) <= CatalogLimits.sessionLifetime else {
            try self.removeSession(id, lastUsed: session.lastUsed)
            return nil
        }
        return session
    }

    private func touch(_ id: SessionID, _ session: Session) {
        if .zero..<CatalogLimits.sessionTouchInterval ~= self.now - session.lastUsed { return }
        self.delete(Tables.sessionsByLastUse[session.lastUsed, id])
        self.put(Tables.sessionsByLastUse[self.now, id])
        var session = session
        session.lastUsed = self.now
        self.sessions[id] = SessionState(session: session, isChanged: true)
    }

    /// Removes a bounded number of expired sessions. If the group is at its limit and none has
    /// expired, evicts the least recently used.
    private func evictSessions() throws(StoreError) {
        var hasCapacity = try self.view.sessionCount() < CatalogLimits.sessionsPerGroup
        for _ in 0..<CatalogLimits.sessionsSweptPerOpening {
            let oldest = try self.view.scan(Tables.sessionsByLastUse.all).next()
            guard let (lastUsed, id) = try oldest?.fields() else { return }
            let isExpired = self.clock.age(of: lastUsed) > CatalogLimits.sessionLifetime
            guard isExpired || !hasCapacity else { return }
            try self.removeSession(id, lastUsed: lastUsed)
            hasCapacity = true
        }
    }

    private func removeSession(
        _ id: SessionID, lastUsed: Timestamp
    ) throws(StoreError) {
        self.sessions[id] = SessionState(session: nil)
        self.delete(Tables.sessions[id])
        self.delete(Tables.sessionsByLastUse[lastUsed, id])
        self.delete(CatalogFamilies.rows, in: Tables.results.prefix(id).keys)
        try self.countSessions(adding: -1)
    }

    private func countSessions(adding change: Int64) throws(StoreError) {
        let count = Int64(try self.view.sessionCount()) + change
        self.put(Tables.sessionCount.key, StoredCount(UInt64(max(0, count))))
    }
}

extension CommandIdentity {
    fileprivate var resultKey: RowKey<StoredResult> {
        Tables.results[self.session, UInt16(self.sequence % CatalogLimits.sessionWindow)]
    }
}

/// A row in a session's ring of results.
@Wire struct StoredResult: WireMessage {
    let sequence: UInt64
    let nonce: UInt64
    let result: CommandResult
}

/// A row that holds one number.
@Wire struct StoredCount: WireMessage {
    @Label("_") let value: UInt64
}
