import Primitives
import Synchronization

/// The memory that a connection or HTTP/2 stream has reserved for its current request.
///
/// The HTTP server owns it and releases it when the responder has returned, so what a request has
/// parsed stays reserved while its response stalls. See ops/design/memory.md.
///
/// Memory is *rationed* while the process is over its limit or runs too many requests; see
/// `MemoryPools.isRationed`. To *give way* is to be evicted, so that others get the memory. A
/// *division* is a part of a tenant with an equal part of its share; see `Tenant`.
public final class RequestMemory: Sendable {
    /// What memory is reserved for. A request waits for its body, its work and its response in that
    /// order, and each has its own pool, so that waiting requests can't deadlock.
    public enum Use: Sendable {
        /// The frames of the responder's task, before all else, and only while memory is rationed.
        case task
        /// A body that is read whole.
        case body
        /// The parsed form of that body.
        case document
        /// All that a long operation keeps, such as an archive, including its pages of metadata.
        case buffers
        /// A page of metadata or a block, and the response that is built from it.
        case response
        /// A large request head.
        case head
        /// Bytes that wait for the client, and that no other reservation covers.
        case backlog
        /// The window of a compressed body.
        case decoder
        /// Large pieces of a streamed body.
        case pieces
        /// HTTP/2's buffers, which outlive the responder.
        case unreadFrames, receiveWindow, unsentFrames

        fileprivate var endsWithResponder: Bool {
            self != .unreadFrames && self != .receiveWindow && self != .unsentFrames
        }
    }

    private struct Reservation {
        let use: Use
        let permit: FairBudget.Permit
        let tenant: Tenant
        let sizeBytes: Int
    }

    /// What needs no reservation, because the limit on connections bounds it.
    public static let freeBytes = 40 << 10
    /// How much a JSON document can grow when it is parsed, as a path of one-letter names does.
    public static let jsonGrowth = 64
    public static let xmlGrowth = 16
    /// The limits on values and names bound that growth.
    private static let maxParsingOverheadBytes = 16 << 20
    /// A task keeps the frames of its deepest call: 80 KiB for a download, and more in WebDAV.
    private static let taskBytes = 128 << 10
    /// Longer than it takes to evict a stalled holder.
    private static let timeout: Duration = .seconds(5)

    private let pools: MemoryPools
    private let loop: any EventLoop
    private let reservations = Mutex<[Reservation]>([])
    /// Spares small requests the lock.
    private let hasReservations = Atomic(false)
    private let hasTask = Atomic(false)

    public init(_ pools: MemoryPools, on loop: any EventLoop) {
        (self.pools, self.loop) = (pools, loop)
    }

    deinit { self.releaseAll() }

    public var isEmpty: Bool { !self.hasReservations.load(ordering: .relaxed) }

    /// Returns the most that one request can reserve for a use.
    public func maxBytes(for use: Use) -> Int { self.pools[use].capacity }

    public func reservedBytes(for use: Use) -> Int { self.reservedBytes { $0 == use } }

    private func reservedBytes(where matches: (Use) -> Bool) -> Int {
        guard !self.isEmpty else { return 0 }
        return self.reservations.withLock {
            $0.reduce(0) { $0 + (matches($1.use) ? $1.sizeBytes : 0) }
        }
    }

    // MARK: Reserving

    /// Raises the reservation for a use to a total, or returns `false` if that would have to wait.
    public func reserveNow(
        _ sizeBytes: Int, for use: Use, as context: @autoclosure () -> TenantContext = .current
    ) -> Bool {
        let missing = self.missingBytes(of: sizeBytes, for: use)
        guard missing > 0 else { return true }
        let context = context()
        guard let permit = self.pools[use].takeNow(missing, for: context) else { return false }
        self.add(Reservation(use: use, permit: permit, tenant: context.tenant, sizeBytes: missing))
        return true
    }

    /// Raises the reservation for a use to a total, when it is the current tenant's turn.
    ///
    /// - Throws: `OverloadError` at the deadline, by default after five seconds.
    public func reserve(
        _ sizeBytes: Int, for use: Use, by deadline: Instant? = nil
    ) async throws(OverloadError) {
        let missing = self.missingBytes(of: sizeBytes, for: use)
        guard missing > 0 else { return }
        let (tenant, end) = (TenantContext.current.tenant, deadline ?? self.loop.now + Self.timeout)
        guard let permit = await self.pools[use].take(missing, on: self.loop, by: end) else {
            throw OverloadError(.requestMemory)
        }
        self.add(Reservation(use: use, permit: permit, tenant: tenant, sizeBytes: missing))
    }

    /// Waits until it is a tenant's turn to begin a request, or memory is no longer rationed.
    ///
    /// - Returns: `false` at the deadline, or if the client has left.
    public func reserveTask(
        as owner: TenantContext, for stream: any ByteStream, by deadline: Instant
    ) async -> Bool {
        // Each connection is a division, so it doesn't queue behind the streams of another.
        let tenant = Tenant(path: owner.tenant.path + ["\(stream.remoteAddress.port)"])
        let context = TenantContext(
            tenant, meter: owner.meter,
            isAbandoned: { !self.pools.isRationed || stream.hasPeerClosed })
        while self.pools.isRationed {
            if Task.isCancelled || stream.hasPeerClosed || self.loop.now >= deadline {
                return false
            }
            let size = Self.taskBytes
            guard
                let permit = await self.pools[.task].take(
                    size, for: context, on: self.loop, by: deadline)
            else { continue }
            self.add(Reservation(use: .task, permit: permit, tenant: tenant, sizeBytes: size))
            break
        }
        return true
    }

    /// Counts the request as running, until `endRequest`.
    public func beginRequest() {
        self.hasTask.store(true, ordering: .relaxed)
        self.pools.taskCount.add(1, ordering: .relaxed)
    }

    /// Waits for the memory to parse a document and act on it.
    ///
    /// - Parameter bufferBytes: What the operation needs besides the parsed document.
    public func reserve(
        forDocumentOf sizeBytes: Int, growth: Int = RequestMemory.jsonGrowth, bufferBytes: Int = 0
    ) async throws(OverloadError) {
        let total = sizeBytes + min(growth * sizeBytes, Self.maxParsingOverheadBytes) + bufferBytes
        guard total > Self.freeBytes else { return }
        if bufferBytes > 0 { return try await self.reserve(total, for: .buffers) }
        // As a division of their own, documents get some reserve beside their tenant's archives.
        let (own, size) = (TenantContext.current, min(total, self.maxBytes(for: .document)))
        let tenant = Tenant(path: own.tenant.path + ["(documents)"])
        let permit = await self.pools[.document].take(
            size, for: TenantContext(tenant, meter: own.meter, isAbandoned: own.isAbandoned),
            on: self.loop, by: self.loop.now + Self.timeout)
        guard let permit else { throw OverloadError(.requestMemory) }
        self.add(Reservation(use: .document, permit: permit, tenant: own.tenant, sizeBytes: size))
    }

    /// Accounts for bytes that are about to wait for the client. They exist already, so if this
    /// returns `false`, the connection must end.
    public func coverBacklog(of sizeBytes: Int, as context: @autoclosure () -> TenantContext)
        -> Bool
    {
        guard sizeBytes > Self.freeBytes else { return true }
        let rest =
            sizeBytes
            - self.reservedBytes {
                [.document, .buffers, .response, .pieces, .unsentFrames].contains($0)
            }
        // Whole steps, so that a backlog that grows byte by byte needs few reservations.
        let steps = (rest - 1) / Self.freeBytes
        return self.reserveNow(steps * Self.freeBytes, for: .backlog, as: context())
    }

    /// On a small node, an estimate may exceed the pool. The request then gets all of a share.
    private func missingBytes(of sizeBytes: Int, for use: Use) -> Int {
        min(sizeBytes, self.maxBytes(for: use)) - self.reservedBytes(for: use)
    }

    private func add(_ reservation: Reservation) {
        self.reservations.withLock {
            $0.append(reservation)
            self.hasReservations.store(true, ordering: .relaxed)
        }
    }

    // MARK: Releasing

    public func release(_ use: Use) { self.release { $0 == use } }

    /// Releases what the responder has reserved.
    public func endRequest() {
        self.endTask()
        self.release { $0.endsWithResponder }
    }

    /// Stops counting the request. A WebSocket never gives way, so it counts only as a connection.
    public func endTask() {
        guard self.hasTask.exchange(false, ordering: .relaxed) else { return }
        self.pools.taskCount.subtract(1, ordering: .relaxed)
        self.release(.task)
    }

    public func releaseAll() { self.release { _ in true } }

    private func release(where matches: (Use) -> Bool) {
        guard !self.isEmpty else { return }
        let released = self.reservations.withLock { all in
            let released = all.filter { matches($0.use) }
            all.removeAll { matches($0.use) }
            self.hasReservations.store(!all.isEmpty, ordering: .relaxed)
            return released
        }
        for reservation in released { self.pools[reservation.use].release(reservation.permit) }
    }

    /// Whether `mustGiveWay` can be true.
    public var isEvictable: Bool { !self.isEmpty || self.pools.isRationed }

    /// Returns whether a request that has been waiting for its client must give way to others.
    ///
    /// - Parameter isStalled: Whether the client is below the minimum rate, and not merely slow.
    public func mustGiveWay(isStalled: Bool) -> Bool {
        if isStalled, self.pools.isRationed { return true }
        guard !self.isEmpty else { return false }
        return self.reservations.withLock { $0 }.contains { reservation in
            let (pool, tenant) = (self.pools[reservation.use], reservation.tenant)
            // Nobody waits for this pool, so how full it is must tell whether others need it.
            if pool === self.pools.connections {
                return (isStalled || reservation.use == .head) && pool.isCrowded(by: tenant)
            }
            // A stalled request gives way even to its own tenant's waiting requests. One that is
            // merely slow gives way only to other tenants or divisions.
            if isStalled { return pool.blocks(tenant, includingItself: true) }
            if reservation.use == .task { return pool.blocks(tenant) }
            // A download may rightly take hours, unless it keeps others from the reserve.
            return pool.isOverShare(tenant)
                && (reservation.use == .body || pool.held(by: tenant) > pool.capacity
                    || pool.held > pool.capacity / 2 * 3)
        }
    }
}
