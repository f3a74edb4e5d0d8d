import ClusterClient
import Gateway
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// What the listeners of an edge or a cache node need to know about its ACME certificate.
package protocol ACMESite: Sendable {
    /// Returns the answer to a challenge, if the token is that of a current one.
    func keyAuthorization(for token: String) async -> String?
    /// The name in the certificate that is served, if there is one.
    var certifiedHost: String? { get }
}

/// Answers HTTP-01 challenges, redirects plain HTTP for the certified name to HTTPS, and passes all
/// other requests on.
@Memberwise package struct ACMEResponder: HTTPResponder {
    package let site: any ACMESite
    package let httpsPort: UInt16
    package let publicURL: @Sendable () -> PublicURL?
    package let meter: any UsageMeter
    package let next: any HTTPResponder

    package func respond(to request: HTTPRequest, _ exchange: HTTPExchange) async {
        let (head, prefix) = (request.head, ACMEChallenge.pathPrefix.utf8)
        var (response, body) = (OutgoingResponse(.ok), String?.none)
        if head.path.starts(with: prefix) {
            let token = String(repairing: head.path.dropFirst(prefix.count))
            body = await TenantContext(
                .unauthenticated(from: request.clientAddress), meter: self.meter
            ).run { head.method == .get ? await self.site.keyAuthorization(for: token) : nil }
            if body != nil { response.headers.addChecked("Content-Type", "text/plain") }
        } else if let origin = self.secureOrigin(for: request) {
            let query = head.query.map { "?" + String(repairing: $0) } ?? ""
            (response.status, body) = (Status(308), "")
            response.headers.addChecked(
                "Location", origin + String(repairing: head.path) + query)
        }
        // An unknown token may be the key of an object in a bucket that the host names.
        guard let body else { return await self.next.respond(to: request, exchange) }
        response.headers.addChecked("Cache-Control", "no-store")
        do {
            try await exchange.respond(response, body: Array(body.utf8))
        } catch { exchange.abort() }
    }

    /// Returns where to redirect a request, or `nil` to serve it.
    private func secureOrigin(for request: HTTPRequest) -> String? {
        let (head, headers) = (request.head, request.head.headers)
        guard !request.usesHTTPS(at: nil), let host = self.site.certifiedHost,
            let asked = PublicURL("http://" + String(repairing: head.host ?? [])),
            asked.name == host, head.path.first == UInt8(ascii: "/"),
            !HealthEndpoints.handles(head),
            // Behind an untrusted proxy that terminates TLS, a redirect would loop.
            headers.text("x-forwarded-proto") != "https",
            headers.text("forwarded")?.lowercased().containsBytes("proto=https") != true
        else { return nil }
        if let url = self.publicURL(), url.isSecure, url.name == host { return url.description }
        // Whoever forwards port 80 to another port does the same for 443.
        let isDefault = asked.host.elementsEqual(host.utf8) || self.httpsPort == 443
        return "https://" + host + (isDefault ? "" : ":\(self.httpsPort)")
    }
}
