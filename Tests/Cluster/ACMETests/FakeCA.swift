import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Node
import Primitives
import SimulatedAPI
import SimulatedRuntime
import Simulation
import Synchronization
import TestSupport
import Testing

/// A small ACME server. It checks nonces, accounts and challenges; Pebble checks the signatures.
///
/// Like some real CAs, it names an order's URL only once, and issues asynchronously.
final class FakeCA: Sendable {
    enum Defect: CaseIterable { case otherKey, otherName, brokenChain, old }

    struct Account {
        let jwk: JSONValue
        var contact: JSONValue
        var isDeactivated = false
    }

    struct Order {
        let account: Int
        let host: String
        var status = "pending"
        var chain: String?
    }

    struct State {
        var accounts: [Account] = []
        var orders: [Order] = []
        var nonces: Set<String> = []
        var requests = 0
        var badNonces = 0
        var defect: Defect?
        /// Replaces the responses to requests whose path begins with this.
        var canned: (path: String, response: FakeServer.Response)?
        /// Where port 80 leads. Each of them must answer a challenge.
        var validated: [SimulatedNode]?
        /// Runs when this many requests have been processed, before the last gets its response.
        var interruption: (requests: Int, run: @Sendable () async -> Void)?

        var issued: Int { self.orders.count { $0.chain != nil } }
        var failedValidations: Int { self.orders.count { $0.status == "invalid" } }
    }

    let origin: String
    let state = Mutex(State())
    private let testbed: Testbed
    private let authority: CertificateAuthority
    private let server = Mutex<FakeServer?>(nil)

    init(_ testbed: Testbed, at origin: String = "https://ca.example.com") async throws {
        (self.testbed, self.origin) = (testbed, origin)
        let (id, now) = (ClusterID(bytes: Array(1...16)), SimulatedNode.firstWallClock)
        self.authority = try CertificateAuthority.create(cluster: try #require(id), now: now)
        let server = try await testbed.serve(origin) { try await self.answer($0) }
        self.server.withLock { $0 = server }
    }

    var directory: String { self.origin + "/directory" }
    var current: State { self.state.withLock { $0 } }
    var machine: SimulatedNode { self.server.withLock { $0?.machine } ?? self.testbed[0] }

    static func problem(
        _ status: UInt16, _ type: String, _ detail: String = "no", headers: [(String, String)] = []
    ) -> FakeServer.Response {
        var response = Self.json(Self.error(type, detail), status)
        response.headers = headers
        return response
    }

    private static func error(_ type: String, _ detail: String) -> JSONValue {
        ["type": .text("urn:ietf:params:acme:error:" + type), "detail": .text(detail)]
    }

    private static func json(
        _ value: JSONValue, _ status: UInt16 = 200, at location: String? = nil
    ) -> FakeServer.Response {
        FakeServer.Response(
            status, String(decoding: value.bytes, as: UTF8.self),
            headers: location.map { [("Location", $0)] } ?? [])
    }

    private func url(_ path: String) -> JSONValue { .text(self.origin + path) }

    private func answer(_ request: FakeServer.Request) async throws -> FakeServer.Response {
        let path = String(decoding: request.head.path, as: UTF8.self)
        var response: FakeServer.Response
        if let canned = self.current.canned, path.hasPrefix(canned.path) {
            response = canned.response
        } else if path == "/directory" {
            response = Self.json([
                "newNonce": self.url("/nonce"), "newAccount": self.url("/new-account"),
                "newOrder": self.url("/new-order"), "meta": ["termsOfService": self.url("/terms")],
            ])
        } else if path == "/nonce" {
            response = FakeServer.Response()
        } else {
            response = try await self.answer(signed: try #require(JSONValue(request.body)), path)
        }
        let (count, interruption) = self.state.withLock { state in
            state.requests += 1
            state.nonces.insert("n\(state.requests)")
            return (state.requests, state.interruption)
        }
        if path != "/directory" { response.headers.append(("Replay-Nonce", "n\(count)")) }
        if interruption?.requests == count { await interruption?.run() }
        return response
    }

    private func answer(signed body: JSONValue, _ path: String) async throws -> FakeServer.Response
    {
        func part(_ name: String) -> JSONValue {
            body[name]?.text.flatMap { Base64.decodeForURL($0) }.flatMap { JSONValue($0) } ?? .null
        }
        let (header, payload) = (part("protected"), part("payload"))
        expectEqual(header["url"], self.url(path))
        let isFresh = self.state.withLock { state in
            #expect(state.nonces.remove(header["nonce"]?.text ?? "") != nil, "a nonce was reused")
            state.badNonces -= 1
            return state.badNonces < 0
        }
        guard isFresh else { return Self.problem(400, "badNonce") }
        if path == "/new-account" { return self.account(try #require(header["jwk"]), payload) }
        let kid = try #require(header["kid"]?.text)
        try #require(kid.hasPrefix(self.origin + "/account/"), "another CA's account")
        let account = try #require(Int(kid.split(separator: "/").last ?? ""))
        guard !self.current.accounts[account].isDeactivated else {
            return Self.problem(403, "unauthorized")
        }
        let parts = path.split(separator: "/")
        switch parts[0] {
        case "account":
            self.state.withLock { state in
                state.accounts[account].isDeactivated = payload["status"] == "deactivated"
                if let contact = payload["contact"] { state.accounts[account].contact = contact }
            }
            return Self.json(["status": "valid"])
        case "new-order":
            guard case .array(let names) = payload["identifiers"] else {
                return Self.problem(400, "malformed")
            }
            let order = Order(account: account, host: try #require(names[0]["value"]?.text))
            let id = self.state.withLock { state in
                state.orders.append(order)
                return state.orders.count - 1
            }
            return Self.json(["status": "pending"], 201, at: "\(self.origin)/order/\(id)")
        default:
            let id = try #require(Int(parts[1]))
            guard self.current.orders[id].account == account else {
                return Self.problem(403, "unauthorized")
            }
            return try await self.advance(id, at: parts[0], payload)
        }
    }

    private func account(_ jwk: JSONValue, _ payload: JSONValue) -> FakeServer.Response {
        self.state.withLock { state in
            if !state.accounts.contains(where: { $0.jwk == jwk }) {
                guard payload["termsOfServiceAgreed"] == true else {
                    return Self.problem(400, "accountDoesNotExist")
                }
                state.accounts.append(Account(jwk: jwk, contact: payload["contact"] ?? []))
            }
            let id = state.accounts.firstIndex { $0.jwk == jwk } ?? 0
            guard !state.accounts[id].isDeactivated else {
                return Self.problem(403, "unauthorized")
            }
            return Self.json(
                ["contact": state.accounts[id].contact], at: "\(self.origin)/account/\(id)")
        }
    }

    private func advance(
        _ id: Int, at resource: Substring, _ payload: JSONValue
    ) async throws -> FakeServer.Response {
        let order = self.current.orders[id]
        switch resource {
        case "authorization":
            let status = JSONValue.text(
                ["pending", "invalid"].contains(order.status) ? order.status : "valid")
            let challenge: JSONValue = [
                "type": "http-01", "url": self.url("/challenge/\(id)"), "status": status,
                "token": .text("token-\(id)"),
                "error": Self.error("connection", "Timeout during connect\u{1b}[2J"),
            ]
            return Self.json(["status": status, "challenges": [["type": "dns-01"], challenge]])
        case "challenge":
            let status = await self.validate(id, order) ? "ready" : "invalid"
            self.state.withLock { $0.orders[id].status = status }
        case "finalize":
            guard order.status == "ready" else { return Self.problem(403, "orderNotReady") }
            let request = try #require(payload["csr"]?.text.flatMap { Base64.decodeForURL($0) })
            let chain = try self.issue(request, for: order.host)
            self.state.withLock {
                ($0.orders[id].status, $0.orders[id].chain) = ("processing", chain)
            }
        case "certificate": return FakeServer.Response(200, order.chain ?? "")
        default:
            if order.status == "processing" {
                self.state.withLock { $0.orders[id].status = "valid" }
            }
        }
        return Self.json([
            "status": .text(order.status), "authorizations": [self.url("/authorization/\(id)")],
            "finalize": self.url("/finalize/\(id)"), "certificate": self.url("/certificate/\(id)"),
        ])
    }

    private func validate(_ id: Int, _ order: Order) async -> Bool {
        let jwk = self.current.accounts[order.account].jwk
        let expected = "token-\(id)." + Base64.encodeForURL(SHA256.hash(jwk.bytes))
        let cluster = self.testbed.cluster
        let edges = cluster.running.filter { cluster.node(on: $0)?.publicCertificate != nil }
        let machines = self.current.validated ?? edges
        for machine in machines {
            let response = await self.testbed.send(
                .get, "/.well-known/acme-challenge/token-\(id)", [],
                headers: [("Host", order.host)], token: "", at: machine)
            guard response?.text == expected else { return false }
        }
        return !machines.isEmpty
    }

    private func issue(_ request: [UInt8], for host: String) throws -> String {
        let defect = self.current.defect
        // A SubjectPublicKeyInfo on P-256 has 91 bytes.
        let start = try #require(request.firstRange(of: [0x30, 0x59, 0x30, 0x13])).lowerBound
        let other = try P256PrivateKey(pem: try P256PrivateKey.generatePEM()).publicKey
        let now = self.machine.environment.wallClock + .seconds(defect == .old ? -70 * 86_400 : 0)
        let issuer = try self.authority.createIntermediate(now: now)
        let chain = try issuer.certify(
            defect == .otherKey ? other : Array(request[start..<start + 91]),
            serverNames: [defect == .otherName ? "other.example.org" : host], now: now)
        return defect == .brokenChain ? chain + issuer.pem.certificatePEM : chain
    }
}
