import IORuntime
import Primitives
import Wire

/// The actions that a `CallServer` requests. They are performed outside its lock, in this order.
struct ServerEffects {
    var wakeWriter: UnsafeContinuation<Void, Never>?
    var demands: [(permit: FairBudget.Permit, sizeBytes: Int, call: UInt64)] = []
    var releases: [FairBudget.Permit] = []
    var cancels: [SpawnedTask] = []
    var messages: [(kind: UInt16, bytes: [UInt8])] = []
    var starts: [(call: UInt64, request: PeerRequest)] = []
}

/// The server state machine for one connection: its incoming and running calls, and its output. It
/// has no clock or socket.
///
/// All calls share the connection, so the server can't stop reading when memory is short: that
/// would block cancellations and small calls too. Instead, a small body is *eager*: it is sent at
/// once, within a window per connection. A large body waits for *credit*, which is sent once the
/// `FairBudget` has granted its size. Large responses wait for the client's credit in the same way.
///
/// A call is `incoming` until its body is complete, and then `running`. However it ends, it must
/// return its eager bytes and its permit, or the connection or the node would run out of them.
struct CallServer: Sendable {
    private struct Incoming {
        let kind: UInt16
        let head: [UInt8]
        let began: Instant
        let timeout: Duration
        let responseFormat: PartFormat
        var body: [[UInt8]] = []
        /// Takes the place of `body`, if the responder asks for that.
        var alignedBody: AlignedBody?
        var missingBytes: Int
        let eagerBytes: Int
        let permit: FairBudget.Permit?
        /// Whether the body may be sent. Parts that arrive earlier violate the protocol.
        var hasCredit: Bool
    }

    private struct Running {
        /// The responder's task, or `nil` until it has been spawned.
        var task: SpawnedTask?
        let responseFormat: PartFormat
        let eagerBytes: Int
        let permit: FairBudget.Permit?
    }

    private let limits: PeerLimits
    private(set) var isOpen = true
    /// Whether new calls are refused while those in flight finish.
    private(set) var isDraining = false
    private var sendQueue = SendQueue()
    private var incoming: [UInt64: Incoming] = [:]
    private var running: [UInt64: Running] = [:]
    /// Response bodies that are waiting for the client's credit.
    private var parked: [UInt64: OutgoingStream] = [:]
    /// The total size of eager request bodies whose calls have not finished.
    private var eagerBytes = 0
    private var message: (kind: UInt16, bytes: [UInt8])?
    private var writer: UnsafeContinuation<Void, Never>?
    /// When the latest part of any request body arrived.
    private var lastPart = Instant(nanoseconds: 0)

    init(limits: PeerLimits, roundTrip: Duration?) {
        self.limits = limits
        self.sendQueue.window.begin(roundTrip: roundTrip, isClient: false)
    }

    var roundTrip: Duration? { self.sendQueue.window.roundTrip }

    /// The number of calls that are being received or are running.
    var callsInFlight: Int { self.incoming.count + self.running.count }
    var hasUnwritten: Bool { !self.sendQueue.isEmpty || !self.parked.isEmpty }

    // MARK: Reading

    /// Handles a frame from the client.
    mutating func receive(
        _ frame: Frame, placedBytes: Int, now: Instant, budget: FairBudget,
        into effects: inout ServerEffects
    ) throws(PeerLinkError) {
        guard self.isOpen else { throw .stream(.closed) }
        switch frame.kind {
        case .requestHead: try self.receiveHead(frame, now: now, budget: budget, into: &effects)
        case .requestPart:
            try self.receivePart(frame, placedBytes: placedBytes, now: now, into: &effects)
        case .message: try self.receiveMessage(frame, into: &effects)
        case .cancel: self.cancel(frame.call, into: &effects)
        case .credit:
            if let stream = self.parked.removeValue(forKey: frame.call) {
                self.sendQueue.append(body: stream)
            }
        case .ping: _ = self.sendQueue.receive(ping: frame, now: now)
        case .hello, .responseHead, .responsePart, .refusal: throw .unexpected(frame.kind)
        }
        self.wakeWriterIfNeeded(into: &effects)
    }

    private mutating func receiveHead(
        _ frame: Frame, now: Instant, budget: FairBudget, into effects: inout ServerEffects
    ) throws(PeerLinkError) {
        let id = frame.call
        guard self.incoming[id] == nil, self.running[id] == nil else {
            throw .unexpected(frame.kind)
        }
        let head: CallRequestHead
        do throws(FormatError) { head = try CallRequestHead(reading: frame.payload) } catch {
            throw .format(error)
        }
        guard frame.isLast == (head.body.sizeBytes == 0) else { throw .unexpected(frame.kind) }
        if self.isDraining { return self.refuse(id, .shuttingDown) }
        guard self.callsInFlight < self.limits.callsInFlight, !RarePath.callOverloaded.isForced
        else {
            return self.refuse(id, .overloaded)
        }
        let isEager = !head.body.waitsForCredit
        let eager = isEager ? head.body.sizeBytes : 0
        // The client counts the same window, so exceeding it is a protocol error, not overload.
        guard self.eagerBytes + eager <= self.limits.eagerWindowBytes else {
            throw .unexpected(frame.kind)
        }
        let incoming = Incoming(
            kind: frame.tag, head: Array(head.head), began: now, timeout: head.timeLeft,
            responseFormat: head.body.responseFormat, missingBytes: head.body.sizeBytes,
            eagerBytes: eager, permit: isEager ? nil : budget.newPermit(), hasCredit: isEager)
        self.eagerBytes += eager
        if let permit = incoming.permit {
            effects.demands.append((permit, head.body.sizeBytes, id))
        }
        self.incoming[id] = incoming
        if frame.isLast { self.start(id, now: now, into: &effects) }
    }

    /// Checks a part of a request body, and returns where it belongs.
    func destination(ofBytes count: Int, in frame: Frame) throws(PeerLinkError) -> PartDestination {
        // Parts of a refused or cancelled call may still have been in transit.
        guard let call = self.incoming[frame.call] else { return .payload }
        guard call.hasCredit, count <= call.missingBytes,
            frame.isLast == (count == call.missingBytes)
        else { throw .unexpected(frame.kind) }
        guard let body = call.alignedBody else { return .payload }
        let start = body.bytes.count - call.missingBytes
        return .body(body, start..<start + count)
    }

    private mutating func receivePart(
        _ frame: Frame, placedBytes: Int, now: Instant, into effects: inout ServerEffects
    ) throws(PeerLinkError) {
        let count = frame.payload.count + placedBytes
        switch try self.destination(ofBytes: count, in: frame) {
        case .payload: self.incoming[frame.call]?.body.append(frame.payload)
        case .body(let body, let range):
            frame.payload.withUnsafeBytes {
                UnsafeMutableRawBufferPointer(rebasing: body.bytes[range]).copyMemory(from: $0)
            }
        }
        self.incoming[frame.call]?.missingBytes -= count
        if frame.isLast { self.start(frame.call, now: now, into: &effects) }
        self.lastPart = now
    }

    private mutating func start(_ id: UInt64, now: Instant, into effects: inout ServerEffects) {
        guard let whole = self.incoming.removeValue(forKey: id) else { return }
        // The caller postpones its deadline while parts arrive.
        guard now < max(whole.began, self.lastPart) + whole.timeout else {
            // The caller has already timed out, so don't run the call.
            self.eagerBytes -= whole.eagerBytes
            if let permit = whole.permit { effects.releases.append(permit) }
            return
        }
        self.running[id] = Running(
            task: nil, responseFormat: whole.responseFormat, eagerBytes: whole.eagerBytes,
            permit: whole.permit)
        let request = PeerRequest(
            kind: whole.kind, head: whole.head, body: whole.body, alignedBody: whole.alignedBody)
        effects.starts.append((id, request))
    }

    private mutating func receiveMessage(
        _ frame: Frame, into effects: inout ServerEffects
    ) throws(PeerLinkError) {
        guard frame.call == SendQueue.messageInParts else {
            guard frame.call == SendQueue.wholeMessage, frame.isLast else {
                throw .unexpected(frame.kind)
            }
            effects.messages.append((frame.tag, frame.payload))
            return
        }
        guard let begun = self.message else {
            guard !frame.isLast else { throw .unexpected(frame.kind) }
            self.message = (frame.tag, frame.payload)
            return
        }
        guard begun.kind == frame.tag else { throw .unexpected(frame.kind) }
        let size = begun.bytes.count + frame.payload.count
        guard size <= PeerLimits.messageLimitBytes else {
            throw .format(
                .tooLarge(field: "message", size: size, limit: PeerLimits.messageLimitBytes))
        }
        self.message?.bytes.append(contentsOf: frame.payload)
        if frame.isLast, let whole = self.message.take() { effects.messages.append(whole) }
    }

    private mutating func cancel(_ id: UInt64, into effects: inout ServerEffects) {
        if let incoming = self.incoming.removeValue(forKey: id) {
            self.eagerBytes -= incoming.eagerBytes
            if let permit = incoming.permit { effects.releases.append(permit) }
        } else if let running = self.running.removeValue(forKey: id) {
            self.eagerBytes -= running.eagerBytes
            if let permit = running.permit { effects.releases.append(permit) }
            if let task = running.task { effects.cancels.append(task) }
        }
        self.parked[id] = nil
        self.sendQueue.removeBody(of: id)
    }

    /// Handles a budget grant for a request body.
    ///
    /// - Returns: False if the call has ended, in which case the demand must be released.
    mutating func granted(
        _ permit: FairBudget.Permit, to id: UInt64, for responder: any PeerResponder,
        into effects: inout ServerEffects
    ) -> Bool {
        guard let call = self.incoming[id], call.permit == permit else { return false }
        if let headroom = responder.headroom(forKind: call.kind, head: call.head) {
            self.incoming[id]?.alignedBody = AlignedBody(
                headroomBytes: headroom, sizeBytes: call.missingBytes)
        }
        self.incoming[id]?.hasCredit = true
        self.sendQueue.stage(.credit, call: id)
        self.wakeWriterIfNeeded(into: &effects)
        return true
    }

    // MARK: Responses

    /// Records the responder's task.
    ///
    /// - Returns: False if the call was cancelled meanwhile, in which case the task must be too.
    mutating func started(_ id: UInt64, _ task: SpawnedTask) -> Bool {
        guard self.running[id] != nil else { return false }
        self.running[id]?.task = task
        return true
    }

    mutating func responded(
        _ id: UInt64, _ reply: PeerReply, into effects: inout ServerEffects
    ) {
        guard self.isOpen, let running = self.running.removeValue(forKey: id) else { return }
        self.eagerBytes -= running.eagerBytes
        if let permit = running.permit { effects.releases.append(permit) }
        switch reply {
        case .response(let response): self.stage(response, to: id, as: running.responseFormat)
        case .refused(let code, let message): self.refuse(id, .application, code: code, message)
        }
        self.wakeWriterIfNeeded(into: &effects)
    }

    private mutating func stage(_ response: PeerResponse, to id: UInt64, as format: PartFormat) {
        guard !response.isTooLarge else { return self.refuse(id, .responseTooLarge) }
        let size = response.body.reduce(0) { $0 + $1.count }
        let waits =
            size > (response.isSealed ? PeerLimits.eagerSealedBytes : PeerLimits.eagerBodyBytes)
        let body = BodyDeclaration(sizeBytes: size, waitsForCredit: waits)
        self.sendQueue.stage(.responseHead, isLast: size == 0, call: id) {
            CallResponseHead.append(body: body, head: response.head, to: &$0)
        }
        guard size > 0 else { return }
        let stream = OutgoingStream(
            kind: .responsePart, call: id, pieces: response.body, sizeBytes: size,
            isSealed: response.isSealed, format: format)
        if waits { self.parked[id] = stream } else { self.sendQueue.append(body: stream) }
    }

    private mutating func refuse(
        _ id: UInt64, _ cause: RefusalCause, code: UInt16 = 0, _ message: String = ""
    ) {
        self.sendQueue.stage(.refusal, tag: code, call: id) {
            $0.append(cause.rawValue)
            $0.append(contentsOf: message.utf8.prefix(RefusalCause.messageLimitBytes))
        }
    }

    // MARK: The connection

    mutating func drain() { self.isDraining = true }

    /// Handles a closed connection by cancelling all calls.
    mutating func close(into effects: inout ServerEffects) {
        guard self.isOpen else { return }
        self.isOpen = false
        for id in Set(self.incoming.keys).union(self.running.keys).sorted() {
            self.cancel(id, into: &effects)
        }
        self.parked = [:]
        self.sendQueue = SendQueue()
        effects.wakeWriter = self.writer.take()
    }

    mutating func writerStep(spare: inout [UInt8], needsChecksums: Bool, now: Instant) -> WriterStep
    {
        guard self.isOpen else { return .stop }
        let batch = self.sendQueue.takeBatch(
            spare: &spare, needsChecksums: needsChecksums, now: now)
        guard let batch else { return .wait }
        return .write(batch)
    }

    /// Suspends the writer until there is output, or resumes it immediately.
    mutating func park(
        writer: UnsafeContinuation<Void, Never>, into effects: inout ServerEffects
    ) {
        if !self.sendQueue.hasOutput, self.isOpen {
            self.writer = writer
        } else {
            effects.wakeWriter = writer
        }
    }

    mutating func ping(into effects: inout ServerEffects) {
        self.sendQueue.stage(.ping)
        self.wakeWriterIfNeeded(into: &effects)
    }

    var batchesTaken: UInt64 { self.sendQueue.batchesTaken }

    private mutating func wakeWriterIfNeeded(into effects: inout ServerEffects) {
        if self.sendQueue.hasOutput, let writer = self.writer.take() { effects.wakeWriter = writer }
    }
}
