import IORuntime
import Primitives
import Wire

/// The outcome of a call.
typealias CallResult = Result<PeerResponse, CallError>

/// The actions that a `CallClient` requests. They are performed outside its lock, in this order.
struct ClientEffects {
    var wakeWriter: UnsafeContinuation<Void, Never>?
    var dial = false
    /// The time at which to call `deadlinePassed`.
    var armDeadline: Instant?
    var demands: [(permit: FairBudget.Permit, sizeBytes: Int, call: UInt64)] = []
    var releases: [FairBudget.Permit] = []
    /// The calls for which bytes have moved.
    var moving: [CallProgress] = []
    /// What to pass to `moved` of every lane to the peer.
    var report: MovedBytes?
    /// The callers whose results are ready for `takeResult`.
    var finished: [UnsafeContinuation<Void, Never>] = []
}

/// The client state machine for one lane to one peer: its queued and in-flight calls, and its
/// output. It has no clock or socket.
///
/// A failed call must report whether it may have run, since only otherwise is a retry always safe.
/// The server starts a call only once it has the whole request, so that is possible only in
/// `Stage.sent`. A 4 MiB upload goes from `waiting` to `parked`, to `sending` when the server
/// grants credit, and then to `sent`. `CallServer` explains credit and eager bodies.
struct CallClient: Sendable {
    /// The state of the connection.
    enum Phase {
        /// The initial state, and that after `rest`. The next call or message starts a dial.
        case idle
        /// The first dial, or the one right after a disconnect. Calls wait for its outcome.
        case dialing
        /// Connected.
        case up
        /// The last dial failed, and is retried with backoff. Calls fail immediately.
        case down
        /// Shut down permanently.
        case closed
    }

    struct Call {
        let caller: UnsafeContinuation<Void, Never>
        let began: Instant
        /// How long the call may go without progress.
        let timeout: Duration
        var deadline: Instant
        let progress: CallProgress?
        let responseFormat: PartFormat
        let verifiesResponse: Bool
        var stage: Stage
        var eagerBytes = 0
        var response: Response?
    }

    enum Stage {
        /// Waiting for the connection, or for space in the write queue.
        case waiting(PeerRequest)
        /// The head is queued, and the body is waiting for credit.
        case parked(OutgoingStream)
        /// The body is being sent.
        case sending
        /// Completely queued. It has been written once `batchesTaken` exceeds this value.
        case sent(batchesBefore: UInt64)
    }

    struct Response {
        var head: [UInt8]
        var body: [[UInt8]] = []
        var missingBytes: Int
        var permit: FairBudget.Permit?
        /// Whether the body may be sent. Parts that arrive earlier violate the protocol.
        var hasCredit: Bool
        /// Whether the parts are joined into one array.
        var isJoined = false

        mutating func append(_ part: [UInt8]) {
            if self.isJoined, !self.body.isEmpty {
                let sizeBytes = self.body[0].count + self.missingBytes
                self.body[0].reserveCapacity(sizeBytes)
                self.body[0] += part
            } else {
                self.body.append(part)
            }
            self.missingBytes -= part.count
        }
    }

    private let node: NodeID
    private let limits: PeerLimits
    private(set) var phase = Phase.idle
    var sendQueue = SendQueue()
    var calls: [UInt64: Call] = [:]
    /// Callers fetch their results. Whoever passed one to a caller on another thread would still
    /// refer to its body for a moment, so decrypting that in place would copy it.
    private var results: [UInt64: CallResult] = [:]
    var waiting = Fifo<UInt64>()
    private var eagerBytes = 0
    private var writer: UnsafeContinuation<Void, Never>?
    /// The deadline that the timer is set to, if any.
    private var armedDeadline: Instant?
    /// The pings since the lane was last in use.
    private var unusedPings = 0
    /// Whether the last connection was closed because it was unused.
    private(set) var wasUnused = false
    /// The progress since `lastReport`.
    var unreported = MovedBytes()
    var lastReport = Instant(nanoseconds: 0)

    init(node: NodeID, limits: PeerLimits) {
        self.node = node
        self.limits = limits
    }

    var callsInFlight: Int { self.calls.count }

    // MARK: Calls

    mutating func begin(
        _ id: UInt64, _ request: PeerRequest, format: PartFormat, deadline: Instant, now: Instant,
        caller: UnsafeContinuation<Void, Never>, into effects: inout ClientEffects
    ) {
        if let error = self.refusal(of: request, deadline: deadline, now: now) {
            self.results[id] = .failure(error)
            effects.finished.append(caller)
            return
        }
        self.calls[id] = Call(
            caller: caller, began: now, timeout: min(deadline - now, PeerLimits.maxTransferTime),
            deadline: deadline, progress: request.progress, responseFormat: format,
            verifiesResponse: request.verifiesResponse, stage: .waiting(request))
        // On a slow network, a read would otherwise wait a minute for the chunks that are being
        // sent.
        if request.bodyBytes == 0, self.sendQueue.stagedCallBytes < self.limits.writeQueueBytes,
            self.phase == .up
        {
            self.stage(id, request, now: now)
        } else {
            self.waiting.append(id)
        }
        self.arm(deadline, into: &effects)
        self.open(into: &effects)
        self.admit(now: now, into: &effects)
    }

    private func refusal(of request: PeerRequest, deadline: Instant, now: Instant) -> CallError? {
        if let tooLarge = request.tooLarge { return tooLarge }
        switch self.phase {
        case .closed: return .shuttingDown
        case .down: return .unreachable(self.node)
        case .idle, .dialing, .up: break
        }
        if deadline <= now { return .deadlineExceeded(mayHaveRun: false) }
        return self.calls.count >= self.limits.callsInFlight ? .overloaded : nil
    }

    /// Moves waiting calls to the write queue, in order, while they fit.
    mutating func admit(now: Instant, into effects: inout ClientEffects) {
        guard self.phase == .up else { return }
        while let id = self.waiting.popFirst() {
            guard case .waiting(let request)? = self.calls[id]?.stage else { continue }
            let size = request.head.count + request.bodyBytes
            let queued = self.sendQueue.callBytes
            guard queued == 0 || queued + size <= self.limits.writeQueueBytes else {
                self.waiting.prepend(id)
                break
            }
            self.stage(id, request, now: now)
        }
        self.wakeWriterIfNeeded(into: &effects)
    }

    private mutating func stage(_ id: UInt64, _ request: PeerRequest, now: Instant) {
        let size = request.bodyBytes
        let isEager =
            size <= PeerLimits.eagerBodyBytes
            && self.eagerBytes + size <= self.limits.eagerWindowBytes
            && (size == 0 || !RarePath.bodyWaitsForCredit.isForced)
        let format = self.calls[id]?.responseFormat ?? .small
        let body = BodyDeclaration(
            sizeBytes: size, waitsForCredit: !isEager, responseFormat: format)
        let timeLeft = (self.calls[id]?.deadline ?? now) - now
        self.sendQueue.stage(.requestHead, isLast: size == 0, tag: request.kind, call: id) {
            CallRequestHead.append(timeLeft: timeLeft, body: body, head: request.head, to: &$0)
        }
        guard size > 0 else {
            self.calls[id]?.stage = .sent(batchesBefore: self.sendQueue.batchesTaken)
            return
        }
        let stream = OutgoingStream(
            kind: .requestPart, call: id, pieces: request.body, sizeBytes: size,
            isSealed: request.isSealed, format: format == .small ? .small : .large)
        if isEager {
            self.eagerBytes += size
            self.calls[id]?.eagerBytes = size
            self.calls[id]?.stage = .sending
            self.sendQueue.append(body: stream)
        } else {
            self.calls[id]?.stage = .parked(stream)
        }
    }

    /// Handles the cancellation of the caller's task.
    mutating func cancel(_ id: UInt64, now: Instant, into effects: inout ClientEffects) {
        self.abandon(id, into: &effects) { .cancelled(mayHaveRun: $0) }
        self.admit(now: now, into: &effects)
    }

    /// Handles the timer requested by `armDeadline`.
    mutating func deadlinePassed(now: Instant, into effects: inout ClientEffects) {
        self.armedDeadline = nil
        let late = self.calls.filter { $0.value.deadline <= now }.keys.sorted()
        for id in late {
            self.abandon(id, into: &effects) { .deadlineExceeded(mayHaveRun: $0) }
        }
        if let next = self.calls.values.map(\.deadline).min() { self.arm(next, into: &effects) }
        self.admit(now: now, into: &effects)
    }

    /// Ends a call that was cancelled or timed out, and notifies the server.
    private mutating func abandon(
        _ id: UInt64, into effects: inout ClientEffects, error: (_ mayHaveRun: Bool) -> CallError
    ) {
        guard let call = self.calls[id] else { return }
        let mayHaveRun: Bool
        switch call.stage {
        case .waiting: mayHaveRun = false
        case .parked, .sending:
            mayHaveRun = false
            self.sendQueue.removeBody(of: id)
            self.sendQueue.stage(.cancel, call: id)
        // Queued frames are not withdrawn, so the request will still be sent.
        case .sent:
            mayHaveRun = true
            self.sendQueue.stage(.cancel, call: id)
        }
        self.finish(id, .failure(error(mayHaveRun)), into: &effects)
    }

    mutating func finish(
        _ id: UInt64, _ result: CallResult, into effects: inout ClientEffects
    ) {
        guard let call = self.calls.removeValue(forKey: id) else { return }
        self.eagerBytes -= call.eagerBytes
        if let permit = call.response?.permit { effects.releases.append(permit) }
        self.results[id] = result
        effects.finished.append(call.caller)
    }

    mutating func takeResult(of id: UInt64) -> CallResult {
        guard let result = self.results.removeValue(forKey: id) else {
            brokenInvariant("a caller is resumed only once it has a result")
        }
        return result
    }

    private mutating func arm(_ deadline: Instant, into effects: inout ClientEffects) {
        if let armed = self.armedDeadline, armed <= deadline { return }
        self.armedDeadline = deadline
        effects.armDeadline = deadline
    }

    // MARK: Messages

    /// Queues a one-way message. Returns false if it was dropped.
    mutating func send(
        _ message: [UInt8], kind: UInt16, isUrgent: Bool, into effects: inout ClientEffects
    ) -> Bool {
        switch self.phase {
        case .idle:
            self.phase = .dialing
            effects.dial = true
        case .dialing, .up: break
        case .down, .closed: return false
        }
        guard message.count <= PeerLimits.messageLimitBytes,
            self.sendQueue.messageBytes + message.count <= self.limits.messageQueueBytes
        else { return false }
        self.sendQueue.append(message: message, kind: kind, isUrgent: isUrgent)
        self.unusedPings = 0
        self.wakeWriterIfNeeded(into: &effects)
        return true
    }

    // MARK: The connection

    /// Marks the lane as used, and starts a dial if it is idle.
    mutating func open(into effects: inout ClientEffects) {
        self.unusedPings = 0
        guard self.phase == .idle else { return }
        self.phase = .dialing
        effects.dial = true
    }

    /// Handles an established connection by admitting the waiting calls.
    mutating func connected(roundTrip: Duration?, now: Instant, into effects: inout ClientEffects) {
        guard self.phase != .closed else { return }
        (self.phase, self.wasUnused) = (.up, false)
        self.sendQueue.window.begin(roundTrip: roundTrip, isClient: true)
        self.admit(now: now, into: &effects)
    }

    /// Handles a lost connection, which is redialed immediately. Calls that were sent fail and may
    /// have run. Waiting calls continue to wait.
    mutating func disconnected(into effects: inout ClientEffects) {
        guard self.phase == .up else { return }
        self.phase = .dialing
        self.failStarted(into: &effects)
        effects.wakeWriter = self.writer.take()
    }

    /// Ends the dialing after an unused connection has closed. Returns false if a call or message
    /// has arrived meanwhile, and needs a new one.
    mutating func rest() -> Bool {
        guard self.phase == .dialing, self.isUnused else { return false }
        self.phase = .idle
        return true
    }

    private var isUnused: Bool { self.calls.isEmpty && self.sendQueue.isEmpty }

    /// Fails all calls after a failed dial.
    mutating func dialFailed(into effects: inout ClientEffects) {
        guard self.phase != .closed else { return }
        self.phase = .down
        for id in self.calls.keys.sorted() {
            self.finish(id, .failure(.unreachable(self.node)), into: &effects)
        }
        self.waiting = Fifo()
        self.sendQueue = SendQueue()
    }

    /// Shuts down and fails all calls.
    mutating func close(into effects: inout ClientEffects) {
        self.phase = .closed
        self.failStarted(into: &effects)
        for id in self.calls.keys.sorted() {
            self.finish(id, .failure(.shuttingDown), into: &effects)
        }
        effects.wakeWriter = self.writer.take()
    }

    private mutating func failStarted(into effects: inout ClientEffects) {
        for id in self.calls.keys.sorted() {
            switch self.calls[id]?.stage {
            case .waiting, nil: continue
            case .parked, .sending:
                self.finish(id, .failure(.connectionLost(mayHaveRun: false)), into: &effects)
            case .sent(let batchesBefore):
                let hasLeft = self.sendQueue.batchesTaken > batchesBefore
                self.finish(id, .failure(.connectionLost(mayHaveRun: hasLeft)), into: &effects)
            }
        }
        self.sendQueue = SendQueue()
        self.eagerBytes = 0
    }

    // MARK: Writing

    mutating func writerStep(
        spare: inout [UInt8], needsChecksums: Bool, now: Instant, into effects: inout ClientEffects
    ) -> WriterStep {
        guard self.phase == .up else { return .stop }
        let batch = self.sendQueue.takeBatch(
            spare: &spare, needsChecksums: needsChecksums, now: now)
        guard let batch else { return .wait }
        if let id = batch.finishedBody, self.calls[id] != nil {
            // The last part is in the batch just taken, so 0 makes the call count as written.
            self.calls[id]?.stage = .sent(batchesBefore: 0)
        }
        if !self.waiting.isEmpty { self.admit(now: now, into: &effects) }
        return .write(batch)
    }

    /// Suspends the writer until there is output, or resumes it immediately.
    mutating func park(writer: UnsafeContinuation<Void, Never>, into effects: inout ClientEffects) {
        if !self.sendQueue.hasOutput, self.phase == .up {
            self.writer = writer
        } else {
            effects.wakeWriter = writer
        }
    }

    /// Queues a ping, or stops the writer, and thus the connection, if it has long been unused.
    mutating func ping(mayClose: Bool, into effects: inout ClientEffects) {
        guard self.phase == .up else { return }
        self.unusedPings = self.isUnused ? self.unusedPings + 1 : 0
        if mayClose, self.unusedPings > self.limits.maxUnusedPings {
            self.wasUnused = true
            return self.disconnected(into: &effects)
        }
        self.sendQueue.stage(.ping)
        self.wakeWriterIfNeeded(into: &effects)
    }

    mutating func wakeWriterIfNeeded(into effects: inout ClientEffects) {
        if self.sendQueue.hasOutput, let writer = self.writer.take() { effects.wakeWriter = writer }
    }
}
