import ClusterClient
import Cryptography
import IORuntime
import PeerTransport
import Primitives
import Wire

/// Why this node can't serve a call. The caller tries another, and an edge finally reports 503.
package struct CallFailure: Error {
    let reply: PeerReply

    package init(_ reply: PeerReply) { self.reply = reply }

    package init(_ message: String, code: UInt16 = MetaCallRefusal.state) {
        self.reply = .refused(code: code, message: message)
    }

    init(_ error: any Error, serving kind: UInt16) {
        switch error {
        case let failure as Self: self = failure
        case is FormatError:
            self.init("malformed call \(kind): \(error)", code: MetaCallRefusal.malformed)
        case UnwrapError.keyMissing(let id):
            self.init(
                "this node does not have master key \(id)", code: MetaCallRefusal.masterKeyMissing)
        case UnwrapError.damaged: self.init("cannot unwrap a stored secret")
        default: self.init("cannot read the group's state: \(error)")
        }
    }
}

extension PeerRequest {
    /// Decodes a `LeaderCall`, and responds with what `answer` returns or the `GroupRefusal` that
    /// it throws. `answer` works for the call's tenant.
    package func serve<Call: LeaderCall>(
        _ answer: (Call) async throws -> Call.Answer
    ) async throws -> PeerReply {
        let response: Call.Response
        do {
            let (call, tenant) = try Call.read(self)
            response = .answer(try await TenantContext(tenant).run { try await answer(call) })
        } catch let refusal as GroupRefusal { response = .refused(refusal) }
        return .response(PeerResponse(fitting: response.encoded))
    }
}
