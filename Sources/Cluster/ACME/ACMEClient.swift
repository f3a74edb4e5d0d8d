import Catalog
import Cryptography
import Formats
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives

/// Why a call to the CA, or an order, failed.
package struct ACMEError: Error, CustomStringConvertible {
    private static let namespace = "urn:ietf:params:acme:error:"

    package let description: String
    /// The type of the CA's problem (RFC 8555 §6.7), without the namespace.
    var type: String?
    /// Whether the CA has refused the request itself, as opposed to being unavailable or busy.
    var isRefusal = false
    /// How long the CA's limits forbid another attempt.
    var wait: Duration?

    init(_ description: String, wait: Duration? = nil) {
        (self.description, self.wait) = (description, wait)
    }

    /// Reads a problem document. Text from any other server isn't shown.
    init(problem: JSONValue?, otherwise fallback: String) {
        guard let type = problem?["type"]?.text, type.hasBytePrefix(Self.namespace) else {
            self.description = fallback
            return
        }
        let name = String(type.dropFirst(Self.namespace.count))
        self.description = "The CA reports \(name): \(problem?["detail"]?.text ?? "no details")"
        self.type = name
    }
}

/// Sends signed requests to a CA (RFC 8555 §6). Its methods throw `ACMEError`.
package struct ACMEClient: Sendable {
    struct Response {
        let document: JSONValue
        let body: [UInt8]
        let location: String?
        let retryAfter: Duration?
    }

    static let timeout: Duration = .seconds(30)
    private static let maxNonceAttempts = 10
    private static let maxRetryAfter: Duration = .seconds(7 * 86_400)

    private let outbound: OutboundClient
    private var directory = JSONValue.null
    private var nonce: String?
    private var key: P256PrivateKey?
    private var accountURL: String?
    /// The CA's time at its last response.
    private(set) var date: Timestamp?

    /// Reads the directory, which counts against none of the CA's limits.
    package init(directory url: String, outbound: OutboundClient, deadline: Instant) async throws {
        self.outbound = outbound
        self.directory = try await self.send(.get, url, deadline: deadline).document
        guard self.directory["newOrder"]?.text != nil else {
            throw ACMEError("The URL is not an ACME directory. Check the setting")
        }
        guard self.directory["meta"]?["externalAccountRequired"] != .bool(true) else {
            throw ACMEError("The CA needs an external account binding, which isn't supported")
        }
    }

    package var termsOfService: HTTPURL? {
        self.directory["meta"]?["termsOfService"]?.text.flatMap { HTTPURL($0) }
    }

    // MARK: Accounts and orders

    /// Finds the account of a key, or creates it (RFC 8555 §7.3). No account URL is stored, so none
    /// can belong to another CA.
    mutating func signIn(with keyPEM: String, contact: String) async throws {
        let contacts = JSONValue.array(contact.isEmpty ? [] : [.text("mailto:" + contact)])
        let account = try await self.findAccount(
            of: keyPEM, ["termsOfServiceAgreed": true, "contact": contacts])
        guard account["contact"] ?? [] != contacts else { return }
        _ = try await self.post(self.accountURL, ["contact": contacts])
    }

    /// Deactivates the account of a key, and with it its authorizations (RFC 8555 §7.3.6).
    mutating func deactivateAccount(of keyPEM: String) async throws {
        do {
            _ = try await self.findAccount(of: keyPEM, ["onlyReturnExisting": true])
            _ = try await self.post(self.accountURL, ["status": "deactivated"])
        } catch let error as ACMEError where error.isRefusal {
            // There is no such account, or an earlier attempt has deactivated it.
        }
    }

    private mutating func findAccount(
        of keyPEM: String, _ payload: JSONValue
    ) async throws -> JSONValue {
        (self.key, self.accountURL) = (try P256PrivateKey(pem: keyPEM), nil)
        let response = try await self.post(self.directory["newAccount"]?.text, payload)
        self.accountURL = try Self.url(response.location).description
        return response.document
    }

    /// Creates an order, and returns its URL.
    mutating func order(_ host: String) async throws -> String {
        let payload: JSONValue = ["identifiers": [["type": "dns", "value": .text(host)]]]
        let response = try await self.post(self.directory["newOrder"]?.text, payload)
        return try Self.url(response.location).description
    }

    /// Returns the answer to a challenge (RFC 8555 §8.1).
    func keyAuthorization(for token: String) throws -> String {
        guard (1...256).contains(token.utf8.count), token.utf8.allSatisfy(Self.isBase64URL) else {
            throw ACMEError("The CA sent a malformed challenge")
        }
        return token + "." + Base64.encodeForURL(SHA256.hash(self.jwk.bytes))
    }

    private static func isBase64URL(_ byte: UInt8) -> Bool {
        // Setting bit 5 maps A-Z to a-z.
        (0x61...0x7a).contains(byte | 0x20) || "0123456789-_".utf8.contains(byte)
    }

    /// The public key, in the order that its thumbprint needs (RFC 7638 §3.2).
    private var jwk: JSONValue {
        let (x, y) = self.key?.point ?? ([], [])
        return [
            "crv": "P-256", "kty": "EC", "x": .text(Base64.encodeForURL(x)),
            "y": .text(Base64.encodeForURL(y)),
        ]
    }

    // MARK: Requests

    /// Sends a signed request. Without a payload, it only reads (RFC 8555 §6.3).
    mutating func post(_ url: String?, _ payload: JSONValue? = nil) async throws -> Response {
        let deadline = self.outbound.environment.now + Self.timeout
        for _ in 0..<Self.maxNonceAttempts {
            if self.nonce == nil {
                _ = try await self.send(.head, self.directory["newNonce"]?.text, deadline: deadline)
            }
            let header = JSONValue.object([
                .init("alg", "ES256"), .init("nonce", .text(self.nonce.take() ?? "")),
                .init("url", .text(url ?? "")),
                self.accountURL.map { .init("kid", .text($0)) } ?? .init("jwk", self.jwk),
            ])
            let parts = [header.bytes, payload?.bytes ?? []].map(Base64.encodeForURL)
            let signature = try self.key?.sign(Array(parts.joined(separator: ".").utf8)) ?? []
            let body: JSONValue = [
                "protected": .text(parts[0]), "payload": .text(parts[1]),
                "signature": .text(Base64.encodeForURL(signature)),
            ]
            do {
                return try await self.send(.post, url, body: body.bytes, deadline: deadline)
            } catch let error as ACMEError where error.type == "badNonce" { continue }
        }
        throw ACMEError("The CA rejects its own nonces")
    }

    private mutating func send(
        _ method: Method, _ text: String?, body: [UInt8]? = nil, deadline: Instant
    ) async throws -> Response {
        var headers = HeaderBlock()
        if body != nil { try headers.add("Content-Type", "application/jose+json") }
        let url = try Self.url(text)
        let response: OutboundClient.Response
        do throws(OutboundError) {
            response = try await self.outbound.send(
                method, url, headers: headers, body: body,
                maxResponseBytes: ACMEState.maxChainBytes, deadline: deadline)
        } catch { throw ACMEError("The CA is unreachable: \(error)") }
        self.nonce = response.headers.text("replay-nonce")
        self.date = response.headers.first("date").flatMap(HTTPDate.parse)
        let (status, document) = (response.status.rawValue, JSONValue(response.body) ?? .null)
        let wait = self.retryAfter(response.headers)
        guard status / 100 == 2 else {
            var error = ACMEError(
                problem: document, otherwise: "\(url.origin) responded with status \(status)")
            error.isRefusal = status / 100 == 4 && status != 429 && error.type != "badNonce"
            error.wait = wait ?? (status == 429 ? .seconds(3_600) : nil)
            throw error
        }
        return Response(
            document: document, body: response.body, location: response.headers.text("location"),
            retryAfter: wait)
    }

    /// Reads `Retry-After`, which is a number of seconds or a date (RFC 9110 §10.2.3).
    private func retryAfter(_ headers: Headers) -> Duration? {
        let now = self.date ?? self.outbound.environment.wallClock
        let wait =
            headers.text("retry-after").flatMap { UInt32($0) }.map { Duration.seconds($0) }
            ?? headers.first("retry-after").flatMap(HTTPDate.parse).map { $0 - now }
        return wait.map { min($0, Self.maxRetryAfter) }
    }

    private static func url(_ text: String?) throws -> HTTPURL {
        guard let url = text.flatMap({ HTTPURL($0) }), url.isSecure else {
            throw ACMEError("The CA's response lacks a valid https URL")
        }
        return url
    }
}
