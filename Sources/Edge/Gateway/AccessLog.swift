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
        let (head, prefix) = (exchange.head, String(decoding: exchange.bucketPrefix, as: UTF8.self))
        var fields = [
            ("request", exchange.id.text), ("client", exchange.clientAddress),
            ("user", exchange.user ?? "-"),
            ("method", head.method.description.prefix(bytes: Self.maxTextBytes)),
            ("path", (prefix + head.redactedPath).prefix(bytes: Self.maxPathBytes)),
            ("status", String((exchange.status ?? .internalError).rawValue)),
            ("received", String(exchange.receivedBytes)), ("sent", String(exchange.sentBytes)),
            ("microseconds", String(span.wholeNanoseconds / 1_000)),
        ]
        if let cause = exchange.cause {
            fields.append(("cause", cause.prefix(bytes: Self.maxTextBytes)))
        }
        if let peer = exchange.cacheNode { fields.append(("via", peer.node.description)) }
        if let cache = cache() { fields.append(("cache", cache)) }
        self.logger.write(self.level, "request", fields)
    }
}
