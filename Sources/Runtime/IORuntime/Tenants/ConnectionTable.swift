import Primitives
import Synchronization

/// Limits the connections of a listener, in all and per client network.
///
/// Connections last too long to queue for. At a limit, the tenant that has the most loses one, and
/// likewise among its divisions. A new connection is refused only if that is its own division.
package final class ConnectionTable: Sendable {
    /// A connection or HTTP/2 stream. `@unchecked Sendable`: the table's lock guards the variables.
    package final class Entry: @unchecked Sendable {
        package let stream: any ByteStream
        /// Whether the connection is waiting for the first byte of a request.
        package let isIdle = Atomic(true)
        /// Whom it counts for, or `nil` if it isn't in the table.
        fileprivate var owner: (tenant: Tenant, client: ClientNetwork?)?

        package init(_ stream: any ByteStream) { self.stream = stream }
    }

    /// A tenant, one of its divisions, or at the root all tenants.
    private struct Party {
        var count = 0
        var entries: [Entry] = []
        var divisions: [String: Party] = [:]
        /// The divisions by their counts, in the order in which they reached them.
        var ranks: [Int: [String]] = [:]

        mutating func add(_ change: Int, of entry: Entry, along path: ArraySlice<String>) {
            self.count += change
            guard let name = path.first else {
                if change > 0 { return self.entries.append(entry) }
                let index = self.entries.lastIndex { $0 === entry }
                if let index { self.entries.remove(at: index) }
                return
            }
            var party = self.divisions.removeValue(forKey: name) ?? Party()
            // Most changes are to the division that is evicted, or to one that has just changed.
            let isFirst = self.ranks[party.count]?.first == name
            if let index = isFirst ? 0 : self.ranks[party.count]?.lastIndex(of: name) {
                self.ranks[party.count]?.remove(at: index)
                if self.ranks[party.count]?.isEmpty == true { self.ranks[party.count] = nil }
            }
            party.add(change, of: entry, along: path.dropFirst())
            guard party.count > 0 else { return }
            self.ranks[party.count, default: []].append(name)
            self.divisions[name] = party
        }

        /// Returns the largest party's oldest idle connection, or else its newest one.
        func excess(after newcomer: Entry) -> Entry? {
            if let name = self.ranks.max(by: { $0.key < $1.key })?.value.first {
                return self.divisions[name]?.excess(after: newcomer)
            }
            if self.entries.last === newcomer { return newcomer }
            return self.entries.first { $0.isIdle.load(ordering: .relaxed) } ?? self.entries.last
        }
    }

    private struct State {
        var all = Party()
        var clients: [ClientNetwork: Party] = [:]

        mutating func move(_ entry: Entry, to owner: (Tenant, ClientNetwork?)?) {
            self.add(-1, of: entry)
            entry.owner = owner
            self.add(1, of: entry)
        }

        private mutating func add(_ change: Int, of entry: Entry) {
            guard let (tenant, client) = entry.owner else { return }
            let path = FairQueue.path(of: tenant)
            self.all.add(change, of: entry, along: path)
            guard let client else { return }
            self.clients[client, default: Party()].add(change, of: entry, along: path)
            if self.clients[client]?.count == 0 { self.clients[client] = nil }
        }
    }

    /// How many evicted connections may still have their descriptors.
    private static let maxClosing = 32

    private let limit: Int
    private let clientLimit: Int
    private let meter: (any UsageMeter)?
    private let state = Mutex(State())
    private let closingCount = Atomic(0)

    package init(limit: Int, clientLimit: Int = .max, meter: (any UsageMeter)? = nil) {
        self.limit = limit
        self.clientLimit = clientLimit
        self.meter = meter
    }

    /// Counts a connection for a new owner until `remove` is called, and may close another for it.
    ///
    /// - Parameter client: The network against whose limit it counts, if any.
    /// - Returns: `false` if it is refused. If it was in the table, it stays there for no client.
    package func admit(_ entry: Entry, for tenant: Tenant, client: ClientNetwork? = nil) -> Bool {
        let loss = self.state.withLock { state -> (Entry, Tenant)? in
            let isNew = entry.owner == nil
            state.move(entry, to: (tenant, client))
            var loser: Entry?
            if let client, state.clients[client]?.count ?? 0 > self.clientLimit {
                loser = state.clients[client]?.excess(after: entry)
            } else if state.all.count > self.limit {
                loser = state.all.excess(after: entry)
            }
            guard let loser, let owner = loser.owner else { return nil }
            state.move(loser, to: loser === entry && !isNew ? (tenant, nil) : nil)
            return (loser, owner.tenant)
        }
        guard let (loser, owner) = loss else { return true }
        self.meter?.record(.refused, of: .connections, by: owner)
        guard loser !== entry else { return false }
        self.closingCount.add(1, ordering: .relaxed)
        loser.stream.loop.spawn {
            loser.stream.close()
            self.closingCount.subtract(1, ordering: .relaxed)
        }
        return true
    }

    /// Counts a connection for the tenant that authentication has found.
    package func attribute(_ entry: Entry, to tenant: Tenant) {
        self.state.withLock { state in
            guard let owner = entry.owner, owner.tenant != tenant else { return }
            state.move(entry, to: (tenant, owner.client))
        }
    }

    package func tenant(of entry: Entry) -> Tenant? {
        self.state.withLock { _ in entry.owner?.tenant }
    }

    /// Stops counting a connection, if it still counts.
    package func remove(_ entry: Entry) { self.state.withLock { $0.move(entry, to: nil) } }

    /// Keeps a listener from accepting connections faster than the loops close evicted ones.
    package func waitForEvictions(on loop: any EventLoop) async {
        while self.closingCount.load(ordering: .relaxed) >= Self.maxClosing {
            do { try await loop.sleep(for: .milliseconds(1)) } catch { return }
        }
    }
}
