import IORuntime
import PeerTransport
import Primitives
import Synchronization
import Telemetry
import Wire

/// Several encoded `ProposeRequest`s for one group, each with its own tenant and deadline, or the
/// `ProposeResponse`s to them in the same order.
@Wire package struct SharedProposals: WireMessage, Equatable {
    package static let maxCount = 64

    @Limit(Self.maxCount, PeerLimits.bodyLimitBytes) package let messages: [[UInt8]]
}

/// The commands for one leader that become ready in the same turn of the event loop. None waits for
/// another call to return.
final class SharedCall: Sendable {
    struct Destination: Hashable, Sendable {
        let group: GroupID
        let leader: NodeID
    }

    private struct State: Sendable {
        var requests: [PeerRequest] = []
        var sizeBytes = 0
        var cancelledCount = 0
        var task: SpawnedTask?
        var outcome = Result<[PeerResponse], CallError>.failure(.cancelled(mayHaveRun: true))
    }

    private let state = Mutex(State())

    /// Makes one attempt at a `ProposeRequest`, in a call that other commands may share.
    ///
    /// - Parameter deadline: Applies if the request is the first of its call.
    static func attempt(
        _ request: PeerRequest, to destination: Destination, by deadline: Instant,
        through client: ClusterClient
    ) async throws(CallError) -> PeerResponse {
        if Task.isCancelled { throw .cancelled(mayHaveRun: false) }
        let maxCount = client.settings.commandsPerCall
        let (call, index) = client.openCalls.withLock { open in
            if let call = open[destination], let index = call.add(request, maxCount: maxCount) {
                return (call, index)
            }
            let call = SharedCall()
            _ = call.add(request, maxCount: maxCount)
            let task = client.loop.spawn { await call.send(to: destination, by: deadline, client) }
            call.state.withLock { $0.task = task }
            open[destination] = call
            return (call, 0)
        }
        return try await call.response(at: index)
    }

    /// Returns the request's index, or `nil` if the call is full or no longer wanted.
    private func add(_ request: PeerRequest, maxCount: Int) -> Int? {
        self.state.withLock { state in
            let (count, sizeBytes) = (state.requests.count, state.sizeBytes + request.head.count)
            let fits = count < maxCount && sizeBytes <= PeerLimits.bulkSizeBytes
            guard count == 0 || fits && state.cancelledCount < count else { return nil }
            state.requests.append(request)
            state.sizeBytes = sizeBytes
            return count
        }
    }

    /// Waits for the response to one request. The call is cancelled once all its callers are. Until
    /// then a command burdens the leader, so it keeps its place in its tenant's budget.
    private func response(at index: Int) async throws(CallError) -> PeerResponse {
        await withTaskCancellationHandler {
            await self.state.withLock { $0.task }?.finished()
        } onCancel: {
            self.state.withLock { state in
                state.cancelledCount += 1
                return state.cancelledCount == state.requests.count ? state.task : nil
            }?.cancel()
        }
        return try self.state.withLock { $0.outcome }.get()[index]
    }

    private func send(to destination: Destination, by deadline: Instant, _ client: ClusterClient)
        async
    {
        // Others may join until the loop's next turn. After cancellation, the call below fails.
        do { try await client.loop.sleep(for: .zero) } catch {}
        client.openCalls.withLock { if $0[destination] === self { $0[destination] = nil } }
        client.counters.commandCalls.add()
        let requests = self.state.withLock { $0.requests }
        let request =
            requests.count == 1
            ? requests[0]
            : PeerRequest(
                kind: MetaCallKind.proposeShared,
                head: SharedProposals(messages: requests.map(\.head)).encoded)
        let outcome: Result<[PeerResponse], CallError>
        do throws(CallError) {
            let route = GroupRoutes.Route(destination.leader)
            let response = try await client.call(route, request, deadline: deadline)
            outcome = .success(try Self.split(response, into: requests.count))
        } catch { outcome = .failure(error) }
        self.state.withLock { $0.outcome = outcome }
    }

    private static func split(_ response: PeerResponse, into count: Int) throws(CallError)
        -> [PeerResponse]
    {
        if count == 1 { return [response] }
        do throws(FormatError) {
            let messages = try SharedProposals(decoding: response.fittedMessage).messages
            guard messages.count == count else { throw .invalid(field: "messages", offset: 0) }
            return messages.map { PeerResponse(head: $0) }
        } catch { throw .malformed(error) }
    }
}
