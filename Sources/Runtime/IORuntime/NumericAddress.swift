import CLinux
import Glibc
import Primitives

/// An IPv4 or IPv6 socket address in the kernel's representation.
struct NumericAddress: Sendable {
    /// The maximum number of addresses tried for a host name.
    private static let addressesPerName = 8

    private let packed: holdfast_address

    init(_ packed: holdfast_address) { self.packed = packed }

    /// Returns `nil` if the host is not an IP address.
    init?(_ address: SocketAddress) {
        guard case .success(let found) = Self.resolve(address, numeric: true) else { return nil }
        guard let first = found.first else { return nil }
        self = first
    }

    /// Resolves a host name, which may block for many seconds. The result is empty on failure.
    static func resolveBlocking(_ address: SocketAddress) -> [NumericAddress] {
        switch Self.resolve(address, numeric: false) {
        case .success(let found): found
        case .failure: []
        }
    }

    private struct ResolverError: Error {}

    private static func resolve(
        _ address: SocketAddress, numeric: Bool
    ) -> Result<[NumericAddress], ResolverError> {
        withUnsafeTemporaryAllocation(
            of: holdfast_address.self, capacity: Self.addressesPerName
        ) { found in
            guard let space = found.baseAddress else { return .failure(ResolverError()) }
            let count = holdfast_resolve(
                address.host, address.port, numeric, space, Int32(found.count))
            guard count >= 0 else { return .failure(ResolverError()) }
            return .success(found.prefix(Int(count)).map(NumericAddress.init))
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
final class NameLookup: TimerTarget, @unchecked Sendable {
    var timerPosition = TimerHeap.unarmed
    private var waiter: UnsafeContinuation<[NumericAddress]?, Never>?

    private init() {}

    /// Resolves `name` on a thread of `pool`. Must be called on `loop`.
    static func addresses(
        of name: SocketAddress, on loop: EpollLoop, pool: BlockingPool, deadline: Instant
    ) async throws(StreamError) -> [NumericAddress] {
        let lookup = NameLookup()
        let found = await withUnsafeContinuation { waiter in
            lookup.waiter = waiter
            loop.schedule(deadline, lookup)
            pool.submit {
                // While DNS is down, redials arrive faster than lookups time out. The timer has
                // ended this one, and running it would let the queue grow without bound.
                guard holdfast_monotonic_time() < deadline.nanoseconds else { return }
                let found = NumericAddress.resolveBlocking(name)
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

    func timerExpired(at now: Instant) { self.end(nil) }

    private func end(_ found: [NumericAddress]?) {
        let waiter = self.waiter
        self.waiter = nil
        waiter?.resume(returning: found)
    }
}

extension SocketAddress {
    /// Whether the host is an IP address, and needs no DNS lookup.
    package var isNumeric: Bool { NumericAddress(self) != nil }
}
