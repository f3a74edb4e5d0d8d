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
    /// What a program needs from then on.
    struct Result: Equatable {
        let name: String
        let token: String
    }

    private struct Flow {
        /// The SHA-256 of the token by which the program asks for the result.
        let poll: [UInt8]
        let program: String
        let expires: Instant
        var result: Result?
    }

    private static let lifetime: Duration = .seconds(20 * 60)
    /// The oldest ones end earlier if there are more. Strangers can begin them.
    private static let limit = 1_000

    private let environment: any Environment
    private let broadcast: @Sendable ([UInt8]) -> Void
    /// By the SHA-256 of the token in the address of the page.
    private let flows = Mutex<[[UInt8]: Flow]>([:])

    init(_ environment: any Environment, broadcast: @escaping @Sendable ([UInt8]) -> Void) {
        self.environment = environment
        self.broadcast = broadcast
    }

    private func makeToken() -> String {
        Base64.encodeForURL(self.environment.randomBytes(32))
    }

    /// - Returns: the token for the address of the page, and the one for the program.
    func begin(for program: String) -> (page: String, poll: String) {
        let (page, poll) = (self.makeToken(), self.makeToken())
        self.submit(
            .begun(
                page: SHA256.hash(Array(page.utf8)), poll: SHA256.hash(Array(poll.utf8)),
                program: program))
        return (page, poll)
    }

    /// Which program has begun the sign-in; nil if there is none, or it has ended.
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

    /// The result, only once; nil if the user hasn't finished yet.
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
            // Another release has sent it. The user begins again.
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

/// What edges tell each other of sign-ins, over their own encrypted connections.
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
        let version = try reader.read(UInt8.self)
        guard version == 1 else { throw .unknownVersion(Int(version)) }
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
