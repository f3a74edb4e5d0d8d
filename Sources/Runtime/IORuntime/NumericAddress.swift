import CLinux
import Glibc
import Primitives

/// An IPv4 or IPv6 socket address in the kernel's representation.
package struct NumericAddress: Sendable {
    /// The maximum number of addresses tried for a host name.
    private static let addressesPerName = 8

    private let packed: holdfast_address

    init(_ packed: holdfast_address) { self.packed = packed }

    /// Returns `nil` if the host is not an IP address.
    init?(_ address: SocketAddress) {
        guard let first = Self.resolve(address, numeric: true).first else { return nil }
        self = first
    }

    /// Resolves a host, which may block for many seconds unless it must be `numeric`. The result is
    /// empty on failure.
    package static func resolve(_ address: SocketAddress, numeric: Bool) -> [NumericAddress] {
        withUnsafeTemporaryAllocation(
            of: holdfast_address.self, capacity: Self.addressesPerName
        ) { found in
            guard let space = found.baseAddress else { return [] }
            let count = holdfast_resolve(
                address.host, address.port, numeric, space, Int32(found.count))
            return found.prefix(max(0, Int(count))).map(NumericAddress.init)
        }
    }

    func withPacked<Value>(_ body: (UnsafePointer<holdfast_address>) -> Value) -> Value {
        withUnsafePointer(to: self.packed, body)
    }

    var text: SocketAddress {
        withUnsafeTemporaryAllocation(of: CChar.self, capacity: 64) { host in
            var port: UInt16 = 0
            guard let space = host.baseAddress,
                self.withPacked({ holdfast_address_text($0, space, host.count, &port) }) == 0
            else { return SocketAddress(host: "unknown", port: 0) }
            return SocketAddress(host: String(cString: space), port: port)
        }
    }
}

/// A DNS lookup with a deadline that does not depend on the resolver. `@unchecked Sendable`: it is
/// used only on its loop's thread.
package final class NameLookup: TimerTarget, @unchecked Sendable {
    package var timerPosition = TimerHeap.unarmed
    private var waiter: UnsafeContinuation<[NumericAddress]?, Never>?

    /// The running lookups of peers and servers. Users can't take any, so their hanging names can't
    /// cut the node off.
    static let ofPeers = FairBudget(capacity: 128, reserve: 32)
    /// The running lookups for outbound calls, whose names users may choose.
    package static let outbound = FairBudget(capacity: 96, reserve: 32)

    private init() {}

    /// Resolves `name`. Must be called on `loop`.
    ///
    /// Each lookup has its own thread. In a pool, the names of dead peers, whose lookups can block
    /// for many seconds, would keep those of live ones waiting.
    ///
    /// - Parameter budget: Charges the current tenant until the thread ends, which may be long
    ///   after the deadline. A lookup beyond the tenant's share fails.
    package static func addresses(
        of name: SocketAddress, within budget: FairBudget, on loop: EpollLoop, deadline: Instant,
        resolve: @escaping @Sendable (SocketAddress) -> [NumericAddress] = {
            NumericAddress.resolve($0, numeric: false)
        }
    ) async throws(StreamError) -> [NumericAddress] {
        guard let permit = budget.takeNow(1) else {
            throw .system(call: "getaddrinfo", errno: EAGAIN)
        }
        let lookup = NameLookup()
        let found = await withUnsafeContinuation { waiter in
            lookup.waiter = waiter
            loop.schedule(deadline, lookup)
            PosixThread.start(name: "resolver") {
                let found = resolve(name)
                budget.release(permit)
                loop.execute {
                    loop.disarm(lookup)
                    lookup.end(found)
                }
            }
        }
        guard let found else { throw .deadlineExceeded }
        guard !found.isEmpty else { throw .unknownHost(name.host) }
        return found
    }

    package func timerExpired(at now: Instant) { self.end(nil) }

    private func end(_ found: [NumericAddress]?) { self.waiter.take()?.resume(returning: found) }
}

extension SocketAddress {
    /// Whether the host is an IP address, and needs no DNS lookup.
    public var isNumeric: Bool { NumericAddress(self) != nil }
}
