import Catalog
import ClusterClient
import IORuntime
import Primitives

/// The channels of the files that are being edited in the groups that a node leads.
///
/// A message is stored once, until its last recipient has taken it. A sender never waits for a
/// reader, and no message is dropped from a queue: if a limit is exceeded, a *member* is removed,
/// which its browser sees as a reset. So whoever is still a member has missed nothing.
///
/// For example, Ada pastes 1 MB while Ben reads and Cleo's laptop sleeps. Ben has it at once, and
/// it stays for Cleo. Once the channel holds too much, Cleo is removed, since her queue is longest.
///
/// A *division* is a part of a tenant, such as the visitors of one link; see `FairnessTree`.
package struct RelayTable: Sendable {
    package struct Limits: Sendable {
        package var channelMembers = RelayMember.maxCount
        package var tenantMembers = 100
        /// Each has a call in flight, so this stays well below `PeerLimits.callsInFlight`.
        package var nodeMembers = 1_000
        package var channelBytes = 20 << 20
        /// The queues of a tenant's members together.
        package var tenantBytes = 24 << 20
        package var nodeBytes = 32 << 20

        package init() {}
    }

    /// Identifies a channel. After a slot move, one node may lead both its old and its new group.
    struct Key: Hashable, Sendable {
        let file: DriveItem
        let group: GroupID
    }

    private struct Channel: Sendable {
        /// The members, in the order of their IDs.
        var tokens: [UInt64] = []
        var lastID: UInt32 = 0
        var sizeBytes = 0
    }

    private struct Member: Sendable {
        let key: Key
        let tenant: Tenant
        let profile: RelayMember
        /// When it is removed, unless its edge has asked for messages again.
        var expires: Instant
        /// The numbers of the messages that it has yet to take.
        var queue: ArraySlice<UInt64> = []
        var queuedBytes = 0
        /// Changes of the list aren't queued, so joining again and again fills no queue.
        var needsList = true
        var waiter: OneShot<Bool>?
    }

    /// How long an edge may take to pass a batch on to its client.
    package static let gracePeriod: Duration = .seconds(10)
    /// A tenant may send 1 MB a second, and be ahead of that by `maxBurst`.
    private static let bytesPerSecond = 1_000_000
    private static let maxBurst: Duration = .seconds(20)
    /// What the rate limit charges for a batch, and for each member who may read a message.
    private static let batchOverheadBytes = 4 << 10
    private static let readerOverheadBytes = 64
    /// How many of a tenant's divisions have buckets of their own. See `payer(for:among:)`.
    private static let maxDivisions = 100
    /// How many links have a bucket for the divisions beyond those.
    private static let maxLinks = 20

    private let limits: Limits
    /// What has been sent against the rate limit, by tenant and division. A bucket outlasts
    /// the members, so that reconnecting buys nothing.
    private var buckets: [String: [Tenant: TokenBucket]] = [:]
    private var channels: [Key: Channel] = [:]
    private var members: [UInt64: Member] = [:]
    private var messages: [UInt64: (message: RelayMessage, readers: Int)] = [:]
    private var lastNumber: UInt64 = 0
    private var tenantBytes: [String: Int] = [:]
    package private(set) var sizeBytes = 0
    /// How many members were removed because of a limit.
    package private(set) var evictions: UInt64 = 0

    package init(_ limits: Limits = Limits()) { self.limits = limits }

    package var memberCount: Int { self.members.count }
    /// The members' tokens in ascending order, with their channels.
    var memberships: [(token: UInt64, key: Key)] {
        self.members.map { (token: $0.key, key: $0.value.key) }.sorted { $0.token < $1.token }
    }

    // MARK: Members

    /// Adds a member, and returns its ID, or `nil` if there are too many or its tenant is far
    /// beyond the rate limit. It may be repeated.
    package mutating func join(
        _ profile: RelayMember, to file: DriveItem, in group: GroupID, token: UInt64,
        of tenant: Tenant, at now: Instant
    ) -> UInt32? {
        if let known = self.members[token] { return known.profile.id }
        let key = Key(file: file, group: group)
        let all = Array(self.members.keys)
        let scopes: [(tokens: [UInt64], limit: Int)] = [
            (self.channels[key]?.tokens ?? [], self.limits.channelMembers),
            (self.tokens(of: tenant.name), self.limits.tenantMembers),
            (all, self.limits.nodeMembers),
        ]
        // Nobody is removed for a newcomer whom another limit refuses.
        var victims: [UInt64] = []
        for scope in scopes {
            let rest = scope.tokens.filter { !victims.contains($0) }
            guard rest.count >= scope.limit else { continue }
            let losers = self.tree(of: rest) { _ in 1 }.victims(for: tenant.path[...])
            guard let victim = self.slowest(among: losers) else { return nil }
            victims.append(victim)
        }
        // Joining and leaving make every member's edge call for the list, and those calls wait for
        // no turn. So a join costs as much as a message.
        guard self.charge(tenant, for: [RelayMessage.overheadBytes], in: key, at: now) != nil else {
            return nil
        }
        for victim in victims { self.evict(victim) }
        var (channel, profile) = (self.channels[key] ?? Channel(), profile)
        channel.lastID &+= 1
        channel.tokens.append(token)
        profile.id = channel.lastID
        self.channels[key] = channel
        self.members[token] = Member(
            key: key, tenant: tenant, profile: profile, expires: now + Self.gracePeriod)
        self.queueList(of: key)
        return profile.id
    }

    private func tokens(of name: String) -> [UInt64] {
        self.members.compactMap { $0.value.tenant.name == name ? $0.key : nil }
    }

    private func tree(of tokens: [UInt64], weight: (Member) -> Int) -> FairnessTree<UInt64> {
        tokens.reduce(into: FairnessTree()) { tree, token in
            guard let member = self.members[token] else { return }
            tree.add(token, at: member.tenant.path[...], weight: weight(member))
        }
    }

    /// Returns the member with the longest queue.
    private func slowest(among tokens: [UInt64]) -> UInt64? {
        let queues: [(Int, UInt64)] = tokens.map { (self.members[$0]?.queuedBytes ?? 0, $0) }
        return queues.max { $0 < $1 }?.1
    }

    private mutating func evict(_ token: UInt64?) {
        guard let token else { return }
        self.evictions += 1
        self.remove(token)
    }

    package mutating func remove(_ token: UInt64) {
        while self.pop(for: token) != nil {}
        guard let member = self.members.removeValue(forKey: token) else { return }
        member.waiter?.send(true)
        self.channels[member.key]?.tokens.removeAll { $0 == token }
        if self.channels[member.key]?.tokens.isEmpty == true { self.channels[member.key] = nil }
        self.queueList(of: member.key)
    }

    /// Removes the members whose edges have stopped asking.
    package mutating func expire(at now: Instant) {
        for token in self.members.filter({ $0.value.expires <= now }).keys.sorted() {
            self.remove(token)
        }
        self.buckets = self.buckets.filter { $0.value.values.contains { !$0.isFull(at: now) } }
    }

    private mutating func queueList(of key: Key) {
        for token in self.channels[key]?.tokens ?? [] {
            self.members[token]?.needsList = true
            self.members[token]?.waiter?.send(true)
        }
    }

    // MARK: Messages

    /// Queues messages for those who are members now, unless the sender is no longer one.
    package mutating func send(_ batch: [RelayMessage], from token: UInt64, at now: Instant)
        -> RelayAnswer
    {
        guard let key = self.members[token]?.key, let author = self.members[token]?.profile.id,
            let tenant = self.members[token]?.tenant
        else { return RelayAnswer(id: nil) }
        guard let pause = self.charge(tenant, for: batch.map(\.costBytes), in: key, at: now) else {
            self.evict(token)
            return RelayAnswer(id: nil)
        }
        for sent in batch {
            let readers = (self.channels[key]?.tokens ?? []).filter { other in
                guard other != token, let id = self.members[other]?.profile.id else {
                    return false
                }
                // A broadcast names the highest ID that its sender knew. So a member who has joined
                // since doesn't get an edit from before its time.
                return sent.isDirect ? id == sent.member : id <= sent.member
            }
            let stamped = RelayMessage(
                isDirect: sent.isDirect, member: author, payload: sent.payload)
            if !readers.isEmpty { self.queue(stamped, for: readers, in: key) }
        }
        var answer = RelayAnswer(id: self.members[token]?.profile.id)
        answer.pause = pause
        return answer
    }

    /// Returns how long a sender must wait after a batch, or `nil` if it would expire meanwhile.
    private mutating func charge(
        _ tenant: Tenant, for costsBytes: [Int], in key: Key, at now: Instant
    ) -> Duration? {
        let fanOut = Self.readerOverheadBytes * (self.channels[key]?.tokens.count ?? 0)
        let cost = costsBytes.reduce(Self.batchOverheadBytes) { $0 + $1 + fanOut }
        var sending = self.buckets[tenant.name, default: [:]].filter { !$0.value.isFull(at: now) }
        let payer = Self.payer(for: tenant, among: sending)
        var bucket = sending.removeValue(forKey: payer) ?? TokenBucket(capacity: Self.maxBurst)
        // The divisions that are sending split the tenant's rate.
        let shares = min(sending.count + 1, Self.maxDivisions)
        let wait = bucket.take(cost * shares, perSecond: Self.bytesPerSecond, at: now)
        guard wait < Self.gracePeriod else { return nil }
        sending[payer] = bucket
        self.buckets[tenant.name] = sending
        return wait
    }

    /// Returns whose bucket a division uses: its own, or if there are too many, that of its link,
    /// and then that of its tenant.
    ///
    /// A new bucket is full. Without a bound, a visitor who sends each burst from another address
    /// would never be limited, and every batch would take longer to filter the buckets.
    private static func payer(for tenant: Tenant, among sending: [Tenant: TokenBucket]) -> Tenant {
        if sending[tenant] != nil || sending.count < Self.maxDivisions { return tenant }
        let link = Tenant(path: Array(tenant.path.prefix(2)))
        if sending[link] != nil || sending.count < Self.maxDivisions + Self.maxLinks { return link }
        return Tenant(path: [tenant.name])
    }

    private mutating func queue(_ message: RelayMessage, for readers: [UInt64], in key: Key) {
        let (number, cost) = (self.lastNumber + 1, message.costBytes)
        self.lastNumber = number
        self.messages[number] = (message: message, readers: readers.count)
        self.channels[key]?.sizeBytes += cost
        self.sizeBytes += cost
        let tenants = readers.compactMap { self.members[$0]?.tenant.name }
        for (reader, tenant) in zip(readers, tenants) {
            self.members[reader]?.queue.append(number)
            self.members[reader]?.queuedBytes += cost
            self.members[reader]?.waiter?.send(true)
            self.tenantBytes[tenant, default: 0] += cost
        }
        // Each round removes a member, and bytes exist only in members' queues.
        while (self.channels[key]?.sizeBytes ?? 0) > self.limits.channelBytes {
            self.evict(self.slowest(among: self.channels[key]?.tokens ?? []))
        }
        for tenant in tenants {
            while self.tenantBytes[tenant, default: 0] > self.limits.tenantBytes {
                let tree = self.tree(of: self.tokens(of: tenant), weight: \.queuedBytes)
                self.evict(self.slowest(among: tree.victims))
            }
        }
        while self.sizeBytes > self.limits.nodeBytes {
            let tree = self.tree(of: Array(self.members.keys), weight: \.queuedBytes)
            self.evict(self.slowest(among: tree.victims))
        }
    }

    /// Has `waiter` signaled once `take` has something to report, which may be now.
    package mutating func wait(for token: UInt64, until end: Instant, with waiter: OneShot<Bool>) {
        guard self.members[token]?.needsList == false, self.members[token]?.queue.isEmpty == true
        else { return waiter.send(true) }
        self.members[token]?.waiter = waiter
        self.members[token]?.expires = end + Self.gracePeriod
    }

    /// Removes and returns a member's next batch.
    package mutating func take(for token: UInt64, at now: Instant) -> RelayAnswer {
        var answer = RelayAnswer(id: self.members[token]?.profile.id)
        if let member = self.members[token], member.needsList {
            let tokens = self.channels[member.key]?.tokens ?? []
            answer.members = tokens.compactMap { self.members[$0]?.profile }
        }
        self.members[token]?.needsList = false
        self.members[token]?.waiter = nil
        self.members[token]?.expires = now + Self.gracePeriod
        var cost = 0
        while cost < RelayMessage.batchBytes, let message = self.pop(for: token) {
            answer.messages.append(message)
            cost += message.costBytes
        }
        return answer
    }

    private mutating func pop(for token: UInt64) -> RelayMessage? {
        guard let number = self.members[token]?.queue.popFirst(),
            let member = self.members[token], let stored = self.messages[number]
        else { return nil }
        let cost = stored.message.costBytes
        // An `ArraySlice` keeps the storage of the elements that it has dropped.
        if member.queue.isEmpty { self.members[token]?.queue = [] }
        self.members[token]?.queuedBytes -= cost
        let rest = self.tenantBytes[member.tenant.name, default: 0] - cost
        self.tenantBytes[member.tenant.name] = rest == 0 ? nil : rest
        self.messages[number]?.readers -= 1
        if stored.readers == 1 {
            self.messages[number] = nil
            self.channels[member.key]?.sizeBytes -= cost
            self.sizeBytes -= cost
        }
        return stored.message
    }
}
