import Catalog
import Gateway
import IORuntime
import Primitives
import Synchronization

/// The memory that one request has reserved, if it is of a kind that buffers a large body.
///
/// A request reserves memory for its body before reading it, and for its work once the body is
/// complete. A slow sender therefore holds only as much as it announced. The two come from separate
/// budgets, so that requests that wait while holding memory can't deadlock.
final class RequestMemory {
    /// The budgets that all requests of an edge share.
    struct Budgets: Sendable {
        fileprivate let bodies: UserBudget
        fileprivate let work: UserBudget

        init(eachBytes: Int) {
            self.bodies = UserBudget(totalBytes: eachBytes)
            self.work = UserBudget(totalBytes: eachBytes)
        }
    }

    /// The largest window of a compressed body. A shorter body uses only its own length of it.
    private static let windowBytes = 8 << 20
    /// How much a JSON document can grow when it is parsed, as a path of one-letter names does.
    private static let parsedBytesPerByte = 64
    /// The limits on values and names bound that growth.
    private static let maxParsingOverheadBytes = 16 << 20
    private static let timeout: Duration = .seconds(5)

    private let budgets: Budgets
    private let exchange: APIExchange
    private var reservations: [UserBudget.Reservation] = []

    init(_ budgets: Budgets, for exchange: APIExchange) {
        self.budgets = budgets
        self.exchange = exchange
    }

    /// Waits for the memory to receive a body. A request calls it once.
    ///
    /// - Throws: 503 if there is none in time.
    func reserve(forBodyOf sizeBytes: Int, by user: UserName) async throws {
        let window = self.exchange.head.hasContentEncoding ? min(sizeBytes, Self.windowBytes) : 0
        try await self.reserve(sizeBytes + window, from: self.budgets.bodies, by: user)
    }

    /// Waits for the memory to parse a JSON document and act on it. A request calls it once.
    ///
    /// - Parameter bufferBytes: What the operation needs besides the parsed document.
    /// - Throws: 503 if there is none in time.
    func reserve(
        forDocumentOf sizeBytes: Int, bufferBytes: Int = 0, by user: UserName
    ) async throws {
        let overhead = min(Self.parsedBytesPerByte * sizeBytes, Self.maxParsingOverheadBytes)
        try await self.reserve(
            sizeBytes + overhead + bufferBytes, from: self.budgets.work, by: user)
    }

    private func reserve(
        _ sizeBytes: Int, from budget: UserBudget, by user: UserName
    ) async throws {
        let loop = self.exchange.loop
        guard
            let reservation = await budget.take(
                sizeBytes, for: user, on: loop, by: loop.now + Self.timeout)
        else { throw Refusal(.overloaded) }
        self.reservations.append(reservation)
    }

    /// Returns all memory, when the request has ended.
    func release() {
        while let reservation = self.reservations.popLast() {
            reservation.budget.release(reservation)
        }
    }
}

/// A memory budget of which each user can hold only a quarter, or enough for the largest request.
private final class UserBudget: Sendable {
    private static let minShareBytes = 48 << 20

    struct Reservation {
        let budget: UserBudget
        let user: UserName
        let share: FairBudget
        var ofShare: FairBudget.Ticket?
        var ofTotal: FairBudget.Ticket?
    }

    private struct Share {
        let budget: FairBudget
        /// The reservations that are held or awaited. The share is dropped with the last one.
        var reservationCount = 0
    }

    private let total: FairBudget
    private let shareBytes: Int
    private let shares = Mutex<[UserName: Share]>([:])

    init(totalBytes: Int) {
        self.total = FairBudget(capacity: totalBytes)
        self.shareBytes = max(totalBytes / 4, Self.minShareBytes)
    }

    /// Waits for bytes, or returns `nil` on timeout or cancellation. A user's excess requests wait
    /// for the share, where they don't delay other users.
    func take(
        _ sizeBytes: Int, for user: UserName, on loop: any EventLoop, by deadline: Instant
    ) async -> Reservation? {
        let share = self.shares.withLock { shares in
            var share = shares[user] ?? Share(budget: FairBudget(capacity: self.shareBytes))
            share.reservationCount += 1
            shares[user] = share
            return share.budget
        }
        var reservation = Reservation(budget: self, user: user, share: share)
        reservation.ofShare = await share.take(sizeBytes, on: loop, by: deadline)
        if reservation.ofShare != nil {
            reservation.ofTotal = await self.total.take(sizeBytes, on: loop, by: deadline)
        }
        if reservation.ofTotal != nil { return reservation }
        self.release(reservation)
        return nil
    }

    func release(_ reservation: Reservation) {
        if let ticket = reservation.ofTotal { self.total.release(ticket) }
        if let ticket = reservation.ofShare { reservation.share.release(ticket) }
        let user = reservation.user
        self.shares.withLock { shares in
            shares[user]?.reservationCount -= 1
            if shares[user]?.reservationCount == 0 { shares[user] = nil }
        }
    }
}
