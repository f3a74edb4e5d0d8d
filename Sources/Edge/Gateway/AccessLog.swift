import HTTPSyntax
import HTTPTransport
import Primitives
import Telemetry

/// Writes a line for each request, on edges and cache nodes.
///
/// A line has nothing from the request's query, headers or body, where credentials are.
package struct AccessLog: Sendable {
    /// Lines are cut at 4 KiB, so a client could otherwise push its name off the end.
    private static let maxPathBytes = 1_000
    private static let maxTextBytes = 200

    private let logger: Logger
    private let level: LogLevel

    /// - Parameter isOn: Whether to write at any log level. Otherwise the lines are debug output.
    package init(isOn: Bool, logger: Logger) {
        self.logger = (isOn ? logger.fixed(at: .info) : logger).component("access")
        self.level = isOn ? .info : .debug
    }

    /// Records a request whose response has ended.
    ///
    /// - Parameter cache: How a cache node has handled the request.
    package func record(
        _ exchange: APIExchange, in span: Duration, cache: @autoclosure () -> String? = nil
    ) {
        guard self.logger.isEnabled(self.level) else { return }
        var fields = Self.fields(
            exchange.request, id: exchange.id, user: exchange.user,
            prefix: String(repairing: exchange.bucketPrefix),
            exchange.status ?? .internalError, (exchange.receivedBytes, exchange.sentBytes), span)
        if let cause = exchange.cause {
            fields.append(("cause", cause.prefix(bytes: Self.maxTextBytes)))
        }
        if let (denial, _) = exchange.finalDenial {
            fields.append(("denial", "\(denial)".prefix(bytes: Self.maxTextBytes)))
        }
        if let peer = exchange.cacheNode { fields.append(("via", peer.node.description)) }
        if let cache = cache() { fields.append(("cache", cache)) }
        self.logger.write(self.level, "request", fields)
    }

    /// Records a request that `HotPath` has completed.
    package func record(
        hot request: HTTPRequest, id: RequestID, user: String? = nil, sentBytes: UInt64,
        in span: Duration, cache: String? = nil
    ) {
        guard self.logger.isEnabled(self.level) else { return }
        var fields = Self.fields(request, id: id, user: user, prefix: "", .ok, (0, sentBytes), span)
        if let cache { fields.append(("cache", cache)) }
        self.logger.write(self.level, "request", fields)
    }

    private static func fields(
        _ request: HTTPRequest, id: RequestID, user: String?, prefix: String, _ status: Status,
        _ bytes: (received: UInt64, sent: UInt64), _ span: Duration
    ) -> [(String, String)] {
        [
            ("request", id.text), ("client", request.clientAddress), ("user", user ?? "-"),
            ("method", request.head.method.description.prefix(bytes: Self.maxTextBytes)),
            ("path", (prefix + request.head.redactedPath).prefix(bytes: Self.maxPathBytes)),
            ("status", String(status.rawValue)),
            ("received", String(bytes.received)), ("sent", String(bytes.sent)),
            ("microseconds", String(span.wholeNanoseconds / 1_000)),
        ]
    }
}
