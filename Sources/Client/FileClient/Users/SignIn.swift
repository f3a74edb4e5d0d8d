import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Primitives

/// Signs a user in at an edge.
package enum SignIn {
    private struct Request: Encodable {
        let username: String
        let password: String
        let label: String
        /// Left out without a second factor.
        let code: String?
    }

    /// Returns the token of the new session.
    ///
    /// - Parameters:
    ///   - code: of the second factor; nil if the user has none, or is not asked yet.
    ///   - label: what the user knows this device by.
    ///   - edges: tried in turn; never empty.
    package static func token(
        for username: String, password: String, code: String? = nil, label: String,
        at edges: [EdgeAddress], _ environment: any Environment, loop: any EventLoop,
        security: (any ChannelSecurity)?
    ) async throws(FileClientError) -> String {
        let options = FileClientOptions(edges: edges, .none)
        let client = EdgeClient(
            environment, loop: loop, options: options, signer: RequestSigner(options),
            security: security)
        defer { client.close() }
        var request = EdgeRequest(
            .post, filesAPI: ["sessions"],
            subject: "signing in at \(edges.map(\.description).joined(separator: ", "))")
        request.headers = [("content-type", "application/json")]
        let body: [UInt8]
        do {
            body = try JSONValue(
                encoding: Request(
                    username: username, password: password, label: label, code: code)
            ).bytes
        } catch { throw .unsendable(subject: request.subject) }
        let answer = try await client.fetch(request, body: body)
        guard let token = JSONValue(answer.body)?["token"]?.text else {
            throw .malformedAnswer(subject: request.subject)
        }
        return token
    }

    /// Whether a refusal asks for the code of a second factor, or for another one.
    package static func asksForCode(_ error: FileClientError) -> Bool {
        if case .refused(let refusal, _) = error { refusal.code == "code-needed" } else { false }
    }
}
