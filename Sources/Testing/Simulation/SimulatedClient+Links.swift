import Catalog
import FileClient
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import SimulatedRuntime

/// Signed links, created and fetched over HTTP.
extension SimulatedClient {
    /// Creates a download link with one request to a machine's edge.
    package func createLink(
        to key: ObjectKey, at machine: SimulatedNode, expiresInSeconds: Int64 = 600
    ) async -> Reply<SignedLink> {
        await self.requestEdge(of: machine) { client throws(FileClientError) in
            try await client.links.create(
                LinkTerms(self.path(key), expiresInSeconds: expiresInSeconds))
        }
    }

    /// Fetches a link once from a machine's edge. Returns `nil` if there is no response.
    package func follow(
        _ link: SignedLink, at machine: SimulatedNode
    ) async -> SimulatedCluster.PlainResponse? {
        await self.cluster.fetch(
            link.target,
            from: SocketAddress(host: machine.host, port: SimulatedIdentities.edgePort))
    }
}

extension SimulatedCluster {
    /// The response to an unauthenticated request.
    package struct PlainResponse: Equatable, Sendable {
        package let status: Status
        package let body: [UInt8]
    }

    private static let plainRequestTimeout: Duration = .seconds(15)
    private static let plainBodyLimitBytes = 1 << 20

    /// Sends one GET from the client machine. Returns `nil` if there is no response.
    package func fetch(_ target: String, from address: SocketAddress) async -> PlainResponse? {
        let environment = self.clientMachine.environment
        let result: PlainResponse?? = await self.run(on: self.clientMachine) {
            let loop = environment.simulatedLoops[0]
            let client = HTTPClient(environment, loop: loop)
            defer { client.closeUnused() }
            do {
                let response = try await client.send(
                    try OutgoingRequest(.get, target: target, host: address.host),
                    to: HTTPEndpoint(address), deadline: loop.now + Self.plainRequestTimeout)
                return PlainResponse(
                    status: response.head.status,
                    body: try await response.collect(limit: Self.plainBodyLimitBytes))
            } catch { return nil }
        }
        return result ?? nil
    }
}
