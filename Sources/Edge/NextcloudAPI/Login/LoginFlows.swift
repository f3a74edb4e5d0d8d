import Catalog
import Cryptography
import Gateway
import HTTPSyntax
import IORuntime
import Primitives
import Synchronization
import Wire

/// Sign-ins that an app has started and that a user completes in a browser (Login Flow v2). Edges
/// share them, because the browser may reach a different edge.
final class LoginFlows: Sendable {
    /// The credentials that the app receives.
    struct Result: Equatable {
        let name: String
        let token: String
    }

    private struct Flow {
        /// The SHA-256 of the token with which the app polls for the result.
        let poll: [UInt8]
        let program: String
        let expires: Instant
        var result: Result?
    }

    private static let lifetime: Duration = .seconds(20 * 60)
    /// The maximum number of flows. Anyone can start one, so the oldest is evicted beyond this.
    private static let limit = 1_000

    private let environment: any Environment
    private let broadcast: @Sendable ([UInt8]) -> Void
    /// The flows, keyed by the SHA-256 of the token in the sign-in page's URL.
    private let flows = Mutex<[[UInt8]: Flow]>([:])

    init(_ environment: any Environment, broadcast: @escaping @Sendable ([UInt8]) -> Void) {
        self.environment = environment
        self.broadcast = broadcast
    }

    private func makeToken() -> String {
        Base64.encodeForURL(self.environment.randomBytes(32))
    }

    /// Starts a flow, and returns the tokens for the sign-in page's URL and for polling.
    func begin(for program: String) -> (page: String, poll: String) {
        let (page, poll) = (self.makeToken(), self.makeToken())
        self.submit(
            .begun(
                page: SHA256.hash(Array(page.utf8)), poll: SHA256.hash(Array(poll.utf8)),
                program: program))
        return (page, poll)
    }

    /// Returns the app that started a flow, or `nil` if the flow is unknown, expired or complete.
    func program(of page: String) -> String? {
        let now = self.environment.now
        let flow = self.flows.withLock { $0[SHA256.hash(Array(page.utf8))] }
        return flow.flatMap { $0.expires > now && $0.result == nil ? $0.program : nil }
    }

    func finish(_ page: String, _ result: Result) {
        self.submit(
            .finished(
                page: SHA256.hash(Array(page.utf8)), name: result.name, token: result.token))
    }

    /// Removes and returns the result, or returns `nil` if the user hasn't finished yet.
    func takeResult(_ poll: String) -> Result? {
        let hash = SHA256.hash(Array(poll.utf8))
        let found = self.flows.withLock { flows in
            flows.first { $0.value.poll == hash && $0.value.result != nil }
        }
        guard let found else { return nil }
        self.submit(.ended(page: found.key))
        return found.value.result
    }

    private func submit(_ update: LoginMessage) {
        self.apply(update)
        self.broadcast(update.encoded)
    }

    func receive(_ message: [UInt8]) {
        do throws(FormatError) { self.apply(try LoginMessage(decoding: message)) } catch {
            // The message is from an incompatible release. The user has to start again.
        }
    }

    private func apply(_ update: LoginMessage) {
        let now = self.environment.now
        self.flows.withLock { flows in
            switch update {
            case .begun(let page, let poll, let program):
                flows = flows.filter { $0.value.expires > now }
                if flows.count >= Self.limit,
                    let oldest = flows.min(by: { $0.value.expires < $1.value.expires })
                {
                    flows[oldest.key] = nil
                }
                flows[page] = Flow(poll: poll, program: program, expires: now + Self.lifetime)
            case .finished(let page, let name, let token):
                flows[page]?.result = Result(name: name, token: token)
            case .ended(let page): flows[page] = nil
            }
        }
    }
}

/// An update to a login flow, broadcast to the other edges over the encrypted peer connections.
package enum LoginMessage: WireMessage, Equatable {
    case begun(page: [UInt8], poll: [UInt8], program: String)
    case finished(page: [UInt8], name: String, token: String)
    case ended(page: [UInt8])

    package static let textBytes = 256

    package func encode(into writer: inout ByteWriter) {
        writer.write(UInt8(1))
        switch self {
        case .begun(let page, let poll, let program):
            writer.write(UInt8(1))
            writer.writeBytes(page)
            writer.writeBytes(poll)
            writer.writeString(program)
        case .finished(let page, let name, let token):
            writer.write(UInt8(2))
            writer.writeBytes(page)
            writer.writeString(name)
            writer.writeString(token)
        case .ended(let page):
            writer.write(UInt8(3))
            writer.writeBytes(page)
        }
    }

    package init(from reader: inout ByteReader) throws(FormatError) {
        try reader.readVersion(1)
        let at = reader.offset
        let kind = try reader.read(UInt8.self)
        let page = Array(try reader.readBytes(field: "page", limit: SHA256.sizeBytes))
        switch kind {
        case 1:
            let poll = Array(try reader.readBytes(field: "poll", limit: SHA256.sizeBytes))
            self = .begun(
                page: page, poll: poll,
                program: try reader.readString(field: "program", limit: Self.textBytes))
        case 2:
            let name = try reader.readString(field: "name", limit: Self.textBytes)
            self = .finished(
                page: page, name: name,
                token: try reader.readString(field: "token", limit: Self.textBytes))
        case 3: self = .ended(page: page)
        default: throw .invalid(field: "login message kind", offset: at)
        }
    }
}
