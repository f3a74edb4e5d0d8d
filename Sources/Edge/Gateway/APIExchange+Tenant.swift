import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives

/// Who is charged for a request.
extension APIExchange {
    private var cacheNodeName: String? { self.cacheNode.map { "node \($0.node)" } }

    package var memory: RequestMemory { self.exchange.memory }

    /// Whether the response is to a GET, and has content from its first byte.
    package var hasBegunContent: Bool {
        guard self.head.method == .get, self.status == .ok || self.status?.rawValue == 206 else {
            return false
        }
        return self.head.headers.text("range")?.hasBytePrefix("bytes=0-") ?? true
    }

    /// Serves the request in a context of its own, which is unauthenticated at first.
    package func serve(meter: any UsageMeter, _ work: () async -> Void) async {
        let context = TenantContext(
            .unauthenticated(from: self.clientAddress, cacheNode: self.cacheNodeName), meter: meter,
            memory: self.memory,
            isAbandoned: { [authorization] in authorization.isAbandoned },
            onIdentify: self.exchange.attributeConnection)
        // A cache node's connection served another client before.
        if self.cacheNode != nil { self.exchange.attributeConnection(context.tenant) }
        await context.run(work)
        // A parked long poll is dispatched again, and must count only once.
        if !self.isHeld { meter.record(requests: 1, bytes: 0, by: context.tenant) }
    }

    /// Charges the request to its sender, once its credential has proved valid.
    package func charge(_ sender: Sender) {
        switch sender {
        case .user(let name):
            self.user = name
            TenantContext.current.identify(as: .user(name))
        case .delegate(let owner, let link):
            self.user = owner
            self.charge(.visitor(of: owner, link: link))
        case .visitor(let owner, let link):
            TenantContext.current.identify(
                as: .anonymous(
                    of: owner, link: link, cacheNode: self.cacheNodeName,
                    address: self.clientAddress))
        }
    }

    /// Returns the error for a failed read of the request's body.
    ///
    /// `.stalled` means that the client paused while others waited for its memory. That is reported
    /// as overload, since the pause alone would have been allowed.
    static func readFailure(_ error: HTTPExchangeError) -> any Error {
        guard error == .stalled else { return BodyError(error) }
        let context = TenantContext.current
        context.meter?.record(.refused, of: .uploadMemory, by: context.tenant)
        return OverloadError(.uploadMemory)
    }

    func meter(bytes: UInt64) {
        let context = TenantContext.current
        if bytes > 0 { context.meter?.record(requests: 0, bytes: bytes, by: context.tenant) }
    }
}
