import IORuntime
import Primitives
import Synchronization
import Telemetry

/// Delivers a node's calls and messages to itself, with the same limits, deadlines and errors as a
/// connection.
final class LocalLane: Sendable {
    private typealias CallContinuation = UnsafeContinuation<CallResult, Never>

    private struct Call {
        let caller: CallContinuation
        let deadline: Instant
        var task: SpawnedTask?
    }

    private struct State {
        var calls: [UInt64: Call] = [:]
        var lastCall: UInt64 = 0
        var messages = Fifo<(kind: UInt16, bytes: [UInt8])>()
        var messageBytes = 0
        var isDelivering = false
        var isClosed = false
    }

    private let context: PeerContext
    private let responder: any PeerResponder
    private let timer: DeadlineTimer
    private let state = Mutex(State())

    init(context: PeerContext, responder: any PeerResponder) {
        self.context = context
        self.responder = responder
        self.timer = DeadlineTimer(loop: context.loop)
    }

    /// This node as a caller, without roles because it presents no certificate to itself.
    private var caller: Caller { Caller(self.context.node, roles: []) }

    var callsInFlight: Int { self.state.withLock { $0.calls.count } }

    func call(_ request: PeerRequest, deadline: Instant) async -> CallResult {
        if let tooLarge = request.tooLarge { return .failure(tooLarge) }
        let id = self.state.withLock { state in
            state.lastCall += 1
            return state.lastCall
        }
        return await withTaskCancellationHandler {
            await withUnsafeContinuation { (caller: CallContinuation) in
                self.begin(id, request, deadline: deadline, caller: caller)
                // A cancellation before `begin` found no call to finish.
                if Task.isCancelled { self.finish(id, .failure(.cancelled(mayHaveRun: true))) }
            }
        } onCancel: {
            self.finish(id, .failure(.cancelled(mayHaveRun: true)))
        }
    }

    private func begin(
        _ id: UInt64, _ request: PeerRequest, deadline: Instant, caller: CallContinuation
    ) {
        let now = self.context.loop.now
        let refusal = self.state.withLock { state -> CallError? in
            if state.isClosed { return .shuttingDown }
            if deadline <= now { return .deadlineExceeded(mayHaveRun: false) }
            if state.calls.count >= self.context.limits.callsInFlight { return .overloaded }
            state.calls[id] = Call(caller: caller, deadline: deadline)
            return nil
        }
        if let refusal { return caller.resume(returning: .failure(refusal)) }
        self.arm(deadline)
        let task = self.context.loop.spawn {
            switch await self.responder.respond(to: request, from: self.caller) {
            case .response(let response):
                self.finish(
                    id, response.isTooLarge ? .failure(.responseTooLarge) : .success(response))
            case .refused(let code, let message):
                self.finish(id, .failure(.refused(code: code, message: message)))
            }
        }
        let isWanted = self.state.withLock { state in
            guard state.calls[id] != nil else { return false }
            state.calls[id]?.task = task
            return true
        }
        if !isWanted { task.cancel() }
    }

    private func finish(_ id: UInt64, _ result: CallResult) {
        guard let call = self.state.withLock({ $0.calls.removeValue(forKey: id) }) else { return }
        if case .failure = result { call.task?.cancel() }
        call.caller.resume(returning: result)
    }

    private func arm(_ deadline: Instant) {
        self.timer.arm(deadline) { [weak self] in self?.deadlinePassed() }
    }

    private func deadlinePassed() {
        let now = self.context.loop.now
        let late = self.state.withLock {
            $0.calls.filter { $0.value.deadline <= now }.keys.sorted()
        }
        for id in late { self.finish(id, .failure(.deadlineExceeded(mayHaveRun: true))) }
        let next = self.state.withLock { $0.calls.values.map(\.deadline).min() }
        if let next { self.arm(next) }
    }

    // MARK: Messages

    /// Delivers a message from a separate task, so that the receiver is never called reentrantly.
    func send(_ message: [UInt8], kind: UInt16) {
        let (isQueued, begins) = self.state.withLock { state -> (Bool, Bool) in
            guard !state.isClosed, message.count <= PeerLimits.messageLimitBytes,
                state.messageBytes + message.count <= self.context.limits.messageQueueBytes
            else { return (false, false) }
            state.messages.append((kind, message))
            state.messageBytes += message.count
            defer { state.isDelivering = true }
            return (true, !state.isDelivering)
        }
        self.context.metrics.messages.add()
        if !isQueued { self.context.metrics.droppedMessages.add() }
        if begins { self.context.loop.spawn { self.deliver() } }
    }

    private func deliver() {
        while let message = self.nextMessage() {
            self.responder.receive(message.bytes, kind: message.kind, from: self.caller)
        }
    }

    private func nextMessage() -> (kind: UInt16, bytes: [UInt8])? {
        self.state.withLock { state in
            guard let message = state.messages.popFirst() else {
                state.isDelivering = false
                return nil
            }
            state.messageBytes -= message.bytes.count
            return message
        }
    }

    func close() {
        let open = self.state.withLock { state in
            state.isClosed = true
            return state.calls.keys.sorted()
        }
        self.timer.disarm()
        for id in open { self.finish(id, .failure(.connectionLost(mayHaveRun: true))) }
    }
}
