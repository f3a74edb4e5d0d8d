import Primitives
import Synchronization

/// Limits the connections of a listener, in all and per client network.
///
/// Connections last too long to queue for. At a limit, the tenant that has the most loses one, and
/// likewise among its divisions. A new connection is refused only if that is its own division.
///
/// With a limit of 4, let Ada have three connections and Bob one. If Bob opens another, one of
/// Ada's is closed. If Ada does, it is refused. A *division* is a part of a tenant; see `Tenant`.
public final class ConnectionTable: Sendable {
    /// A connection or HTTP/2 stream. `@unchecked Sendable`: the table's lock guards the variables.
    public final class Entry: @unchecked Sendable {
        public let stream: any ByteStream
        /// Whether the connection is waiting for the first byte of a request.
        public let isIdle = Atomic(true)
        /// Whether it carries HTTP/2 streams, which end with it.
        public let isMultiplexed = Atomic(false)
        fileprivate let hasSocket: Bool
        /// Whom it counts for, or `nil` if it isn't in the table.
        fileprivate var owner: (tenant: Tenant, client: ClientNetwork?)?
        /// Orders the entries by when they got their owners.
        fileprivate var number: UInt64 = 0
        fileprivate var path: ArraySlice<String> {
            FairQueue.path(of: self.owner?.tenant ?? .system)
        }

        public init(_ stream: any ByteStream, hasSocket: Bool = true) {
            self.stream = stream
            self.hasSocket = hasSocket
        }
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
            // Closing an HTTP/2 connection ends all its streams, so that is the last resort.
            return self.entries.first { $0.isIdle.load(ordering: .relaxed) }
                ?? self.entries.last { !$0.isMultiplexed.load(ordering: .relaxed) }
                ?? self.entries.last
        }
    }

    /// The entries under one limit.
    private struct Pool {
        let limit: Int
        var entries: [ObjectIdentifier: Entry] = [:]
        /// Kept only from reaching the limit until half of it is free, since it slows requests.
        var ranking: Party?

        mutating func add(_ change: Int, of entry: Entry) {
            self.entries[ObjectIdentifier(entry)] = change > 0 ? entry : nil
            if self.entries.count < self.limit / 2 { self.ranking = nil }
            self.ranking?.add(change, of: entry, along: entry.path)
            guard self.entries.count > self.limit, self.ranking == nil else { return }
            let ordered = self.entries.values.sorted { $0.number < $1.number }
            self.ranking = ordered.reduce(into: Party()) { $0.add(1, of: $1, along: $1.path) }
        }

        func excess(after newcomer: Entry) -> Entry? {
            self.entries.count > self.limit ? self.ranking?.excess(after: newcomer) : nil
        }
    }

    private struct State {
        var all: Pool
        var sockets: Pool
        let clientLimit: Int
        var clients: [ClientNetwork: Pool] = [:]
        var lastNumber: UInt64 = 0

        mutating func move(_ entry: Entry, to owner: (Tenant, ClientNetwork?)?) {
            let changesPools =
                entry.owner == nil || owner == nil || entry.owner?.client != owner?.1
                || self.isRanked(entry)
            if changesPools { self.add(-1, of: entry) }
            self.lastNumber += 1
            entry.number = self.lastNumber
            entry.owner = owner
            if changesPools { self.add(1, of: entry) }
        }

        /// Each signed URL may have another tenant, which matters only to a ranking.
        mutating func attribute(_ entry: Entry, to tenant: Tenant) {
            guard let owner = entry.owner, owner.tenant != tenant else { return }
            if self.isRanked(entry) { return self.move(entry, to: (tenant, owner.client)) }
            self.lastNumber += 1
            entry.number = self.lastNumber
            entry.owner?.tenant = tenant
        }

        private func isRanked(_ entry: Entry) -> Bool {
            if self.all.ranking != nil || self.sockets.ranking != nil { return true }
            guard let client = entry.owner?.client else { return false }
            return self.clients[client]?.ranking != nil
        }

        func excess(after entry: Entry) -> Entry? {
            let ofClient = entry.owner?.client.flatMap { self.clients[$0]?.excess(after: entry) }
            return ofClient ?? self.sockets.excess(after: entry) ?? self.all.excess(after: entry)
        }

        private mutating func add(_ change: Int, of entry: Entry) {
            guard let owner = entry.owner else { return }
            self.all.add(change, of: entry)
            if entry.hasSocket { self.sockets.add(change, of: entry) }
            guard let client = owner.client else { return }
            var pool = self.clients.removeValue(forKey: client) ?? Pool(limit: self.clientLimit)
            pool.add(change, of: entry)
            if !pool.entries.isEmpty { self.clients[client] = pool }
        }
    }

    /// How many evicted connections may still have their descriptors.
    private static let maxClosing = 16

    private let meter: (any UsageMeter)?
    private let state: Mutex<State>
    private let closingCount = Atomic(0)

    /// - Parameter socketLimit: A limit on the entries that need a file descriptor.
    public init(
        limit: Int, socketLimit: Int = .max, clientLimit: Int = .max,
        meter: (any UsageMeter)? = nil
    ) {
        self.state = Mutex(
            State(
                all: Pool(limit: limit), sockets: Pool(limit: socketLimit), clientLimit: clientLimit
            ))
        self.meter = meter
    }

    /// Counts a connection for a new owner until `remove` is called, and may close another for it.
    ///
    /// - Parameter client: The network against whose limit it counts, if any.
    /// - Returns: `false` if it is refused. If it was in the table, it stays there for no client.
    public func admit(_ entry: Entry, for tenant: Tenant, client: ClientNetwork? = nil) -> Bool {
        let losses = self.state.withLock { state in
            let isNew = entry.owner == nil
            state.move(entry, to: (tenant, client))
            var losses: [(entry: Entry, tenant: Tenant)] = []
            while losses.last?.entry !== entry, let loser = state.excess(after: entry) {
                losses.append((loser, loser.owner?.tenant ?? tenant))
                state.move(loser, to: loser === entry && !isNew ? (tenant, nil) : nil)
            }
            return losses
        }
        for (loser, owner) in losses {
            self.meter?.record(.refused, of: .connections, by: owner)
            guard loser !== entry else { return false }
            self.closingCount.add(1, ordering: .relaxed)
            loser.stream.loop.spawn {
                loser.stream.close()
                self.closingCount.subtract(1, ordering: .relaxed)
            }
        }
        return true
    }

    /// Counts a connection for the tenant that authentication has found.
    public func attribute(_ entry: Entry, to tenant: Tenant) {
        self.state.withLock { $0.attribute(entry, to: tenant) }
    }

    public func tenant(of entry: Entry) -> Tenant? {
        self.state.withLock { _ in entry.owner?.tenant }
    }

    /// Stops counting a connection, if it still counts.
    public func remove(_ entry: Entry) { self.state.withLock { $0.move(entry, to: nil) } }

    /// Keeps a listener from accepting connections faster than the loops close evicted ones.
    public func waitForEvictions(on loop: any EventLoop) async {
        while self.closingCount.load(ordering: .relaxed) >= Self.maxClosing {
            do { try await loop.sleep(for: .milliseconds(1)) } catch { return }
        }
    }
}
