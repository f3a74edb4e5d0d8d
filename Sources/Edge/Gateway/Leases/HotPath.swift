import Catalog
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Telemetry

/// Answers a plain GET from a valid lease and one slice in memory, synchronously and without an
/// `APIExchange` or a reader. Edges and cache nodes share it. See ops/design/cdn.md.
package struct HotPath: Sendable {
    /// Request headers that need the ordinary path.
    private static let unusualHeaders: [StaticString] = [
        "range", "if-match", "if-none-match", "if-modified-since", "if-unmodified-since",
        "cache-control", "content-encoding", "prefer",
    ]
    private static let headerBytes = 768

    package let slices: SliceReader
    private let meter: any UsageMeter
    private let responses: Counter
    private var cacheStatus = HeaderBlock()

    package init(slices: SliceReader, meter: any UsageMeter, registry: MetricsRegistry) {
        self.slices = slices
        self.meter = meter
        self.responses = registry.counter(
            "holdfast_hot_responses_total",
            help: "Downloads that were answered at once, from a lease and memory.")
        self.cacheStatus.add(LeaseUse(.reused), from: .memory)
    }

    /// Returns whether a request is plain enough to look for its lease.
    package static func accepts(_ request: HTTPRequest) -> Bool {
        let headers = request.head.headers
        return request.head.method == .get && request.head.framing == .none && request.peer == nil
            && !self.unusualHeaders.contains { headers.contains($0) }
    }

    /// Returns the response's head for an accepted request, or `nil` if `body` isn't its answer.
    package func head(
        of response: ReadyResponse, body: [UInt8], for request: RequestHead, as use: LeaseUse,
        id: RequestID, commonHeaders: HeaderBlock
    ) -> OutgoingResponse? {
        guard !body.isEmpty, body.count == response.head.size else { return nil }
        var headers = HeaderBlock(capacityBytes: Self.headerBytes)
        headers.add(commonHeaders)
        response.addAPIHeaders(for: request, to: &headers)
        headers.addChecked("x-amz-request-id", id.text)
        guard response.addHotHeaders(for: request, as: use, to: &headers) else { return nil }
        headers.add(self.cacheStatus)
        return OutgoingResponse(.ok, headers: headers)
    }

    /// Sends what the connection takes without waiting, so that a slow client holds no slice.
    ///
    /// - Returns: Whether that was all. Otherwise `ReadyResponse.serve` must continue with the same
    ///   lease, under the read budget and the checks of a running request.
    package func send(
        _ head: OutgoingResponse, _ body: [UInt8], of response: ReadyResponse, for tenant: Tenant,
        to transport: HTTPExchange
    ) -> Bool {
        let count = transport.respondNow(head, body: body)
        self.responses.add()
        self.slices.countHot(count, of: response.head)
        // The request is metered here only if it is complete. Otherwise the ordinary path takes
        // over the response, and meters it.
        guard count == body.count else { return false }
        transport.attribute(to: tenant)
        self.meter.record(requests: 1, bytes: UInt64(count), by: tenant)
        return true
    }
}
