import Cryptography
import Formats
import IORuntime
import Primitives
import Settings
import Telemetry

/// The secret by which nodes recognize each other before they have certificates.
///
/// A proof is an HMAC of the TLS connection's channel binding (RFC 9266) and the prover's side, so
/// it can't be replayed, relayed or reflected. The client proves first: somebody who only connects
/// gets nothing against which to test guesses.
package struct ClusterSecret: Equatable, Sendable {
    /// The raw values are part of the protocol.
    package enum Side: String, Sendable {
        case client = "holdfast founding client"
        case server = "holdfast founding server"
    }

    static let minBytes = 32
    /// A slower lookup goes on in the background, and serves a later request.
    private static let lookupTimeout: Duration = .seconds(2)

    let bytes: [UInt8]

    /// Tells members whether they have the same secret.
    var fingerprint: [UInt8] { HMACSHA256.authenticate(Array("fingerprint".utf8), key: self.bytes) }

    /// Returns `nil` if the text is too short.
    package init?(_ text: String) {
        guard text.utf8.count >= Self.minBytes else { return nil }
        self.bytes = Array(text.utf8)
    }

    /// - Throws: `SettingsError` if the secret is unreadable or too short.
    static func read(_ setting: SecretSetting, in environment: any Environment) async throws
        -> ClusterSecret
    {
        let text = try await environment.withFiles { try setting.read($0) }
        guard let secret = ClusterSecret(text) else {
            throw SettingsError.conflict(
                "\(setting.origin) is too short: it needs at least \(Self.minBytes) random "
                    + "characters. Generate one with `openssl rand -hex 32`")
        }
        return secret
    }

    /// Names what may make this secret differ from that of the other nodes. It can't be refused or
    /// trimmed, since a cluster may have such a secret, as from `openssl rand -base64 64`.
    func warnOfWhitespace(_ logger: Logger) {
        let text = String(repairing: self.bytes)
        guard TypedText.hasSpaceAround(text) || text.containsByte("\n") else { return }
        logger.warning("the cluster secret's further lines and outer spaces count as part of it")
    }

    /// Returns a side's proof for one connection, or nothing if that has no binding.
    package func proof(by side: Side, binding: [UInt8]?) -> [UInt8] {
        guard let binding else { return [] }
        return HMACSHA256.authenticate(Array(side.rawValue.utf8) + binding, key: self.bytes)
    }

    package func accepts(_ proof: [UInt8], by side: Side, binding: [UInt8]?) -> Bool {
        !proof.isEmpty && ConstantTime.equal(proof, self.proof(by: side, binding: binding))
    }

    /// Sends a request to a listed peer. Silence and a failed proof yield `.unavailable`. Call it
    /// on the environment's first loop.
    func send(
        _ request: FoundingRequest, to address: SocketAddress, _ security: TLSChannelSecurity,
        in environment: any Environment
    ) async -> FoundingAnswer {
        let loop = environment.loops[0]
        do {
            // No certificate says who answers, so a former address of the name must not count.
            let hosts = try await environment.hosts(
                of: address, isNode: false, on: loop, deadline: loop.now + Self.lookupTimeout)
            let (channel, deadline) = try await environment.connect(
                to: address, at: hosts, on: loop, timeout: EnrollmentExchange.timeout
            ) { (stream, limit) async throws(StreamError) -> any SecureChannel in
                try await security.apply(to: nil, over: stream, deadline: limit)
            }
            defer { channel.close() }
            let binding = channel.binding
            let proven = ProvenRequest(
                proof: self.proof(by: .client, binding: binding), request: request)
            try await EnrollmentExchange.write(
                EnrollmentRequest.founding(proven), to: channel, by: deadline)
            let reply: ProvenAnswer = try await EnrollmentExchange.read(
                from: channel, EnrollmentExchange.responseLimitBytes, by: deadline)
            let isProven = self.accepts(reply.proof, by: .server, binding: binding)
            return isProven ? reply.answer : ProvenAnswer.refusal.answer
        } catch { return .unavailable("\(error)") }
    }

    /// Answers a request if its proof is valid for the connection.
    func respond(
        to proven: ProvenRequest, binding: [UInt8]?,
        _ answer: (FoundingRequest) async -> FoundingAnswer
    ) async -> ProvenAnswer {
        guard self.accepts(proven.proof, by: .client, binding: binding) else { return .refusal }
        let result = await answer(proven.request)
        return ProvenAnswer(proof: self.proof(by: .server, binding: binding), answer: result)
    }
}
