import IORuntime
import Primitives
import Synchronization

/// Reserves a request's memory for a large page of metadata before the request gets it. Every
/// listing of every API is built from such pages.
///
/// A page's size is known only when it has arrived. If there is no memory for it then, it is
/// dropped and read again later, so that waiting requests hold nothing.
///
/// A page replaces the request's previous one. A list that keeps several uses `PageCollection`.
struct PageReservation {
    /// The decoded page, and a response in which escaping has made six bytes of each.
    fileprivate static let growth = 8

    private let applies: Bool
    private var refusedBytes: Int?

    init(for kind: CallClass, isRepeatable: Bool) {
        self.applies = isRepeatable && kind != .lookups
    }

    mutating func reserveNow(_ sizeBytes: () -> Int) -> Bool {
        guard self.applies else { return true }
        let own = sizeBytes()
        let count = PageCollection.current?.add(own) ?? own
        guard count > RequestMemory.freeBytes / 4, let memory = TenantContext.current.memory,
            memory.reservedBytes(for: .buffers) == 0,
            !memory.reserveNow(Self.growth * count, for: .response)
        else { return true }
        // The page may grow a little in the meantime.
        self.refusedBytes = (Self.growth + 1) * count
        return false
    }

    /// Waits for the memory that the last page lacked. Returns `false` if it lacked none.
    mutating func waitIfRefused(by deadline: Instant) async throws(ClusterError) -> Bool {
        guard let sizeBytes = self.refusedBytes.take(), let memory = TenantContext.current.memory
        else { return false }
        if let collection = PageCollection.current {
            collection.isRefused.store(true, ordering: .relaxed)
            throw .overloaded(.requestMemory)
        }
        // Requests that kept the memory of their previous pages could wait for each other.
        memory.release(.response)
        do throws(OverloadError) {
            try await memory.reserve(sizeBytes, for: .response, by: deadline)
        } catch {
            throw .overloaded(error.resource)
        }
        return true
    }
}

/// Reserves the sum of the pages from which one list is built.
///
/// Looking up 1,000 favorites with paths of 15 KB takes 60 answers of 256 KB. If only the largest
/// were reserved, a dozen requests would fit into 24 MB of the pool, and hold 180 MB. A list can't
/// wait for more halfway either, since it would keep what it has read. So it starts over.
package final class PageCollection: Sendable {
    @TaskLocal fileprivate static var current: PageCollection?
    /// Each attempt waits for so many times what the previous one read, so there are only a few.
    private static let retryFactor = 4

    private let sizeBytes = Atomic(0)
    fileprivate let isRefused = Atomic(false)

    /// Counts a page, and returns the size of all so far.
    fileprivate func add(_ count: Int) -> Int {
        self.sizeBytes.add(count, ordering: .relaxed).newValue
    }

    /// Runs `read`, which may be repeated. Within another collection, it becomes part of that.
    ///
    /// - Throws: The errors of `read`, or `ClusterError.overloaded` if no memory comes in time.
    package static func read<Value>(
        by deadline: Instant, _ read: () async throws -> Value
    ) async throws -> Value {
        guard Self.current == nil, let memory = TenantContext.current.memory else {
            return try await read()
        }
        while true {
            let pages = PageCollection()
            do {
                let value = try await Self.$current.withValue(pages) { try await read() }
                if !pages.isRefused.load(ordering: .relaxed) { return value }
            } catch {
                if !pages.isRefused.load(ordering: .relaxed) { throw error }
            }
            memory.release(.response)
            let sizeBytes = Self.retryFactor * PageReservation.growth * pages.add(0)
            do { try await memory.reserve(sizeBytes, for: .response, by: deadline) } catch {
                throw ClusterError.overloaded(.requestMemory)
            }
        }
    }
}
