import Primitives
import Synchronization

/// Limits the memory that a node uses for one purpose, such as request bodies. Callers claim bytes
/// under a ticket, and release the whole ticket.
///
/// Claims are granted in full and in FIFO order. A granted ticket can grow if bytes are free and no
/// claim is waiting. It never waits to grow, because tickets that wait while holding bytes could
/// deadlock.
package final class ByteBudget: Sendable {
    /// Identifies a claim. Tickets are never reused.
    package typealias Ticket = UInt64

    private struct Claim {
        let ticket: Ticket
        let sizeBytes: Int
        let grant: @Sendable () -> Void
    }

    private struct State {
        var heldBytes = 0
        var held: [Ticket: Int] = [:]
        var waiting = Fifo<Claim>()
    }

    private let limitBytes: Int
    private let lastTicket = Atomic<UInt64>(0)
    private let state = Mutex(State())

    package init(limitBytes: Int) {
        invariant(limitBytes > 0, "a budget must be positive")
        self.limitBytes = limitBytes
    }

    package func newTicket() -> Ticket {
        self.lastTicket.wrappingAdd(1, ordering: .relaxed).newValue
    }

    package var heldBytes: Int { self.state.withLock { $0.heldBytes } }

    /// Whether any claim is waiting. Holders should then release what they don't need.
    package var hasWaiters: Bool { self.state.withLock { !$0.waiting.isEmpty } }

    /// Calls `grant` once the bytes are available, possibly before returning. A claim larger than
    /// the limit is granted when nothing else is held.
    package func claim(
        _ sizeBytes: Int, as ticket: Ticket, grant: @escaping @Sendable () -> Void
    ) {
        let granted = self.state.withLock { state in
            state.waiting.append(Claim(ticket: ticket, sizeBytes: sizeBytes, grant: grant))
            return Self.grantWhatFits(&state, limitBytes: self.limitBytes)
        }
        for claim in granted { claim.grant() }
    }

    /// Adds bytes to a granted ticket. Returns false if they are unavailable or a claim is waiting.
    package func extend(_ ticket: Ticket, by sizeBytes: Int) -> Bool {
        self.state.withLock { state in
            guard state.waiting.isEmpty, let held = state.held[ticket],
                state.heldBytes + sizeBytes <= self.limitBytes
            else { return false }
            state.heldBytes += sizeBytes
            state.held[ticket] = held + sizeBytes
            return true
        }
    }

    /// Releases a ticket's bytes or cancels its waiting claim. An unknown ticket is ignored.
    package func release(_ ticket: Ticket) {
        let granted = self.state.withLock { state -> [Claim] in
            if let size = state.held.removeValue(forKey: ticket) {
                state.heldBytes -= size
            } else {
                _ = state.waiting.remove { $0.ticket == ticket }
            }
            return Self.grantWhatFits(&state, limitBytes: self.limitBytes)
        }
        for claim in granted { claim.grant() }
    }

    private static func grantWhatFits(_ state: inout State, limitBytes: Int) -> [Claim] {
        var granted: [Claim] = []
        while let claim = state.waiting.popFirst() {
            guard state.heldBytes == 0 || state.heldBytes + claim.sizeBytes <= limitBytes else {
                state.waiting.prepend(claim)
                break
            }
            state.heldBytes += claim.sizeBytes
            state.held[claim.ticket] = claim.sizeBytes
            granted.append(claim)
        }
        return granted
    }
}

extension ByteBudget {
    /// Waits for bytes and returns their ticket, or `nil` on timeout or cancellation.
    ///
    /// - Parameter loop: The caller's loop.
    package func take(
        _ sizeBytes: Int, on loop: any EventLoop, by deadline: Instant
    ) async -> Ticket? {
        let ticket = self.newTicket()
        let grant = OneShot<Ticket>()
        self.claim(sizeBytes, as: ticket) { grant.send(ticket) }
        if let granted = await grant.receive(on: loop, by: deadline) { return granted }
        // The claim may have been granted just after the deadline.
        self.release(ticket)
        return nil
    }
}
