import HTTPSyntax
import IORuntime
import Primitives

/// A response with a streaming body. The connection returns to the pool when the body has been read
/// completely, and is closed if the response is released earlier.
///
/// Reads throw `HTTPClientError` if the body is truncated, malformed or too slow.
public final class HTTPClientResponse {
    public let head: ResponseHead
    private let messages: MessageStream
    private let body: BodyReader
    private let pool: ConnectionPool
    private let endpoint: HTTPEndpoint
    private let isReusable: Bool
    private var isReleased = false

    /// How long a read waits for more bytes before it calls `isAbandoned`.
    private static let stallPeriod: Duration = .seconds(1)

    init(
        _ head: ResponseHead, _ messages: MessageStream, _ settings: HTTPClientSettings,
        isReusable: Bool, pool: ConnectionPool, endpoint: HTTPEndpoint
    ) {
        self.head = head
        self.messages = messages
        self.body = BodyReader(messages, framing: head.framing, limits: settings.limits)
        self.pool = pool
        self.endpoint = endpoint
        self.isReusable = isReusable && head.keepsAlive && head.status != .switchingProtocols
        // A response without a body is complete already. After a 101, `release` would close the
        // connection that `switchToWebSocket` is to take over.
        if self.body.decoder.isEnded, head.status != .switchingProtocols { self.release() }
    }

    deinit { self.close() }

    /// Takes over the connection after a 101, and returns `nil` after any other status. The caller
    /// must close it.
    ///
    /// - Parameter environment: The source of the masks.
    public func switchToWebSocket(_ environment: any Environment) -> WebSocketConnection? {
        guard self.head.status == .switchingProtocols, !self.isReleased else { return nil }
        self.isReleased = true
        self.pool.release(self.endpoint, keeping: nil)
        return WebSocketConnection(self.messages, as: .client(environment))
    }

    /// Reads up to `limit` bytes of the body. The result is empty at its end.
    public func read(
        upTo limit: Int, isAbandoned: (() -> Bool)? = nil
    ) async throws(HTTPClientError) -> [UInt8] {
        repeat {
            let loop = self.messages.loop
            let check = isAbandoned == nil ? Instant.distantFuture : loop.now + Self.stallPeriod
            do throws(BodyReader.Failure) {
                let bytes = try await self.body.read(upTo: limit, by: check)
                if self.body.decoder.isEnded { self.release() }
                return bytes
            } catch {
                guard case .stream(.deadlineExceeded) = error, loop.now >= check else {
                    throw self.broken(error)
                }
            }
        } while isAbandoned?() != true
        self.close()
        throw .abandoned
    }

    /// Reads the whole body.
    ///
    /// - Parameter isAbandoned: Polled while no bytes arrive. `true` closes the connection.
    /// - Throws: `HTTPClientError.responseTooLarge` if it has more than `limit` bytes.
    public func collect(
        limit: Int, isAbandoned: (() -> Bool)? = nil
    ) async throws(HTTPClientError) -> [UInt8] {
        var collected: [UInt8] = []
        collected.reserveCapacity(min(Int(clamping: self.body.decoder.remaining ?? 0), limit))
        while true {
            // One byte beyond the limit tells a body that is too large from one that just fits.
            let bytes = try await self.read(
                upTo: min(65_536, limit - collected.count + 1), isAbandoned: isAbandoned)
            if bytes.isEmpty { return collected }
            guard collected.count + bytes.count <= limit else {
                self.close()
                throw .responseTooLarge(limit: limit)
            }
            collected += bytes
        }
    }

    /// Abandons the rest of the response.
    public func close() {
        guard !self.isReleased else { return }
        self.isReleased = true
        self.messages.stream.close()
        self.pool.release(self.endpoint, keeping: nil)
    }

    /// Returns the connection to the pool if it is reusable. Extra bytes rule that out, because
    /// they would be mistaken for the next response.
    private func release() {
        guard !self.isReleased else { return }
        guard self.isReusable, self.messages.received.isEmpty else {
            self.close()
            return
        }
        self.isReleased = true
        self.pool.release(self.endpoint, keeping: self.messages.stream)
    }

    private func broken(_ error: BodyReader.Failure) -> HTTPClientError {
        self.close()
        switch error {
        case .refused(let refusal): return .responseRefused(refusal)
        case .stream(.endedEarly): return .responseTruncated
        case .stream(let error): return HTTPClientError(error)
        }
    }
}
