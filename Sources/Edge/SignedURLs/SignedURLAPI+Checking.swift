import ClusterClient
import Formats
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import ObjectAccess
import Primitives
import Signing

extension SignedURLAPI {
    /// `POST /f/BUCKET/KEY?check=link&hf-policy=…&hf-signature=…`: says whether a link is
    /// valid now, for this client. It reads and writes nothing.
    func checkLink(
        _ rawPath: ArraySlice<UInt8>, _ exchange: APIExchange
    ) async throws(Refusal) {
        let link = try await self.authenticLink(exchange)
        try self.cluster.clock.mustBeFitForEdges()
        let request = LinkRequest(
            method: link.policy.methods.names.first ?? "", rawPath: rawPath,
            client: IPAddress(exchange.request.remoteAddress.host),
            now: self.environment.wallClock)
        if let refusal = link.refusal(of: request) { throw Refusal(of: refusal) }
        let (bucket, _) = try Self.target(Self.anyName(under: rawPath))
        if let refusal = try await self.withdrawal(
            of: link, into: bucket, deadline: exchange.deadline)
        {
            throw Refusal(of: refusal)
        }
        await Self.respond(["holds": true], to: exchange)
    }

    /// The link of a whole bucket has a path without a key.
    private static func anyName(under rawPath: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        rawPath.last == UInt8(ascii: "/") ? rawPath + [UInt8(ascii: "-")] : rawPath
    }
}
