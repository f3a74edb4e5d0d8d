import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import Wire

/// Why a request to the edge has produced no message.
enum OriginCallError: Error {
    case transport(HTTPClientError)
    case status(Status)
    case malformed(FormatError)
}

extension OriginClient {
    /// Posts a message to one of the edge's `CachePath`s, and returns its answer.
    func call<Answer: WireMessage>(
        _ path: String, _ message: some WireMessage, in pool: Pool = .others,
        on loop: any EventLoop, deadline: Instant, isAbandoned: @escaping () -> Bool
    ) async throws(OriginCallError) -> Answer {
        let response: HTTPClientResponse
        do {
            response = try await self.send(
                Self.request(.post, path), body: .bytes(message.encoded), in: pool,
                deadline: deadline,
                isAbandoned: isAbandoned, on: loop)
        } catch { throw .transport(error) }
        return try await self.message(in: response, on: loop, by: deadline, isAbandoned)
    }

    /// A slice of sealed frames is the largest message.
    fileprivate static let maxMessageBytes = 2 << 20
    private static let maxReadBytes = 64 << 10
    /// How long a message may pause after its deadline. A line that loses packets stalls often.
    private static let maxStall = Duration.seconds(10)

    /// Reads a body that is one message. An error's body is read too, to keep the connection. One
    /// that stalls is given up after the deadline, or when the node changes its edge.
    func message<Message: WireMessage>(
        in response: HTTPClientResponse, on loop: any EventLoop, by deadline: Instant,
        _ isAbandoned: @escaping () -> Bool
    ) async throws(OriginCallError) -> Message {
        let edge = self.endpoint
        let began = loop.now
        var end = deadline
        var body: [UInt8] = []
        do throws(HTTPClientError) {
            while true {
                let bytes = try await response.read(upTo: Self.maxReadBytes) { [end] in
                    isAbandoned() || self.endpoint != edge || loop.now >= end
                }
                if bytes.isEmpty { break }
                guard body.count + bytes.count <= Self.maxMessageBytes else {
                    response.close()
                    throw .responseTooLarge(limit: Self.maxMessageBytes)
                }
                body += bytes
                // On a slow network, a message that is still arriving may outlast the deadline.
                end = max(end, loop.now + min(deadline - began, Self.maxStall))
                self.noteArrival(ofBytes: body.count, in: loop.now - began)
                if self.isNetworkCongested, isAbandoned() {
                    response.close()
                    throw .abandoned
                }
            }
        } catch { throw .transport(error) }
        guard response.head.status == .ok else { throw .status(response.head.status) }
        do { return try Message(decoding: body) } catch { throw .malformed(error) }
    }
}

extension HTTPClientResponse {
    /// Skips the body of an error, which keeps the connection unless it stalls.
    func discard() async {
        do { _ = try await self.collect(limit: OriginClient.maxMessageBytes) { true } } catch {}
    }
}
