import IORuntime
import Primitives

/// The memory that one request has reserved, if it is of a kind that buffers a large body.
///
/// A request reserves memory for its body while reading it, and for its work once the body is
/// complete. The two come from separate budgets, so that requests that wait while holding memory
/// can't deadlock. Methods throw `OverloadError` if the tenant gets no memory in time.
package final class RequestMemory {
    /// The budgets that all requests of an edge share.
    struct Budgets: Sendable {
        /// Enough for the largest request.
        private static let reserveBytes = 48 << 20

        let bodies: FairBudget
        fileprivate let work: FairBudget

        init(eachBytes: Int) {
            let reserve = min(Self.reserveBytes, eachBytes / 2)
            let capacity = eachBytes - reserve
            self.bodies = FairBudget(.requestMemory, capacity: capacity, reserve: reserve)
            self.work = FairBudget(.requestMemory, capacity: capacity, reserve: reserve)
        }
    }

    /// What any request may buffer. A body that is short, or only announced, reserves nothing.
    private static let freeBytes = 64 << 10
    /// How much a JSON document can grow when it is parsed, as a path of one-letter names does.
    private static let parsedBytesPerByte = 64
    /// The limits on values and names bound that growth.
    private static let maxParsingOverheadBytes = 16 << 20
    private static let timeout: Duration = .seconds(5)
    /// How long a sender may keep more than its share from others. They wait longer than this.
    private static let gracePeriod: Duration = .seconds(2)

    private let budgets: Budgets
    private let loop: any EventLoop
    private var reservations: [(budget: FairBudget, ticket: FairBudget.Ticket)] = []
    private var bodyBytes = 0
    private var bodyReserved: Instant?

    package init(_ objects: ObjectAccess, on loop: any EventLoop) {
        self.budgets = objects.bodies.requestBudgets
        self.loop = loop
    }

    /// Reads a whole body, or stops as soon as it has more than `maxBytes`.
    ///
    /// - Parameter decoderBytes: The memory that the source needs.
    package func collect(
        _ source: any BodySource, maxBytes: Int, decoderBytes: Int = 0
    ) async throws -> [UInt8] {
        var bytes: [UInt8] = []
        while bytes.count <= maxBytes {
            let next = try await source.next(upTo: Self.freeBytes)
            if next.isEmpty { break }
            if bytes.count + next.count > Self.freeBytes {
                try await self.hold(bodyBytes: maxBytes + decoderBytes)
                bytes.reserveCapacity(maxBytes)
            }
            bytes += next
        }
        return bytes
    }

    /// Raises the body's memory to this size. Call it after each read, because it also refuses a
    /// slow sender whose tenant keeps others waiting.
    package func hold(bodyBytes: Int) async throws {
        if bodyBytes > self.bodyBytes {
            try await self.reserve(bodyBytes - self.bodyBytes, from: self.budgets.bodies)
            (self.bodyBytes, self.bodyReserved) = (bodyBytes, self.loop.now)
        } else if let bodyReserved, self.loop.now - bodyReserved > Self.gracePeriod,
            self.budgets.bodies.isOverShare(TenantContext.current.tenant)
        {
            throw OverloadError(.requestMemory)
        }
    }

    /// Waits for the memory to parse a JSON document and act on it. A request calls it once.
    ///
    /// - Parameter bufferBytes: What the operation needs besides the parsed document.
    package func reserve(forDocumentOf sizeBytes: Int, bufferBytes: Int = 0) async throws {
        let overhead = min(Self.parsedBytesPerByte * sizeBytes, Self.maxParsingOverheadBytes)
        try await self.reserve(sizeBytes + overhead + bufferBytes, from: self.budgets.work)
    }

    private func reserve(_ sizeBytes: Int, from budget: FairBudget) async throws {
        let deadline = self.loop.now + Self.timeout
        guard let ticket = await budget.take(sizeBytes, on: self.loop, by: deadline) else {
            throw OverloadError(.requestMemory)
        }
        self.reservations.append((budget, ticket))
    }

    /// Returns all memory, when the request has ended.
    package func release() {
        while let (budget, ticket) = self.reservations.popLast() { budget.release(ticket) }
    }
}
