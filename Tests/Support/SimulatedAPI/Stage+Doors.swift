import Catalog
import CatalogNames
import Cryptography
import Documents
import DriveAccess
import HTTPSyntax
import HTTPTransport
import IORuntime
import Primitives
import SimulatedRuntime
import Simulation
import Testing

/// The answer of an edge to one request.
struct DoorAnswer: Sendable {
    let status: Status
    let fields: Fields
    let body: [UInt8]

    var document: JSONValue? { JSONValue(self.body) }
    var text: String { String(decoding: self.body, as: UTF8.self) }
}

extension Stage {
    /// Creates a person who is an administrator if the name is `ada`, and a session of theirs. Returns its token.
    func signIn(_ person: PersonName) async throws -> String {
        let password = PasswordRecord(
            salt: [1], costBits: PasswordRecord.newCostBits, sha256: SHA256.hash([1]))
        let group = try await self.add(
            person, isAdministrator: person.text == "ada", password: password)
        let secret = PersonalSecret(.session, in: person.slot, random: Array(person.text.utf8))
        let session = CreatePersonSession(
            person: person, token: SessionToken(of: secret.text), label: "test",
            lifetimeSeconds: 86_400, password: password.sha256)
        let signedIn = try await self.decide(AnyCommand(session), in: group)
        #expect(signedIn == CommandResult(CreatePersonSession.Outcome.signedIn))
        return secret.text
    }

    /// Sends one request of a session to an edge, from the laptop. Nil if no answer came.
    func ask(
        _ method: HTTPSyntax.Method, _ target: String, _ body: [UInt8],
        fields extra: [(name: String, value: String)] = [], token: String,
        at machine: SimulatedNode
    ) async -> DoorAnswer? {
        let environment = self.cluster.laptop.environment
        let answer: DoorAnswer?? = await self.cluster.ask(self.cluster.laptop) {
            let loop = environment.simulatedLoops[0]
            let client = HTTPClient(environment, loop: loop)
            defer { client.closeUnused() }
            do {
                var fields = FieldBlock()
                if !extra.contains(where: { $0.name == "Authorization" }) {
                    try fields.add("Authorization", "Bearer \(token)")
                }
                for (name, value) in extra where !value.isEmpty { try fields.add(name, value) }
                let request = try OutgoingRequest(
                    method, target: target, host: machine.host, fields: fields)
                let response = try await client.send(
                    request, to: HTTPEndpoint(SimulatedClient.edge(of: machine)),
                    body: body.isEmpty ? .none : .bytes(body), deadline: loop.now + .seconds(35))
                return DoorAnswer(
                    status: response.head.status, fields: response.head.fields,
                    body: try await response.collect(limit: 1 << 20))
            } catch { return nil }
        }
        return answer ?? nil
    }
}
