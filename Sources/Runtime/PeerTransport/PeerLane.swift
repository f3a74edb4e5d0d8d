import Cryptography
import IORuntime
import Primitives
import Synchronization
import Telemetry
import Wire

/// The client side of one lane to one peer. It performs the effects of its `CallClient`, and keeps
/// the connection open after its first use. In a large cluster, it closes an unused one.
///
/// Callers may be on any loop, so the state machine is guarded by a lock that is never held across
/// a wait. The connection runs on the context's loop.
///
/// A *lane* is one connection to a peer. Control and bulk traffic have separate ones, so that a
/// small message doesn't queue behind large bodies.
final class PeerLane: Sendable {
    let node: NodeID
    let lane: Lane
    /// The number of this lane among the bulk lanes to its peer.
    let index: UInt8
    private let context: PeerContext
    private let budget: FairBudget
    private let timer: DeadlineTimer
    private let events: @Sendable (PeerEvent) -> Void
    /// Returns whether the process that answered a dial is the accepted one, and not a twin.
    private let mayCall: @Sendable (_ process: UInt64) -> Bool
    private let lines: PeerLine.Latest
    /// Passes this lane's progress to all lanes to the peer, since they share a network path.
    private let report: @Sendable (MovedBytes) -> Void
    let closesWhenUnused = Atomic(false)
    private let lastCall = Atomic<UInt64>(0)
    private let end: Mutex<CallClient>
    private let dialing: Mutex<Dialing>

    private struct Dialing {
        var address: SocketAddress
        /// The IP address from which the peer is connected to this node.
        var origin: String?
        var task: SpawnedTask?
        var pause: SpawnedTask?
        var channel: (any SecureChannel)?
        /// The process that answered the last dial.
        var process: UInt64?
        var hasFailed = false
        var isClosed = false
    }

    init(
        node: NodeID, lane: Lane, index: UInt8, address: SocketAddress, context: PeerContext,
        budget: FairBudget, lines: PeerLine.Latest, events: @escaping @Sendable (PeerEvent) -> Void,
        report: @escaping @Sendable (MovedBytes) -> Void,
        mayCall: @escaping @Sendable (_ process: UInt64) -> Bool
    ) {
        self.mayCall = mayCall
        self.lines = lines
        self.report = report
        self.node = node
        self.lane = lane
        self.index = index
        self.context = context
        self.budget = budget
        self.timer = DeadlineTimer(loop: context.loop)
        self.events = events
        self.end = Mutex(CallClient(node: node, limits: context.limits))
        self.dialing = Mutex(Dialing(address: address))
    }

    var callsInFlight: Int { self.end.withLock { $0.callsInFlight } }

    /// The number of calls in flight, or `nil` if the lane is not connected.
    var load: Int? { self.end.withLock { $0.phase == .up ? $0.callsInFlight : nil } }

    func open() { self.change { $0.open(into: &$1) } }

    /// Whether the lane is connected, or `nil` while it is unused or dials for the first time.
    var isConnected: Bool? {
        self.dialing.withLock { $0.channel != nil ? true : $0.hasFailed ? false : nil }
    }

    func call(_ request: PeerRequest, format: PartFormat, deadline: Instant) async -> CallResult {
        let id = self.lastCall.wrappingAdd(1, ordering: .relaxed).newValue
        await withTaskCancellationHandler {
            await withUnsafeContinuation { (caller: UnsafeContinuation<Void, Never>) in
                let now = self.context.loop.now
                self.change {
                    $0.begin(
                        id, request, format: format, deadline: deadline, now: now, caller: caller,
                        into: &$1)
                }
                // A cancellation before `begin` found no call to cancel.
                if Task.isCancelled { self.cancel(id) }
            }
        } onCancel: {
            self.cancel(id)
        }
        return self.end.withLock { $0.takeResult(of: id) }
    }

    private func cancel(_ id: UInt64) {
        let now = self.context.loop.now
        self.change { $0.cancel(id, now: now, into: &$1) }
    }

    func send(_ message: [UInt8], kind: UInt16, isUrgent: Bool) {
        let isQueued = self.change {
            $0.send(message, kind: kind, isUrgent: isUrgent, into: &$1)
        }
        self.context.metrics.messages.add()
        if !isQueued { self.context.metrics.droppedMessages.add() }
    }

    /// Postpones the deadlines of the calls that were waiting for these bytes.
    func moved(_ bytes: MovedBytes) {
        let now = self.context.loop.now
        self.change { $0.moved(bytes, now: now, into: &$1) }
    }

    /// Ends the backoff early, because the peer is known to be up.
    func skipBackoff() { self.dialing.withLock { $0.pause }?.cancel() }

    /// Redials if the lane is connected to another process than this one.
    func follow(process: UInt64) {
        let stale = self.dialing.withLock { $0.process == process ? nil : $0.channel }
        if let stale { self.context.loop.spawn { stale.close() } }
    }

    func move(to address: SocketAddress, origin: String?) {
        self.dialing.withLock { $0.origin = origin }
        let previous = self.dialing.withLock { exchange(&$0.address, with: address) }
        if previous != address { self.skipBackoff() }
    }

    /// Closes the lane permanently and fails its calls.
    func close() {
        self.change { $0.close(into: &$1) }
        let (task, channel) = self.dialing.withLock { dialing in
            dialing.isClosed = true
            return (dialing.task, dialing.channel)
        }
        task?.cancel()
        self.skipBackoff()
        self.timer.disarm()
        // A channel must be used on its own loop.
        if let channel { self.context.loop.spawn { channel.close() } }
    }

    // MARK: Effects

    private func change<Value>(_ decide: (inout CallClient, inout ClientEffects) -> Value) -> Value
    {
        var effects = ClientEffects()
        let value = self.end.withLock { decide(&$0, &effects) }
        self.perform(effects)
        return value
    }

    private func perform(_ effects: ClientEffects) {
        effects.wakeWriter?.resume()
        if effects.dial { self.startDialing() }
        if let deadline = effects.armDeadline {
            self.timer.arm(deadline) { [weak self] in self?.deadlinePassed() }
        }
        for demand in effects.demands {
            self.budget.demand(demand.sizeBytes, as: demand.permit, for: .peer(self.node)) {
                [weak self] in
                self?.granted(demand.permit, to: demand.call)
            }
        }
        for permit in effects.releases { self.budget.release(permit) }
        for progress in effects.moving { progress.note(at: self.context.loop.now) }
        if let bytes = effects.report { self.report(bytes) }
        for caller in effects.finished { caller.resume() }
    }

    private func deadlinePassed() {
        let now = self.context.loop.now
        self.change { $0.deadlinePassed(now: now, into: &$1) }
    }

    private func granted(_ permit: FairBudget.Permit, to call: UInt64) {
        let isWanted = self.change { $0.granted(permit, to: call, into: &$1) }
        if !isWanted { self.budget.release(permit) }
    }

    // MARK: The connection

    private func startDialing() {
        let task = self.context.loop.spawn { await self.stayConnected() }
        let isClosed = self.dialing.withLock { dialing in
            dialing.task = task
            return dialing.isClosed
        }
        if isClosed { task.cancel() }
    }

    /// Dials and serves in a loop. It redials immediately after a disconnect, and with exponential
    /// backoff after a failure.
    private func stayConnected() async {
        var failures = 0
        var isKnownGone = false
        // An outage may last for days. The log reports its start, each new cause, and its end.
        var reported: PeerLinkError?
        while !self.dialing.withLock({ $0.isClosed }) {
            var decoder = FrameDecoder()
            do throws(PeerLinkError) {
                let channel = try await self.dial(&decoder)
                isKnownGone = false
                if reported.take() != nil {
                    self.context.log.info(
                        "peer is reachable", ["peer": self.node, "lane": self.lane])
                }
                let start = self.context.loop.now
                await self.serve(channel, decoder)
                if self.end.withLock({ $0.wasUnused && $0.rest() }) { return }
                // Redial at once after a single disconnect, to learn whether the peer has exited.
                // Repeated disconnects count as failures.
                let lasted = self.context.loop.now - start
                failures = lasted >= self.context.limits.idleTimeout ? 0 : failures + 1
                if failures <= 1 { continue }
            } catch {
                failures += 1
                if error != reported {
                    reported = error
                    self.context.log.info(
                        "cannot reach peer",
                        ["peer": self.node, "lane": self.lane, "error": "\(error)"])
                }
                self.dialFailed(error, isKnownGone: &isKnownGone)
            }
            await self.pause(
                for: self.context.limits.backoff(
                    failures: failures - 1, random: self.context.environment.randomNumber()))
        }
    }

    private func dialFailed(_ error: PeerLinkError, isKnownGone: inout Bool) {
        self.dialing.withLock { $0.hasFailed = true }
        self.change { $0.dialFailed(into: &$1) }
        if case .stream(.refused) = error, !isKnownGone, self.lane == .control {
            isKnownGone = true
            self.events(.gone(self.node))
        }
    }

    /// Serves a connection until it closes.
    private func serve(_ channel: any SecureChannel, _ decoder: FrameDecoder) async {
        let isClosed = self.dialing.withLock { dialing in
            dialing.channel = channel
            return dialing.isClosed
        }
        guard !isClosed else { return channel.close() }
        self.context.metrics.connections.add()
        let now = self.context.loop.now
        let line = self.lines.line(of: self.dialing.withLock { $0.process })
        self.change { $0.connected(roundTrip: line.roundTrip, now: now, into: &$1) }
        if self.lane == .control { self.events(.up(self.node)) }
        let link = PeerLink(
            channel: channel, end: self, limits: self.context.limits, lane: self.lane, line: line)
        let error = await link.run(decoder)
        let isLost = !self.end.withLock { $0.wasUnused }
        self.dialing.withLock { ($0.channel, $0.hasFailed) = (nil, isLost) }
        guard isLost else { return }
        self.context.metrics.lostConnections.add()
        self.context.log.info(
            "connection lost", ["peer": self.node, "lane": self.lane, "error": "\(error)"])
        if self.lane == .control { self.events(.lost(self.node)) }
    }

    private func dial(_ decoder: inout FrameDecoder) async throws(PeerLinkError)
        -> any SecureChannel
    {
        let context = self.context
        let (address, origin) = self.dialing.withLock { ($0.address, $0.origin) }
        let timeout = context.limits.handshakeTimeout
        let opened: (channel: any SecureChannel, deadline: Instant)
        do throws(StreamError) {
            let hosts = try await context.environment.hosts(
                of: address, isNode: true, origin: origin, on: context.loop,
                deadline: context.loop.now + timeout)
            opened = try await context.environment.connect(
                to: address, at: hosts, on: context.loop, timeout: timeout
            ) { (stream, limit) async throws(StreamError) -> any SecureChannel in
                try await context.security.secure(
                    stream, as: .client(of: self.node), deadline: limit)
            }
        } catch { throw .stream(error) }
        let (channel, deadline) = opened
        do throws(PeerLinkError) {
            guard channel.peer.isNode(self.node, of: context.cluster) else {
                context.metrics.refusedIdentities.add()
                throw .wrongPeer(declared: self.node)
            }
            var hello = context.hello(to: self.node, on: self.lane)
            hello.index = self.index
            try await hello.write(to: channel, deadline: deadline)
            let reply = try await Hello.read(from: channel, &decoder, deadline: deadline)
            guard reply.sender == self.node, reply.addressee == context.node,
                reply.cluster == context.declaredCluster, reply.lane == self.lane
            else { throw .wrongPeer(declared: reply.sender) }
            if let id = reply.process?.id, !self.mayCall(id) { throw .duplicate(self.node) }
            self.dialing.withLock { $0.process = reply.process?.id }
            return channel
        } catch {
            channel.close()
            throw error
        }
    }

    private func pause(for span: Duration) async {
        let loop = self.context.loop
        let pause = loop.spawn {
            // `skipBackoff` cancels this sleep.
            do { try await loop.sleep(for: span) } catch { return }
        }
        let isClosed = self.dialing.withLock { dialing in
            dialing.pause = pause
            return dialing.isClosed
        }
        if isClosed { pause.cancel() }
        await pause.finished()
        self.dialing.withLock { $0.pause = nil }
    }
}

extension PeerLane: PeerLinkEndpoint {
    func writerStep(spare: inout [UInt8], needsChecksums: Bool) -> WriterStep {
        let now = self.context.loop.now
        return self.change {
            $0.writerStep(spare: &spare, needsChecksums: needsChecksums, now: now, into: &$1)
        }
    }

    func park(writer: UnsafeContinuation<Void, Never>) {
        self.change { $0.park(writer: writer, into: &$1) }
    }

    func destination(of part: LargePart, in frame: Frame) throws(PeerLinkError) -> PartDestination {
        // The parts of an abandoned call are read and dropped.
        let format = self.end.withLock { $0.calls[frame.call]?.responseFormat }
        guard part.isAuthenticated || format == nil || format == .unauthenticated else {
            throw .unexpected(frame.kind)
        }
        return .payload
    }

    func receive(_ frame: inout Frame, placedBytes: Int) throws(PeerLinkError) {
        let now = self.context.loop.now
        var effects = ClientEffects()
        defer { self.perform(effects) }
        try self.end.withLock { end throws(PeerLinkError) in
            try end.receive(&frame, now: now, budget: self.budget, into: &effects)
        }
    }

    func ping() {
        self.change { $0.ping(mayClose: self.closesWhenUnused.load(ordering: .relaxed), into: &$1) }
    }

    var batchesTaken: UInt64 { self.end.withLock { $0.sendQueue.batchesTaken } }

    var roundTrip: Duration? { self.end.withLock { $0.sendQueue.window.roundTrip } }

    func disconnected() { self.change { $0.disconnected(into: &$1) } }
}
