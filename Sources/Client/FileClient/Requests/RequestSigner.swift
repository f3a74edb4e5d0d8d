import Cryptography
import HTTPSyntax
import Primitives
import Signing
import Telemetry

/// Authenticates requests with a SigV4 signature or a session token. No other type in this module
/// uses the client's secrets.
struct RequestSigner: Sendable {
    /// Edges accept any region.
    private static let region = "holdfast"

    private var signer: SigV4Signer?
    private var token: Redacted<String>?

    init(_ credentials: FileClientOptions.Credentials) {
        switch credentials {
        case .accessKey(let key, let secret):
            self.signer = SigV4Signer(
                accessKey: key, secret: secret.secret, region: Self.region,
                primitives: OpenSSLPrimitives())
        case .session(let token): self.token = token
        case .none: break
        }
    }

    /// Whether requests need their payload's hash.
    var signsPayload: Bool { self.signer != nil }

    /// Returns the authenticated request for `edge`. Throws if the target or a header is invalid.
    func sign(
        _ request: EdgeRequest, for edge: EdgeAddress, at now: Timestamp
    ) throws(HeaderError) -> OutgoingRequest {
        var signable = SignableRequest(
            method: request.method.description, rawPath: request.rawPath,
            headers: [.init("host", edge.host)]
                + request.headers.map { SignableRequest.Header($0.name, $0.value) })
        for parameter in request.query { signable.append(parameter.name, parameter.value) }
        self.signer?.sign(&signable, payload: request.payload, at: now)
        var block = HeaderBlock()
        for header in signable.headers where header.name != "host" {
            try block.add(header.name, bytes: header.value[...])
        }
        try block.add(Release.clientHeader, Release.current.description)
        if let token { try block.add("authorization", "Bearer \(token.secret)") }
        return try OutgoingRequest(
            request.method, target: signable.target, host: edge.host, headers: block)
    }
}
