import IORuntime
import Primitives
import Wire

extension CallClient {
    /// Handles a frame from the server. Frames of abandoned calls are ignored.
    mutating func receive(
        _ frame: inout Frame, now: Instant, budget: FairBudget, into effects: inout ClientEffects
    ) throws(PeerLinkError) {
        switch frame.kind {
        case .responseHead: try self.receiveHead(frame, budget: budget, into: &effects)
        case .responsePart: try self.receivePart(&frame, into: &effects)
        case .refusal:
            do throws(FormatError) {
                let failure = try RefusalCause.error(code: frame.tag, payload: frame.payload)
                self.stopSending(frame.call)
                self.finish(frame.call, .failure(failure), into: &effects)
            } catch { throw .format(error) }
        case .credit:
            guard case .parked(let stream)? = self.calls[frame.call]?.stage else { return }
            self.calls[frame.call]?.stage = .sending
            self.sendQueue.append(body: stream)
        case .ping:
            let count = self.sendQueue.receive(ping: frame, now: now)
            // With nothing left to send, it isn't the line that keeps a call waiting.
            if self.sendQueue.hasBodies { self.unreported.sent += count }
        case .hello, .requestHead, .requestPart, .message, .cancel:
            throw .unexpected(frame.kind)
        }
        self.reportProgress(now: now, into: &effects)
        if !self.waiting.isEmpty { self.admit(now: now, into: &effects) }
        self.wakeWriterIfNeeded(into: &effects)
    }

    private mutating func receiveHead(
        _ frame: Frame, budget: FairBudget, into effects: inout ClientEffects
    ) throws(PeerLinkError) {
        guard let call = self.calls[frame.call] else { return }
        guard call.response == nil else { throw .unexpected(frame.kind) }
        let head: CallResponseHead
        do throws(FormatError) { head = try CallResponseHead(reading: frame.payload) } catch {
            self.finish(frame.call, .failure(.malformed(error)), into: &effects)
            throw .format(error)
        }
        self.stopSending(frame.call)
        if frame.isLast {
            self.finish(frame.call, .success(PeerResponse(head: Array(head.head))), into: &effects)
            return
        }
        let size = head.body.sizeBytes
        var response = Response(
            head: Array(head.head), missingBytes: size, hasCredit: !head.body.waitsForCredit)
        // `PeerRequest.verifiesResponse` promises the caller such a body in a single array.
        response.isJoined = call.verifiesResponse && size <= PeerLimits.largePartBytes
        if head.body.waitsForCredit {
            let permit = budget.newPermit()
            response.permit = permit
            effects.demands.append((permit, size, frame.call))
        }
        self.calls[frame.call]?.response = response
    }

    /// Stops sending the request body, since a server may respond before it has all of it.
    private mutating func stopSending(_ id: UInt64) {
        switch self.calls[id]?.stage {
        case .sending: self.sendQueue.removeBody(of: id)
        case .parked, .waiting, .sent, nil: break
        }
    }

    private mutating func receivePart(
        _ frame: inout Frame, into effects: inout ClientEffects
    ) throws(PeerLinkError) {
        guard self.calls[frame.call] != nil else { return }
        guard self.calls[frame.call]?.response?.hasCredit == true,
            let missing = self.calls[frame.call]?.response?.missingBytes,
            frame.payload.count <= missing, frame.isLast == (frame.payload.count == missing)
        else { throw .unexpected(frame.kind) }
        let part = exchange(&frame.payload, with: [])
        self.unreported.received += part.count
        self.calls[frame.call]?.response?.append(part)
        guard frame.isLast, let whole = self.calls[frame.call]?.response else { return }
        let result = PeerResponse(head: whole.head, body: whole.body)
        self.finish(frame.call, .success(result), into: &effects)
    }

    /// Handles a budget grant for a response body.
    ///
    /// - Returns: False if the call has ended, in which case the demand must be released.
    mutating func granted(
        _ permit: FairBudget.Permit, to id: UInt64, into effects: inout ClientEffects
    ) -> Bool {
        guard self.calls[id]?.response?.permit == permit else { return false }
        self.calls[id]?.response?.hasCredit = true
        self.sendQueue.stage(.credit, call: id)
        self.wakeWriterIfNeeded(into: &effects)
        return true
    }
}
