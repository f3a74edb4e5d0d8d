import APIDocuments
import Cryptography
import Formats
import HTTPSyntax
import IORuntime
import Primitives

/// Signs a user in.
package enum SignIn {
    /// Creates a session and returns its token, with the name of the user who signed in.
    ///
    /// - Parameters:
    ///   - code: The two-factor code, or `nil` if the user has none or hasn't been asked yet.
    ///   - label: The name of this device in the user's list of sessions.
    ///   - edges: The edges to try. There must be at least one.
    /// - Throws: `.refused` if the password or code is wrong or missing; see `asksForCode`.
    package static func session(
        for username: String, password: String, code: String? = nil, label: String,
        at edges: [EdgeAddress], _ environment: any Environment, loop: any EventLoop,
        security: (any ChannelSecurity)?
    ) async throws(FileClientError) -> (token: String, username: String) {
        let options = FileClientOptions(edges: edges, .none)
        let client = EdgeClient(
            environment, loop: loop, options: options, signer: RequestSigner(options),
            security: security)
        defer { client.close() }
        var request = EdgeRequest(
            .post, filesAPI: ["sessions"],
            subject: "signing in at \(edges.map(\.description).joined(separator: ", "))")
        request.headers = [("content-type", "application/json")]
        let body: JSONValue = [
            "username": .text(username), "password": .text(password), "label": .text(label),
            "code": code.json,
        ]
        let session: NewSessionDocument = try await client.fetch(request, body: body.bytes).decode()
        return (session.token, session.user.username)
    }

    /// Returns whether the error asks for a two-factor code, or for a different one.
    package static func asksForCode(_ error: FileClientError) -> Bool {
        if case .refused(let refusal, _) = error { refusal.code == "code-needed" } else { false }
    }
}
