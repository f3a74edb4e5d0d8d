import Primitives
import Synchronization

/// Limits the connections of a listener, in all and per client network.
///
/// Connections last too long to queue for. At a limit, the tenant that has the most loses one: see
/// `FairnessTree`. A new connection is counted first, and refused only if its own division loses.
///
/// With a limit of 4, let Ada have three connections and Bob one. If Bob opens another, one of
/// Ada's is closed. If Ada does, it is refused. A *division* is a part of a tenant; see `Tenant`.
public final class ConnectionTable: Sendable {
    /// What the limit per client applies to. A whole office may have one address, so each user
    /// there has a limit of their own, and only their further connections count for the network.
    fileprivate struct Client: Hashable {
        let network: ClientNetwork
        var user: Tenant?
    }

    /// A connection or HTTP/2 stream. `@unchecked Sendable`: the table's lock guards the variables.
    public final class Entry: Equatable, @unchecked Sendable {
        public let stream: any ByteStream
        /// Whether the connection is waiting for the first byte of a request.
        public let isIdle = Atomic(true)
        /// Whether it carries HTTP/2 streams, which end with it.
        public let isMultiplexed = Atomic(false)
        fileprivate let hasSocket: Bool
        /// Whom it counts for, or `nil` if it isn't in the table.
        fileprivate var owner: (tenant: Tenant, client: Client?)?
        /// Orders the entries by when they got their owners.
        fileprivate var number: UInt64 = 0
        fileprivate var path: ArraySlice<String> {
            FairQueue.path(of: self.owner?.tenant ?? .system)
        }

        public init(_ stream: any ByteStream, hasSocket: Bool = true) {
            self.stream = stream
            self.hasSocket = hasSocket
        }

        public static func == (a: Entry, b: Entry) -> Bool { a === b }
    }

    /// The entries under one limit.
    private struct Pool {
        let limit: Int
        var entries: [ObjectIdentifier: Entry] = [:]
        /// Kept only from reaching the limit until half of it is free, since it slows requests.
        var ranking: FairnessTree<Entry>?

        mutating func add(_ entry: Entry) {
            self.entries[ObjectIdentifier(entry)] = entry
            self.ranking?.add(entry, at: entry.path, number: entry.number)
            guard self.entries.count > self.limit, self.ranking == nil else { return }
            self.ranking = FairnessTree()
            for entry in self.entries.values.sorted(by: { $0.number < $1.number }) {
                self.ranking?.add(entry, at: entry.path, number: entry.number)
            }
        }

        mutating func remove(_ entry: Entry) {
            self.entries[ObjectIdentifier(entry)] = nil
            if self.entries.count < self.limit / 2 { self.ranking = nil }
            self.ranking?.remove(entry, at: entry.path)
        }

        /// Returns the losing division's oldest idle connection, or else its newest one.
        func excess(after newcomer: Entry) -> Entry? {
            guard self.entries.count > self.limit, let victims = self.ranking?.victims else {
                return nil
            }
            if victims.last === newcomer { return newcomer }
            // Closing an HTTP/2 connection ends all its streams, so that is the last resort.
            return victims.first { $0.isIdle.load(ordering: .relaxed) }
                ?? victims.last { !$0.isMultiplexed.load(ordering: .relaxed) } ?? victims.last
        }
    }

    private struct State {
        var all: Pool
        var sockets: Pool
        let clientLimit: Int
        var clients: [Client: Pool] = [:]
        var lastNumber: UInt64 = 0

        func client(for tenant: Tenant, at network: ClientNetwork?) -> Client? {
            guard let network else { return nil }
            let own = Client(network: network, user: tenant)
            let isOwn =
                tenant.path.count == 1 && self.clients[own]?.entries.count ?? 0 < self.clientLimit
            return isOwn ? own : Client(network: network)
        }

        mutating func move(_ entry: Entry, to owner: (Tenant, Client?)?) {
            // Each signed URL may have another tenant, which matters only to a ranking.
            let changesPools =
                entry.owner == nil || owner == nil || entry.owner?.client != owner?.1
                || self.isRanked(entry)
            if changesPools { self.changePools(of: entry) { $0.remove(entry) } }
            self.lastNumber += 1
            entry.number = self.lastNumber
            entry.owner = owner
            if changesPools { self.changePools(of: entry) { $0.add(entry) } }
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

        private mutating func changePools(of entry: Entry, _ change: (inout Pool) -> Void) {
            guard let owner = entry.owner else { return }
            change(&self.all)
            if entry.hasSocket { change(&self.sockets) }
            guard let client = owner.client else { return }
            var pool = self.clients.removeValue(forKey: client) ?? Pool(limit: self.clientLimit)
            change(&pool)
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
            state.move(entry, to: (tenant, state.client(for: tenant, at: client)))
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
        self.state.withLock { state in
            guard let owner = entry.owner, owner.tenant != tenant else { return }
            state.move(entry, to: (tenant, state.client(for: tenant, at: owner.client?.network)))
        }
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
