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
        _ path: String, _ message: some WireMessage, on loop: any EventLoop, deadline: Instant,
        isAbandoned: @escaping () -> Bool
    ) async throws(OriginCallError) -> Answer {
        let response: HTTPClientResponse
        do throws(HTTPClientError) {
            response = try await self.send(
                Self.request(.post, path), body: .bytes(message.encoded), deadline: deadline,
                isAbandoned: isAbandoned, on: loop)
        } catch { throw .transport(error) }
        return try await response.message()
    }
}

extension HTTPClientResponse {
    /// A block of sealed frames is the largest message.
    private static let maxMessageBytes = 2 << 20

    /// Reads a body that is one message. An error's body is read too, to keep the connection.
    func message<Message: WireMessage>() async throws(OriginCallError) -> Message {
        let body: [UInt8]
        do throws(HTTPClientError) {
            body = try await self.collect(limit: Self.maxMessageBytes)
        } catch { throw .transport(error) }
        guard self.head.status == .ok else { throw .status(self.head.status) }
        do throws(FormatError) { return try Message(decoding: body) } catch {
            throw .malformed(error)
        }
    }
}
