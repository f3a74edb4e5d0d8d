import Cryptography
import IORuntime
import Primitives
import Synchronization
import Telemetry
import Wire

/// The server side of an incoming connection. It performs the effects of its `CallServer`, and runs
/// the responder.
final class IncomingPeerLink: Sendable {
    let caller: Caller
    private let context: PeerContext
    private let budget: FairBudget
    private let responder: any PeerResponder
    private let channel: any SecureChannel
    private let line: PeerLine
    private let end: Mutex<CallServer>

    init(
        peer: NodeID, channel: any SecureChannel, context: PeerContext, budget: FairBudget,
        responder: any PeerResponder, line: PeerLine
    ) {
        self.caller = Caller(peer, roles: channel.peer.roles)
        self.channel = channel
        self.context = context
        self.budget = budget
        self.responder = responder
        self.line = line
        self.end = Mutex(CallServer(limits: context.limits, roundTrip: line.roundTrip))
    }

    /// Serves the connection and returns the error that ended it.
    func run(_ decoder: FrameDecoder, on lane: Lane) async -> PeerLinkError {
        await PeerLink(
            channel: self.channel, end: self, limits: self.context.limits, lane: lane,
            line: self.line
        ).run(decoder)
    }

    /// Starts refusing new calls.
    func drain() { self.end.withLock { $0.drain() } }

    /// Whether there are no calls in flight and no unsent output.
    var isIdle: Bool { self.end.withLock { $0.callsInFlight == 0 && !$0.hasUnwritten } }

    /// Closes the connection, from any loop. No further frame is accepted.
    func close() {
        self.disconnected()
        self.channel.loop.spawn { self.channel.close() }
    }

    /// Changes the `CallServer` under its lock, and performs the effects after releasing it.
    ///
    /// An effect can re-enter: a grant of memory calls `granted`, which takes the lock again.
    private func change<Value>(
        _ decide: (inout CallServer, inout ServerEffects) -> Value
    ) -> Value {
        var effects = ServerEffects()
        let value = self.end.withLock { decide(&$0, &effects) }
        self.perform(effects)
        return value
    }

    private func perform(_ effects: ServerEffects) {
        effects.wakeWriter?.resume()
        for demand in effects.demands {
            self.budget.demand(demand.sizeBytes, as: demand.permit, for: .peer(self.caller.node)) {
                [weak self] in
                self?.granted(demand.permit, to: demand.call)
            }
        }
        for permit in effects.releases { self.budget.release(permit) }
        for task in effects.cancels { task.cancel() }
        for message in effects.messages {
            self.responder.receive(message.bytes, kind: message.kind, from: self.caller)
        }
        for (call, request) in effects.starts { self.start(call, request) }
    }

    private func start(_ call: UInt64, _ request: PeerRequest) {
        let task = self.channel.loop.spawn {
            let reply = await self.responder.respond(to: request, from: self.caller)
            self.context.metrics.servedCalls.add()
            self.change { $0.responded(call, reply, into: &$1) }
        }
        let isWanted = self.end.withLock { $0.started(call, task) }
        if !isWanted { task.cancel() }
    }

    private func granted(_ permit: FairBudget.Permit, to call: UInt64) {
        let isWanted = self.change { $0.granted(permit, to: call, for: self.responder, into: &$1) }
        // If the call has ended while it waited for memory, nothing else would return the grant.
        if !isWanted { self.budget.release(permit) }
    }
}

extension IncomingPeerLink: PeerLinkEndpoint {
    func writerStep(spare: inout [UInt8], needsChecksums: Bool) -> WriterStep {
        let now = self.channel.loop.now
        return self.end.withLock {
            $0.writerStep(spare: &spare, needsChecksums: needsChecksums, now: now)
        }
    }

    func park(writer: UnsafeContinuation<Void, Never>) {
        self.change { $0.park(writer: writer, into: &$1) }
    }

    func destination(of part: LargePart, in frame: Frame) throws(PeerLinkError) -> PartDestination {
        // A store has no key with which to verify a request's body.
        guard frame.kind == .requestPart, part.isAuthenticated else {
            throw .unexpected(frame.kind)
        }
        return try self.end.withLock { end throws(PeerLinkError) -> PartDestination in
            try end.destination(ofBytes: part.sizeBytes, in: frame)
        }
    }

    func receive(_ frame: inout Frame, placedBytes: Int) throws(PeerLinkError) {
        let now = self.channel.loop.now
        var effects = ServerEffects()
        defer { self.perform(effects) }
        try self.end.withLock { end throws(PeerLinkError) in
            try end.receive(
                frame, placedBytes: placedBytes, now: now, budget: self.budget, into: &effects)
        }
    }

    func ping() { self.change { $0.ping(into: &$1) } }

    var batchesTaken: UInt64 { self.end.withLock { $0.batchesTaken } }

    var roundTrip: Duration? { self.end.withLock { $0.roundTrip } }

    func disconnected() { self.change { $0.close(into: &$1) } }
}
