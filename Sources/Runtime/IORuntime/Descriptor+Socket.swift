import CLinux
import Glibc
import Primitives

extension Descriptor {
    /// Implements `ByteStream.readNow` with recv(2).
    func receive(
        into buffer: UnsafeMutableRawBufferPointer, from peer: SocketAddress
    ) throws(StreamError) -> Int? {
        invariant(buffer.count > 0, "a read buffer must not be empty")
        guard try self.mayTry(.reading) else { return nil }
        while true {
            let count = recv(self.number, buffer.baseAddress, buffer.count, 0)
            if count > 0 {
                self.tried(.reading, moved: count, wanted: buffer.count)
                return count
            }
            if count == 0 {
                // Report an earlier failure only after the data before it has been read.
                if let failure = self.failure { throw failure }
                return 0
            }
            switch errno {
            case EINTR: continue
            case EAGAIN:
                self.wouldBlock(.reading)
                return nil
            case let error: throw self.recordFailure(call: "recv", error, peer)
            }
        }
    }

    /// Implements `ByteStream.writeNow` with sendmsg(2). `total` is the size of all buffers.
    func send(
        _ buffers: UnsafeBufferPointer<iovec>, total: Int, to peer: SocketAddress
    ) throws(StreamError) -> Int {
        guard try self.mayTry(.writing) else { return 0 }
        if let failure = self.failure { throw failure }
        guard total > 0, let first = buffers.baseAddress else { return 0 }
        while true {
            let count = holdfast_send(self.number, first, Int32(buffers.count))
            if count >= 0 {
                self.tried(.writing, moved: count, wanted: total)
                return count
            }
            switch Int32(-count) {
            case EINTR: continue
            case EAGAIN:
                self.wouldBlock(.writing)
                return 0
            case let error: throw self.recordFailure(call: "sendmsg", error, peer)
            }
        }
    }

    /// Implements `ByteStream.acknowledge`. The kernel resets TCP_QUICKACK by itself.
    func acknowledge() {
        guard self.number >= 0 else { return }
        var one: Int32 = 1
        // Errors don't matter: a broken stream needs no ACK.
        _ = setsockopt(
            self.number, Int32(IPPROTO_TCP), TCP_QUICKACK, &one, socklen_t(MemoryLayout<Int32>.size)
        )
    }

    func finishWriting() {
        self.loop.execute {
            guard self.number >= 0 else { return }
            // ENOTCONN means that the peer has already reset the stream, which reads report.
            _ = shutdown(self.number, Int32(SHUT_WR))
        }
    }

    private func recordFailure(call: String, _ error: Int32, _ peer: SocketAddress) -> StreamError {
        var failure = StreamError(call: call, errno: error, peer: peer)
        // The connection has timed out. Callers take `.unreachable` to mean that nothing was sent.
        if case .unreachable = failure { failure = .reset }
        self.failure = failure
        return failure
    }
}

extension StreamError {
    /// Classifies the errno of a socket call.
    init(call: String, errno error: Int32, peer: SocketAddress) {
        switch error {
        case ECONNREFUSED: self = .refused(peer)
        case ECONNRESET, EPIPE, ECONNABORTED: self = .reset
        case ETIMEDOUT, EHOSTUNREACH, ENETUNREACH, EHOSTDOWN, ENETDOWN:
            self = .unreachable(peer, errno: error)
        case EADDRINUSE: self = .addressInUse(peer)
        default: self = .system(call: call, errno: error)
        }
    }
}
