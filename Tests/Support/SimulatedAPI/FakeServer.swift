import Catalog
import ClusterClient
import Cryptography
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import SimulatedRuntime
import Simulation
import Synchronization
import Testing

/// A server outside the cluster, which records the requests that it gets.
package final class FakeServer: HTTPResponder {
    package struct Request: Sendable {
        package let head: RequestHead
        package let body: [UInt8]
        /// When the request arrived, by the simulator's clock.
        package let time: Instant
    }

    package struct Response: Sendable {
        package var status: UInt16
        package var headers: [(String, String)]
        package var body: [UInt8]

        package init(_ status: UInt16 = 200, _ body: String = "", headers: [(String, String)] = [])
        {
            (self.status, self.headers, self.body) = (status, headers, Array(body.utf8))
        }
    }

    package typealias Answer = @Sendable (Request) async throws -> Response

    /// Its machine, to isolate or crash. To wait in an `Answer`, sleep on `simulator.loop`.
    package let machine: SimulatedNode
    private let simulator: Simulator
    private let answer: Answer
    private let received = Mutex<[Request]>([])

    fileprivate init(_ machine: SimulatedNode, _ simulator: Simulator, _ answer: @escaping Answer) {
        (self.machine, self.simulator, self.answer) = (machine, simulator, answer)
    }

    package var requests: [Request] { self.received.withLock { $0 } }

    package func respond(to request: HTTPRequest, _ exchange: HTTPExchange) async {
        do {
            let body = try await exchange.collectBody(limit: 16 << 20)
            let request = Request(head: request.head, body: body, time: self.simulator.now)
            self.received.withLock { $0.append(request) }
            let response = try await self.answer(request)
            var headers = HeaderBlock()
            for (name, value) in response.headers { try headers.add(name, value) }
            try await exchange.respond(
                OutgoingResponse(Status(response.status), headers: headers), body: response.body)
        } catch { exchange.abort() }
    }
}

extension Testbed {
    /// Starts a server at the origin of a URL, and adds its name to the simulated DNS. If `answer`
    /// throws, the connection is closed.
    ///
    /// - Parameter address: The address of its machine. The default is a new public one.
    @discardableResult
    package func serve(
        _ origin: String, at address: String? = nil, _ answer: @escaping FakeServer.Answer
    ) async throws -> FakeServer {
        let url = try #require(HTTPURL(origin))
        let address = address ?? "93.184.216.\(self.simulator.nodes.count)"
        let machine = self.simulator.makeNode("\(url.host)-\(address)", host: address, loops: 1)
        if address != url.host { self.simulator.network.names[url.host] = [address] }
        let fake = FakeServer(machine, self.simulator, answer)
        let security = PlaintextChannelSecurity(identity: .anonymous, hostNames: [url.host])
        let server = HTTPServer(
            machine.environment, security: url.isSecure ? security : nil, responder: fake)
        let isStarted = await self.cluster.run(on: machine) {
            (try? await server.start(on: SocketAddress(host: address, port: url.port))) != nil
        }
        try #require(isStarted == true)
        return fake
    }

    /// Changes the configuration as the operator does, with any secret in plain text. Edges may
    /// use the old values for five more seconds.
    package func configure(_ section: ConfigSection, _ changes: [String: String]) async throws {
        let field = section.secretField?.name
        let secret = field.flatMap { changes[$0] } ?? ""
        var change = ChangeConfig(
            section.name, values: changes.filter { $0.key != field || secret.isEmpty })
        let machine = try #require(self.cluster.running.first)
        let (wrapped, group) = try await self.retry {
            await $0.withAccess(on: machine) { access, _, deadline in
                let cluster = access.metadata.cluster
                let generated = try await cluster.generate(
                    .existing(.config(section.name), secret: Array(secret.utf8)), deadline: deadline
                )
                return (
                    generated.wrapped,
                    try await cluster.owner(of: AccountPolicy.slot, deadline: deadline)
                )
            }
        }
        if !secret.isEmpty { change.wrappedSecret = wrapped }
        let result = try await self.submit(AnyCommand(change), in: group)
        try #require(result.read(as: ChangeConfig.Outcome.self) == .configChanged)
    }
}
