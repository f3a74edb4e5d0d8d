import IORuntime
import Primitives

/// The kernel's state of one endpoint of a TCP connection.
///
/// `@unchecked Sendable`: confined to the simulator's thread; see `Simulator`.
final class StreamEnd: @unchecked Sendable {
    private enum State: Equatable {
        case open
        /// The peer reset the connection.
        case reset
        /// This side closed the stream, or its process died.
        case closed
        /// The machine lost power, and with it the connection's state.
        case vanished
    }

    let remoteAddress: SocketAddress
    let process: SimulatedEnvironment

    var loop: SimulatedLoop
    private unowned let network: SimulatedNetwork
    private let incoming: SimulatedPipe
    private let outgoing: SimulatedPipe
    private var state = State.open
    private var received = ReceivedBytes()
    private var hasPeerEnded = false
    private var hasFinishedWriting = false
    private var waiters: [Transfer: Waiter] = [:]

    enum Transfer { case read, write }

    private struct Waiter {
        let continuation: UnsafeContinuation<StreamError?, Never>
        /// The deadline's timer, or `nil` if there is no deadline.
        let timer: TimerQueue.TimerID?
    }

    init(
        _ network: SimulatedNetwork, _ end: SimulatedConnection.End, remoteAddress: SocketAddress,
        incoming: SimulatedPipe, outgoing: SimulatedPipe
    ) {
        self.network = network
        self.process = end.process
        self.loop = end.loop
        self.remoteAddress = remoteAddress
        self.incoming = incoming
        self.outgoing = outgoing
        incoming.deliver = { [weak self] in self?.arrived($0) }
        outgoing.onSpaceAvailable = { [weak self] in self?.wake(.write) }
    }

    func readNow(into buffer: UnsafeMutableRawBufferPointer) throws(StreamError) -> Int? {
        self.network.simulator.confine()
        invariant(!buffer.isEmpty, "the read buffer is not empty")
        if self.state == .closed { throw .closed }
        if !self.received.isEmpty {
            let wanted = min(buffer.count, self.received.count)
            let count = self.network.transferSize(of: wanted)
            self.received.move(count, into: buffer)
            self.incoming.confirm(count)
            return count
        }
        if self.state == .reset { throw .reset }
        return self.hasPeerEnded ? 0 : nil
    }

    func writeNow(_ buffers: [UnsafeRawBufferPointer]) throws(StreamError) -> Int {
        self.network.simulator.confine()
        switch self.state {
        case .open: break
        case .reset: throw .reset
        case .closed, .vanished: throw .closed
        }
        // EPIPE, which is reported as a reset.
        if self.hasFinishedWriting { throw .reset }
        let offered = buffers.reduce(0) { $0 + $1.count }
        let available = min(offered, self.outgoing.availableBytes)
        guard available > 0 else { return 0 }
        let receiver = self.outgoing.path.to
        guard self.process.node.survives(.messageSent, to: receiver) else { throw .closed }
        let count = self.network.transferSize(of: available)
        var bytes: [UInt8] = []
        bytes.reserveCapacity(count)
        for buffer in buffers where bytes.count < count {
            bytes.append(contentsOf: buffer.prefix(count - bytes.count))
        }
        self.outgoing.send(.bytes(bytes))
        return count
    }

    func finishWriting() {
        self.network.simulator.confine()
        guard self.state == .open, !self.hasFinishedWriting else { return }
        self.hasFinishedWriting = true
        self.outgoing.send(.end)
    }

    /// Closes as Linux does: with an RST if there are unread bytes, and otherwise with a FIN.
    func close() {
        self.network.simulator.confine()
        guard self.state != .closed else { return }
        if self.state == .open {
            if !self.received.isEmpty {
                self.outgoing.sendReset()
            } else if !self.hasFinishedWriting {
                self.outgoing.send(.end)
            }
        }
        self.enter(.closed)
    }
}

extension StreamEnd {
    /// Whether the endpoint is closed or reset.
    var isGone: Bool { self.state != .open }
    var hasPeerClosed: Bool { self.hasPeerEnded || self.state == .reset }

    /// Closes the endpoint when its stream is released, unless that happens on another thread.
    func dropped() {
        if self.network.simulator.isConfined { self.close() }
    }

    /// Closes the connection with a reset.
    func abort() {
        guard self.state == .open else { return }
        self.outgoing.sendReset()
        self.enter(.closed)
    }

    /// Drops the endpoint and its outgoing segments after a power cut.
    func vanish() {
        self.outgoing.clear()
        self.enter(.vanished)
    }

    /// Sends a TCP keepalive probe after the idle time that `holdfast_connect` sets. Only a peer
    /// that has lost the connection needs one, so that is the only time that this is called.
    func scheduleKeepalive() {
        guard self.state == .open else { return }
        self.network.simulator.schedule(after: .seconds(60), for: self.process) { [weak self] in
            if let self, self.state == .open { self.outgoing.send(.bytes([])) }
        }
    }

    /// Handles a reset from the peer or from the network.
    func resetArrived() {
        guard self.state == .open else { return }
        self.outgoing.clear()
        self.enter(.reset)
    }

    private func enter(_ state: State) {
        self.state = state
        if state != .reset {
            self.incoming.confirm(self.received.count)
            self.received = ReceivedBytes()
        }
        let error: StreamError? = state == .closed ? .closed : nil
        self.wake(.read, error)
        self.wake(.write, error)
    }

    private func arrived(_ segment: SimulatedPipe.Segment) {
        // If the machine crashes at this step, this segment and later ones find a closed socket.
        if case .bytes = segment, self.state == .open {
            _ = self.process.node.survives(.messageArrived)
        }
        self.network.simulator.trace.fold(UInt64(self.incoming.path.to) + 1)
        switch (segment, self.state) {
        case (.bytes(let bytes), .open):
            self.network.simulator.trace.fold(UInt64(bytes.count))
            self.received.append(bytes)
            self.wake(.read)
        case (.bytes(let bytes), .closed), (.bytes(let bytes), .vanished):
            // The connection no longer exists, so the kernel replies with a reset.
            self.incoming.confirm(bytes.count)
            self.outgoing.sendReset()
        case (.bytes(let bytes), .reset):
            self.incoming.confirm(bytes.count)
        case (.end, .open):
            self.hasPeerEnded = true
            self.wake(.read)
        case (.end, .vanished):
            self.outgoing.sendReset()
        case (.end, .closed), (.end, .reset):
            break
        case (.reset, _):
            self.resetArrived()
        }
    }

    /// Waits until a read or a write would make progress or fail.
    func wait(to transfer: Transfer, by deadline: Instant) async throws(StreamError) {
        let simulator = self.network.simulator
        simulator.confine()
        let error = await withUnsafeContinuation {
            (continuation: UnsafeContinuation<StreamError?, Never>) in
            // Check the state only here, since other jobs may run before the task suspends.
            if self.state == .closed { return continuation.resume(returning: .closed) }
            let isReady =
                switch transfer {
                case .read: self.hasPeerEnded || !self.received.isEmpty
                case .write: self.hasFinishedWriting || self.outgoing.availableBytes > 0
                }
            if self.state != .open || isReady { return continuation.resume(returning: nil) }
            invariant(self.waiters[transfer] == nil, "at most one task waits to \(transfer)")
            let due = self.process.time(ofReading: deadline)
            let expire = { self.wake(transfer, .deadlineExceeded) }
            let timer =
                due < Simulator.never ? simulator.schedule(at: due, for: self.process, expire) : nil
            self.waiters[transfer] = Waiter(continuation: continuation, timer: timer)
        }
        if let error { throw error }
    }

    private func wake(_ transfer: Transfer, _ error: StreamError? = nil) {
        guard let waiter = self.waiters.removeValue(forKey: transfer) else { return }
        if let timer = waiter.timer { self.network.simulator.cancel(timer) }
        waiter.continuation.resume(returning: error)
    }
}

/// A FIFO buffer of received bytes.
private struct ReceivedBytes {
    private var bytes: [UInt8] = []
    private var head = 0

    var count: Int { self.bytes.count - self.head }
    var isEmpty: Bool { self.count == 0 }

    mutating func append(_ more: [UInt8]) {
        if self.isEmpty {
            self.bytes = more
            self.head = 0
        } else {
            self.bytes.append(contentsOf: more)
        }
    }

    /// Moves out the oldest `count` bytes, and compacts the buffer once over half is consumed.
    mutating func move(_ count: Int, into buffer: UnsafeMutableRawBufferPointer) {
        buffer.copyBytes(from: self.bytes[self.head..<self.head + count])
        self.head += count
        if self.head > self.bytes.count / 2 {
            self.bytes.removeFirst(self.head)
            self.head = 0
        }
    }
}
