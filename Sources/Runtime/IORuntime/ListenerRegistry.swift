import CLinux
import Glibc
import Synchronization

/// The sockets that an environment listens on. Only its own listeners can share a port; for any
/// other, in this process or not, the address is in use.
final class ListenerRegistry: Sendable {
    private struct Socket {
        let number: Int32
        let loop: EpollLoop
        /// Set by the first `accept`.
        var descriptor: Descriptor?
    }

    private let sockets = Mutex<[SocketAddress: [Socket]]>([:])

    /// Binds a socket by calling `bind`, whose argument says whether the address is already shared.
    /// Returns the socket and its address with the actual port.
    func join(
        _ address: SocketAddress, on loop: EpollLoop, bind: (Bool) -> Int32
    ) throws(StreamError) -> (number: Int32, bound: SocketAddress) {
        try self.sockets.withLock { sockets throws(StreamError) in
            let number = bind(address.port != 0 && sockets[address] != nil)
            if number == -EACCES { throw .privilegedPort(address) }
            if number == -EADDRNOTAVAIL { throw .notLocal(address) }
            guard number >= 0 else {
                throw StreamError(call: "listen", errno: -number, peer: address)
            }
            var packed = holdfast_address()
            let result = holdfast_local_address(number, &packed)
            guard result == 0 else {
                Glibc.close(number)
                throw .system(call: "getsockname", errno: -result)
            }
            let bound = NumericAddress(packed).text
            sockets[bound, default: []].append(Socket(number: number, loop: loop))
            return (number, bound)
        }
    }

    func note(_ descriptor: Descriptor, at address: SocketAddress) {
        self.sockets.withLock { sockets in
            let index = sockets[address]?.firstIndex { $0.number == descriptor.number }
            if let index { sockets[address]?[index].descriptor = descriptor }
        }
    }

    /// Forgets a socket. Call it before closing that, because other loops may accept from it.
    func leave(_ number: Int32, at address: SocketAddress) {
        self.sockets.withLock { sockets in
            sockets[address]?.removeAll { $0.number == number }
            if sockets[address]?.isEmpty == true { sockets[address] = nil }
        }
    }

    /// Accepts a connection that the kernel has assigned to a stalled loop.
    ///
    /// - Returns: The socket, or the negated `errno`.
    func acceptForStalledLoop(at address: SocketAddress, peer: inout holdfast_address) -> Int32 {
        self.sockets.withLock { sockets in
            for socket in sockets[address] ?? [] where socket.loop.isStalled {
                let number = holdfast_accept(socket.number, &peer)
                if number != -EAGAIN { return number }
            }
            return -EAGAIN
        }
    }

    /// Wakes one listener on a running loop for each address that has one on a stalled loop.
    ///
    /// The kernel keeps assigning connections to a stalled loop's socket, and only that loop is
    /// notified. The woken listener finds its own queue empty, and calls `acceptForStalledLoop`.
    func wakeStandIns() {
        for sockets in self.sockets.withLock({ $0 }).values {
            guard sockets.contains(where: \.loop.isStalled),
                let standIn = sockets.first(where: { !$0.loop.isStalled })?.descriptor
            else { continue }
            standIn.loop.execute { standIn.becameReady(HOLDFAST_READABLE) }
        }
    }
}
