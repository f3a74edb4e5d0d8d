import APITesting
import Catalog
import FileClient
import IORuntime
import Primitives
import SimulatedRuntime

/// Signed URLs, created and fetched over HTTP.
extension SimulatedClient {
    /// Creates a download URL with one request to a machine's edge.
    package func createLink(
        to key: ObjectKey, at machine: SimulatedNode, expiresInSeconds: Int64 = 600
    ) async -> Reply<IssuedURL> {
        await self.requestEdge(of: machine) { client throws(FileClientError) in
            try await client.signedURLs.create(
                SignedURLOptions(self.path(key), expiresInSeconds: expiresInSeconds))
        }
    }

    /// Fetches a signed URL once from a machine's edge. Returns `nil` if there is no response.
    package func follow(
        _ link: IssuedURL, at machine: SimulatedNode
    ) async -> APIResponse? {
        await self.cluster.fetch(link.target, from: Self.edge(of: machine))
    }
}

extension SimulatedCluster: TestCluster {
    package var clientEnvironment: any Environment { self.clientMachine.environment }

    /// Sends one GET from the client machine. Returns `nil` if there is no response.
    package func fetch(_ target: String, from address: SocketAddress) async -> APIResponse? {
        await TestClient(of: self).attempt("GET", target, at: address)
    }
}
